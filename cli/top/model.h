/* SPDX-License-Identifier: Apache-2.0 */
/* The view model of lockctl top: the latest replies and the user's selection. */
#ifndef CLI_TOP_MODEL_H
#define CLI_TOP_MODEL_H

#include "cli/top/poller.h"
#include "cli/top/ranking.h"
#include "common/views/cluster_summary.h"

#include <stddef.h>
#include <stdint.h>

enum { SEARCH_BYTES_MAX = 63 };

struct model {
	struct answer *nodes, *locks, *lock;          /* the latest usable replies; NULL: none yet */
	enum lockd_status nodes_status, locks_status; /* of the latest attempt */
	struct cluster_summary summary;               /* of `nodes` */
	double commits_per_s;                         /* in all groups */

	struct ranking ranking;
	enum ranking_order order;
	char search[SEARCH_BYTES_MAX + 1];
	bool searching; /* key presses edit `search` */

	char chosen[POLLER_NAME_BYTES_MAX + 1]; /* the selected lock; stays selected when its row moves */
	size_t place;                           /* its index among the rows that are shown */
	size_t first;                           /* the first visible row */
	size_t page;                            /* the number of rows that fit; set by screen_draw() */
	bool inside;                            /* the detail view of `chosen` is open */
};

/* These take ownership of a reply and free the one that it replaces. A failed reply leaves the previous one in
 * place. */
void model_take_nodes(struct model *model, struct answer *answer);
void model_take_locks(struct model *model, struct answer *answer);
void model_take_lock(struct model *model, struct answer *answer);

/* Filters and sorts the rows, and locates the selected lock again. */
void model_arrange(struct model *model);

/* Moves the selection down by `by` rows, or up if `by` is negative. */
void model_move(struct model *model, long by);

/* Returns the node that reports itself as the leader, or NULL. */
const struct lockd_node_info *model_leader(const struct model *model);

#endif
