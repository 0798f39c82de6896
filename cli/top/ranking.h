/* SPDX-License-Identifier: Apache-2.0 */
/* Ranks locks by their number of waiters, then by recent changes of holder. A recently active lock stays in the list
 * even if it is free at one poll. This module performs no I/O. */
#ifndef CLI_TOP_RANKING_H
#define CLI_TOP_RANKING_H

#include "cli/top/lock_list.h"

#include <stddef.h>

enum ranking_order { BY_HEAT, BY_HELD, BY_LEASE, BY_NAME, N_RANKING_ORDERS };

struct ranking {
	struct lock_list locks;
	size_t *shown; /* indices of the matching rows, in display order */
	size_t n_shown;
};

/* Merges the result of a poll, and on success takes over the contents of `polled`. Returns false, and leaves the ranking
 * unchanged, if out of memory. */
bool ranking_update(struct ranking *ranking, struct lock_list *polled);

/* Selects the rows whose name or holder contains `search`, ignoring case, and sorts them. */
void ranking_arrange(struct ranking *ranking, enum ranking_order order, const char *search);

void ranking_free(struct ranking *ranking);

#endif
