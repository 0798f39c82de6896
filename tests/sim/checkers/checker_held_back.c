/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/checkers/checker_held_back.h"

#include "lockd/node/replica.h"
#include "tests/sim/environment/groups.h"
#include "tests/sim/reference_model/model_lease.h"
#include "tests/sim/reports/totals.h"
#include "tests/sim/reports/verdict.h"

#include <stdlib.h>
#include <string.h>

enum { DELAY_US_MAX = 10 * 1000, RELEASE_DELAY_US_MAX = 1000 };

/* `nonce` is NULL unless the command is for a lease by name. */
static const char *check_lock(const struct model *model, ProtobufCBinaryData name, const uint8_t *nonce) {
	const struct model_lock *lock = &model->locks[model_lock_of(name.data, name.len)];

	if (lock->n_grants == 0 && lock->rest_began == 0 && lock->n_queue == 0)
		return "the lock is free";
	for (size_t i = 0; i < lock->n_grants; i++) {
		const struct model_grant *grant = &lock->grants[i];

		if (grant->terms.keep)
			return "it would recall a cached lock";
		if (nonce && model_is_lease(grant->session) &&
		    memcmp(grant->session->nonce, nonce, LIMIT_NONCE_BYTES) == 0)
			return "its lease has been granted";
	}
	return NULL;
}

static const char *check_lease(const struct model *model, const Command__Lease *lease) {
	if (lease->action != COMMAND__LEASE__ACTION__ABANDON &&
	    (lease->action != COMMAND__LEASE__ACTION__ACQUIRE || !lease->wait || lease->of > 1 || lease->decline_rest))
		return "it may have a result at once";
	return check_lock(model, lease->name, lease->nonce.data);
}

/* Returns the command's lease if it is a release, or NULL. */
static const Command__Lease *find_release(const Command__Command *command) {
	const Command__Lease *lease = NULL;

	if (command->body_case == COMMAND__COMMAND__BODY_LEASE)
		lease = command->lease;
	if (command->body_case == COMMAND__COMMAND__BODY_AS && command->as->body_case == COMMAND__AS__BODY_LEASE)
		lease = command->as->lease;
	return lease && lease->action == COMMAND__LEASE__ACTION__RELEASE ? lease : NULL;
}

/* The leader may wait for an early claim. The claimant may have left the queue since it was asked. */
static const char *check_release(const Command__Lease *release, raft_usec delay_us) {
	if (release->nonce.len > 0 || release->rest_ms > 0)
		return "it is a withdrawal or starts a cooldown";
	return delay_us > RELEASE_DELAY_US_MAX ? "it is a release, which may wait only 1 ms" : NULL;
}

/* Returns why the command must not be held back, or NULL. */
static const char *check_command(const struct model *model, const Command__Command *command) {
	const Command__Take *take = command->take;

	switch (command->body_case) {
	case COMMAND__COMMAND__BODY_ACQUIRE:
		return command->acquire->wait_ms == 0 ? "it is a try-lock"
						      : check_lock(model, command->acquire->name, NULL);
	case COMMAND__COMMAND__BODY_TAKE:
		if (take->wait_ms == 0 || take->parts[0]->of > 1 || take->decline_rest || take->decline_circle)
			return "it may have a result at once";
		return check_lock(model, take->parts[0]->name, NULL);
	case COMMAND__COMMAND__BODY_LEASE: return check_lease(model, command->lease);
	case COMMAND__COMMAND__BODY_AS:
		if (command->as->body_case == COMMAND__AS__BODY_LEASE)
			return check_lease(model, command->as->lease);
		return "it is no acquire";
	default: return "it is no acquire";
	}
}

static void check_pending(const struct replica *replica, const struct model *model, const struct pending *pending) {
	Command__Batch *batch = command__batch__unpack(NULL, pending->n, pending->batch);
	raft_usec now = replica->node->clocks.mono;
	const Command__Lease *release;
	const char *fault;

	if (!batch)
		abort();
	release = find_release(batch->commands[0]);
	fault = release ? check_release(release, pending->patient_to - now) : check_command(model, batch->commands[0]);
	command__batch__free_unpacked(batch, NULL);
	if (pending->patient_to < replica->pendings.patient_to || pending->patient_to <= now ||
	    pending->patient_to > now + DELAY_US_MAX)
		fault = "it has no deadline within the next 10 ms";
	if (fault)
		verdict_fail(VERDICT_LIVENESS, "P12 request-held-back",
			     "the leader of group %u holds a command back, but %s", replica->group, fault);
}

void checker_held_back_step(const struct sim *sim, const struct node *node, struct totals *totals) {
	for (size_t i = 0; i < node->n_replicas; i++) {
		const struct replica *replica = node->replicas[i];
		const struct pending *pending;

		if (!TAILQ_EMPTY(&replica->queries.commands) && (replica->ready || !replica->leading) &&
		    (!replica->leading || node->turn.commands_left > 0 || node->deadline > node->clocks.mono))
			verdict_fail(VERDICT_LIVENESS, "P12 request-held-back",
				     "a node that is not taking over group %u postpones a command", replica->group);
		if (!replica->leading || replica->pendings.patient_to == 0 ||
		    state_applied(replica->state) != groups_model(sim, replica->group)->applied)
			continue;
		STAILQ_FOREACH (pending, &replica->pendings.chosen, link) {
			check_pending(replica, groups_model(sim, replica->group), pending);
			totals->named_leases_held_back += pending->kind == PENDING_LEASE;
			totals->named_leases_claimed_early += pending->kind == PENDING_HANDOVER;
		}
	}
}
