/* SPDX-License-Identifier: Apache-2.0 */
/* Loads a TLS identity from its CA, certificate and key files. Most certificate mistakes are detected here, often in
 * files that the user has just created with another tool. Each mistake therefore has its own error message, which names
 * the file. */
#include "credential_files.h"

#include "certificate.h"
#include "exit_guard.h"
#include "expiry_warning.h"
#include "pem.h"
#include "system_roots.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

enum {
	CHAIN_BYTES_MAX = 32 << 10, /* limits the certificates that an unauthenticated peer may send */
};

/* The state of loading an identity. `why` receives the error message. */
struct reading {
	SSL_CTX *context;
	const struct tls_files *files;
	const struct tls_identity *base; /* if not NULL, it provides the certificate and the key */
	bool keeps_authorities;          /* `base` also provides the CAs */
	bool keeps_crls;                 /* `base` also provides the CRLs */
	char *why;
	STACK_OF(X509) * authorities; /* of files->ca */
	STACK_OF(X509) * chain;       /* of files->certificate */
	STACK_OF(X509) * issuers;     /* borrowed from both: all but the identity's own certificate */
};

__attribute__((format(printf, 2, 3))) static int fail(const struct reading *reading, const char *format, ...) {
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(reading->why, TLS_REASON_BYTES_MAX, format, arguments);
	va_end(arguments);
	return -EINVAL;
}

static const char *openssl_reason(void) {
	const char *text = ERR_reason_error_string(ERR_peek_last_error());

	return text ? text : "unknown reason";
}

/* `n` objects were read. */
static int check_pem(const struct reading *reading, const char *path, const char *what, bool is_complete, int n) {
	ERR_clear_error();
	if (n == 0)
		return fail(reading, "%s: contains no %s " TLS_PEM_FORMAT, path, what);
	return is_complete ? 0 : fail(reading, "%s: a %s cannot be read; expected each " TLS_PEM_FORMAT, path, what);
}

static int read_certificates(const struct reading *reading, const char *path, STACK_OF(X509) * all) {
	size_t n;
	char *text = pem_read_file(path, &n);
	bool is_complete;

	if (!text)
		return fail(reading, "%s: %s", path, strerror(errno));
	is_complete = pem_read_certificates(text, n, all);
	free(text);
	return check_pem(reading, path, "certificate", is_complete, sk_X509_num(all));
}

static int trust(const struct reading *reading, const STACK_OF(X509) * authorities) {
	const char *path = reading->files->ca;

	for (int i = 0; i < sk_X509_num(authorities); i++)
		if (X509_check_ca(sk_X509_value(authorities, i)) == 0)
			return fail(reading, "%s: certificate number %d is not a CA certificate", path, i + 1);
	if (!trust_fill_store(SSL_CTX_get_cert_store(reading->context), authorities))
		return fail(reading, "%s: %s", path, openssl_reason());
	return 0;
}

/* ---- Revoked certificates ---- */

static int add_list(const struct reading *reading, X509_CRL *list, struct tls_identity *identity) {
	const ASN1_TIME *next = X509_CRL_get0_nextUpdate(list);
	const X509 *signer = trust_find_signer(list, reading->issuers);
	const char *path = reading->files->crl;

	if (!signer)
		return fail(reading,
			    "%s: a certificate revocation list was not signed by a CA in %s; add the CA that signed "
			    "the list to the CA file, or remove the list",
			    path, reading->files->ca);
	if (!trust_add_crl(&identity->trust, list, signer) ||
	    (identity->crls && sk_X509_CRL_push(identity->crls, list) == 0))
		return fail(reading, "%s: out of memory", path);
	if (identity->crls)
		X509_CRL_up_ref(list);
	if (next && certificate_time(next) < identity->validity.crl_end)
		identity->validity.crl_end = certificate_time(next);
	return 0;
}

