/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/certificate.h"

#include "api/replaced_ca.h"
#include "cli/base/report.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { SERIAL_BYTES = 16 };

void certificate_fail(const char *what) {
	const char *reason = ERR_reason_error_string(ERR_peek_last_error());

	report("cert: %s: %s", what, reason ? reason : "OpenSSL failed");
	exit(EXIT_OTHER);
}

static void must(bool done) {
	if (!done)
		certificate_fail("cannot create a certificate");
}

EVP_PKEY *certificate_new_key(void) {
	EVP_PKEY *key = EVP_EC_gen("P-256");

	must(key != NULL);
	return key;
}

/* ---- Names ------------------------------------------------------------------------------------------------------ */

static const char *const schemes[] = {
	[HOLDER_NODE] = "node:", [HOLDER_USER] = "user:", [HOLDER_GATEWAY] = "gateway:", [HOLDER_HOST] = "host:"};

enum holder_kind holder_kind_of(const char *who) {
	enum holder_kind kind = HOLDER_NODE;

	while (kind < HOLDER_INVALID && strncmp(who, schemes[kind], strlen(schemes[kind])) != 0)
		kind++;
	return kind < HOLDER_INVALID && *holder_name_of(who) ? kind : HOLDER_INVALID;
}

const char *holder_name_of(const char *who) {
	return strchr(who, ':') + 1;
}

void holder_format(enum holder_kind kind, const char *name, char ret[WHO_BYTES_MAX]) {
	(void)snprintf(ret, WHO_BYTES_MAX, "%s%.*s", schemes[kind], HOST_BYTES_MAX - 1, name);
}

static ASN1_OCTET_STRING *address_of(const char *text) {
	unsigned char bytes[16];

	return inet_pton(AF_INET, text, bytes) == 1 || inet_pton(AF_INET6, text, bytes) == 1 ? a2i_IPADDRESS(text)
											     : NULL;
}

static void add_name(GENERAL_NAMES *names, int type, const char *text) {
	GENERAL_NAME *name = GENERAL_NAME_new();
	ASN1_STRING *value = type == GEN_DNS ? address_of(text) : NULL;

	must(name != NULL);
	if (value) {
		type = GEN_IPADD;
	} else {
		value = ASN1_IA5STRING_new();
		must(value && ASN1_STRING_set(value, text, -1));
	}
	GENERAL_NAME_set0_value(name, type, value);
	must(sk_GENERAL_NAME_push(names, name) > 0);
}

/* The node can then tell the CA that is being replaced from one that is trusted for good. */
static void add_replaced_ca(GENERAL_NAMES *names, const X509 *replaced) {
	unsigned char digest[EVP_MAX_MD_SIZE];
	char uri[64] = REPLACED_CA_URI;

	must(X509_pubkey_digest(replaced, EVP_sha256(), digest, NULL) == 1);
	for (size_t i = 0; i < sizeof(uint64_t); i++)
		(void)snprintf(uri + strlen(uri), 3, "%02x", digest[i]);
	add_name(names, GEN_URI, uri);
}

static void set_names(X509 *cert, const char *who, const struct hosts *hosts, const struct signer *by) {
	GENERAL_NAMES *names = sk_GENERAL_NAME_new_null();

	must(names != NULL);
	add_name(names, GEN_URI, who);
	for (size_t i = 0; hosts && i < hosts->n; i++)
		add_name(names, GEN_DNS, hosts->names[i]);
	if (by->replaced && holder_kind_of(who) == HOLDER_NODE)
		add_replaced_ca(names, by->replaced);
	must(X509_add1_ext_i2d(cert, NID_subject_alt_name, names, 0, 0) == 1);
	GENERAL_NAMES_free(names);
}

static void set_common_name(X509 *cert, const char *name) {
	const unsigned char *text = (const unsigned char *)name;
	X509_NAME *subject = X509_NAME_new();

	must(subject && X509_NAME_add_entry_by_NID(subject, NID_commonName, MBSTRING_UTF8, text, -1, -1, 0) == 1 &&
	     X509_set_subject_name(cert, subject) == 1);
	X509_NAME_free(subject);
}

/* ---- Making ----------------------------------------------------------------------------------------------------- */

