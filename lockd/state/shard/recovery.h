/* SPDX-License-Identifier: Apache-2.0 */
/* Recovery records and the waiting period (docs/adr/0026-single-group-recovery.md).
 *
 * Group 1 has one record for each group that is or was being recovered. A recovered group also has a record about
 * itself, which counts down its waiting period. */
#ifndef LOCKD_STATE_RECOVERY_H
#define LOCKD_STATE_RECOVERY_H

#include "lockd/state/state.h"

#include "api/limits.h"

enum state_recovery_phase {
	STATE_RECOVERY_DONE,
	STATE_RECOVERY_FENCING,    /* replicas of earlier generations must stop, and the group's open move must end */
	STATE_RECOVERY_REBUILDING, /* `node` creates the first state of the generation */
};

/* See record.Recovery. */
struct state_recovery {
	uint32_t group, generation;
	enum state_recovery_phase phase;
	uint32_t node;
	uint8_t store[LIMIT_UUID_BYTES];
	uint64_t token;
	uint32_t wait_ms;
	bool waived;
};

/* All fields are 0 if the state has no record about the group. */
const struct state_recovery *state_get_recovery(const struct state *state, uint32_t group);
/* The remaining waiting period of this state's group. No lock is granted while it is above 0. */
uint32_t state_waiting_period_ms(const struct state *state);

/* The longest TTL or handover period of any session. */
uint32_t state_longest_ttl_ms(const struct state *state);
/* The highest fencing token that any slot has issued or that any recovery has reserved. */
uint64_t state_highest_token(const struct state *state);

/* Returns an independent copy without the history. */
struct state *state_clone(const struct state *state);

/* Returns the first state of a recovered group, positioned at (index, term), with all rows dirty. It has no sessions.
 * Slots, access rules, fencing tokens and the waiting period come from `first`, the state of group 1, and cooldowns come
 * from `survivor`. `dealt` is the number of groups among which the bootstrap divided the slots. */
struct state *state_rebuild(const struct state *first, const struct state *survivor, uint32_t dealt, uint64_t index,
			    uint64_t term);

/* For the offline recovery of a whole cluster: ends any recovery of `state`'s group that `first` records, and starts a
 * waiting period unless `wait_ms` is 0. */
void state_restart_recovery(struct state *first, struct state *state, uint32_t generation, uint32_t wait_ms);

#endif
