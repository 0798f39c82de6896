/* SPDX-License-Identifier: Apache-2.0 */
/* Measures the iterations of the event loop, and reports late ones, and long ones with their kind of work. */
#ifndef LOCKD_SERVER_MONITORING_ITERATIONS_H
#define LOCKD_SERVER_MONITORING_ITERATIONS_H

#include "lockd/io/event_loop/events.h"

/* Starts zeroed. Times are on the monotonic clock. */
struct iterations {
	struct latency durations;
	raft_usec began;
	raft_usec quiet_until, logged_cpu; /* until then, only an iteration with more CPU time is logged */
	unsigned unreported;
	uint32_t paused_ms, cpu_ms; /* of the previous iteration: effects.paused_ms, and its CPU time if it was long */
	uint32_t longest_ms;        /* of the recent iterations whose work could have caused an election; 0: none */
	const char *longest_work;
	raft_usec longest_until;
};

/* The same thread must call both. */
void iterations_begin(struct iterations *iterations, raft_usec now);
void iterations_end(struct iterations *iterations, const struct raft_timing *timing, const struct events *events,
		    const struct node_effects *effects);

#endif
