/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/faults/stop_drill.h"

#include "tests/sim/sim.h"

enum {
	MS = 1000,
	SECOND = 1000 * MS,
	POLL_US = 100 * MS,
	ASKING_US = 3 * SECOND,
	/* Longer than an election with a slow disk, and shorter than the default TTL. */
	OUTAGE_US_MAX = 8 * SECOND,
	WATCHING_US = 3 * SECOND,  /* a drill ends when every group has still committed this long after the stop */
	IMPAIRED_US = 60 * SECOND, /* longer than a drill */
};

static void impair(struct sim *sim, void *item);

static uint32_t draw_node(struct sim *sim) {
	return (uint32_t)prng_range(&sim->stop_drill.prng, 1, sim->plan.nodes);
}

/* Returns the node that leads the group in the highest term, or NULL. */
static const struct node *find_leader(struct sim *sim, uint32_t group) {
	uint32_t before = groups_turn_to(sim, group), leader = nemesis_leader(sim);

	(void)groups_turn_to(sim, before);
	return leader ? sim_host(sim, leader)->node : NULL;
}

static void end_drill(struct sim *sim) {
	network_heal(sim);
	for (uint32_t node = 1; node <= sim->plan.nodes; node++) {
		if (sim_host(sim, node)->stopping)
			host_crash(sim, node);
		disk_mend(sim, node);
		if (!sim_host(sim, node)->up)
			host_boot(sim, node);
	}
	queue_push(&sim->queue, sim->now + prng_range(&sim->stop_drill.prng, 0, 1 * SECOND), impair, NULL);
}

/* ---- After the stop ---------------------------------------------------------------------------------------------- */

/* A membership change after the approval can make the stopped node necessary. */
static bool have_members_changed(struct sim *sim, uint32_t group) {
	for (uint32_t node = 1; node <= sim->plan.nodes; node++) {
		const struct host *host = sim_host(sim, node);
		const struct raft *raft = host->up ? node_raft(host->node, group) : NULL;
		raft_index index = 0;

		if (raft && raft_members(raft, &index) && index > sim->stop_drill.groups[group - 1].configuration)
			return true;
	}
	return false;
}

static void check_group(struct sim *sim, uint32_t group) {
	struct drill_group *watched = &sim->stop_drill.groups[group - 1];
	const struct node *leader = find_leader(sim, group);
	struct raft_status status;

	if (leader) {
		raft_get_status(node_raft(leader, group), &status);
		if (watched->goal > status.last)
			watched->goal = status.last;
		if (status.commit >= status.term_start && status.commit >= watched->goal) {
			watched->goal = status.last;
			watched->served_at = sim->now;
		}
	}
	if (sim->now - watched->served_at > OUTAGE_US_MAX)
		verdict_fail(VERDICT_LIVENESS, "P18 approved-stop-outage",
			     "group %u has committed nothing for %d s after the approved stop of node %u", group,
			     OUTAGE_US_MAX / SECOND, sim->stop_drill.node);
}

static void watch(struct sim *sim, void *item) {
	struct stop_drill *drill = &sim->stop_drill;
	bool changed = false, served = true;

	if (sim->healed)
		return;
	for (uint32_t group = 1; group <= plan_groups(&sim->plan); group++)
		changed = changed || have_members_changed(sim, group);
	for (uint32_t group = 1; !changed && group <= plan_groups(&sim->plan); group++) {
		if (drill->groups[group - 1].configuration == 0)
			continue;
		check_group(sim, group);
		served = served && drill->groups[group - 1].served_at >= drill->began + WATCHING_US;
	}
	if (!changed && !served) {
		queue_push(&sim->queue, sim->now + POLL_US, watch, item);
		return;
	}
	sim->totals.stops_approved += !changed;
	end_drill(sim);
}

static void check_files(struct sim *sim, uint32_t group, const struct raft_configuration *members) {
	uint32_t voters = 0, durable = 0;

	for (const struct raft_member *member = members->members; member < members->members + members->n; member++) {
		if (!(member->roles & RAFT_ROLE_VOTER))
			continue;
		voters++;
		durable += member->node != sim->stop_drill.node && !disk_lacks_files(sim, member->node);
	}
	if (durable <= voters / 2)
		verdict_fail(VERDICT_SAFETY, "P18 approved-stop-without-files",
			     "only %u of %u voters of group %u have their files after the approved stop of node %u",
			     durable, voters, group, sim->stop_drill.node);
}

