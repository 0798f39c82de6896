/* SPDX-License-Identifier: Apache-2.0 */
/* Slot moves in the reference model. The model sees the logs of all groups and never decodes a chunk: it transfers the
 * slot's contents directly from one group's model to the other's, and the nodes' tables are compared with both. A step
 * that is applied out of order is a violation. */
#ifndef TESTS_SIM_MODEL_MOVE_H
#define TESTS_SIM_MODEL_MOVE_H

#include "api/command.pb-c.h"
#include "tests/sim/reference_model/model.h"

enum model_stage { MODEL_ENDED, MODEL_BEGUN, MODEL_DECLINED, MODEL_DEPARTED, MODEL_ARRIVED, MODEL_DISCARDED };

struct model_move {
	enum model_stage stage;
	uint32_t number, slot, from, to;
	bool prepared;
	uint32_t parcels;   /* chunks that the target has stored */
	struct model cargo; /* the exported rows, at stage DEPARTED */
};

enum { MODEL_MOVES_MAX = SIM_GROUPS_MAX / 2 };

struct model_moves {
	uint32_t groups;
	struct model_place places[SIM_LOCKS_MAX]; /* updated at the export */
	uint32_t visited[SIM_LOCKS_MAX];          /* mask of groups */
	uint8_t aims[LIMIT_SLOTS];

	uint32_t number; /* of the latest move */
	/* A new move takes the first ENDED element. With up to three groups, that is always open[0]. */
	struct model_move open[MODEL_MOVES_MAX];
};

/* Call for each group at bootstrap. */
void model_move_begin(struct sim *sim);
void model_move_deinit(struct model_moves *moves);

/* Returns the open move whose source or target is `group`, or NULL. */
const struct model_move *model_move_of_group(const struct model_moves *moves, uint32_t group);
uint32_t model_move_count_open(const struct model_moves *moves);

void model_move_apply(struct sim *sim, const Command__Move *move);
/* Whether the command is for another slot generation or another group. Such a command has no effect. */
bool model_move_has_left(const struct sim *sim, const Command__Command *command);
/* Whether the command names locks in several slots, one of which has moved. */
bool model_move_is_scattered(const struct sim *sim, const Command__Command *command);
/* Returns the slot with which the request's stored result migrates, or 0 if there is none. Call before the request
 * runs. */
uint32_t model_move_slot_of(const struct sim *sim, const struct model_session *session,
			    const Command__Command *command);

#endif
