/* SPDX-License-Identifier: Apache-2.0 */
/* The result of verifying a client certificate or a signed token. It does not depend on the user file. */
#ifndef GATEWAYS_BASE_IDENTITY_H
#define GATEWAYS_BASE_IDENTITY_H

#include "api/limits.h"

#include <stdbool.h>
#include <stdint.h>

struct identity {
	const char *refusal; /* a static text with the cause and the remedy; NULL: the credential is valid */
	bool is_revoked, is_premature;
	int64_t until; /* without a refusal: when it may cease to be valid, in seconds since the Unix epoch */
	char name[LIMIT_PRINCIPAL_BYTES_MAX]; /* the certificate's principal or the token's subject; may be empty */
	char pod[64];                         /* of a token from Kubernetes; may be empty */
};

#endif