static int read_lists(const struct reading *reading, struct tls_identity *identity) {
	const char *path = reading->files->crl;
	STACK_OF(X509_CRL) * all;
	bool is_complete;
	char *text;
	size_t n;
	int r;

	if (!path)
		return 0;
	text = pem_read_file(path, &n);
	if (!text)
		return fail(reading, "%s: %s", path, strerror(errno));
	all = sk_X509_CRL_new_null();
	is_complete = all && pem_read_crls(text, n, all);
	free(text);
	r = all ? check_pem(reading, path, "certificate revocation list", is_complete, sk_X509_CRL_num(all))
		: fail(reading, "%s: out of memory", path);
	for (int i = 0; r == 0 && i < sk_X509_CRL_num(all); i++)
		r = add_list(reading, sk_X509_CRL_value(all, i), identity);
	sk_X509_CRL_pop_free(all, X509_CRL_free);
	return r;
}

static int copy_lists(const struct reading *reading, struct tls_identity *identity) {
	int r = 0;

	for (int i = 0; r == 0 && i < sk_X509_CRL_num(reading->base->crls); i++)
		r = add_list(reading, sk_X509_CRL_value(reading->base->crls, i), identity);
	return r;
}

static int keep_issuers(const struct reading *reading, struct tls_identity *identity) {
	identity->authorities = X509_chain_up_ref(reading->authorities);
	identity->issuers = X509_chain_up_ref(reading->issuers);
	identity->crls = sk_X509_CRL_new_null();
	return identity->authorities && identity->issuers && identity->crls ? 0 : fail(reading, "out of memory");
}

static int read_trust(const struct reading *reading, enum tls_role role, struct tls_identity *identity) {
	int r;

	if (X509_add_certs(reading->issuers, reading->authorities, X509_ADD_FLAG_DEFAULT) != 1)
		return fail(reading, "out of memory");
	for (int i = 1; i < sk_X509_num(reading->chain); i++)
		if (sk_X509_push(reading->issuers, sk_X509_value(reading->chain, i)) == 0)
			return fail(reading, "out of memory");
	r = role == TLS_NODE ? keep_issuers(reading, identity) : 0;
	if (r == 0)
		r = reading->keeps_crls ? copy_lists(reading, identity) : read_lists(reading, identity);
	if (r == 0 && !trust_set_anchors(&identity->trust, reading->authorities, reading->issuers))
		r = fail(reading, "out of memory");
	return r;
}

/* ---- Validity ---- */

/* The CA file may contain a certificate together with its renewals, which have the same key. */
static void get_period(const struct reading *reading, const X509 *certificate, int64_t *ret_begin, int64_t *ret_end) {
	*ret_begin = certificate_time(X509_get0_notBefore(certificate));
	*ret_end = certificate_time(X509_get0_notAfter(certificate));
	for (int i = 0; i < sk_X509_num(reading->authorities); i++) {
		const X509 *other = sk_X509_value(reading->authorities, i);

		if (EVP_PKEY_eq(X509_get0_pubkey(other), X509_get0_pubkey(certificate)) != 1)
			continue;
		*ret_begin = MIN(*ret_begin, certificate_time(X509_get0_notBefore(other)));
		*ret_end = MAX(*ret_end, certificate_time(X509_get0_notAfter(other)));
	}
}

static int set_validity(const struct reading *reading, const X509_STORE_CTX *verification,
			struct tls_identity *identity) {
	const STACK_OF(X509) *verified = X509_STORE_CTX_get0_chain(verification);
	struct tls_validity *validity = &identity->validity;
	struct trust_chain *chain = &identity->chain;
	const uint64_t replaced_ca = certificate_replaced_ca(sk_X509_value(verified, 0));
	int64_t begin, end;

	if (!trust_chain_init(chain, verification))
		return fail(reading, "%s: the chain has more than %d certificates", reading->files->certificate,
			    TRUST_CHAIN_MAX);
	validity->revoked = trust_check(&identity->trust, chain) == TRUST_REVOKED;
	validity->trusted_cas = trust_digest_anchors(&identity->trust);
	validity->issuer = trust_digest_issuer(chain);
	for (size_t i = 0; i < identity->trust.n_anchors; i++)
		if (trust_digest_prefix(&identity->trust.anchors[i].key) == replaced_ca)
			validity->replaced_ca = replaced_ca;
	validity->warning = validity->ca_warning = INT64_MAX;
	for (int i = 0; i < sk_X509_num(verified); i++) {
		get_period(reading, sk_X509_value(verified, i), &begin, &end);
		validity->begin = MAX(validity->begin, begin);
		validity->end = MIN(validity->end, end);
		if (i + 1 < sk_X509_num(verified) || end == validity->end) /* a trusted CA has its own warning */
			validity->warning = MIN(validity->warning, tls_warning_time(begin, end));
	}
	for (int i = 0; i < sk_X509_num(reading->authorities); i++) {
		struct trust_anchor *anchor = &identity->trust.anchors[i];

		get_period(reading, sk_X509_value(reading->authorities, i), &anchor->begin, &anchor->end);
		anchor->needed = !memcmp(&anchor->key, &chain->links[chain->n - 1].key, sizeof anchor->key);
		validity->ca_end = MIN(validity->ca_end, anchor->end);
	}
	return 0;
}

