/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/faults/silent_failures.h"

#include "tests/sim/library/program.h"
#include "tests/sim/library/socket.h"
#include "tests/sim/sim.h"

#include <sys/param.h>

enum { SECOND = 1000 * 1000 };
/* A forgotten connection is noticed only after the next keep-alive, which comes within this time with any TTL here. */
enum { NOTICE_US = 5 * SECOND };

static const char *const names[] = {
	[NETWORK_FROZEN] = "freezes",
	[NETWORK_POWER_OFF] = "loses power",
	[NETWORK_TCP_ONLY] = "has a link that passes only TCP handshakes",
	[NETWORK_GREETINGS_ONLY] = "has a link that passes only greetings",
	[NETWORK_LOSSY] = "has a link that loses packets",
};

/* Most failures last longer than a holder's spare time. The others end while the programs try other paths. */
static sim_usec begin(struct sim *sim, struct prng *prng, enum network_failure_kind kind, uint32_t node) {
	sim_usec length =
		prng_chance(prng, 800000) ? prng_range(prng, 6 * SECOND, 10 * SECOND) : prng_range(prng, 1, 5 * SECOND);
	/* A short health check can pass a link that fails later or only sometimes. Any number of attempts through the
	 * balancer can then pick that link, so P17 does not apply. */
	bool is_ejected = sim->plan.covered || (kind != NETWORK_GREETINGS_ONLY && kind != NETWORK_LOSSY);

	if (!node || !sim_host(sim, node)->up || sim->network.failure.until > sim->now || sim->now >= sim->plan.chaos)
		return 0;
	TRACE("n%u %s", node, names[kind]);
	sim->network.failure = (struct network_failure){
		.kind = kind,
		.node = node,
		.until = MIN(sim->now + length, sim->plan.chaos),
		.ejected_at = is_ejected ? sim->now + prng_range(prng, 2 * SECOND, 3 * SECOND) : UINT64_MAX,
	};
	for (size_t i = 0; sim->library && i < sim->library->n_programs; i++)
		sockets_begin_failure(&sim->library->programs[i]->process);
	sim->disturbances.size.loses_packets = kind == NETWORK_LOSSY;
	sim->totals.nodes_frozen += kind == NETWORK_FROZEN;
	sim->totals.nodes_powered_off += kind == NETWORK_POWER_OFF;
	sim->totals.links_tcp_only += kind == NETWORK_TCP_ONLY;
	sim->totals.links_greetings_only += kind == NETWORK_GREETINGS_ONLY;
	sim->totals.links_lossy += kind == NETWORK_LOSSY;
	return sim->network.failure.until;
}

sim_usec silent_failures_stop_node(struct sim *sim, struct prng *prng) {
	uint32_t node =
		prng_chance(prng, 650000) ? nemesis_leader(sim) : (uint32_t)prng_range(prng, 1, sim->plan.nodes);
	bool freezes = prng_chance(prng, 500000);
	sim_usec until = sim->plan.nodes < 3 ? 0 : begin(sim, prng, freezes ? NETWORK_FROZEN : NETWORK_POWER_OFF, node);

	if (until && freezes)
		host_pause(sim, node, until);
	else if (until)
		nemesis_crash_until(sim, node, until);
	return until;
}

sim_usec silent_failures_break_link(struct sim *sim, struct prng *prng) {
	sim->disturbances.size.needs_new_connections = true;
	return begin(sim, prng, (enum network_failure_kind)prng_range(prng, NETWORK_TCP_ONLY, NETWORK_LOSSY),
		     nemesis_leader(sim));
}

sim_usec silent_failures_forget(struct sim *sim, struct prng *prng) {
	(void)prng;
	if (!sim->library)
		return 0;
	sim->totals.connections_forgotten++;
	sim->disturbances.size.needs_new_connections = true;
	for (size_t i = 0; i < sim->library->n_programs; i++)
		sockets_forget(&sim->library->programs[i]->process);
	return sim->now + NOTICE_US;
}
