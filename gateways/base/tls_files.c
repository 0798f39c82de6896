/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/tls_files.h"
#include "common/report.h"
#include "common/text/text_file.h"
#include "gateways/base/log.h"
#include "gateways/base/program.h"
#include "gateways/base/tls_status.h"

#include <arpa/inet.h>
#include <errno.h>
#include <gnutls/x509.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

/* Returns NULL after printing an error. */
static char *read_text(const char *path) {
	size_t n;
	char *text = text_file_read(path, &n);

	if (text)
		text[n] = '\0';
	else
		report("cannot read %s: %s", path, strerror(errno));
	return text;
}

static gnutls_datum_t datum_of(char *text) {
	return (gnutls_datum_t){(unsigned char *)text, (unsigned)strlen(text)};
}

static bool make_credentials(const struct options *options, struct credentials *files) {
	const gnutls_datum_t cert = datum_of(files->cert), key = datum_of(files->key);
	int r = gnutls_certificate_allocate_credentials(&files->parsed);

	if (r >= 0)
		r = gnutls_certificate_set_x509_key_mem(files->parsed, &cert, &key, GNUTLS_X509_FMT_PEM);
	if (r < 0)
		report("cannot use %s and %s: expected a certificate and its key in PEM format; check that the key "
		       "matches the certificate: %s",
		       options->server_cert, options->server_key, gnutls_strerror(r));
	return r >= 0;
}

static int read_files(const struct options *options, struct credentials *ret) {
	const char *prefix = program.tls_prefix;

	if (!options->server_cert != !options->server_key || (options->server_ca && !options->server_cert)) {
		report("--%s-cert and --%s-key must be used together, and --%s-ca requires both", prefix, prefix,
		       prefix);
		return EXIT_USAGE;
	}
	if (options->server_crl && !options->server_ca) {
		report("--%s-crl requires --%s-ca", prefix, prefix);
		return EXIT_USAGE;
	}
	if (!options->server_cert)
		return 0;
	ret->cert = read_text(options->server_cert);
	ret->key = ret->cert ? read_text(options->server_key) : NULL;
	if (!ret->key || !make_credentials(options, ret))
		return EXIT_USAGE;
	if (options->server_ca)
		ret->ca = read_text(options->server_ca);
	return !options->server_ca || ret->ca ? 0 : EXIT_USAGE;
}

void credentials_unref(struct credentials *credentials) {
	if (!credentials || --credentials->refs > 0)
		return;
	if (credentials->parsed)
		gnutls_certificate_free_credentials(credentials->parsed);
	free(credentials->cert);
	free(credentials->key);
	free(credentials->ca);
	free(credentials);
}

/* Returns NULL unless the text begins with a certificate. */
static gnutls_x509_crt_t parse_first(char *pem) {
	const gnutls_datum_t text = datum_of(pem);
	gnutls_x509_crt_t certificate;

	if (gnutls_x509_crt_init(&certificate) < 0)
		return NULL;
	if (gnutls_x509_crt_import(certificate, &text, GNUTLS_X509_FMT_PEM) == 0)
		return certificate;
	gnutls_x509_crt_deinit(certificate);
	return NULL;
}

static bool is_current(gnutls_x509_crt_t certificate) {
	const time_t now = time(NULL);

	return gnutls_x509_crt_get_activation_time(certificate) <= now &&
	       now <= gnutls_x509_crt_get_expiration_time(certificate);
}

/* Returns whether `other` is valid for any host name or address of `named`, or `named` has none. */
static bool covers_a_name(gnutls_x509_crt_t other, gnutls_x509_crt_t named) {
	bool has_names = false;

	for (unsigned i = 0;; i++) {
		char name[256] = "", address[INET6_ADDRSTRLEN];
		size_t n = sizeof name - 1;
		int type = gnutls_x509_crt_get_subject_alt_name(named, i, name, &n, NULL);

		if (type < 0)
			return !has_names;
		if (type == GNUTLS_SAN_IPADDRESS &&
		    inet_ntop(n == 4 ? AF_INET : AF_INET6, name, address, sizeof address))
			memcpy(name, address, strlen(address) + 1);
		else if (type != GNUTLS_SAN_DNSNAME)
			continue;
		has_names = true;
		if (gnutls_x509_crt_check_hostname(other, name))
			return true;
	}
}

