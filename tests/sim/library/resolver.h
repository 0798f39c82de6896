/* SPDX-License-Identifier: Apache-2.0 */
/* The name resolver of a simulated process. It replaces common/discovery/lookup.c and getaddrinfo(), with the default timeouts of
 * resolv.conf(5). Each name has one address, which never changes. */
#ifndef TESTS_SIM_LIBRARY_RESOLVER_H
#define TESTS_SIM_LIBRARY_RESOLVER_H

#include "common/discovery/lookup.h"
#include "tests/sim/environment/queue.h"
#include "tests/sim/plan.h"

struct resolver_lookup {
	sim_usec end_at;
	bool succeeds;
};

struct resolver {
	sim_usec slow_until; /* responses to queries before this time take `delay` */
	sim_usec delay;
	struct resolver_name {
		struct resolver_lookup latest;
		bool resolved_before; /* by a lookup before the latest one */
	} names[SIM_NODES_MAX + 1];   /* by node; 0: the load balancer */
};

/* Starts a lookup, or joins the one that is running. Queries that are sent before `offline_until` are lost. */
struct resolver_lookup resolver_begin(struct resolver *resolver, uint32_t name, sim_usec now, sim_usec offline_until);
struct lookup_answer resolver_answer(bool succeeded);
struct lookup_answer resolver_last_good(const struct resolver *resolver, uint32_t name, sim_usec now);

/* Ends the delay. The next lookup of a name does not join one that is still running. */
void resolver_heal(struct resolver *resolver, sim_usec now);

#endif
