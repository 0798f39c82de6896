/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies JSON Web Tokens (RFC 7519) against an issuer's key set. Keys and URLs in a token are ignored. */
#ifndef GATEWAYS_BASE_JWT_H
#define GATEWAYS_BASE_JWT_H

#include "gateways/base/identity.h"

enum { JWT_KEYS_MAX = 64 };

struct json_t;
struct jwt_keys;
struct key_fetcher;

struct jwt_issuer {
	const char *name; /* empty for the issuer in the options */
	const char *url, *audience;
	struct jwt_keys *keys;       /* NULL: none have been loaded */
	struct key_fetcher *fetcher; /* NULL: the keys come from a file */
};

/* Logs each key that it skips. Returns NULL after printing an error. */
struct jwt_keys *jwt_keys_read(const char *path);
/* Takes the member `keys` of a key set, and logs each key that it skips unless `source` is NULL. Returns NULL, or a
 * static text with the fault. */
const char *jwt_keys_import(const struct json_t *list, const char *source, struct jwt_keys **ret);
/* NULL is ignored. */
void jwt_keys_free(struct jwt_keys *keys);

/* Uses only the issuer that the token names. The result has a name only if the signature is valid. `now` is in seconds
 * since the Unix epoch. Calls must not overlap, because they reorder the keys. */
struct identity jwt_verify(const struct jwt_issuer *issuers, size_t n, const struct patterns *patterns,
			   const char *token, int64_t now);
/* Does not verify the token. */
bool jwt_has_issuer(const char *token, const char *issuer_url);

#endif
