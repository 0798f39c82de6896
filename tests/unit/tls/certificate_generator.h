/* SPDX-License-Identifier: Apache-2.0 */
/* Certificates that a test needs, good and bad, as files in a folder of its own. */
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

struct certificate_wish {
	const char *name;  /* common name, NULL: none */
	const char *names; /* alternative ones as in openssl.cnf, "DNS:a,IP:127.0.0.1,URI:x"; NULL: none */
	const char *use;   /* extended key usages; NULL: none */
	long from, to;     /* seconds from now; both 0: yesterday to tomorrow */
};

#define NODE_USE "serverAuth,clientAuth"
#define USER_USE "clientAuth"

/* Makes the folder, and removes it with all that is in it. */
void certificates_begin(void);
void certificates_end(void);

/* `issuer` NULL: an authority of that name. Freed at the end. */
const struct certificate *certificate_make(const struct certificate_wish *wish, const struct certificate *issuer);
/* A file of that content in the folder; the path is valid until the end. */
const char *certificates_write(const char *text);
/* The authority's list with one revoked certificate, or none; `to` as above. */
const char *certificates_revoke(const struct certificate *authority, const struct certificate *revoked, long to);

/* Fails the test if the identity cannot be read. */
struct tls_identity *identity_of(enum tls_role role, const struct certificate *own, const struct certificate *authority,
				 const char *crl);

#endif
