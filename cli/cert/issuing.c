/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/issuing.h"

#include "cli/base/report.h"
#include "cli/cert/crl.h"
#include "common/text/escape.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <string.h>

enum { NAME_BYTES_MAX = 64 };

/* ---- Arguments -------------------------------------------------------------------------------------------------- */

int issuing_check_who(const struct arguments *arguments, const char *who, const char *besides) {
	const char *name = holder_kind_of(who) == HOLDER_INVALID ? "" : holder_name_of(who);

	if (*name && *name != '.' && !strchr(name, '/') && strlen(who) < WHO_BYTES_MAX)
		return 0;
	if (besides && strcmp(who, besides) == 0)
		return 0;
	report("%s: '%s': expected node:ID, gateway:HOST, host:HOST%s user:NAME%s%s; see 'lockctl cert ls'",
	       arguments->verb->name, who, besides ? "," : " or", besides ? " or " : "", besides ? besides : "");
	return EXIT_USAGE;
}

int issuing_check_user(const struct arguments *arguments, const char *name) {
	static const char allowed[] = "._@+-0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

	if (name[strspn(name, allowed)] == '\0' && strlen(name) <= NAME_BYTES_MAX && *name != '.' && *name != '-')
		return 0;
	report("%s: '%s': invalid name; use up to %d ASCII letters, digits or characters from '._@+-', and do "
	       "not start with '.' or '-'",
	       arguments->verb->name, name, NAME_BYTES_MAX);
	return EXIT_USAGE;
}

/* Gives each host one spelling, so that it cannot be added twice. Returns false if `name` is not a host. */
static bool normalize(char name[HOST_BYTES_MAX]) {
	struct in6_addr address;

	if (strchr(name, ':'))
		return inet_pton(AF_INET6, name, &address) == 1 && !IN6_IS_ADDR_UNSPECIFIED(&address) &&
		       inet_ntop(AF_INET6, &address, name, HOST_BYTES_MAX);
	for (char *c = name; *c; c++)
		if (*c >= 'A' && *c <= 'Z')
			*c += 'a' - 'A';
	return isalnum((unsigned char)*name) && !strstr(name, "..");
}

bool issuing_is_host(const char *text, struct hosts *ret) {
	ret->n = 0;
	return !strchr(text, '%') && !hosts_add(ret, text, strlen(text)) && normalize(ret->names[0]) &&
	       strlen(ret->names[0]) <= ISSUING_HOST_BYTES_MAX;
}

int issuing_parse_host(const struct arguments *arguments, const char *text, struct hosts *ret) {
	if (issuing_is_host(text, ret))
		return 0;
	report("%s: '%s': invalid host; give the name or IP address that clients connect to, as one argument of at "
	       "most %d bytes without a user, port or zone",
	       arguments->verb->name, text, ISSUING_HOST_BYTES_MAX);
	return EXIT_USAGE;
}

/* A certificate stores an IPv6 address in binary form, so the names are compared in the spelling that it returns. */
static int parse_list(const char *option, const char *list, struct hosts *ret) {
	struct hosts given = {0};
	int r = list ? hosts_add_list(&given, option, list) : 0;

	for (size_t i = 0; i < given.n; i++)
		if (strchr(given.names[i], ':'))
			(void)normalize(given.names[i]);
	ret->n = 0;
	(void)hosts_add_all(ret, &given);
	return r;
}

int issuing_parse_choices(const struct arguments *arguments, struct issuing_choices *ret) {
	int r;

	ret->days = (int)arguments->days;
	if ((r = parse_list("--also", arguments->also, &ret->also)) ||
	    (r = parse_list("--drop", arguments->drop, &ret->drop)))
		return r;
	for (size_t i = 0; i < ret->drop.n; i++) {
		if (hosts_have(&ret->also, ret->drop.names[i])) {
			report("%s: '%s' is given to both --also and --drop; choose one", arguments->verb->name,
			       ret->drop.names[i]);
			return EXIT_USAGE;
		}
	}
	return 0;
}

/* Returns why TLS libraries or URL parsers refuse the name, or NULL. */
static const char *find_name_fault(const char *name) {
	const char *last_label = strrchr(name, '.');
	struct in_addr address;

	if (strchr(name, ':') || inet_pton(AF_INET, name, &address) == 1)
		return NULL;
	if (strchr(name, '_'))
		return "contains an underscore";
	if (strstr(name, "-.") || strstr(name, ".-") || files_name_ends_with(name, "-"))
		return "has a part that begins or ends with a hyphen";
	return last_label && isdigit((unsigned char)last_label[1]) ? "is neither an IP address nor a host name" : NULL;
}

void issuing_warn_of_gateway_names(const struct hosts *names) {
	for (size_t i = 0; i < names->n; i++)
		if (find_name_fault(names->names[i]))
			report("cert: warning: '%s' %s, so clients cannot reach a gateway under that name with TLS; add "
			       "another name or an IP address with --also, and give that one to the gateways' clients",
			       names->names[i], find_name_fault(names->names[i]));
}

/* ---- Issuing ---------------------------------------------------------------------------------------------------- */

