/* SPDX-License-Identifier: Apache-2.0 */
/* Exports the contents of a moving slot from the current group of the reference model, and imports them into it. */
#ifndef TESTS_SIM_MODEL_SLOT_CONTENTS_H
#define TESTS_SIM_MODEL_SLOT_CONTENTS_H

#include "tests/sim/reference_model/model_move.h"

/* Whether the slot has a holder or waiter that cannot migrate. */
bool model_slot_contents_is_bound(struct sim *sim, const struct model_move *move);
void model_slot_contents_load(struct sim *sim, struct model_move *move);
void model_slot_contents_unload(struct sim *sim, struct model_move *move);

#endif
