/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/clients/client_pending_requests.h"

#include "tests/sim/clients/client_lock_options.h"
#include "tests/sim/sim.h"

enum {
	WINDOW_ACQUIRE = 40, /* sequence numbers above the low-water mark for acquires; the rest is for releases */
	WINDOW_RELEASE = 60,
};

struct client_request *client_request_new(struct sim *sim, struct client *client, enum client_kind kind) {
	for (uint32_t i = 0; i < CLIENT_REQUESTS_MAX; i++) {
		if (client->requests[i].kind)
			continue;
		client->requests[i] = (struct client_request){.kind = kind, .slot = i, .begun = sim->now};
		return &client->requests[i];
	}
	return NULL;
}

uint64_t client_floor(const struct client *client, const struct client_request *asked) {
	uint64_t floor = asked->session == client->session ? client->next_sequence : asked->sequence;
	for (size_t i = 0; i < CLIENT_REQUESTS_MAX; i++) {
		const struct client_request *request = &client->requests[i];
		if (request->kind && request->session == asked->session && request->sequence &&
		    request->sequence < floor)
			floor = request->sequence;
	}
	return floor;
}

static uint64_t window(const struct client *client) {
	const struct client_request next = {.session = client->session};
	return client->next_sequence - client_floor(client, &next);
}

bool client_window_is_full(const struct client *client) {
	return window(client) >= WINDOW_ACQUIRE;
}

struct client_request *client_request_new_in_session(struct sim *sim, struct client *client, enum client_kind kind) {
	if (window(client) >= (kind == CLIENT_ACQUIRE ? WINDOW_ACQUIRE : WINDOW_RELEASE))
		return NULL;
	struct client_request *request = client_request_new(sim, client, kind);
	if (request) {
		request->session = client->session;
		request->sequence = client->next_sequence++;
	}
	return request;
}

uint32_t client_draw_lock(const struct sim *sim, struct client *client) {
	return groups_find_lock(client->places, client->group,
				(uint32_t)prng_range(&client->prng, 0, sim->plan.locks - 1));
}

size_t client_count(const struct client *client, enum client_kind kind) {
	size_t n = 0;
	for (size_t i = 0; i < CLIENT_REQUESTS_MAX; i++)
		n += client->requests[i].kind == kind;
	return n;
}

bool client_has_lock(const struct client *client, uint32_t lock) {
	for (size_t i = 0; i < CLIENT_HOLDS_MAX; i++) {
		const struct client_hold *hold = &client->holds[i];
		if (hold->held && client_terms_name(&hold->terms, hold->lock, lock))
			return true;
	}
	for (size_t i = 0; i < CLIENT_REQUESTS_MAX; i++) {
		const struct client_request *request = &client->requests[i];
		if (request->kind && request->session == client->session && request->sequence &&
		    client_terms_name(&request->terms, request->lock, lock))
			return true;
	}
	return false;
}
