/* SPDX-License-Identifier: Apache-2.0 */
#include "certificate.h"

#include "api/replaced_ca.h"
#include "api/text.h"
#include "tls.h"

#include <arpa/inet.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

bool certificate_is_for(X509 *certificate, enum certificate_use use) {
	uint32_t usage = X509_get_extended_key_usage(certificate);

	if (usage == UINT32_MAX)
		return false;
	return usage & (use == CERTIFICATE_SERVER ? XKU_SSL_SERVER : XKU_SSL_CLIENT);
}

bool certificate_is_current(const X509 *certificate) {
	time_t now = time(NULL);
	int begin = ASN1_TIME_cmp_time_t(X509_get0_notBefore(certificate), now); /* -2 if it is unreadable */

	return (begin == -1 || begin == 0) && ASN1_TIME_cmp_time_t(X509_get0_notAfter(certificate), now) > 0;
}

int64_t certificate_time(const ASN1_TIME *time) {
	struct tm tm;

	return ASN1_TIME_to_tm(time, &tm) == 1 ? timegm(&tm) : 0;
}

void certificate_date(const ASN1_TIME *time, char text[32]) {
	struct tm tm;

	if (ASN1_TIME_to_tm(time, &tm) != 1 || strftime(text, 32, "%Y-%m-%d %H:%M UTC", &tm) == 0)
		snprintf(text, 32, "an unreadable date");
}

/* ---- Names ---- */

struct host {
	char name[256]; /* without brackets, zone and final dot */
	uint8_t octets[16];
	int n_octets; /* 0: the host is a name, not an IP address */
};

static bool host_parse(const char *address, struct host *ret) {
	const char *colon = strrchr(address, ':');
	size_t n = colon ? (size_t)(colon - address) : strlen(address);

	if (n >= 2 && address[0] == '[' && address[n - 1] == ']') {
		address++;
		n -= 2;
	}
	if (n > 1 && address[n - 1] == '.')
		n--;
	if (n == 0 || n >= sizeof ret->name)
		return false;
	memcpy(ret->name, address, n);
	ret->name[n] = 0;
	if (strchr(ret->name, ':'))
		ret->name[strcspn(ret->name, "%")] = 0;
	ret->n_octets = inet_pton(AF_INET, ret->name, ret->octets) == 1    ? 4
			: inet_pton(AF_INET6, ret->name, ret->octets) == 1 ? 16
									   : 0;
	return true;
}

static bool is_host(const GENERAL_NAME *name, const struct host *host) {
	const unsigned char *text;
	int n;

	if (name->type != (host->n_octets > 0 ? GEN_IPADD : GEN_DNS))
		return false;
	text = ASN1_STRING_get0_data(name->d.ia5);
	n = ASN1_STRING_length(name->d.ia5);
	if (name->type == GEN_IPADD)
		return n == host->n_octets && memcmp(text, host->octets, (size_t)n) == 0;
	return (size_t)n == strlen(host->name) && strncasecmp((const char *)text, host->name, (size_t)n) == 0;
}

static bool take(const void *text, int n, char *ret, size_t max) {
	if (n <= 0 || (size_t)n >= max || !text_is_valid(text, (size_t)n))
		return false;
	memcpy(ret, text, (size_t)n);
	ret[n] = 0;
	return true;
}

static bool take_string(const ASN1_STRING *text, char *ret, size_t max) {
	return take(ASN1_STRING_get0_data(text), ASN1_STRING_length(text), ret, max);
}

bool certificate_is_at(const X509 *certificate, const char *address) {
	GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
	struct host host;
	bool found = false;

	if (host_parse(address, &host)) {
		for (int i = 0; i < sk_GENERAL_NAME_num(names) && !found; i++)
			found = is_host(sk_GENERAL_NAME_value(names, i), &host);
	}
	GENERAL_NAMES_free(names);
	return found;
}

/* Returns false if the name is not a host, or cannot be printed. */
static bool host_text(const GENERAL_NAME *name, char *ret, size_t max) {
	int n = name->type == GEN_IPADD ? ASN1_STRING_length(name->d.iPAddress) : 0;

	if (n == 4 || n == 16)
		return inet_ntop(n == 4 ? AF_INET : AF_INET6, ASN1_STRING_get0_data(name->d.iPAddress), ret,
				 (socklen_t)max) != NULL;
	return name->type == GEN_DNS && take_string(name->d.dNSName, ret, max);
}

void certificate_list_hosts(const X509 *certificate, char *ret, size_t max) {
	GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
	char host[256];
	size_t n = 0;

	*ret = 0;
	for (int i = 0; i < sk_GENERAL_NAME_num(names) && n < max; i++)
		if (host_text(sk_GENERAL_NAME_value(names, i), host, sizeof host))
			n += (size_t)snprintf(ret + n, max - n, "%s%s", n > 0 ? "," : "", host);
	GENERAL_NAMES_free(names);
}

