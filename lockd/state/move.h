/* SPDX-License-Identifier: Apache-2.0 */
/* The state of slot moves: each group's records of moving slots, and the shard controller's records of all moves
 * (docs/adr/0024-slot-migration.md). Returned text is borrowed and stays valid until the next command is applied. */
#ifndef LOCKD_STATE_MOVE_H
#define LOCKD_STATE_MOVE_H

#include "state.h"

#include "api/limits.h"

/* In the place of a slot: the move brings a copy of the rules to a group that was added. */
enum { STATE_SLOT_OF_RULES = LIMIT_SLOTS };

/* Why a slot does not depart. The numbers are those of enum lockd_hindrance. */
enum state_hindrance {
	STATE_UNHINDERED,
	STATE_HINDERED_BY_PROGRAM, /* a session whose library would not follow holds or waits there */
	STATE_HINDERED_BY_REQUEST, /* a request that holds or waits there names another slot, too */
	STATE_HINDERED_BY_SIZE,
	STATE_HINDERED_BY_TARGET,
	STATE_HINDERED_BY_QUORUM, /* the source or the target has no quorum; the move stays pending */
	STATE_HINDERED_BY_MOVE,   /* never stored: the source or the target is reserved by a move that lacks a quorum */
};

/* See record.Slot, but for the last two, which are this replica's own and begin anew with a restore. */
struct state_place {
	uint32_t group, stay;
	uint32_t aim, hindrance;
	uint32_t draws;         /* of tokens, modulo 2^32 */
	state_revision arrived; /* the history has nothing of the slot's time elsewhere before that */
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
	uint32_t steps; /* this replica's own: counts those that did something */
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

/* Those on their way out, or those that have come so far. */
uint32_t state_count_parcels(const struct state *state);
const struct state_parcel *state_get_parcel(const struct state *state, uint32_t number);

/* The first entry of a group that was added; empty: it was not. */
struct state_text state_get_added(const struct state *state, uint32_t group);

/* Adds each slot's grants and rests. Reads a cell for each of them. */
void state_count_slots(const struct state *state, uint32_t counts[LIMIT_SLOTS]);

/* Whether the largest slot could come and no limit be passed; and whether one is passed, so that nothing arrives. */
bool state_has_room_for_slot(const struct state *state);
bool state_is_overfull(const struct state *state);

/* A new incarnation begins with the groups 1 to n, whose logs may end at different moments. Afterwards each slot lies in
 * one of them, all know where, and no move is under way. `dealt`: the groups among which the founding divided the slots. */
void state_reconcile(struct state *const *groups, uint32_t n, uint32_t dealt);

#endif
