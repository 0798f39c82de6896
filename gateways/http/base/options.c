/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/base/options.h"
#include "common/report.h"
#include "common/text/duration.h"
#include "common/text/patterns.h"
#include "gateways/base/program.h"
#include "gateways/http/base/key_download.h"

#include <string.h>

/* The origin check compares only the name in the Host header, so a value with anything else never matches. */
static void check_host(const struct option_value *value, struct options *options) {
	const char *text = value->text, *word = value->correction->argv[value->index], *scheme = strstr(text, "://");
	const char *name = scheme ? scheme + strlen("://") : text;
	bool bracketed = *name == '[', is_ipv6 = bracketed || strchr(name, ':') != strrchr(name, ':');
	size_t n = strcspn(name + bracketed, is_ipv6 ? "]/, " : ":/, ");

	if (n == strlen(text) && !strchr(text, '*'))
		return;
	options_warn(options, "host",
		     "never matches a list, a wildcard, a scheme, brackets or a port; give one name per option");
	if (n > 0 && !strpbrk(text, "*, "))
		correction_replace(value->correction, value->index, "%.*s%.*s", (int)(text - word), word, (int)n,
				   name + bracketed);
}

static int take_host(const struct option_value *value, struct options *common) {
	struct web_options *options = (struct web_options *)common;

	if (!*value->text)
		return options_refuse(value, "the name must not be empty");
	if (options->n_hosts == OPTIONS_HOSTS_MAX)
		return options_refuse(value, "at most 16 names are allowed");
	check_host(value, common);
	options->hosts[options->n_hosts++] = value->text;
	return 0;
}

static int take_drain(const struct option_value *value, struct options *common) {
	if (duration_parse(value->text, &((struct web_options *)common)->drain_ms) < 0)
		return options_refuse(value, "invalid duration; expected " DURATION_FORM);
	return 0;
}

static int check_access(const struct options *common) {
	const struct web_options *options = web_options_of(common);

	if (options->no_anonymous && (common->open || options->allow_writes))
		report("--no-anonymous: conflicts with --%s, which admits anonymous clients; remove one of them",
		       common->open ? "open" : "allow-writes");
	else if (options->tunnels && !common->user_file)
		report("--tunnels: no client could authenticate; add --users FILE (see USERS in lockd-web(1))");
	else if (options->no_anonymous && !common->user_file)
		report("--no-anonymous: no client could authenticate; add --users FILE (see USERS in lockd-web(1))");
	else if ((common->jwt_keys || common->jwt_issuer || common->jwt_audience) &&
		 !(common->jwt_keys && common->jwt_issuer && *common->jwt_issuer && common->user_file))
		report("signed tokens need --jwt-keys, --jwt-issuer and --users; add the missing options");
	else if (common->jwt_keys && !strcmp(common->jwt_keys, ISSUER_KEYS_DISCOVERED) &&
		 strncmp(common->jwt_issuer, "https://", 8) != 0)
		report("--jwt-keys: keys are fetched only over HTTPS; give --jwt-issuer an https:// URL, or name a file");
	else if (common->jwt_audience && patterns_audience_is_shared(common->jwt_issuer, common->jwt_audience))
		report("--jwt-audience: tokens for other services would be accepted; choose a name that only lockd uses");
	else
		return 0;
	return EXIT_USAGE;
}

#define MEMBER(name) .offset = offsetof(struct web_options, name)

static const struct gateway_option rows[] = {
	{"listen", "HOST:PORT", "listen address (default 127.0.0.1:7680)", MEMBER(common.listen)},
	{"open", NULL, "allow anonymous reads from other hosts", MEMBER(common.open)},
	{"allow-writes", NULL, "let anonymous local clients acquire and revoke locks", MEMBER(allow_writes),
	 .older_name = "act"},
	{"no-anonymous", NULL, "ignore LOCKD_WEB_ANONYMOUS", MEMBER(no_anonymous)},
	{"tunnels", NULL, "let lockctl and the library connect with a URL and token", MEMBER(tunnels)},
	{"https-cert", "FILE", "serve HTTPS with this certificate", MEMBER(common.server_cert)},
	{"https-key", "FILE", "private key for --https-cert", MEMBER(common.server_key)},
	{"https-ca", "FILE", "CA that verifies users' client certificates", MEMBER(common.server_ca)},
	{"https-crl", "FILE", "revocation lists for users' client certificates", MEMBER(common.server_crl)},
	{"jwt-keys", "FILE", "JWKS that verifies signed tokens; - fetches it", MEMBER(common.jwt_keys)},
	{"jwt-issuer", "ISSUER", "required issuer of signed tokens", MEMBER(common.jwt_issuer)},
	{"jwt-audience", "NAME", "required audience of signed tokens (default lockd)", MEMBER(common.jwt_audience)},
	{"host", "NAME", "also accept this Host header; may be repeated", .take = take_host, .repeatable = true},
	{"drain", "DURATION", "after SIGTERM, move clients away for up to this long", .take = take_drain,
	 .variable = "LOCKD_WEB_DRAIN"},
	{0},
};

const struct program program = {
	.name = "lockd-web",
	.summary = "Serve a status page for a lockd cluster, and a JSON API for locks, sessions\nand elections.",
	.epilogue = "Writes include revoking other clients' locks. Port 0 selects a free port.\n"
		    "See lockd-web(1) for the API.",
	.listen = "127.0.0.1:7680",
	.tls_name = "HTTPS",
	.tls_prefix = "https",
	.anonymous_variable = "LOCKD_WEB_ANONYMOUS",
	.has_page = true,
	.verifies_tokens = true,
	.rows = rows,
	.check = check_access,
	.download_keys = key_download,
};