bool certificate_shares_host(const X509 *a, const X509 *b) {
	GENERAL_NAMES *names = X509_get_ext_d2i(a, NID_subject_alt_name, NULL, NULL);
	char host[256], address[sizeof host + sizeof "[]:0"];
	bool found = false;

	for (int i = 0; i < sk_GENERAL_NAME_num(names) && !found; i++) {
		if (!host_text(sk_GENERAL_NAME_value(names, i), host, sizeof host))
			continue;
		(void)snprintf(address, sizeof address, "[%s]:0", host);
		found = certificate_is_at(b, address);
	}
	GENERAL_NAMES_free(names);
	return found;
}

uint64_t certificate_replaced_ca(const X509 *certificate) {
	GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
	uint64_t digest = 0;
	char uri[64];

	for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
		const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);

		if (name->type == GEN_URI && take_string(name->d.ia5, uri, sizeof uri) &&
		    strncmp(uri, REPLACED_CA_URI, strlen(REPLACED_CA_URI)) == 0)
			digest = strtoull(uri + strlen(REPLACED_CA_URI), NULL, 16);
	}
	GENERAL_NAMES_free(names);
	return digest;
}

/* Appends `c` to the text of `*n` bytes. Returns false if it does not fit. */
static bool append_char(char c, char *text, size_t *n, size_t max) {
	if (*n + 1 >= max)
		return false;
	text[(*n)++] = c;
	text[*n] = 0;
	return true;
}

/* Active Directory issues subjects such as CN=Users, CN=Ann Admin, in which no single name identifies the holder. The
 * escapes keep different lists of names apart. */
static bool take_common_names(const X509 *certificate, char *ret, size_t max) {
	const X509_NAME *subject = X509_get_subject_name(certificate);
	int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
	const bool has_several = X509_NAME_get_index_by_NID(subject, NID_commonName, at) >= 0;
	bool taken = true;
	size_t used = 0;

	*ret = 0;
	for (; taken && at >= 0; at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) {
		unsigned char *text = NULL;
		int n = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));

		taken = n > 0 && text_is_valid(text, (size_t)n) && (used == 0 || append_char('/', ret, &used, max));
		for (int i = 0; taken && i < n; i++) {
			if (has_several && (text[i] == '/' || text[i] == '\\'))
				taken = append_char('\\', ret, &used, max);
			taken = taken && append_char((char)text[i], ret, &used, max);
		}
		OPENSSL_free(text);
	}
	return taken;
}

bool certificate_principal(const X509 *certificate, char *ret, size_t max) {
	GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
	const ASN1_STRING *uri = NULL;
	bool taken;

	for (int i = 0; i < sk_GENERAL_NAME_num(names) && !uri; i++) {
		const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);

		if (name->type == GEN_URI)
			uri = name->d.uniformResourceIdentifier;
	}
	taken = uri ? take_string(uri, ret, max) : take_common_names(certificate, ret, max);
	GENERAL_NAMES_free(names);
	return taken;
}

/* Returns a copy whose only alternative name is `uri`, or NULL. */
static X509 *copy_with_uri(const X509 *certificate, const char *uri) {
	GENERAL_NAME *name = a2i_GENERAL_NAME(NULL, NULL, NULL, GEN_URI, uri, 0);
	GENERAL_NAMES *names = sk_GENERAL_NAME_new_null();
	X509 *copy = X509_dup(certificate);
	/* The last call decodes the extensions, which NAME_CONSTRAINTS_check() relies on. */
	const bool done = name && names && copy && sk_GENERAL_NAME_push(names, name) > 0 &&
			  X509_add1_ext_i2d(copy, NID_subject_alt_name, names, 0, X509V3_ADD_REPLACE) == 1 &&
			  X509_check_purpose(copy, -1, 0) == 1;

	sk_GENERAL_NAME_free(names);
	GENERAL_NAME_free(name);
	if (!done)
		X509_free(copy);
	return done ? copy : NULL;
}

int certificate_check_principal(const STACK_OF(X509) * chain, bool is_client) {
	char principal[TLS_PRINCIPAL_BYTES_MAX];
	int error = 0;

	if (!certificate_principal(sk_X509_value(chain, 0), principal, sizeof principal) || !*principal ||
	    (!is_client && !strstr(principal, "://")))
		return 0;
	for (int i = 1; !error && i < sk_X509_num(chain); i++) {
		int critical; /* -1: the extension is absent */
		NAME_CONSTRAINTS *limits =
			X509_get_ext_d2i(sk_X509_value(chain, i), NID_name_constraints, &critical, NULL);
		X509 *copy = limits ? copy_with_uri(sk_X509_value(chain, 0), principal) : NULL;

		if (critical != -1)
			error = copy ? NAME_CONSTRAINTS_check(copy, limits) : X509_V_ERR_OUT_OF_MEM;
		X509_free(copy);
		NAME_CONSTRAINTS_free(limits);
	}
	return error == X509_V_ERR_UNSUPPORTED_NAME_SYNTAX ? X509_V_ERR_PERMITTED_VIOLATION : error;
}
