/* SPDX-License-Identifier: Apache-2.0 */
/* The view model of lockctl top: the latest replies and the user's selection. */
#ifndef CLI_TOP_MODEL_H
#define CLI_TOP_MODEL_H

#include "cli/base/cluster_summary.h"
#include "cli/top/poller.h"
#include "cli/top/ranking.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { SEARCH_BYTES_MAX = 63 };

struct model {
	struct answer *nodes, *locks, *lock;          /* the latest that was of use; NULL: none yet */
	enum lockd_status nodes_status, locks_status; /* of the latest attempt */
	struct cluster_summary summary;               /* of `nodes` */
	double commits_per_s;                         /* in all groups */

	struct ranking ranking;
	enum ranking_order order;
	char search[SEARCH_BYTES_MAX + 1];
	bool searching; /* keys go into `search` */

	char chosen[POLLER_NAME_BYTES_MAX + 1]; /* stays chosen while its place changes */
	size_t place;                           /* its index among the rows that are shown */
	size_t first;                           /* the row on top */
	size_t page;                            /* how many rows there is room for; the screen says so */
	bool inside;                            /* looking into `chosen` */
};

/* Take an answer over, and free what it replaces. One that failed leaves the older one in place. */
void model_take_nodes(struct model *model, struct answer *answer);
void model_take_locks(struct model *model, struct answer *answer);
void model_take_lock(struct model *model, struct answer *answer);

/* Orders the rows as chosen, and finds the chosen one again. */
void model_arrange(struct model *model);

/* To the row so many further down; it is chosen. */
void model_move(struct model *model, long by);

/* The node that leads, by its own word; NULL: none does. */
const struct lockd_node_info *model_leader(const struct model *model);

#endif
