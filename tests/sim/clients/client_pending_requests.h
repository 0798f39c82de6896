/* SPDX-License-Identifier: Apache-2.0 */
/* The outstanding requests of a simulated client. */
#ifndef TESTS_SIM_CLIENT_PENDING_REQUESTS_H
#define TESTS_SIM_CLIENT_PENDING_REQUESTS_H

#include "tests/sim/clients/client.h"

/* Returns NULL if the client already has CLIENT_REQUESTS_MAX outstanding requests. */
struct client_request *client_request_new(struct sim *sim, struct client *client, enum client_kind kind);
/* Also assigns the session's next sequence number. Also returns NULL if the sequence window is full. */
struct client_request *client_request_new_in_session(struct sim *sim, struct client *client, enum client_kind kind);
/* Returns a random lock of the client's group. */
uint32_t client_draw_lock(const struct sim *sim, struct client *client);
size_t client_count(const struct client *client, enum client_kind kind);
/* Whether the client holds the lock or has an outstanding request for it. */
bool client_has_lock(const struct client *client, uint32_t lock);
/* Returns the low-water mark of the request's session: the lowest sequence number whose result the client still
 * needs. */
uint64_t client_floor(const struct client *client, const struct client_request *asked);
/* Whether the client must wait for outstanding replies before it starts another acquire. */
bool client_window_is_full(const struct client *client);

static inline bool client_chance(struct client *client, uint32_t ppm) {
	return prng_chance(&client->prng, ppm);
}

#endif