static void extend(X509 *cert, X509 *issuer, int nid, const char *value) {
	X509_EXTENSION *extension;
	X509V3_CTX context;

	X509V3_set_ctx_nodb(&context);
	X509V3_set_ctx(&context, issuer, cert, NULL, NULL, 0);
	extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
	must(extension && X509_add_ext(cert, extension, -1) == 1);
	X509_EXTENSION_free(extension);
}

/* Creates a certificate that has only a serial number, a validity period and a public key. */
static X509 *begin(EVP_PKEY *key, int days, const X509 *issuer) {
	unsigned char bytes[SERIAL_BYTES];
	X509 *cert = X509_new();
	BIGNUM *serial;

	must(cert && RAND_bytes(bytes, sizeof bytes) == 1);
	bytes[0] = (unsigned char)((bytes[0] & 0x7f) | 0x40); /* positive, and always of the same length */
	serial = BN_bin2bn(bytes, sizeof bytes, NULL);
	must(serial && BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(cert)));
	BN_free(serial);

	must(X509_set_version(cert, X509_VERSION_3) == 1 && X509_set_pubkey(cert, key) == 1);
	must(X509_gmtime_adj(X509_getm_notBefore(cert), -EARLIER_S) &&
	     X509_time_adj_ex(X509_getm_notAfter(cert), days, 0, NULL));
	if (issuer && ASN1_TIME_compare(X509_get0_notAfter(cert), X509_get0_notAfter(issuer)) > 0)
		must(X509_set1_notAfter(cert, X509_get0_notAfter(issuer)) == 1);
	return cert;
}

/* EdDSA keys accept no separate digest. */
const EVP_MD *certificate_digest_for(const EVP_PKEY *key) {
	return EVP_PKEY_is_a(key, "ED25519") || EVP_PKEY_is_a(key, "ED448") ? NULL : EVP_sha256();
}

static void sign(X509 *cert, const struct signer *by) {
	must(X509_set_issuer_name(cert, X509_get_subject_name(by->cert ? by->cert : cert)) == 1 &&
	     X509_sign(cert, by->key, certificate_digest_for(by->key)) > 0);
}

X509 *certificate_new_authority(EVP_PKEY *key, int days) {
	X509 *cert = begin(key, days, NULL);
	char name[SERIAL_BYTES_MAX + 32], serial[SERIAL_BYTES_MAX];

	/* The name must be unique: if two CAs shared a name, the certificates of one would appear to be forgeries of
	 * the other's. */
	certificate_serial(cert, serial);
	(void)snprintf(name, sizeof name, "lockd authority %.8s", serial);
	set_common_name(cert, name);
	extend(cert, cert, NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
	extend(cert, cert, NID_key_usage, "critical,keyCertSign,cRLSign");
	extend(cert, cert, NID_subject_key_identifier, "hash");
	sign(cert, &(struct signer){.key = key});
	return cert;
}

X509 *certificate_new(const char *who, const struct hosts *hosts, EVP_PKEY *key, int days, const struct signer *by) {
	X509 *cert = begin(key, days, by->cert);
	const bool is_gateway = holder_kind_of(who) == HOLDER_GATEWAY;
	const char *usage = !hosts ? "clientAuth" : is_gateway ? "serverAuth" : "serverAuth,clientAuth";

	/* A host name can exceed the 64 bytes of a common name. */
	if (is_gateway || holder_kind_of(who) == HOLDER_HOST)
		set_common_name(cert, is_gateway ? "lockd gateway" : "lockd host");
	else
		set_common_name(cert, hosts ? who : holder_name_of(who));
	set_names(cert, who, hosts, by);
	extend(cert, by->cert, NID_basic_constraints, "critical,CA:FALSE");
	extend(cert, by->cert, NID_key_usage, "critical,digitalSignature");
	extend(cert, by->cert, NID_ext_key_usage, usage);
	extend(cert, by->cert, NID_subject_key_identifier, "hash");
	extend(cert, by->cert, NID_authority_key_identifier, "keyid");
	sign(cert, by);
	return cert;
}

X509 *certificate_renew(const X509 *old, int days, const struct signer *by) {
	X509 *cert = begin(X509_get0_pubkey(old), days, by->cert);

	must(X509_set_subject_name(cert, X509_get_subject_name(old)) == 1);
	for (int i = 0; i < X509_get_ext_count(old); i++)
		must(X509_add_ext(cert, X509_get_ext(old, i), -1) == 1);
	sign(cert, by);
	return cert;
}

/* ---- Reading ---------------------------------------------------------------------------------------------------- */

static GENERAL_NAMES *names_of(const X509 *cert) {
	return X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
}

bool certificate_who(const X509 *cert, char ret[WHO_BYTES_MAX]) {
	GENERAL_NAMES *names = names_of(cert);
	bool found = false;

	for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
		const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
		const char *text;
		int n;

		if (name->type != GEN_URI)
			continue;
		text = (const char *)ASN1_STRING_get0_data(name->d.uniformResourceIdentifier);
		n = ASN1_STRING_length(name->d.uniformResourceIdentifier);
		if (n >= WHO_BYTES_MAX)
			break;
		(void)snprintf(ret, WHO_BYTES_MAX, "%.*s", n, text);
		found = holder_kind_of(ret) != HOLDER_INVALID;
		break;
	}
	GENERAL_NAMES_free(names);
	return found;
}

