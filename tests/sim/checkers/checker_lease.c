/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/checkers/checker_lease.h"

#include "tests/sim/checkers/node_timers.h"
#include "tests/sim/sim.h"

#include <inttypes.h>
#include <string.h>

enum { PPM = 1000000, ROUNDING_US = 10 };

/* 0: it has no lease, or it has run out; otherwise the term it leads. */
static raft_term held_in(struct sim *sim, uint32_t node) {
	const struct host *host = sim_host(sim, node);
	const struct raft *raft = host->up ? node_raft(host->node, sim->group) : NULL;
	struct raft_status status;

	if (!raft)
		return 0;
	raft_get_status(raft, &status);
	return status.lease_until > host_clocks(host, sim->now).boot ? status.term : 0;
}

/* The true time until the host's clock advances from `now` to `until`; negative if that has passed. */
static int64_t true_us(const struct host *host, raft_usec now, raft_usec until) {
	return (int64_t)(until - now) * PPM / (PPM + host->drift_ppm);
}

/* Whether the member elects nobody for so long, even if it restarts. A restarted node pledges only if it has a log. */
static bool is_pledged(struct sim *sim, const struct raft_member *member, int64_t for_us) {
	const struct host *host = sim_host(sim, member->node);
	const struct raft *raft = host->up ? node_raft(host->node, sim->group) : NULL;
	struct raft_status status;

	/* A store that is gone casts no vote. */
	if (memcmp(member->store.bytes, host->store.bytes, sizeof host->store.bytes) != 0)
		return true;
	if (disk_last(sim_disk(sim, member->node)) == 0)
		return sim->plan.old_copy_every > 0; /* A rollback can take the log away after the pledge. */
	if (!raft)
		return true;
	raft_get_status(raft, &status);
	return true_us(host, host_clocks(host, sim->now).mono, status.promise_until) + ROUNDING_US >= for_us;
}

static void check_pledges(struct sim *sim, uint32_t leader, uint8_t role) {
	const struct host *host = sim_host(sim, leader);
	const struct raft *raft = node_raft(host->node, sim->group);
	const struct raft_configuration *members = raft_members(raft, NULL);
	uint32_t voters = 0, pledged = 0;
	struct raft_status status;

	raft_get_status(raft, &status);
	if (status.lease_until > INT64_MAX) /* of a sole voter */
		status.lease_until = host_clocks(host, sim->now).boot + (raft_usec)sim->plan.promise_ms * 1000;
	int64_t left_us = true_us(host, host_clocks(host, sim->now).boot, status.lease_until);

	for (const struct raft_member *member = members->members; member < members->members + members->n; member++) {
		if (!(member->roles & role))
			continue;
		voters++;
		pledged += member->node == leader || is_pledged(sim, member, left_us);
	}
	if (voters > 0 && pledged <= voters / 2)
		verdict_fail(VERDICT_SAFETY, "P6 lease-without-pledges",
			     "the lease of n%u lasts %.6f s, but only %u of %u voters are pledged for so long", leader,
			     (double)left_us / 1e6, pledged, voters);
}

void checker_lease_step(struct sim *sim) {
	struct checker_lease *checker = &sim->checker_lease;
	uint32_t holder = 0;

	for (uint32_t node = 1; node <= sim->plan.nodes; node++) {
		bool held = held_in(sim, node) > 0;
		if (held && holder)
			verdict_fail(VERDICT_SAFETY, "P6 two-leases",
				     "the leases of n%u, term %" PRIu64 ", and n%u, term %" PRIu64 ", are both valid",
				     holder, held_in(sim, holder), node, held_in(sim, node));
		if (held)
			holder = node;
		sim->totals.leases += held && !checker->held[node - 1];
		sim->totals.leases_lost += !held && checker->held[node - 1] && host_leads(sim_host(sim, node));
		if (held != checker->held[node - 1])
			TRACE("n%u %s", node, held ? "has the lease" : "has no lease any more");
		checker->held[node - 1] = held;
	}
	if (holder) {
		check_pledges(sim, holder, RAFT_ROLE_VOTER);
		check_pledges(sim, holder, RAFT_ROLE_VOTER_OUTGOING);
	}
}

void checker_lease_transfer(struct sim *sim, uint32_t node, raft_index last, raft_term last_term) {
	for (uint32_t other = 1; other <= sim->plan.nodes; other++) {
		struct raft_status status;

		if (held_in(sim, other) != last_term)
			continue;
		raft_get_status(node_raft(sim_host(sim, other)->node, sim->group), &status);
		if (last >= status.commit)
			verdict_fail(VERDICT_SAFETY, "P6 transfer-during-lease",
				     "n%u can be elected despite the pledges, and the lease of n%u is valid", node,
				     other);
	}
}

/* The entry might begin a recovery, whose timer may run on the fastest clock, and the lease on the slowest. */
void checker_lease_cluster(struct sim *sim, uint32_t node) {
	const struct host *host = sim_host(sim, node);
	raft_usec now = host_clocks(host, sim->now).boot, until, wait_us;

	if (sim->unchecked || !node_timers_cluster_lease(host->node, &until, &wait_us) || until <= now)
		return;
	raft_index unknown = state_applied(node_state(host->node, SIM_GROUP)) + 1;
	if (unknown > sim->checker_raft.commit)
		return;
	sim_usec age = sim->now - sim->checker_raft.places[unknown].committed_at;
	uint64_t span_us = until - now + age * (uint64_t)(PPM + host->drift_ppm) / PPM;

	if (span_us * PPM / (PPM - sim->plan.drift_ppm) > wait_us * PPM / (PPM + sim->plan.drift_ppm) + ROUNDING_US)
		verdict_fail(VERDICT_SAFETY, "I16 cluster-lease-too-long",
			     "n%u lacks entry %" PRIu64 ", and its cluster lease ends %.6f s after that was committed",
			     node, unknown, (double)span_us / 1e6);
}

void checker_lease_committed(struct sim *sim, uint32_t node, raft_index index, raft_term term) {
	for (uint32_t other = 1; other <= sim->plan.nodes; other++) {
		raft_term held = held_in(sim, other);
		if (held && held < term)
			verdict_fail(VERDICT_SAFETY, "P6 lease-outlived",
				     "n%u commits entry %" PRIu64 " in term %" PRIu64
				     ", the lease of n%u, term %" PRIu64 ", is valid",
				     node, index, term, other, held);
	}
}
