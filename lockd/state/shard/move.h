/* SPDX-License-Identifier: Apache-2.0 */
/* The state of slot moves: each group's records of moving slots, and the shard controller's records of all moves
 * (docs/adr/0024-slot-migration.md). Returned text is borrowed and stays valid until the next command is applied. */
#ifndef LOCKD_STATE_MOVE_H
#define LOCKD_STATE_MOVE_H

#include "lockd/state/state.h"

#include "api/limits.h"

/* Used instead of a slot number for a move that copies the access rules to an added group. */
enum { STATE_SLOT_OF_RULES = LIMIT_SLOTS };

/* The reason why a move is blocked. The values match enum lockd_hindrance. */
enum state_hindrance {
	STATE_UNHINDERED,
	STATE_MOVE_BLOCKED_BY_PROGRAM, /* a client without multi-group support holds or waits in the slot */
	STATE_MOVE_BLOCKED_BY_REQUEST, /* a request spans this slot and another, or a handover is unconfirmed */
	STATE_MOVE_BLOCKED_BY_SIZE,
	STATE_MOVE_BLOCKED_BY_TARGET,
	STATE_MOVE_BLOCKED_BY_QUORUM, /* the source or the target has no quorum; the move stays pending */
	STATE_MOVE_BLOCKED_BY_MOVE, /* never stored: the source or the target is reserved by a move that lacks a quorum */
	STATE_MOVE_BLOCKED_BY_TRANSIT, /* the slot would be in transit for so long that holders could lose their locks */
};

/* See record.Slot. The last three fields are local to this replica and are reset by a restore. */
struct state_place {
	uint32_t group, stay;
	uint32_t aim, hindrance;
	uint32_t draws;         /* token allocations, modulo 2^32 */
	bool forced;            /* the last AIM overrides STATE_MOVE_BLOCKED_BY_TRANSIT */
	state_revision arrived; /* of the slot's import; this group's history lacks the events in its previous group */
};

/* A move that has begun and not ended. A group takes part in at most one. */
struct state_move {
	uint32_t number, slot, from, to;
};

enum { STATE_OPEN_MOVES_MAX = LIMIT_GROUPS_MAX / 2 };

/* See record.Moves. */
struct state_moves {
	uint32_t done, hindrance, prepared;
	uint32_t number, slot, from, to;
	uint32_t n_earlier;
	struct state_move earlier[STATE_OPEN_MOVES_MAX];
	uint32_t steps; /* local to this replica: the number of steps that had an effect */
};

/* See record.Parcel. */
struct state_parcel {
	uint32_t move, slot, to;
	uint32_t number, of;
	struct state_text data;
};

const struct state_place *state_get_place(const struct state *state, uint32_t slot);
const struct state_moves *state_get_moves(const struct state *state);
/* Both take the state of group 1 and return false if there is no such move. The first returns the open moves by
 * position, oldest first. The second returns the open move whose source or target is `group`. */
bool state_get_open_move(const struct state *state, uint32_t position, struct state_move *ret);
bool state_find_move(const struct state *state, uint32_t group, struct state_move *ret);

/* Returns the approximate size of the slot's export in bytes, or 0 if the slot is empty or DEPART would refuse it. */
size_t state_measure_export(struct state *state, uint32_t slot);

/* The chunks of an export, or the chunks of an import that have been received so far. */
uint32_t state_count_move_chunks(const struct state *state);
const struct state_parcel *state_get_move_chunk(const struct state *state, uint32_t number);

/* Returns the first log entry of an added group, or empty text if the group was not added after bootstrap. */
struct state_text state_get_added(const struct state *state, uint32_t group);

/* Adds the number of grants and cooldowns of each slot to `counts`. The cost is linear in their total number. */
void state_count_slots(const struct state *state, uint32_t counts[LIMIT_SLOTS]);

/* The first returns whether a slot of the maximum size could be imported without exceeding a limit. The second returns
 * whether a limit is already exceeded, in which case no import completes. */
bool state_has_room_for_slot(const struct state *state);
bool state_is_overfull(const struct state *state);

/* Reconciles the groups 1 to n, whose logs may end at different points in time, when they start a cluster with a new
 * ID. Afterwards each slot has exactly one owner, all groups agree on it, and no move is open. `dealt` is the number of
 * groups among which the bootstrap divided the slots. */
void state_reconcile(struct state *const *groups, uint32_t n, uint32_t dealt);

#endif
