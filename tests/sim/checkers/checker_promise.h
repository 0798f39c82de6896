/* SPDX-License-Identifier: Apache-2.0 */
/* P4 for every reply that promises time: keep-alives, opens, lookups of migrated sessions, and grants and renewals of
 * leases by name. The checker reads the frames, so it covers the library as well as the protocol clients.
 *
 * A reply that promises T to a request sent at s must be good until s + T/(1+ρ). Waiting for an early expiry would
 * detect few violations, because the next renewal usually hides them. The checker therefore also requires that the
 * leader's timer covers the promise, and that each up-to-date replica would honour it if it became the leader now.
 *
 * A replicated timer must run exactly while a session is revoked or awaits its lookup after a move (P5). */
#ifndef TESTS_SIM_CHECKER_PROMISE_H
#define TESTS_SIM_CHECKER_PROMISE_H

#include "api/client.pb-c.h"
#include "lockd/node/node.h"
#include "tests/sim/plan.h"

struct sim;

/* The unanswered requests whose replies can promise time, oldest first. */
struct checker_promise {
	struct promise_request {
		node_connection connection;
		uint64_t id;
		sim_usec sent;
		Client__Request *request; /* owned */
	} *requests;
	size_t n, size;
};

void checker_promise_deinit(struct checker_promise *checker);

/* A client sends a request. */
void checker_promise_request(struct sim *sim, node_connection connection, uint64_t id, const void *body, size_t n);
/* A frame to a client leaves the node. */
void checker_promise_frame(struct sim *sim, uint32_t node, const struct node_client_frame *frame);
/* The model has applied a command. */
void checker_promise_note(struct sim *sim);
/* The node has applied as much of the current group's log as the model. */
void checker_promise_replica(struct sim *sim, uint32_t node);

#endif