/* A user's CA need not be in the CA file, so the certificate file is taken as it is. */
static void describe_user(const struct reading *reading, struct tls_identity *identity) {
	const STACK_OF(X509) *chain = reading->chain;
	struct tls_validity *validity = &identity->validity;
	const X509 *own = sk_X509_value(chain, 0);

	for (int i = 0; i < sk_X509_num(chain); i++) {
		X509 *certificate = sk_X509_value(chain, i);

		validity->revoked |= trust_revokes(&identity->trust, certificate, reading->issuers) > 0;
		validity->begin = MAX(validity->begin, certificate_time(X509_get0_notBefore(certificate)));
		validity->end = MIN(validity->end, certificate_time(X509_get0_notAfter(certificate)));
	}
	identity->issuer_name = X509_NAME_hash_ex(X509_get_issuer_name(own), NULL, NULL, NULL);
	identity->leaf_end = certificate_time(X509_get0_notAfter(own));
	if (!certificate_principal(own, identity->principal, sizeof identity->principal))
		identity->principal[0] = 0;
}

/* ---- The identity's certificate and key ---- */

static int check_use(const struct reading *reading, enum tls_role role, X509 *own) {
	const char *path = reading->files->certificate;

	if (!certificate_is_for(own, CERTIFICATE_CLIENT))
		return fail(reading, "%s: the extended key usage must include clientAuth%s", path,
			    role == TLS_NODE ? " and serverAuth" : "");
	if (role == TLS_NODE && !certificate_is_for(own, CERTIFICATE_SERVER))
		return fail(reading,
			    "%s: this is a client certificate; a node certificate also needs the extended key usage "
			    "serverAuth",
			    path);
	return 0;
}

/* All nodes use the same CAs, so a node whose own certificate fails verification has the wrong files. */
static int check_authority(const struct reading *reading, X509 *own, struct tls_identity *identity) {
	X509_STORE_CTX *check = X509_STORE_CTX_new();
	int r;

	if (!check || X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(reading->context), own, reading->chain) != 1) {
		X509_STORE_CTX_free(check);
		return fail(reading, "%s: out of memory", reading->files->certificate);
	}
	X509_STORE_CTX_set_flags(check, X509_V_FLAG_NO_CHECK_TIME);
	if (X509_verify_cert(check) == 1)
		r = set_validity(reading, check, identity);
	else
		r = fail(reading,
			 "%s: the certificate was not signed by a CA in %s: %s; append any intermediate CAs to the "
			 "certificate file",
			 reading->files->certificate, reading->files->ca,
			 X509_verify_cert_error_string(X509_STORE_CTX_get_error(check)));
	X509_STORE_CTX_free(check);
	return r;
}

static int use_certificate(const struct reading *reading, enum tls_role role, struct tls_identity *identity) {
	const STACK_OF(X509) *chain = reading->chain;
	const char *path = reading->files->certificate;
	X509 *own = sk_X509_value(chain, 0);
	int r = check_use(reading, role, own);

	certificate_list_hosts(own, identity->hosts, sizeof identity->hosts);
	if (r == 0 && role == TLS_NODE)
		r = check_authority(reading, own, identity);
	if (role == TLS_USER)
		describe_user(reading, identity);
	if (r == 0 && SSL_CTX_use_certificate(reading->context, own) != 1)
		r = fail(reading, "%s: %s", path, openssl_reason());
	for (int i = 1; r == 0 && i < sk_X509_num(chain); i++) {
		if (SSL_CTX_add1_chain_cert(reading->context, sk_X509_value(chain, i)) != 1)
			r = fail(reading, "%s: certificate number %d: %s", path, i + 1, openssl_reason());
	}
	return r;
}

