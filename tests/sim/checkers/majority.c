/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/checkers/majority.h"

#include "tests/sim/sim.h"
#include "tests/sim/util/node_set.h"

#include <lockd/status.h>

enum { SECOND = 1000 * 1000, FOREVER_US = 1000 * SECOND };

/* ---- The minority ---- */

static void impair(struct sim *sim, uint32_t node) {
	enum { MUTE, DEAF, CUT_OFF, STOPPED };
	uint64_t manner = prng_range(&sim->majority.caller.prng, MUTE, STOPPED);

	TRACE("n%u is not healed, in manner %d", node, (int)manner);
	for (uint32_t other = 1; other <= sim->plan.nodes; other++) {
		if (other != node && manner != DEAF)
			network_cut(sim, node, other, sim->now + FOREVER_US);
		if (other != node && manner != MUTE)
			network_cut(sim, other, node, sim->now + FOREVER_US);
	}
	if (manner == STOPPED)
		host_pause(sim, node, sim->now + FOREVER_US);
	sim->majority.minority |= node_set_of(node);
}

static void heal_minority(struct sim *sim) {
	if (!sim->majority.minority)
		return;
	TRACE("the minority is healed");
	sim->majority.minority = 0;
	sim->liveness.healed_at = sim->now;
	nemesis_rest(sim, sim->now);
}

void majority_begin(struct sim *sim) {
	struct majority *majority = &sim->majority;
	struct prng *prng = &majority->caller.prng;
	uint32_t nodes = (node_set_of(sim->plan.nodes) - 1) << 1;

	*majority =
		(struct majority){.caller = {.id = CALLER_MAJORITY, .prng = prng_fork(&sim->prng)}, .group = SIM_GROUP};
	/* The checks of a rollback and of a group's outage need all other nodes. */
	if (!sim->plan.minority_stays_down || nemesis_is_resting(sim) || sim->network.silenced)
		return;
	while (nodes) {
		uint32_t node = node_set_draw(prng, nodes);

		if (damage_leaves_quorums(sim, majority->minority | node_set_of(node)))
			impair(sim, node);
		nodes &= ~node_set_of(node);
	}
	majority->asks_from = sim->now + prng_exponential(prng, SECOND);
}

/* ---- The client ---- */

/* Returns the set of the group's locks, or of those that are free. */
static uint32_t find_locks(const struct sim *sim, uint32_t group, bool only_free) {
	uint32_t locks = 0;

	for (uint32_t i = 0; i < SIM_LOCKS_MAX; i++) {
		const struct model_lock *lock = &groups_model(sim, group)->locks[i];

		if (sim->moves.places[i].group == group && (!only_free || (!lock->holder && !lock->rest_began)))
			locks |= 1U << i;
	}
	return locks;
}

static void ask(struct sim *sim) {
	struct majority *majority = &sim->majority;
	uint32_t locks = find_locks(sim, majority->group, true), lock = locks ? (uint32_t)__builtin_ctz(locks) : 0;
	uint64_t nonce[LIMIT_NONCE_BYTES / sizeof(uint64_t)] = {majority->nonce, majority->group};
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__SessionId session = CLIENT__SESSION_ID__INIT;
	Client__Open open = CLIENT__OPEN__INIT;
	Client__Acquire acquire = CLIENT__ACQUIRE__INIT;
	Client__Close close = CLIENT__CLOSE__INIT;
	char name[16];

	request.group = majority->group == SIM_GROUP ? 0 : majority->group;
	if (!majority->session) {
		open.nonce = (ProtobufCBinaryData){sizeof nonce, (uint8_t *)nonce};
		open.ttl_ms = sim->plan.ttl_ms;
		request.body_case = CLIENT__REQUEST__BODY_OPEN;
		request.open = &open;
	} else if (majority->granted) {
		request.body_case = CLIENT__REQUEST__BODY_CLOSE;
		request.close = &close;
	} else if (locks) {
		acquire.name = (ProtobufCBinaryData){model_name_of(lock, name, sizeof name), (uint8_t *)name};
		request.stay = sim->moves.places[lock].stay;
		request.body_case = CLIENT__REQUEST__BODY_ACQUIRE;
		request.acquire = &acquire;
	} else {
		/* In a group that has none of the locks, the session must suffice. */
		majority->granted = !find_locks(sim, majority->group, false);
		return;
	}
	if (majority->session) {
		session.epoch = sim->epoch;
		session.group = majority->group;
		session.opened = majority->session;
		request.session = &session;
		request.floor = request.sequence = ++majority->sequence;
	}
	caller_ask(sim, &majority->caller, &request);
}

void majority_answered(struct sim *sim, const Client__Reply *reply) {
	struct majority *majority = &sim->majority;

	TRACE("majority < n%u g%u %s", majority->caller.node, majority->group, lockd_status_name((int)reply->status));
	if (reply->status == LOCKD_SESSION_EXPIRED || (reply->status == LOCKD_OK && majority->granted)) {
		majority->group += majority->granted;
		majority->session = majority->sequence = 0;
		majority->granted = false;
		majority->nonce++;
	} else if (reply->status != LOCKD_OK) {
		caller_hang_up(sim, &majority->caller);
	} else if (!majority->session) {
		majority->session = reply->session->opened;
		ask(sim);
	} else {
		sim->totals.grants_by_majorities += majority->minority != 0;
		majority->granted = true;
		ask(sim);
	}
}

bool majority_has_served(struct sim *sim) {
	struct majority *majority = &sim->majority;
	struct caller *caller = &majority->caller;
	bool served;

	/* An added group serves no client until it has received a slot. */
	while (!majority->session && !caller->waiting && majority->group > plan_founded_groups(&sim->plan) &&
	       majority->group <= sim->moves.groups && !find_locks(sim, majority->group, false))
		majority->group++;
	served = majority->group > sim->moves.groups;
	/* A membership change that was under way can need a node of the minority. */
	if (served || (majority->minority && !damage_leaves_quorums(sim, majority->minority)))
		heal_minority(sim);
	if (served || sim->now < majority->asks_from)
		return served;
	if (!caller->hint || majority->minority & node_set_of(caller->hint))
		caller->hint =
			node_set_draw(&caller->prng, (node_set_of(sim->plan.nodes) - 1) << 1 & ~majority->minority);
	if (caller_is_ready(sim, caller, CALLER_PATIENCE_US))
		ask(sim);
	return false;
}
