/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/faults/site_links.h"

#include "tests/sim/library/program.h"
#include "tests/sim/library/socket.h"
#include "tests/sim/sim.h"

enum { SECOND = 1000 * 1000 };

enum manner { SILENT, ONE_WAY, REJECTING, ONLY_CLIENTS, ONE_NODE };

static void cut_nodes(struct sim *sim, uint32_t from_site, uint32_t to_site, sim_usec until) {
	for (uint32_t from = 1; from <= sim->plan.nodes; from++)
		for (uint32_t to = 1; to <= sim->plan.nodes; to++)
			if (plan_site_of(from) == from_site && plan_site_of(to) == to_site)
				network_cut(sim, from, to, until);
}

static uint32_t nodes_of(const struct sim *sim, uint32_t site) {
	uint32_t nodes = 0;

	for (uint32_t node = 1; node <= sim->plan.nodes; node++)
		nodes |= (uint32_t)(plan_site_of(node) == site) << node;
	return nodes;
}

static void cut_programs(struct sim *sim, uint32_t site, struct process_cut cut) {
	for (size_t i = 0; sim->library && i < sim->library->n_programs; i++) {
		struct program *program = sim->library->programs[i];

		if (program->process.site == site && !program->exiting)
			sockets_cut(&program->process, cut);
	}
}

static void break_link(struct sim *sim, struct prng *prng, enum manner manner, uint32_t node, sim_usec until) {
	uint32_t sites[] = {plan_site_of(node), plan_site_of(node + (uint32_t)prng_range(prng, 1, SIM_SITES - 1))};
	uint64_t working_side = prng_range(prng, 0, 1);

	TRACE("the link between sites %u and %u is broken", sites[0], sites[1]);
	for (uint32_t side = 0; side < 2; side++) {
		struct process_cut cut = {
			.nodes = nodes_of(sim, sites[!side]), .until = until, .rejects = manner == REJECTING};

		if (manner != ONLY_CLIENTS && (manner != ONE_WAY || side != working_side))
			cut_nodes(sim, sites[side], sites[!side], until);
		cut_programs(sim, sites[side], cut);
	}
}

static void leave_one_node(struct sim *sim, struct prng *prng, sim_usec until) {
	for (uint32_t site = 0; site < SIM_SITES; site++) {
		uint32_t node = (uint32_t)prng_range(prng, 1, plan_founders(&sim->plan));

		TRACE("the programs of site %u reach only n%u", site, node);
		cut_programs(sim, site, (struct process_cut){.nodes = ~(1U << node), .until = until});
	}
}

/* Most cuts involve the site of the current group's leader and outlast a lease. The others end during the switch to a
 * proxy, or cut off a node that becomes the leader later. */
sim_usec site_links_begin(struct sim *sim, struct prng *prng) {
	static const char *const names[] = {"silent", "one way", "rejecting", "only for clients", "one node"};
	enum manner manner = (enum manner)prng_range(prng, SILENT, ONE_NODE);
	sim_usec until = sim->now + (prng_chance(prng, 800000) ? prng_range(prng, 8 * SECOND, 14 * SECOND)
							       : prng_range(prng, 1, 5 * SECOND));
	uint32_t node = prng_chance(prng, 750000) ? nemesis_leader(sim) : (uint32_t)prng_range(prng, 1, SIM_SITES);

	if (node == 0)
		return 0;
	sim->disturbances.size.needs_new_connections = true;
	TRACE("manner of the broken link: %s", names[manner]);
	if (manner == ONE_NODE)
		leave_one_node(sim, prng, until);
	else
		break_link(sim, prng, manner, node, until);
	sim->totals.site_links_silent += manner == SILENT;
	sim->totals.site_links_one_way += manner == ONE_WAY;
	sim->totals.site_links_rejecting += manner == REJECTING;
	sim->totals.site_links_of_clients += manner == ONLY_CLIENTS;
	sim->totals.site_links_to_one_node += manner == ONE_NODE;
	return until;
}
