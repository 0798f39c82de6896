/* SPDX-License-Identifier: Apache-2.0 */
/* Changing the value that a holder publishes. */
#include "lockd/state/machine.h"

/* The grant must be exclusive. Observers see the same holder and token with the new value. */
void grant_set_value(struct state *state, struct grant *grant, struct state_text value) {
	struct lock *lock = grant_lock(grant);

	row_change(state, &grant->row);
	free(grant->value);
	grant->value = value_new(value);
	lock_touch(state, lock); /* keeps the history from recording a grant */
	history_lead(state, lock, 0, 0);
	outcome_change(state, lock);
}
