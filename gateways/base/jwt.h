/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies JSON Web Tokens (RFC 7519) against the keys of a JWKS file. Keys and URLs in a token are ignored. */
#ifndef GATEWAYS_BASE_JWT_H
#define GATEWAYS_BASE_JWT_H

#include "gateways/base/identity.h"

enum { JWT_BYTES_MAX = 8192, JWT_KEYS_MAX = 64 };

struct jwt_keys;
struct options;

/* Reads options->jwt_keys. `options` must outlive the result. Returns NULL after printing an error. */
struct jwt_keys *jwt_keys_read(const struct options *options);
/* NULL is ignored. */
void jwt_keys_free(struct jwt_keys *keys);

/* The result has a name only if the signature is valid. `now` is in seconds since the Unix epoch. */
struct identity jwt_verify(const struct jwt_keys *keys, const char *token, int64_t now);

#endif