int issuing_open(const char *directory, struct authority *ret) {
	const bool is_new = !authority_exists(directory);
	char end[DATE_BYTES_MAX];
	int r;

	if ((is_new && (r = authority_create(directory, NULL))) || (r = authority_open(directory, ret)))
		return r;
	ca_warn_of_strict_clients(&ret->ca);
	certificate_end(ret->ca.signer.cert, end);
	if (is_new)
		printf("Created a certificate authority (CA), valid until %s.\n"
		       "Keep %s/ca.key secret and do not copy it to a node:\n"
		       "it can be used to impersonate any node or user.\n\n",
		       end, ret->directory);
	return 0;
}

int issuing_earlier_hosts(const struct authority *authority, const char *who, const char *host, struct hosts *ret) {
	int r = holder_hosts(authority, who, ret);

	if (!holder_exists(authority, who) && !hosts_have(ret, host))
		ret->n = 0;
	return r;
}

int issuing_change_hosts(const char *who, const struct hosts *required, const struct issuing_choices *choices,
			 struct hosts *names) {
	struct hosts all = *required;

	for (size_t i = 0; i < required->n; i++) {
		if (hosts_have(&choices->drop, required->names[i])) {
			report("cert: --drop '%s': %s is reached under that name, which must stay in its certificate",
			       required->names[i], who);
			return EXIT_USAGE;
		}
	}
	hosts_remove_all(names, &choices->drop);
	if (hosts_add_all(&all, names) && hosts_add_all(&all, &choices->also)) {
		*names = all;
		return 0;
	}
	report("cert: %s would have more than %d names; give fewer to --also, or remove some with --drop", who,
	       HOSTS_MAX);
	return EXIT_USAGE;
}

/* A new certificate for the key would undo the revocation. */
static int refuse_if_revoked(const struct authority *authority, const char *who, X509 *cert) {
	if (!crl_revokes(authority->ca.list, cert))
		return 0;
	report("cert: %s/ca.crl revokes the certificate of %s; complete the revocation with 'lockctl cert revoke %s'",
	       authority->directory, who, who);
	return EXIT_OTHER;
}

/* Frees the certificate. */
static int print_issued(const struct authority *authority, const char *who, X509 *cert, const char *note) {
	int r = issuing_print(authority, who, cert, note);

	if (ca_limits(&authority->ca, cert))
		issuing_warn_of_ca_expiry(authority);
	X509_free(cert);
	return r;
}

int issuing_ensure(struct authority *authority, const char *who, const struct hosts *hosts, int days, bool *changed) {
	const char *note = "";
	struct hosts named;
	X509 *cert;
	int r, earlier = 0;

	if (holder_exists(authority, who)) {
		if ((r = holder_days(authority, who, &earlier)) || (r = holder_certificate(authority, who, &cert)))
			return r;
		certificate_hosts(cert, &named);
		if (hosts && !(hosts_have_all(&named, hosts) && hosts_have_all(hosts, &named)))
			note = "  (reissued for new hosts)";
		else if (days && days != earlier)
			note = "  (reissued for a new period)";
		r = refuse_if_revoked(authority, who, cert);
		if (r == 0 && !*note)
			r = issuing_print(authority, who, cert, "  (unchanged)");
		X509_free(cert);
		if (r || !*note)
			return r;
	}
	*changed = true;
	r = holder_issue(authority, who, hosts, days, &cert);
	return r ? r : print_issued(authority, who, cert, note);
}

int issuing_renew(struct authority *authority, const char *who, int days) {
	X509 *cert;
	int r = holder_certificate(authority, who, &cert);

	if (r == 0)
		r = refuse_if_revoked(authority, who, cert);
	X509_free(cert);
	if (r == 0)
		r = holder_renew(authority, who, days, &cert);
	return r ? r : print_issued(authority, who, cert, "");
}

bool issuing_is_due(const X509 *cert, int days) {
	return certificate_left_s(cert) < (long long)days * DAY_S / 3;
}

void issuing_warn_of_ca_expiry(const struct authority *authority) {
	static bool warned;
	char end[DATE_BYTES_MAX];

	certificate_end(authority->ca.signer.cert, end);
	if (!warned)
		report("cert: warning: no certificate is valid after the CA's expiry on %s; %s, then run 'lockctl cert "
		       "renew'",
		       end,
		       authority->ca.chain ? "replace ca.crt with a renewed certificate from its issuer"
					   : "run 'lockctl cert renew authority'");
	warned = true;
}

int issuing_print(const struct authority *authority, const char *who, const X509 *cert, const char *note) {
	char directory[PATH_BYTES_MAX], end[DATE_BYTES_MAX], list[HOSTS_TEXT_BYTES_MAX];
	struct hosts hosts;
	int r = holder_directory(authority, who, directory);

	if (r)
		return r;
	certificate_end(cert, end);
	certificate_hosts(cert, &hosts);
	hosts_join(&hosts, list);
	visible_print("%-12s %s  until %s%s%s%s\n", who, directory, end, hosts.n ? "  " : "", list, note);
	return 0;
}