static void stop_node(struct sim *sim) {
	struct stop_drill *drill = &sim->stop_drill;
	struct host *host = sim_host(sim, drill->node);

	TRACE("drill: the stop of n%u is approved", drill->node);
	drill->began = sim->now;
	for (uint32_t group = 1; group <= plan_groups(&sim->plan); group++) {
		const struct node *leader = find_leader(sim, group);

		drill->groups[group - 1] = (struct drill_group){.served_at = sim->now};
		if (leader)
			check_files(sim, group,
				    raft_members(node_raft(leader, group), &drill->groups[group - 1].configuration));
	}
	if (host->up && prng_chance(&drill->prng, 500000)) {
		host->stopping = true;
		host_post(sim, drill->node, &(struct node_event){.kind = NODE_STOP});
	} else {
		host_crash(sim, drill->node);
	}
	queue_push(&sim->queue, sim->now + POLL_US, watch, NULL);
}

/* ---- Before the stop --------------------------------------------------------------------------------------------- */

static bool is_approved(struct sim *sim) {
	const struct node *first = find_leader(sim, NODE_GROUP_MEMBERS);
	uint32_t within_ms = (uint32_t)((sim->now - sim->stop_drill.began) / MS);
	struct quorum quorum;

	for (uint32_t group = 1; first && node_raft(first, group); group++) {
		const struct node *leader = find_leader(sim, group);

		if (!leader || !node_get_quorum(leader, group, &quorum) ||
		    !quorum_can_stop(&quorum, sim->stop_drill.node, within_ms))
			return false;
	}
	return first != NULL;
}

static void ask(struct sim *sim, void *item) {
	if (sim->healed)
		return;
	if (is_approved(sim)) {
		stop_node(sim);
	} else if (sim->now - sim->stop_drill.began < ASKING_US) {
		queue_push(&sim->queue, sim->now + POLL_US, ask, item);
	} else {
		sim->totals.stops_refused++;
		end_drill(sim);
	}
}

static void begin_asking(struct sim *sim, void *item) {
	/* A node learns that its disk is full only when a write fails. */
	for (uint32_t node = 1; node <= sim->plan.nodes; node++)
		if (!sim_disk(sim, node)->blocked)
			sim_disk(sim, node)->full_until = 0;
	sim->stop_drill.node = draw_node(sim);
	sim->stop_drill.began = sim->now;
	TRACE("drill: can n%u be stopped?", sim->stop_drill.node);
	ask(sim, item);
}

/* Returns the time from which the impairment is in effect. */
static sim_usec impair_node(struct sim *sim, uint32_t node) {
	struct prng *prng = &sim->stop_drill.prng;
	sim_usec until = sim->now + IMPAIRED_US, restart = sim->now + prng_range(prng, 1 * SECOND, 3 * SECOND);
	uint32_t other = draw_node(sim), kind = (uint32_t)prng_range(prng, 0, 7);

	TRACE("drill: impairment %u of n%u", kind, node);
	switch (kind) {
	case 0: host_crash(sim, node); break;
	case 1: disk_slow(sim, node, IMPAIRED_US, until); break;
	case 2: disk_slow(sim, node, prng_range(prng, 50 * MS, 600 * MS), until); break;
	case 3: sim_disk(sim, node)->full_until = until; break;
	case 4:
		if (other != node)
			network_cut(sim, node, other, until);
		if (other != node && prng_chance(prng, 700000))
			network_cut(sim, other, node, until);
		break;
	case 5: disk_fault(sim, node, prng, until); break;
	default:
		if (sim_host(sim, node)->up)
			nemesis_crash_until(sim, node, restart);
		sim->network.snapshots_slow_until[node - 1] = until;
		return restart;
	}
	return sim->now;
}

static void impair(struct sim *sim, void *item) {
	struct prng *prng = &sim->stop_drill.prng;
	sim_usec at = sim->now;

	if (sim->healed)
		return;
	if (!sim->nemesis.begun) {
		queue_push(&sim->queue, sim->now + POLL_US, impair, item);
		return;
	}
	for (uint64_t n = prng_range(prng, 1, (sim->plan.nodes + 1) / 2); n > 0; n--) {
		sim_usec effective = impair_node(sim, draw_node(sim));

		at = effective > at ? effective : at;
	}
	/* Half of the questions come before the nodes can have noticed anything. */
	at += prng_chance(prng, 500000) ? 50 * MS : prng_range(prng, 50 * MS, 5 * SECOND);
	queue_push(&sim->queue, at, begin_asking, item);
}

void stop_drill_start(struct sim *sim, struct prng prng) {
	sim->stop_drill.prng = prng;
	if (sim->plan.stop_drills)
		queue_push(&sim->queue, 3 * SECOND, impair, NULL);
}