/* Returns false after printing an error if clients that accept the `old` certificate would reject the `new` one. */
static bool may_replace(const struct credentials *old, const struct credentials *new, const char *path) {
	gnutls_x509_crt_t before = parse_first(old->cert), after = parse_first(new->cert);
	const char *fault = NULL;

	if (!after)
		fault = "expected a certificate in PEM format";
	else if (before && is_current(before) && !is_current(after))
		fault = "the certificate has expired or is not valid yet; check its dates and the clock";
	else if (before && !covers_a_name(after, before) && !covers_a_name(before, after))
		fault = "the new certificate shares no host name with the current one; restart the gateway to change "
			"the host names";
	if (fault)
		report("cannot use %s: %s", path, fault);
	gnutls_x509_crt_deinit(before);
	gnutls_x509_crt_deinit(after);
	return !fault;
}

/* A certificate without extended key usages is valid for any purpose. */
static bool is_for_servers(gnutls_x509_crt_t certificate) {
	for (unsigned i = 0;; i++) {
		char purpose[128];
		size_t n = sizeof purpose;

		if (gnutls_x509_crt_get_key_purpose_oid(certificate, i, purpose, &n, NULL) < 0)
			return i == 0;
		if (!strcmp(purpose, GNUTLS_KP_TLS_WWW_SERVER) || !strcmp(purpose, GNUTLS_KP_ANY))
			return true;
	}
}

static enum tls_file_state check_purpose(char *text, const char *path) {
	gnutls_x509_crt_t certificate = parse_first(text);
	const bool is_refused = certificate && !is_for_servers(certificate);

	if (is_refused)
		gateway_log(LOG_LEVEL_WARNING,
			    "%s is not a server certificate, so clients will refuse it; issue one with the extended "
			    "key usage serverAuth",
			    path);
	gnutls_x509_crt_deinit(certificate);
	return is_refused ? TLS_FILE_REFUSED : TLS_FILE_LOADED;
}

/* The handshake names the CAs, so that a browser offers only their certificates. */
static bool add_client_cas(const struct credentials *credentials, const char *path) {
	const gnutls_datum_t text = datum_of(credentials->ca);

	if (gnutls_certificate_set_x509_trust_mem(credentials->parsed, &text, GNUTLS_X509_FMT_PEM) >= 0)
		return true;
	report("cannot load %s: expected CA certificates in PEM format", path);
	return false;
}

int credentials_load(const struct options *options, const struct credentials *current, struct credentials **ret) {
	const struct tls_file file = {program.tls_prefix, TLS_FILE_CERTIFICATE, NULL, options->server_cert};
	struct credentials *credentials = calloc(1, sizeof *credentials);
	int r;

	if (!credentials) {
		report("cannot load the TLS certificate: out of memory");
		return EXIT_OTHER;
	}
	credentials->refs = 1;
	r = read_files(options, credentials);
	if (r == 0 && current && credentials->cert &&
	    (!may_replace(current, credentials, file.path) ||
	     (credentials->ca && !add_client_cas(credentials, options->server_ca))))
		r = EXIT_USAGE;
	*ret = r == 0 && credentials->cert ? credentials : NULL;
	tls_status_note(&file, *ret ? check_purpose(credentials->cert, file.path) : TLS_FILE_REJECTED);
	if (!*ret)
		credentials_unref(credentials);
	return r;
}

int certificate_read(const char *path, struct certificate *ret) {
	char *text = read_text(path);
	gnutls_datum_t wrapped, bare;
	int r;

	if (!text)
		return EXIT_USAGE;
	wrapped = (gnutls_datum_t){.data = (unsigned char *)text, .size = (unsigned)strlen(text)};
	r = gnutls_pem_base64_decode2("CERTIFICATE", &wrapped, &bare);
	free(text);
	if (r < 0) {
		report("cannot load %s: expected a certificate in PEM format", path);
		return EXIT_USAGE;
	}
	*ret = certificate_of(&bare);
	gnutls_free(bare.data);
	return 0;
}

struct certificate certificate_of(const gnutls_datum_t *der) {
	struct certificate certificate = {0};
	gnutls_x509_crt_t parsed = NULL;
	size_t n = DIGEST_BYTES;

	certificate.is_parsed = gnutls_fingerprint(GNUTLS_DIG_SHA256, der, certificate.digest, &n) == 0 &&
				gnutls_x509_crt_init(&parsed) == 0 &&
				gnutls_x509_crt_import(parsed, der, GNUTLS_X509_FMT_DER) == 0 &&
				gnutls_x509_crt_get_key_id(parsed, GNUTLS_KEYID_USE_SHA256, certificate.key, &n) == 0;
	gnutls_x509_crt_deinit(parsed);
	return certificate;
}
