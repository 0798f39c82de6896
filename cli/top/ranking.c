/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/top/ranking.h"

#include <stdlib.h>
#include <string.h>

static const float cooling = 0.9F, cold = 0.3F;

/* Carries the heat over to `polled`. Returns the number of hot locks that have become free, and stores their rows in
 * `ret_freed` unless that is NULL. Both lists are sorted by name, so one pass merges them. */
static size_t carry_heat(const struct lock_list *before, struct lock_list *polled, struct row *ret_freed) {
	size_t old = 0, next = 0, n_freed = 0;

	while (old < before->n || next < polled->n) {
		int order = old == before->n    ? 1
			    : next == polled->n ? -1
						: strcmp(before->rows[old].name, polled->rows[next].name);
		struct row was = order <= 0 ? before->rows[old++] : (struct row){0};

		was.heat *= cooling;
		if (order >= 0) {
			struct row *row = &polled->rows[next++];

			/* The first poll does not count as a change of holder. */
			row->heat = was.heat + (before->rows && row->token != was.token ? 1.0F : 0.0F);
		} else if (was.heat >= cold) {
			if (ret_freed)
				ret_freed[n_freed] =
					(struct row){.name = was.name, .token = was.token, .heat = was.heat};
			n_freed++;
		}
	}
	return n_freed;
}

/* Merges from the end, so that the list is not copied. */
static bool insert_rows(struct lock_list *list, struct row *rows, size_t n) {
	size_t kept = list->n;

	if (!lock_list_reserve(list, n))
		return false;
	for (size_t i = 0; i < n; i++) {
		rows[i].name = lock_list_copy_text(list, rows[i].name);
		if (!rows[i].name)
			return false;
	}
	list->n += n;
	for (size_t to = list->n; n > 0; to--) {
		bool keeps = kept > 0 && strcmp(list->rows[kept - 1].name, rows[n - 1].name) > 0;

		list->rows[to - 1] = keeps ? list->rows[--kept] : rows[--n];
	}
	return true;
}

bool ranking_update(struct ranking *ranking, struct lock_list *polled) {
	size_t n_freed = carry_heat(&ranking->locks, polled, NULL);
	struct row *freed = calloc(n_freed + 1, sizeof *freed);
	size_t *shown = calloc(polled->n + n_freed + 1, sizeof *shown);
	bool merged = freed && shown && insert_rows(polled, freed, carry_heat(&ranking->locks, polled, freed));

	free(freed);
	if (!merged) {
		free(shown);
		return false;
	}
	ranking_free(ranking);
	*ranking = (struct ranking){.locks = *polled, .shown = shown};
	*polled = (struct lock_list){0};
	return true;
}

static bool is_held(const struct row *row) {
	return row->summary && row->summary->held;
}

static const char *owner_of(const struct row *row) {
	return row->summary ? row->summary->owner : "";
}

static uint32_t lease_of(const struct row *row) {
	return is_held(row) ? row->lease_ms : UINT32_MAX;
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
		r = compare(b->summary ? b->summary->waiting : 0, a->summary ? a->summary->waiting : 0);
		if (r == 0)
			r = (b->heat > a->heat) - (b->heat < a->heat);
		break;
	case BY_HELD: r = compare(is_held(b) ? b->time_ms : 0, is_held(a) ? a->time_ms : 0); break;
	case BY_LEASE: r = compare(lease_of(a), lease_of(b)); break;
	case BY_NAME:
	case N_RANKING_ORDERS: break;
	}
	return r ? r : compare(*(const size_t *)one, *(const size_t *)other);
}

void ranking_arrange(struct ranking *ranking, enum ranking_order order, const char *search) {
	struct by by = {.rows = ranking->locks.rows, .order = order};

	ranking->n_shown = 0;
	for (size_t i = 0; i < ranking->locks.n; i++)
		if (strcasestr(by.rows[i].name, search) || strcasestr(owner_of(&by.rows[i]), search))
			ranking->shown[ranking->n_shown++] = i;
	if (ranking->n_shown > 0)
		qsort_r(ranking->shown, ranking->n_shown, sizeof *ranking->shown, compare_rows, &by);
}

void ranking_free(struct ranking *ranking) {
	lock_list_deinit(&ranking->locks);
	free(ranking->shown);
	*ranking = (struct ranking){0};
}