/* Without this callback, OpenSSL would prompt for the passphrase on the terminal. */
static int give_no_passphrase(char *text, int n, int writing, void *asked) {
	(void)text;
	(void)n;
	(void)writing;
	*(bool *)asked = true;
	return -1;
}

static int use_key(const struct reading *reading) {
	const char *path = reading->files->key;
	bool asked = false;
	EVP_PKEY *key;
	FILE *file = fopen(path, "re");
	struct stat stat;
	int r = 0;

	if (!file)
		return fail(reading, "%s: %s", path, strerror(errno));
	if (fstat(fileno(file), &stat) == 0 && stat.st_mode & (S_IROTH | S_IWOTH)) {
		(void)fclose(file);
		return fail(reading, "%s: the private key is accessible to all users; run 'chmod o=' on the file",
			    path);
	}
	key = PEM_read_PrivateKey(file, NULL, give_no_passphrase, &asked);
	(void)fclose(file);
	if (!key && asked)
		return fail(reading, "%s: keys with a passphrase are not supported; decrypt the key with openssl pkey",
			    path);
	if (!key)
		return fail(reading, "%s: contains no private key in PEM format", path);
	if (X509_check_private_key(SSL_CTX_get0_certificate(reading->context), key) != 1)
		r = fail(reading, "%s: the private key does not match the certificate in %s", path,
			 reading->files->certificate);
	else if (SSL_CTX_use_PrivateKey(reading->context, key) != 1)
		r = fail(reading, "%s: %s", path, openssl_reason());
	EVP_PKEY_free(key);
	return r;
}

/* ---- Parts of another identity ---- */

static int copy_certificates(const struct reading *reading, STACK_OF(X509) * from, STACK_OF(X509) * to) {
	return X509_add_certs(to, from, X509_ADD_FLAG_UP_REF) == 1 ? 0 : fail(reading, "out of memory");
}

static int copy_chain(const struct reading *reading) {
	STACK_OF(X509) *above = NULL;

	if (X509_add_cert(reading->chain, SSL_CTX_get0_certificate(reading->base->context), X509_ADD_FLAG_UP_REF) != 1)
		return fail(reading, "out of memory");
	SSL_CTX_get0_chain_certs(reading->base->context, &above);
	return above ? copy_certificates(reading, above, reading->chain) : 0;
}

static int copy_key(const struct reading *reading) {
	if (SSL_CTX_use_PrivateKey(reading->context, SSL_CTX_get0_privatekey(reading->base->context)) != 1)
		return fail(reading, "%s", openssl_reason());
	return 0;
}

/* ---- Creation, destruction and queries ---- */

/* The file may hold the server's own self-signed certificate. */
static int read_https_trust(const struct reading *reading, struct tls_identity *identity) {
	const char *path = reading->files->ca;
	int r = path ? read_certificates(reading, path, reading->authorities) : 0;

	identity->is_https = true;
	identity->uses_system_roots = !path;
	SSL_CTX_set_options(reading->context, SSL_OP_NO_RENEGOTIATION);
	(void)SSL_CTX_set_min_proto_version(reading->context, TLS1_2_VERSION);
	if (!path) {
		system_roots_use(identity);
		return reading->files->crl ? fail(reading, "a CRL (tls-crl) is set without a CA; set tls-ca") : 0;
	}
	if (r == 0 && !trust_fill_store(SSL_CTX_get_cert_store(reading->context), reading->authorities))
		r = fail(reading, "%s: %s", path, openssl_reason());
	return r == 0 ? read_trust(reading, TLS_HTTPS_CLIENT, identity) : r;
}

static int read_mutual_files(const struct reading *reading, enum tls_role role, struct tls_identity *identity) {
	int r = reading->keeps_authorities
			? copy_certificates(reading, reading->base->authorities, reading->authorities)
			: read_certificates(reading, reading->files->ca, reading->authorities);

	if (r == 0)
		r = trust(reading, reading->authorities);
	if (r == 0)
		r = reading->base ? copy_chain(reading)
				  : read_certificates(reading, reading->files->certificate, reading->chain);
	if (r == 0)
		r = read_trust(reading, role, identity);
	if (r == 0)
		r = use_certificate(reading, role, identity);
	if (r == 0)
		r = reading->base ? copy_key(reading) : use_key(reading);
	return r;
}

