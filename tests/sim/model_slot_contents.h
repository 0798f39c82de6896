/* SPDX-License-Identifier: Apache-2.0 */
/* What the slot of the latest move has in the reference model, on its way from the group that the world has turned to, or into it. */
#ifndef TESTS_SIM_MODEL_SLOT_CONTENTS_H
#define TESTS_SIM_MODEL_SLOT_CONTENTS_H

#include "tests/sim/model_move.h"

/* Whether something holds or waits there that could not follow. */
bool model_slot_contents_is_bound(struct sim *sim, const struct model_move *move);
void model_slot_contents_load(struct sim *sim, struct model_move *move);
void model_slot_contents_unload(struct sim *sim, struct model_move *move);

#endif
