/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the keys of one issuer current, on a thread of its own. The last good keys are saved for the next start. */
#ifndef GATEWAYS_BASE_KEY_FETCHER_H
#define GATEWAYS_BASE_KEY_FETCHER_H

#include <stdint.h>

struct jwt_keys;
struct key_fetcher;

/* The saved keys are ready to be taken when it returns. Returns NULL if out of memory or threads. */
struct key_fetcher *key_fetcher_start(const char *issuer_url);
/* Abandons a download. NULL is ignored. */
void key_fetcher_stop(struct key_fetcher *fetcher);

/* The other functions never block. */

/* Asks for an early fetch, whose rate is bounded. NULL is ignored. */
void key_fetcher_request(struct key_fetcher *fetcher);
/* Returns the keys if they have changed since the last call, or NULL. The caller frees them. */
struct jwt_keys *key_fetcher_take(struct key_fetcher *fetcher);
/* Returns when the keys were last fetched and saved, in seconds since the Unix epoch, or 0. */
int64_t key_fetcher_saved_at(const struct key_fetcher *fetcher);

#endif
