/* SPDX-License-Identifier: Apache-2.0 */
/* Generates valid and invalid certificates for tests, as files in a temporary directory. */
#ifndef CERTIFICATE_GENERATOR_H
#define CERTIFICATE_GENERATOR_H

#include "tls/tls.h"

#include <openssl/evp.h>
#include <openssl/x509.h>

enum { DAY = 24 * 60 * 60 };

struct certificate {
	X509 *x509;
	EVP_PKEY *key;
	char file[160], key_file[160];
};

struct certificate_spec {
	const char *name;  /* common name, or NULL */
	const char *names; /* subject alternative names as in openssl.cnf ("DNS:a,IP:127.0.0.1,URI:x"), or NULL */
	const char *use;   /* extended key usages, or NULL */
	long from, to;     /* validity period in seconds from now; if both are 0, yesterday to tomorrow */
	bool is_ca;        /* an intermediate CA */
};

#define NODE_KEY_USAGE "serverAuth,clientAuth"
#define USER_KEY_USAGE "clientAuth"

/* certificates_begin() creates the directory. certificates_end() removes it and its files. */
void certificates_begin(void);
void certificates_end(void);

/* If `issuer` is NULL, creates a self-signed CA certificate. certificates_end() frees the result. */
const struct certificate *certificate_make(const struct certificate_spec *spec, const struct certificate *issuer);
/* Writes `text` to a new file and returns its path, which is valid until certificates_end(). */
const char *certificates_write(const char *text);
/* Concatenates two files into a new one, and returns its path. */
const char *certificates_join(const char *first, const char *second);
/* Writes the CA's revocation list and returns its path. The list contains `revoked`, or is empty if that is NULL. It
 * expires `to` seconds from now. */
const char *certificates_revoke(const struct certificate *ca, const struct certificate *revoked, long to);
/* Likewise for `n` certificates. The list was issued `from` seconds from now. */
const char *certificates_revoke_all(const struct certificate *ca, const struct certificate *const *revoked, size_t n,
				    long from, long to);

/* Fails the test if the identity cannot be read. */
struct tls_identity *identity_of(enum tls_role role, const struct certificate *own, const struct certificate *ca,
				 const char *crl);

#endif
