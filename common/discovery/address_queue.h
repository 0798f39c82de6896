/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the addresses that one connection attempt tries, and their order (ADR 38).
 *
 * Every attempt starts a lookup and prefers its result. If the lookup fails or takes longer than ADDRESS_QUEUE_WAIT_MS,
 * the attempt uses the addresses of the last successful lookup. A result that arrives later replaces those that have
 * not been tried yet.
 *
 * The queue does no I/O and reads no clock, so the nodes, the client library and the simulator all use it. */
#ifndef COMMON_DISCOVERY_ADDRESS_QUEUE_H
#define COMMON_DISCOVERY_ADDRESS_QUEUE_H

#include "common/discovery/lookup.h"

enum {
	ADDRESS_QUEUE_WAIT_MS = 50,                       /* the Resolution Delay of RFC 8305 */
	ADDRESS_QUEUE_MAX = 2 * LOOKUP_ADDRESSES_MAX + 1, /* the old result, the new result and the hint */
};

/* An address of the host that does not come from this machine's resolver. */
struct address_hint {
	struct lookup_address address; /* an empty number means that there is no hint */
	bool first;                    /* it is tried before the resolver's addresses instead of after them */
};

struct address_queue {
	struct lookup_answer known; /* the newest successful result; n is 0 if there is none */
	struct address_hint hint;
	unsigned rotation; /* index of the known address that is tried first, modulo their number */
	bool resolving;    /* the lookup has not finished */
	bool waiting;      /* the known addresses are held back, because the lookup may still finish in time */
	int lookup_error;  /* 0, or the getaddrinfo() code with which the lookup failed */
	struct lookup_address taken[ADDRESS_QUEUE_MAX];
	size_t n_taken;
};

/* Call when the lookup starts. `hint` may be NULL. */
void address_queue_init(struct address_queue *queue, const struct lookup_answer *last_good, unsigned rotation,
			const struct address_hint *hint);

/* Call when the lookup has finished, successfully or not. */
void address_queue_resolve(struct address_queue *queue, const struct lookup_answer *answer);

/* Call ADDRESS_QUEUE_WAIT_MS after the lookup started. */
void address_queue_stop_waiting(struct address_queue *queue);

/* Whether address_queue_take() would return an address. */
bool address_queue_has_next(const struct address_queue *queue);

/* Returns the next address, which is valid as long as the queue, or NULL if there is none at the moment. */
const struct lookup_address *address_queue_take(struct address_queue *queue);

/* Whether the attempt should fail once the connections to all taken addresses have failed. */
bool address_queue_is_exhausted(const struct address_queue *queue);

#endif
