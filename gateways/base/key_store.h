/* SPDX-License-Identifier: Apache-2.0 */
/* The fetched keys of each issuer, in a file of the gateway's state directory. */
#ifndef GATEWAYS_BASE_KEY_STORE_H
#define GATEWAYS_BASE_KEY_STORE_H

#include "gateways/base/program.h"

#include <jansson.h>

/* Owns both arrays of JSON Web Keys, which can be NULL. Times are in seconds since the Unix epoch. */
struct stored_keys {
	json_t *keys, *replaced;
	json_int_t fetched_at, replaced_until;
};

/* Leaves *ret untouched if there is no usable file. */
void key_store_load(const char *issuer_url, struct stored_keys *ret);
/* Replaces the file atomically and durably, or describes the fault and returns false. */
bool key_store_save(const char *issuer_url, const struct stored_keys *stored, char fault[KEY_FAULT_BYTES]);

#endif
