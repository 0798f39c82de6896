/* SPDX-License-Identifier: Apache-2.0 */
/* The internals of struct tls_identity, for the connections that were created from it. */
#ifndef TLS_CREDENTIAL_FILES_H
#define TLS_CREDENTIAL_FILES_H

#include "ticket.h"
#include "tls.h"
#include "trust.h"

#include <openssl/ssl.h>
#include <stdatomic.h>

struct tls_identity {
	atomic_uint references; /* one for the owner, and one for each connection */
	SSL_CTX *context;
	bool is_https, uses_system_roots;
	char *bundle; /* the text of the system's CAs; NULL: not read; empty: already parsed */
	struct tickets tickets;
	struct trust trust;
	struct tls_validity validity;
	int64_t leaf_end;                        /* of a user: the expiry of the certificate without its chain */
	unsigned long issuer_name;               /* of a user: a hash of the name of the certificate's CA */
	char principal[TLS_PRINCIPAL_BYTES_MAX]; /* of a user */
	char hosts[96];

	/* Of a node, for copies of the identity and for the CRLs that it enforces beside its own. */
	STACK_OF(X509) * authorities; /* of the CA file */
	STACK_OF(X509) * issuers;     /* those, and the CAs in the certificate file */
	STACK_OF(X509_CRL) * crls;    /* of the CRL file */
	struct trust_chain chain;
	char node_patterns[TLS_PATTERNS_BYTES_MAX];
};

/* Acquire and release a reference. Call both inside the exit guard. */
struct tls_identity *identity_ref(struct tls_identity *identity);
void identity_unref(struct tls_identity *identity);
/* Returns true if the principal matches the identity's node patterns. */
bool identity_accepts_node(const struct tls_identity *identity, const char *principal);

enum { TICKET_SECONDS_MAX = 60 * 60 }; /* a full handshake verifies the chain again after this time */

/* OpenSSL callbacks, defined in tls.c, that verify certificates and verify and store session tickets. */
int verify_certificate(int ok, X509_STORE_CTX *chain);
SSL_TICKET_RETURN verify_ticket(SSL *ssl, SSL_SESSION *session, const unsigned char *name, size_t n,
				SSL_TICKET_STATUS status, void *none);
int connection_keep_ticket(SSL *ssl, SSL_SESSION *session);

#endif
