/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/issuing.h"

#include "cli/base/escape.h"
#include "cli/base/report.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <string.h>

enum { DAYS_DEFAULT = 365, NAME_BYTES_MAX = 64 };

int issuing_days(const struct arguments *arguments) {
	return arguments->days ? (int)arguments->days : DAYS_DEFAULT;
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

int issuing_open(const char *directory, struct authority *ret) {
	char end[DATE_BYTES_MAX];
	bool made;
	int r = authority_open_or_make(directory, AUTHORITY_DAYS, ret, &made);

	if (r || !made)
		return r;
	certificate_end(ret->signer.cert, end);
	printf("Created a certificate authority (CA), valid until %s.\n"
	       "Keep %s/ca.key secret and do not copy it to a node:\n"
	       "it can be used to impersonate any node or user.\n\n",
	       end, ret->directory);
	return 0;
}

int issuing_hosts_of(const struct authority *authority, const char *who, struct hosts *ret) {
	X509 *cert;
	int r;

	ret->n = 0;
	if (!authority_has_holder(authority, who))
		return 0;
	if ((r = authority_certificate_of(authority, who, &cert)))
		return r;
	certificate_hosts(cert, ret);
	X509_free(cert);
	return 0;
}

static bool names_all(const X509 *cert, const struct hosts *hosts) {
	struct hosts named;

	certificate_hosts(cert, &named);
	for (size_t i = 0; hosts && i < hosts->n; i++)
		if (!hosts_have(&named, hosts->names[i]))
			return false;
	return true;
}

int issuing_ensure(struct authority *authority, const char *who, const struct hosts *hosts, int days,
		   bool *ret_changed) {
	X509 *cert, *next;
	int r;

	*ret_changed = true;
	if (!authority_has_holder(authority, who)) {
		r = authority_issue(authority, who, hosts, days, &cert);
		if (r)
			return r;
		r = issuing_print(authority, who, cert, "");
		X509_free(cert);
		return r;
	}
	if ((r = authority_certificate_of(authority, who, &cert)))
		return r;
	*ret_changed = !names_all(cert, hosts);
	if (*ret_changed) {
		next = certificate_new(who, hosts, X509_get0_pubkey(cert), days, &authority->signer);
		X509_free(cert);
		cert = next;
		r = authority_replace(authority, who, cert);
	}
	if (r == 0)
		r = issuing_print(authority, who, cert, *ret_changed ? "  (reissued for new hosts)" : "  (unchanged)");
	X509_free(cert);
	return r;
}

int issuing_print(const struct authority *authority, const char *who, const X509 *cert, const char *note) {
	char directory[PATH_BYTES_MAX], end[DATE_BYTES_MAX], list[HOSTS_TEXT_BYTES_MAX];
	struct hosts hosts;
	int r = authority_directory_of(authority, who, directory);

	if (r)
		return r;
	certificate_end(cert, end);
	certificate_hosts(cert, &hosts);
	hosts_join(&hosts, list);
	visible_print("%-12s %s  until %s%s%s%s\n", who, directory, end, hosts.n ? "  " : "", list, note);
	return 0;
}
