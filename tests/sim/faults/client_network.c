/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/faults/client_network.h"

#include "tests/sim/library/program.h"
#include "tests/sim/library/socket.h"
#include "tests/sim/sim.h"

enum { MS = 1000, SECOND = 1000 * MS };

/* The first program is the operator, which holds no locks. */
sim_usec client_network_outage(struct sim *sim, struct prng *prng) {
	struct library *library = sim->library;

	if (!library)
		return 0;
	struct program *program = library->programs[prng_range(prng, 1, library->n_programs - 1)];
	sim_usec limit = (sim_usec)sim->plan.ttl_ms * MS / 3;
	sim_usec until =
		sim->now + (sim->plan.covered ? prng_range(prng, limit / 2, limit) : prng_range(prng, 1, 6 * limit));

	if (program->exiting || program->process.offline_until > sim->now)
		return 0;
	TRACE("p%u and the quiet programs lose the network", program->process.id);
	sim->disturbances.size.outage = until - sim->now;
	sim->totals.client_outages++;
	for (size_t i = 0; i < library->n_programs; i++)
		if (library->programs[i] == program || library->programs[i]->only_thread)
			sockets_go_offline(&library->programs[i]->process, until);
	return until;
}

sim_usec client_network_slow_lookups(struct sim *sim, struct prng *prng) {
	sim_usec until = sim->now + prng_range(prng, 2, 12) * SECOND, delay = prng_range(prng, 20 * MS, 10 * SECOND);

	if (!sim->library)
		return 0;
	sim->totals.slow_lookups++;
	for (size_t i = 0; i < sim->library->n_programs; i++) {
		struct process *process = &sim->library->programs[i]->process;

		process->resolver.slow_until = until;
		process->resolver.delay = delay;
		sockets_interrupt(process, sim->now);
	}
	return until;
}
