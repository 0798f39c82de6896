/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/top/lock_list.h"

#include "common/views/holder_process.h"

#include <stdlib.h>
#include <string.h>

enum { BLOCK_BYTES = 256 * 1024 };

struct lock_list_block {
	struct lock_list_block *next;
	size_t used;
	alignas(struct lock_summary) char bytes[BLOCK_BYTES];
};

static void *allocate(struct lock_list *list, size_t n, size_t alignment) {
	struct lock_list_block *block = list->blocks;
	size_t at = block ? (block->used + alignment - 1) / alignment * alignment : 0;

	if (!block || at + n > BLOCK_BYTES) {
		block = n <= BLOCK_BYTES ? malloc(sizeof *block) : NULL;
		if (!block)
			return NULL;
		block->next = list->blocks;
		list->blocks = block;
		at = 0;
	}
	block->used = at + n;
	return block->bytes + at;
}

const char *lock_list_copy_text(struct lock_list *list, const char *text) {
	size_t n = strlen(text) + 1;
	char *copy = allocate(list, n, 1);

	return copy ? memcpy(copy, text, n) : NULL;
}

static bool is_same(const struct lock_summary *a, const struct lock_summary *b) {
	return a->waiting == b->waiting && a->taken == b->taken && a->pid == b->pid && a->ttl_ms == b->ttl_ms &&
	       a->grants == b->grants && a->permits == b->permits && a->held == b->held && a->detached == b->detached &&
	       a->held_is_minimum == b->held_is_minimum && strcmp(a->owner, b->owner) == 0 &&
	       strcmp(a->host, b->host) == 0;
}

static size_t hash_of(const struct lock_summary *summary) {
	size_t hash = summary->pid + 31 * (summary->ttl_ms + 31 * (size_t)summary->waiting);

	for (const char *c = summary->host; *c; c++)
		hash = 31 * hash + (unsigned char)*c;
	return hash;
}

static const struct lock_summary *summarize(struct lock_list *list, const struct lockd_view *view) {
	static const struct lockd_person nobody = {.owner = "", .host = ""};
	const struct lockd_person *first = view->n_holders > 0 ? view->holders[0] : &nobody;
	struct labelled_process process;
	const bool labelled = holder_process_parse(first, &process);
	struct lock_summary summary = {
		.owner = labelled ? process.program : first->owner,
		.host = labelled ? process.host : first->host,
		.waiting = view->waiting,
		.taken = view->taken,
		.pid = labelled ? process.pid : first->pid,
		.ttl_ms = first->ttl_ms,
		.grants = view->grants,
		.permits = view->shared ? 0 : view->of,
		.held = view->n_holders > 0,
		.detached = first->detached != 0,
		.held_is_minimum = view->held_is_minimum != 0,
	};
	const struct lock_summary **recent = &list->recent[hash_of(&summary) % LOCK_LIST_RECENT];
	struct lock_summary *copy;

	if (*recent && is_same(*recent, &summary))
		return *recent;
	summary.owner = lock_list_copy_text(list, summary.owner);
	summary.host = lock_list_copy_text(list, summary.host);
	copy = allocate(list, sizeof *copy, alignof(struct lock_summary));
	if (!copy || !summary.owner || !summary.host)
		return NULL;
	*copy = summary;
	*recent = copy;
	return copy;
}

bool lock_list_reserve(struct lock_list *list, size_t n) {
	size_t capacity = list->n + list->n / 2 + n + 1;
	struct row *rows;

	if (list->n + n < list->capacity)
		return true;
	rows = reallocarray(list->rows, capacity, sizeof *rows);
	if (!rows)
		return false;
	list->rows = rows;
	list->capacity = capacity;
	return true;
}

bool lock_list_append(struct lock_list *list, const struct lockd_views *page) {
	if (!lock_list_reserve(list, page->n))
		return false;
	for (size_t i = 0; i < page->n; i++) {
		const struct lockd_view *view = page->views[i];
		const struct row row = {
			.name = lock_list_copy_text(list, view->name),
			.summary = summarize(list, view),
			.token = view->token,
			.time_ms = view->n_holders > 0 ? view->held_ms : view->rest_left_ms,
			.lease_ms = view->n_holders > 0 ? view->holders[0]->lease_ms : 0,
		};

		if (!row.name || !row.summary)
			return false;
		list->rows[list->n++] = row;
	}
	return true;
}

void lock_list_deinit(struct lock_list *list) {
	while (list->blocks) {
		struct lock_list_block *block = list->blocks;

		list->blocks = block->next;
		free(block);
	}
	free(list->rows);
	*list = (struct lock_list){0};
}
