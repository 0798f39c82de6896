/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/scenarios/service/harness/split_brain_checker.h"

#include "api/bytes.h"
#include "api/slot.h"
#include "lockd/state/shard/move.h"

#include <inttypes.h>
#include <lockd/status.h>

struct probe_session {
	uint32_t node;
	Client__SessionId id;
};

const struct state *probe_leader_state(struct world *world, uint32_t node, uint32_t group) {
	const struct host *host = sim_host(world->sim, node);
	struct raft_status status = {0};

	if (host->up)
		raft_get_status(node_raft(host->node, group), &status);
	return status.role == RAFT_LEADER ? node_state(host->node, group) : NULL;
}

struct program_answer probe_call(struct world *world, uint32_t node, const Client__Request *request) {
	struct program *program = &world->programs[0];
	const struct program_answer *answer = NULL;

	if (node > 0 && program_connect(program, node))
		answer = program_await(program, program_send(program, request), 50 * MS);
	return answer ? *answer : (struct program_answer){.status = LOCKD_DEADLINE};
}

static bool open_session(struct grant_probe *probe, uint32_t node, uint32_t group, struct probe_session *ret) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Open open = CLIENT__OPEN__INIT;
	uint8_t nonce[LIMIT_NONCE_BYTES];
	struct program_answer answer;

	bytes_put_u64(nonce, ++probe->sessions);
	bytes_put_u64(nonce + 8, probe->sessions);
	slot_mark_nonce(nonce);
	open.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	open.ttl_ms = PROBE_TTL_MS;
	request.group = group;
	request.body_case = CLIENT__REQUEST__BODY_OPEN;
	request.open = &open;
	answer = probe_call(probe->world, node, &request);
	*ret = (struct probe_session){node, CLIENT__SESSION_ID__INIT};
	ret->id.epoch = probe->world->sim->epoch;
	ret->id.group = group;
	ret->id.opened = answer.revision;
	return answer.status == LOCKD_OK;
}

static void close_session(struct grant_probe *probe, struct probe_session *session) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Close close = CLIENT__CLOSE__INIT;

	request.session = &session->id;
	request.sequence = request.floor = 2;
	request.body_case = CLIENT__REQUEST__BODY_CLOSE;
	request.close = &close;
	(void)probe_call(probe->world, session->node, &request);
}

static bool acquire(struct grant_probe *probe, struct probe_session *session, uint32_t lock, uint32_t stay) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Acquire body = CLIENT__ACQUIRE__INIT;
	uint32_t group = session->id.group;
	struct program_answer answer;
	char name[16];

	body.name = (ProtobufCBinaryData){model_name_of(lock, name, sizeof name), (uint8_t *)name};
	request.session = &session->id;
	request.sequence = request.floor = 1;
	request.stay = stay;
	request.body_case = CLIENT__REQUEST__BODY_ACQUIRE;
	request.acquire = &body;
	answer = probe_call(probe->world, session->node, &request);
	if (answer.status != LOCKD_OK)
		return false;
	if (answer.given < probe->held_until[lock])
		verdict_fail(VERDICT_SAFETY, "I16 two-holders",
			     "n%u grants lock-%u in group %u %" PRIu64 " ms too early", session->node, lock, group,
			     (probe->held_until[lock] - answer.given) / MS);
	if (answer.token <= probe->tokens[lock])
		verdict_fail(VERDICT_SAFETY, "I16 token-reused", "lock-%u gets token %" PRIu64 " after %" PRIu64, lock,
			     answer.token, probe->tokens[lock]);
	if (session->id.opened <= probe->revisions[group])
		verdict_fail(VERDICT_SAFETY, "I16 revision-reused", "group %u opens session %" PRIu64 " after %" PRIu64,
			     group, session->id.opened, probe->revisions[group]);
	probe->tokens[lock] = answer.token;
	probe->revisions[group] = answer.revision;
	return true;
}

/* Like the library, the probe has a session in group 1 and a sub-session in the group of the lock. */
static bool probe_node(struct grant_probe *probe, uint32_t node, uint32_t group, uint32_t lock, bool hold) {
	struct world *world = probe->world;
	const struct state *state = probe_leader_state(world, node, group);
	sim_usec began = world->sim->now;
	struct probe_session session, subsession;
	struct state_place place;
	bool granted = false;

	if (!state)
		return false;
	place = *state_get_place(state, model_slot_of(lock));
	if ((place.group > 0 ? place.group : groups_of_lock(world->sim, lock)) != group ||
	    !open_session(probe, world_leader(world), SIM_GROUP, &session))
		return false;
	if (open_session(probe, node, group, &subsession)) {
		granted = acquire(probe, &subsession, lock, place.stay);
		if (granted && hold) {
			probe->held_until[lock] = began + (sim_usec)PROBE_TTL_MS * MS;
			return true;
		}
		close_session(probe, &subsession);
	}
	close_session(probe, &session);
	return granted;
}

bool probe_lock(struct grant_probe *probe, uint32_t lock, bool hold) {
	const struct plan *plan = &probe->world->sim->plan;
	bool granted = false;

	for (uint32_t group = 1; group <= plan_groups(plan); group++)
		for (uint32_t node = 1; node <= plan->nodes; node++)
			granted |= probe_node(probe, node, group, lock, hold);
	return granted;
}
