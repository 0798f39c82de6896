/* SPDX-License-Identifier: Apache-2.0 */
/* The result of verifying a client certificate or a signed token. That of a token depends on the patterns. */
#ifndef GATEWAYS_BASE_IDENTITY_H
#define GATEWAYS_BASE_IDENTITY_H

#include "api/limits.h"
#include "common/text/patterns.h"

#include <stdint.h>

struct identity {
	const char *refusal; /* a static text with the cause and the remedy; NULL: the credential is valid */
	bool is_revoked, is_premature, lacks_key;
	int64_t until; /* without a refusal: when it may cease to be valid, in seconds since the Unix epoch */
	char name[LIMIT_PRINCIPAL_BYTES_MAX];   /* the certificate's principal or the token's subject; may be empty */
	char issuer[ISSUER_NAME_BYTES_MAX + 1]; /* the name of a token's issuer; may be empty */
	char pod[64];                           /* of a token from Kubernetes; may be empty */
	struct token_match match;               /* of a token with a name */
	unsigned char digest[32];               /* see identity_hash() */
};

#define IDENTITY_NO_MEMORY "the gateway is out of memory"

/* Sets the digest to the SHA-256 of the issuer, the name and the pod, none of them truncated. A certificate has empty
 * texts for both arguments. Returns false if out of memory. */
bool identity_hash(struct identity *identity, const char *issuer_url, const char *pod);

#endif