static int read_files(struct reading *reading, enum tls_role role, struct tls_identity *identity) {
	int r;

	identity->validity = (struct tls_validity){.end = INT64_MAX, .ca_end = INT64_MAX, .crl_end = INT64_MAX};
	reading->authorities = sk_X509_new_null();
	reading->chain = sk_X509_new_null();
	reading->issuers = sk_X509_new_null();
	if (!reading->authorities || !reading->chain || !reading->issuers)
		r = fail(reading, "out of memory");
	else if (role == TLS_HTTPS_CLIENT)
		r = read_https_trust(reading, identity);
	else
		r = read_mutual_files(reading, role, identity);
	sk_X509_free(reading->issuers);
	sk_X509_pop_free(reading->authorities, X509_free);
	sk_X509_pop_free(reading->chain, X509_free);
	return r;
}

static bool set_rules(SSL_CTX *context) {
	static const unsigned char tickets_of[] = "lockd";

	/* Idle connections release their buffers. Handshakes send only the configured chain, and do not search for
	 * further certificates. */
	SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
	SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, verify_certificate);
	SSL_CTX_set_max_cert_list(context, CHAIN_BYTES_MAX);

	/* Only the dialling end stores tickets; the accepting end keeps no state. OpenSSL needs a session ID context,
	 * or else it fails to resume sessions that used a client certificate. */
	SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL);
	SSL_CTX_sess_set_new_cb(context, connection_keep_ticket);
	return SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1 &&
	       SSL_CTX_set_session_id_context(context, tickets_of, sizeof tickets_of - 1) == 1 &&
	       SSL_CTX_set_num_tickets(context, 1) == 1 &&
	       SSL_CTX_set_session_ticket_cb(context, NULL, verify_ticket, NULL) == 1;
}

static int create(struct reading reading, enum tls_role role, struct tls_identity **ret) {
	struct tls_identity *identity = calloc(1, sizeof *identity);
	int r;

	if (!identity)
		return fail(&reading, "out of memory");
	if (!exit_guard_enter()) {
		free(identity);
		return fail(&reading, "the process is exiting");
	}
	atomic_init(&identity->references, 1);
	tickets_init(&identity->tickets);
	identity->context = reading.context = SSL_CTX_new(TLS_method());
	if (reading.context && set_rules(reading.context))
		r = read_files(&reading, role, identity);
	else
		r = fail(&reading, "OpenSSL cannot be used: %s", openssl_reason());
	if (reading.base)
		memcpy(identity->node_patterns, reading.base->node_patterns, sizeof identity->node_patterns);
	if (r == 0)
		*ret = identity;
	else
		identity_unref(identity);
	exit_guard_leave();
	return r;
}

int tls_identity_new(enum tls_role role, const struct tls_files *files, char ret_why[TLS_REASON_BYTES_MAX],
		     struct tls_identity **ret) {
	return create((struct reading){.files = files, .why = ret_why}, role, ret);
}

struct tls_identity *tls_identity_derive(const struct tls_identity *base, const struct tls_files *files) {
	const struct tls_files named = {.ca = files->ca ? files->ca : "", .certificate = "", .crl = files->crl};
	char why[TLS_REASON_BYTES_MAX];
	const struct reading reading = {.files = &named, .base = base, .keeps_authorities = !files->ca, .why = why};
	struct tls_identity *identity = NULL;

	return create(reading, TLS_NODE, &identity) == 0 ? identity : NULL;
}

struct tls_identity *tls_identity_copy(const struct tls_identity *base) {
	const struct tls_files named = {.ca = "", .certificate = "", .crl = ""};
	char why[TLS_REASON_BYTES_MAX];
	const struct reading reading = {
		.files = &named, .base = base, .keeps_authorities = true, .keeps_crls = true, .why = why};
	struct tls_identity *identity = NULL;

	return create(reading, TLS_NODE, &identity) == 0 ? identity : NULL;
}

