/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of the transport share with each other. */
#ifndef CLIENT_LIB_TRANSPORT_INTERNAL_H
#define CLIENT_LIB_TRANSPORT_INTERNAL_H

#include "client-lib/src/base/clock.h"
#include "client-lib/src/transport/transport.h"

#include <assert.h>
#include <sys/param.h>

/* The longest pause after a first failure. */
enum { LOCKD__BACKOFF_US_MIN = 20 * 1000 };

/* The attempts in progress for one node, or for any. */
struct lockd__attempts {
	struct lockd__connection *own;    /* the newest that is no racer, or NULL */
	struct lockd__connection *newest; /* of the racers, or NULL */
	unsigned n_racers;
	bool is_established; /* one of them may be in a node's queue of handshakes */
};

static inline bool lockd__node_is_in(const struct lockd__transport *transport, const struct lockd__node *node,
				     uint64_t set) {
	return set & lockd__node_bit(transport, node);
}

/* Returns the ID of the node that an attempt is expected to reach, or 0. */
static inline uint32_t lockd__attempt_target(const struct lockd__connection *attempt) {
	return attempt->toward ? attempt->toward : attempt->path->node;
}

/* Makes a greeted or silent connection the one that its node uses, and closes those that it replaces. */
void lockd__attempt_use(struct lockd__connection *connection);
/* Sends the next status request of a GREETED connection, or ends its test. */
void lockd__attempt_test(struct lockd__connection *connection);
/* Closes a connection whose time is over. */
void lockd__attempt_expire(struct lockd__connection *connection);

/* Whether a connected node answers, or is needed and not silent yet. */
bool lockd__nodes_any_serves(struct lockd__transport *transport);
/* Closes and removes the nodes that have left. */
void lockd__nodes_forget(struct lockd__transport *transport);

/* Each of these returns when to call it again. */
int64_t lockd__paths_tick(struct lockd__transport *transport, int64_t now_us);
int64_t lockd__races_tick(struct lockd__transport *transport, int64_t now_us);

/* Returns the gateway for a further tunnel to `target`, which may be 0. */
struct lockd__path *lockd__route_choose_gateway(struct lockd__transport *transport, uint32_t target);
/* Returns the path for the next racer, or NULL. `node` is NULL in the race for any node. */
struct lockd__path *lockd__route_choose(struct lockd__transport *transport, const struct lockd__node *node);

/* Returns a random delay for a connection that the client does not need yet. */
int64_t lockd__pacing_draw_delay_us(struct lockd__transport *transport, const struct lockd__path *path);
/* Returns how much of the possible time the client waits before it replaces this connection, which has gone silent. */
unsigned lockd__pacing_draw_wait_percent(const struct lockd__connection *silent);
/* Returns the end of that wait for the silent connections to `node` or through `front`, or 0. `front` may be NULL. */
int64_t lockd__pacing_wait_end_us(struct lockd__transport *transport, uint32_t node, const struct lockd__path *front);
/* Returns when the next racer starts, if it takes `path`. */
int64_t lockd__pacing_race_us(struct lockd__transport *transport, const struct lockd__node *node,
			      const struct lockd__path *path, const struct lockd__attempts *attempts);

#endif
