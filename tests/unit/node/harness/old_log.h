/* SPDX-License-Identifier: Apache-2.0 */
/* Gives a cluster the logs that a leader of an earlier state machine version would have written. */
#ifndef TESTS_NODE_OLD_LOG_H
#define TESTS_NODE_OLD_LOG_H

#include "tests/unit/node/harness/cluster.h"

/* Stops all nodes and deletes their checkpoints. Their logs then raise each group only to `version`, and lack the ticks
 * and the copies of rules that version 9 introduced. The logs must be complete, and valid under `version`. */
void old_log_rewrite(struct cluster *cluster, uint32_t version);
/* Appends an entry to the group's log on all nodes, which must be stopped. */
void old_log_append(struct cluster *cluster, uint32_t group, Command__Command *command);

#endif
