/* SPDX-License-Identifier: Apache-2.0 */
/* The command line of lockd-redis. */
#include "api/text.h"
#include "common/net/address.h"
#include "common/text/plain.h"
#include "gateways/base/listen_socket.h"
#include "gateways/base/program.h"
#include "gateways/redis/commands/command.h"

#include <stdlib.h>
#include <string.h>

enum { PREFIX_BYTES_MAX = 256 };

static int take_prefix(const struct option_value *value, struct options *options) {
	if (strlen(value->text) > PREFIX_BYTES_MAX || !text_is_valid(value->text, strlen(value->text)))
		return options_refuse(value, "expected at most 256 bytes of UTF-8 without control characters");
	((struct redis_options *)options)->prefix = value->text;
	return 0;
}

static int take_announce(const struct option_value *value, struct options *common) {
	struct redis_options *options = (struct redis_options *)common;
	char host[NI_MAXHOST];
	uint64_t port;

	if (!parse_number(address_split(value->text, host, sizeof host), 1, UINT16_MAX, &port) || strchr(host, '*') ||
	    strlen(host) >= sizeof options->announced_host)
		return options_refuse(value,
				      "expected the HOST:PORT or [IPV6]:PORT at which clients reach this gateway");
	memcpy(options->announced_host, host, strlen(host) + 1);
	options->announced_port = (unsigned)port;
	return 0;
}

static int take_allowance(const struct option_value *value, struct options *options) {
	char *end;
	const long percent = strtol(value->text, &end, 10);

	if (percent < 1 || percent > 100 || (*end && strcmp(end, "%") != 0))
		return options_refuse(value, "expected a whole percentage from 1 to 100");
	((struct redis_options *)options)->allowance_percent = (unsigned)percent;
	return 0;
}

#define MEMBER(name) .offset = offsetof(struct redis_options, name)

static const struct gateway_option rows[] = {
	{"listen", "HOST:PORT", "listen address (default 127.0.0.1:7379)", MEMBER(common.listen)},
	{"open", NULL, "let anonymous clients on any host use locks", MEMBER(common.open)},
	{"prefix", "TEXT", "prefix of the lock names (default redis/)", .take = take_prefix},
	{"drift-allowance", "PERCENT", "keep keys this much longer than their TTL (default 1)", .take = take_allowance},
	{"master-name", "NAME", "name in Sentinel's answers (default mymaster)", MEMBER(master_name)},
	{"announce", "HOST:PORT", "address in Sentinel's answers, as behind NAT", .take = take_announce},
	{"server-cert", "FILE", "require TLS from clients, with this certificate", MEMBER(common.server_cert)},
	{"server-key", "FILE", "private key for --server-cert", MEMBER(common.server_key)},
	{"server-ca", "FILE", "CA that verifies users' client certificates", MEMBER(common.server_ca)},
	{"server-crl", "FILE", "revocation lists for users' client certificates", MEMBER(common.server_crl)},
	{0},
};

const struct program program = {
	.name = "lockd-redis",
	.summary = "Serve the locks of a lockd cluster to Redis lock libraries.",
	.epilogue = "Without --users and --open, only clients on this host are served.\n"
		    "Port 0 selects a free port. See lockd-redis(1) for the commands.",
	.listen = "127.0.0.1:7379",
	.tls_name = "TLS",
	.tls_prefix = "server",
	.anonymous_variable = "LOCKD_REDIS_ANONYMOUS",
	.rows = rows,
};