void certificate_hosts(const X509 *cert, struct hosts *ret) {
	GENERAL_NAMES *names = names_of(cert);

	ret->n = 0;
	for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
		const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
		char address[INET6_ADDRSTRLEN];
		const ASN1_STRING *value;
		int n;

		if (name->type != GEN_IPADD && name->type != GEN_DNS)
			continue;
		value = name->type == GEN_DNS ? name->d.dNSName : name->d.iPAddress;
		n = ASN1_STRING_length(value);
		if (name->type == GEN_DNS)
			(void)hosts_add(ret, (const char *)ASN1_STRING_get0_data(value), (size_t)n);
		else if (inet_ntop(n == 4 ? AF_INET : AF_INET6, ASN1_STRING_get0_data(value), address, sizeof address))
			(void)hosts_add(ret, address, strlen(address));
	}
	GENERAL_NAMES_free(names);
}

void certificate_serial(const X509 *cert, char ret[SERIAL_BYTES_MAX]) {
	BIGNUM *number = ASN1_INTEGER_to_BN(X509_get0_serialNumber(cert), NULL);
	char *text = number ? BN_bn2hex(number) : NULL;

	must(text != NULL);
	(void)snprintf(ret, SERIAL_BYTES_MAX, "%s", text);
	OPENSSL_free(text);
	BN_free(number);
}

void certificate_end(const X509 *cert, char ret[DATE_BYTES_MAX]) {
	struct tm tm = {0};

	(void)ASN1_TIME_to_tm(X509_get0_notAfter(cert), &tm);
	(void)strftime(ret, DATE_BYTES_MAX, "%F", &tm);
}

int certificate_days(const X509 *cert) {
	int days = 0, seconds = 0;

	must(ASN1_TIME_diff(&days, &seconds, X509_get0_notBefore(cert), X509_get0_notAfter(cert)) == 1);
	return days;
}

long long certificate_left_s(const X509 *cert) {
	int days = 0, seconds = 0;

	must(ASN1_TIME_diff(&days, &seconds, NULL, X509_get0_notAfter(cert)) == 1);
	return (long long)days * DAY_S + seconds;
}

bool certificate_has_full_period(const X509 *cert) {
	int days = 0, seconds = 0;

	must(ASN1_TIME_diff(&days, &seconds, X509_get0_notBefore(cert), X509_get0_notAfter(cert)) == 1);
	return days > 0 && seconds >= EARLIER_S && seconds <= EARLIER_S + 1; /* begin() reads the clock twice */
}

int certificate_compare_age(const X509 *a, const X509 *b) {
	return ASN1_TIME_compare(X509_get0_notBefore(a), X509_get0_notBefore(b));
}

bool certificate_has_same_key(const X509 *a, const X509 *b) {
	return EVP_PKEY_eq(X509_get0_pubkey(a), X509_get0_pubkey(b)) == 1;
}

bool certificate_is_signed_by(X509 *cert, const X509 *ca) {
	return X509_NAME_cmp(X509_get_issuer_name(cert), X509_get_subject_name(ca)) == 0 &&
	       X509_verify(cert, X509_get0_pubkey(ca)) == 1;
}

X509 *certificate_find_signer(X509 *cert, const STACK_OF(X509) * cas) {
	for (int i = 0; i < sk_X509_num(cas); i++)
		if (certificate_is_signed_by(cert, sk_X509_value(cas, i)))
			return sk_X509_value(cas, i);
	return NULL;
}
