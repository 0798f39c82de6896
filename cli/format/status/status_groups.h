/* SPDX-License-Identifier: Apache-2.0 */
/* Per-group information in `lockctl status`. It is omitted if the cluster has only one Raft group. */
#ifndef CLI_FORMAT_STATUS_GROUPS_H
#define CLI_FORMAT_STATUS_GROUPS_H

#include "cli/output/table.h"

#include <lockd/admin.h>

#define GROUPS_COLUMN {"LEADS", "leads", COLUMN_TEXT, 0}

/* Whether every responding node has only one group. */
bool groups_are_one(const struct lockd_node_list *list);

/* Adds a cell that lists the groups led by node `i` of the list. */
void groups_put(struct table *table, const struct lockd_node_list *list, size_t i);
/* Adds the groups other than group 1, if any, to the node's JSON object. */
void groups_add_to(json_t *document, const struct lockd_node_list *list, size_t i);

#endif
