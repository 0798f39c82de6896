/* SPDX-License-Identifier: Apache-2.0 */
/* Assigns slots to groups so that their loads are about equal. The result depends only on the arguments. */
#ifndef LOCKD_NODE_SHARD_BALANCE_H
#define LOCKD_NODE_SHARD_BALANCE_H

#include "api/limits.h"

#include <stdint.h>

/* `groups` has the current group (1 to n) of each slot, and receives the target groups. Slots with a weight move as
 * long as that narrows the gap between two groups whose loads differ by more than a tenth. Slots without a weight then
 * even out the number of slots per group, with the fewest moves. */
void balance_plan(const uint32_t weights[LIMIT_SLOTS], uint32_t n, uint32_t groups[LIMIT_SLOTS]);

#endif
