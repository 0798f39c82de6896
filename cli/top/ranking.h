/* SPDX-License-Identifier: Apache-2.0 */
/* Ranks locks by their number of waiters, then by recent changes of holder. A recently active lock stays in the list
 * even if it is free at one poll. This module performs no I/O. */
#ifndef CLI_TOP_RANKING_H
#define CLI_TOP_RANKING_H

#include <lockd/lockd.h>
#include <stdbool.h>
#include <stddef.h>

enum ranking_order { BY_HEAT, BY_HELD, BY_LEASE, BY_NAME, N_RANKING_ORDERS };

struct row {
	char *name;
	const struct lockd_view *view; /* NULL: the lock was free at the last poll */
	uint64_t token;                /* of the last grant that was seen */
	double heat;                   /* number of holder changes, decayed at each poll */
};

struct ranking {
	struct row *rows; /* sorted by name */
	size_t n;
	size_t *shown; /* indices of the matching rows, in display order */
	size_t n_shown;
};

/* Merges the result of a poll. `views` must stay valid until the next update. Returns false, and changes nothing, if
 * out of memory. */
bool ranking_update(struct ranking *ranking, const struct lockd_views *views);

/* Selects the rows whose name or holder contains `search`, ignoring case, and sorts them. */
void ranking_arrange(struct ranking *ranking, enum ranking_order order, const char *search);

/* lockctl top does not call this, because its ranking lives until the process exits. */
void ranking_free(struct ranking *ranking);

#endif
