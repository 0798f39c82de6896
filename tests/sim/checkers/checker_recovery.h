/* SPDX-License-Identifier: Apache-2.0 */
/* Checks forced recovery and restore while slots move. The groups on a disk or in a backup can be at different points of
 * a move. The checker runs node_recover() on a copy, starts the result as a separate one-node cluster and inspects it.
 * The simulated cluster is not affected, so one seed checks many recoveries. */
#ifndef TESTS_SIM_CHECKER_RECOVERY_H
#define TESTS_SIM_CHECKER_RECOVERY_H

#include "tests/sim/disk/disk.h"

/* Recovers from what is durable on the node's disk now. */
void checker_recovery_force(struct sim *sim, uint32_t node);
/* Restores a backup of all groups. It must contain the slot of each lock that has a bit in `unmoved`. */
void checker_recovery_restore(struct sim *sim, const struct disk *backup, uint32_t unmoved);

/* Copies the checkpoint in `save` to a disk that does not have its group yet. `row_ids` may be NULL. */
void checker_recovery_store(struct disk *disk, const struct node_save *save);

#endif
