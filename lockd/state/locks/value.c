/* SPDX-License-Identifier: Apache-2.0 */
/* Changing the value that a holder publishes. */
#include "lockd/state/machine.h"

#include "api/slot.h"

#include <lockd/status.h>

/* The grant must be exclusive. Observers see the same holder and token with the new value. */
void grant_set_value(struct state *state, struct grant *grant, struct state_text value) {
	struct lock *lock = grant_lock(grant);

	row_change(state, &grant->row);
	free(grant->value);
	grant->value = value_new_changed(value, state->revision);
	lock_touch(state, lock); /* keeps the history from recording a grant */
	history_lead(state, lock, 0, NULL);
	outcome_change(state, lock);
}

/* Returns the session's exclusive grant that the command names, or NULL. */
static struct grant *value_find_grant(const struct state *state, const struct session *session,
				      const Command__SetValue *command) {
	const struct lock *lock = lock_find(state, text_of(command->name));
	struct grant *grant = lock ? lock_leader(lock) : NULL;

	if (!grant || grant->holder != session || grant_terms(grant).of > 0)
		return NULL;
	if (command->target > 0)
		return grant->sequence == command->target ? grant : NULL;
	return grant->token == command->token && !grant_terms(grant).keep ? grant : NULL;
}

void value_set(struct state *state, struct session *session, uint64_t sequence, uint64_t digest,
	       const Command__SetValue *command) {
	struct grant *grant = value_find_grant(state, session, command);
	uint32_t slot = slot_of_name(command->name.data, command->name.len);
	int status = grant ? LOCKD_OK : LOCKD_NOT_HOLDER;

	outcome_answer_result(state,
			      result_add(state, session, sequence, digest, status, grant ? command->token : 0, slot));
	if (grant && text_compare(value_text(grant->value), text_of(command->value)) != 0)
		grant_set_value(state, grant, text_of(command->value));
}
