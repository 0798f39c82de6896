/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/top/ranking.h"

#include <stdlib.h>
#include <string.h>

static const double cooling = 0.9, cold = 0.3;

/* Both lists are sorted by name, so one pass merges them. */
bool ranking_update(struct ranking *ranking, const struct lockd_views *views) {
	struct row *rows = calloc(ranking->n + views->n + 1, sizeof *rows);
	size_t *shown = calloc(ranking->n + views->n + 1, sizeof *shown);
	size_t n = 0, old = 0, new = 0;

	if (!rows || !shown) {
		free(rows);
		free(shown);
		return false;
	}
	while (old < ranking->n || new < views->n) {
		struct row *row = &rows[n];
		int order = old == ranking->n ? 1
			    : new == views->n ? -1
					      : strcmp(ranking->rows[old].name, views->views[new]->name);

		*row = order <= 0 ? ranking->rows[old++] : (struct row){0};
		row->heat *= cooling;
		row->view = order >= 0 ? views->views[new ++] : NULL;
		if (!row->view && row->heat < cold) { /* free and not recently active */
			free(row->name);
			continue;
		}
		if (row->view) {
			/* The first poll does not count as a change of holder. */
			row->heat += ranking->rows && row->view->token != row->token;
			row->token = row->view->token;
			if (!row->name)
				row->name = strdup(row->view->name);
		}
		n += row->name != NULL;
	}
	free(ranking->rows);
	free(ranking->shown);
	*ranking = (struct ranking){.rows = rows, .n = n, .shown = shown};
	return true;
}

static const char *owner_of(const struct row *row) {
	return row->view && row->view->n_holders > 0 ? row->view->holders[0]->owner : "";
}

static uint32_t lease_of(const struct row *row) {
	return row->view && row->view->n_holders > 0 ? row->view->holders[0]->lease_ms : UINT32_MAX;
}

static int compare(uint64_t a, uint64_t b) {
	return (a > b) - (a < b);
}

/* The context for qsort_r(), which sorts indices into `rows`. */
struct by {
	const struct row *rows;
	enum ranking_order order;
};

static int compare_rows(const void *one, const void *other, void *user) {
	const struct by *by = user;
	const struct row *a = &by->rows[*(const size_t *)one], *b = &by->rows[*(const size_t *)other];
	int r = 0;

	switch (by->order) {
	case BY_HEAT:
		r = compare(b->view ? b->view->waiting : 0, a->view ? a->view->waiting : 0);
		if (r == 0)
			r = (b->heat > a->heat) - (b->heat < a->heat);
		break;
	case BY_HELD: r = compare(b->view ? b->view->held_ms : 0, a->view ? a->view->held_ms : 0); break;
	case BY_LEASE: r = compare(lease_of(a), lease_of(b)); break;
	case BY_NAME:
	case N_RANKING_ORDERS: break;
	}
	return r ? r : compare(*(const size_t *)one, *(const size_t *)other);
}

void ranking_arrange(struct ranking *ranking, enum ranking_order order, const char *search) {
	struct by by = {.rows = ranking->rows, .order = order};

	ranking->n_shown = 0;
	for (size_t i = 0; i < ranking->n; i++)
		if (strcasestr(ranking->rows[i].name, search) || strcasestr(owner_of(&ranking->rows[i]), search))
			ranking->shown[ranking->n_shown++] = i;
	if (ranking->n_shown > 0)
		qsort_r(ranking->shown, ranking->n_shown, sizeof *ranking->shown, compare_rows, &by);
}

void ranking_free(struct ranking *ranking) {
	for (size_t i = 0; i < ranking->n; i++)
		free(ranking->rows[i].name);
	free(ranking->rows);
	free(ranking->shown);
	*ranking = (struct ranking){0};
}
