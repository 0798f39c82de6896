/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/tls_files.h"
#include "common/report.h"
#include "common/text/text_file.h"
#include "gateways/base/log.h"
#include "gateways/base/program.h"
#include "gateways/base/tls_status.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

/* Returns NULL after printing an error. Unless `ret_first` is NULL, the file must contain certificates. */
static char *read_text(const char *path, struct tls_summary *ret_first) {
	struct tls_summaries all;
	size_t n;
	char *text = text_file_read(path, &n);

	if (!text) {
		report("cannot read %s: %s", path, text_file_error());
		return NULL;
	}
	text[n] = '\0';
	if (!ret_first)
		return text;
	all = tls_summarize_pem(text, n);
	if (all.is_complete)
		*ret_first = all.at[0];
	free(all.at);
	if (all.is_complete)
		return text;
	report("cannot load %s: expected a certificate " TLS_PEM_FORMAT, path);
	free(text);
	return NULL;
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
		report("cannot use %s and %s: expected a certificate and its key in PEM format, as UTF-8 text; check "
		       "that the key matches the certificate: %s",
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
	ret->cert = read_text(options->server_cert, &ret->own);
	ret->key = ret->cert ? read_text(options->server_key, NULL) : NULL;
	if (!ret->key || !make_credentials(options, ret))
		return EXIT_USAGE;
	if (options->server_ca)
		ret->ca = read_text(options->server_ca, NULL);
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

static bool is_current(const struct tls_summary *certificate) {
	const time_t now = time(NULL);

	return certificate->begin <= now && now <= certificate->end;
}

/* Returns false after printing an error if clients that accept the `old` certificate would reject the `new` one. */
static bool may_replace(const struct credentials *old, const struct credentials *new, const char *path) {
	const char *fault = NULL;

	if (is_current(&old->own) && !is_current(&new->own))
		fault = "the certificate has expired or is not valid yet; check its dates and the clock";
	else if (!tls_hosts_overlap(old->cert, new->cert))
		fault = "the new certificate shares no host name with the current one; restart the gateway to change "
			"the host names";
	if (fault)
		report("cannot use %s: %s", path, fault);
	return !fault;
}

static enum tls_file_state check_purpose(const struct tls_summary *certificate, const char *path) {
	if (certificate->is_for_servers)
		return TLS_FILE_LOADED;
	gateway_log(LOG_LEVEL_WARNING,
		    "%s is not a server certificate, so clients will refuse it; issue one with the extended key usage "
		    "serverAuth",
		    path);
	return TLS_FILE_REFUSED;
}

/* The handshake names the CAs, so that a browser offers only their certificates. */
static bool add_client_cas(const struct credentials *credentials, const char *path) {
	const gnutls_datum_t text = datum_of(credentials->ca);

	if (gnutls_certificate_set_x509_trust_mem(credentials->parsed, &text, GNUTLS_X509_FMT_PEM) >= 0)
		return true;
	report("cannot load %s: expected CA certificates " TLS_PEM_FORMAT, path);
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
	tls_status_note(&file, *ret ? check_purpose(&credentials->own, file.path) : TLS_FILE_REJECTED);
	if (!*ret)
		credentials_unref(credentials);
	return r;
}

int certificate_read(const char *path, struct tls_summary *ret) {
	char *text = read_text(path, ret);
	const int r = text ? 0 : EXIT_USAGE;

	free(text);
	return r;
}