bool identity_accepts_node(const struct tls_identity *identity, const char *principal) {
	for (const char *pattern = identity->node_patterns, *end; (end = strchr(pattern, '\n')); pattern = end + 1) {
		bool is_prefix = end > pattern && end[-1] == '*';
		size_t n = strcspn(pattern, "\n") - is_prefix;

		if (strncmp(principal, pattern, n) == 0 && (is_prefix || !principal[n]))
			return true;
	}
	return !*identity->node_patterns;
}

static void get_own_principal(const struct tls_identity *identity, char ret[TLS_PRINCIPAL_BYTES_MAX]) {
	*ret = '\0';
	if (!exit_guard_enter())
		return;
	if (!certificate_principal(SSL_CTX_get0_certificate(identity->context), ret, TLS_PRINCIPAL_BYTES_MAX))
		*ret = '\0';
	exit_guard_leave();
}

bool tls_identity_restrict_nodes(struct tls_identity *identity, const char *patterns,
				 char ret_principal[TLS_PRINCIPAL_BYTES_MAX]) {
	(void)snprintf(identity->node_patterns, sizeof identity->node_patterns, "%s", patterns);
	get_own_principal(identity, ret_principal);
	return identity_accepts_node(identity, ret_principal);
}

bool tls_identity_knows_node(const struct tls_identity *identity, const char *principal) {
	const size_t n = strncmp(principal, "node:", strlen("node:")) == 0 ? strlen("node:") : TLS_PRINCIPAL_BYTES_MAX;
	char own[TLS_PRINCIPAL_BYTES_MAX];

	if (*identity->node_patterns)
		return identity_accepts_node(identity, principal);
	get_own_principal(identity, own);
	return *principal && strncmp(principal, own, n) == 0;
}

const char *tls_identity_node_patterns(const struct tls_identity *identity) {
	return identity->node_patterns;
}

bool tls_identity_has_same_trust(const struct tls_identity *a, const struct tls_identity *b) {
	return trust_equals(&a->trust, &b->trust) && a->validity.ca_end == b->validity.ca_end &&
	       a->validity.crl_end == b->validity.crl_end &&
	       a->validity.missing_revocations == b->validity.missing_revocations;
}

struct tls_identity *identity_ref(struct tls_identity *identity) {
	atomic_fetch_add(&identity->references, 1);
	return identity;
}

void identity_unref(struct tls_identity *identity) {
	if (atomic_fetch_sub(&identity->references, 1) > 1)
		return;
	tickets_deinit(&identity->tickets);
	trust_deinit(&identity->trust);
	sk_X509_pop_free(identity->authorities, X509_free);
	sk_X509_pop_free(identity->issuers, X509_free);
	sk_X509_CRL_pop_free(identity->crls, X509_CRL_free);
	SSL_CTX_free(identity->context);
	free(identity->bundle);
	free(identity);
}

void tls_identity_free(struct tls_identity *identity) {
	if (!identity || !exit_guard_enter())
		return;
	identity_unref(identity);
	exit_guard_leave();
}

struct tls_validity tls_identity_validity(const struct tls_identity *identity) {
	struct tls_validity validity = identity->validity;

	validity.ca_end = INT64_MAX;
	for (size_t i = 0; i < identity->trust.n_anchors; i++) {
		const struct trust_anchor *anchor = &identity->trust.anchors[i];

		if (!anchor->needed && !tls_reports_unused_ca(anchor->begin, anchor->end, time(NULL)))
			continue;
		validity.ca_end = MIN(validity.ca_end, anchor->end);
		validity.ca_warning = MIN(validity.ca_warning, tls_warning_time(anchor->begin, anchor->end));
	}
	return validity;
}

bool tls_identity_is_at(const struct tls_identity *identity, const char *address) {
	bool is;

	if (!exit_guard_enter())
		return false;
	is = certificate_is_at(SSL_CTX_get0_certificate(identity->context), address);
	exit_guard_leave();
	return is;
}

bool tls_identity_shares_host(const struct tls_identity *a, const struct tls_identity *b) {
	bool shares;

	if (!exit_guard_enter())
		return false;
	shares = certificate_shares_host(SSL_CTX_get0_certificate(a->context), SSL_CTX_get0_certificate(b->context));
	exit_guard_leave();
	return shares;
}

const char *tls_identity_hosts(const struct tls_identity *identity) {
	return identity->hosts;
}
