/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/cache/lock_snapshot.h"
#include "common/system/clock.h"

#include <lockd/groups.h>
#include <stdalign.h>
#include <stdlib.h>
#include <string.h>

enum {
	PAGE_MS = 2000, /* a group that takes longer for one page counts as missing */
	BLOCK_BYTES = 32 << 10,
};

static const float HEAT_KEPT = 0.8F; /* decay factor per snapshot */

enum record_text { TEXT_NAME, TEXT_VALUE, TEXT_SESSION, TEXT_OWNER, TEXT_HOST, TEXT_LABEL, TEXT_PRINCIPAL, TEXTS };

/* The numbers of struct lockd_view and of its first holder that the API shows in a list, from the largest type down. */
#define RECORD_MEMBERS(NUMBER, FLAG)                                                                                   \
	NUMBER(view, token, uint64_t)                                                                                  \
	NUMBER(view, revision, uint64_t)                                                                               \
	NUMBER(view, held_ms, uint64_t)                                                                                \
	NUMBER(view, taken, uint64_t)                                                                                  \
	NUMBER(holder, ttl_version, uint64_t)                                                                          \
	NUMBER(view, grants, uint32_t)                                                                                 \
	NUMBER(view, waiting, uint32_t)                                                                                \
	NUMBER(view, of, uint32_t)                                                                                     \
	NUMBER(view, rest_ms, uint32_t)                                                                                \
	NUMBER(view, rest_left_ms, uint32_t)                                                                           \
	NUMBER(holder, pid, uint32_t)                                                                                  \
	NUMBER(holder, ttl_ms, uint32_t)                                                                               \
	NUMBER(holder, lease_ms, uint32_t)                                                                             \
	NUMBER(holder, held, uint32_t)                                                                                 \
	NUMBER(holder, waiting, uint32_t)                                                                              \
	FLAG(view, shared)                                                                                             \
	FLAG(view, kept)                                                                                               \
	FLAG(view, recalled)                                                                                           \
	FLAG(view, held_is_minimum)                                                                                    \
	FLAG(holder, detached)                                                                                         \
	FLAG(holder, barred)                                                                                           \
	FLAG(holder, connection_closed)

#define DECLARE_NUMBER(object, member, type) type object##_##member;
#define DECLARE_FLAG(object, member) bool object##_##member : 1;
#define ENCODE_NUMBER(object, member, type) record->object##_##member = (type)(object)->member;
#define ENCODE_FLAG(object, member) ENCODE_NUMBER(object, member, bool)
#define DECODE_FLAG(object, member) row->object.member = record->object##_##member;
#define DECODE_NUMBER(object, member, type) DECODE_FLAG(object, member)

/* It takes much less space than a struct lockd_view. */
struct lock_record {
	int64_t read_ms;
	RECORD_MEMBERS(DECLARE_NUMBER, DECLARE_FLAG)
	bool has_holder : 1;
	float heat;
	char texts[]; /* one terminated string per enum record_text */
};

struct lock_block {
	struct lock_block *next;
	size_t used, size;
	alignas(struct lock_record) char bytes[];
};

/* ---- Records ----------------------------------------------------------------------------------------------------- */

static void *allocate(struct lock_snapshot *snapshot, size_t n) {
	struct lock_block *block = snapshot->blocks;

	n += -n % alignof(struct lock_record);
	if (!block || block->size - block->used < n) {
		const size_t size = n > BLOCK_BYTES ? n : BLOCK_BYTES;

		block = malloc(sizeof *block + size);
		if (!block)
			return NULL;
		*block = (struct lock_block){.next = snapshot->blocks, .size = size};
		snapshot->blocks = block;
		snapshot->bytes += size;
	}
	block->used += n;
	return block->bytes + block->used - n;
}

static struct lock_record *encode(struct lock_snapshot *snapshot, const struct lockd_view *view, int64_t now_ms) {
	static const struct lockd_person none = {.session = "", .owner = "", .host = "", .label = "", .principal = ""};
	const struct lockd_person *holder = view->n_holders > 0 ? view->holders[0] : &none;
	const char *const texts[TEXTS] = {view->name,   view->value,   holder->session,  holder->owner,
					  holder->host, holder->label, holder->principal};
	size_t n = offsetof(struct lock_record, texts);
	struct lock_record *record;
	char *end;

	for (int i = 0; i < TEXTS; i++)
		n += strlen(texts[i]) + 1;
	record = allocate(snapshot, n);
	if (!record)
		return NULL;
	*record = (struct lock_record){.read_ms = now_ms, .has_holder = view->n_holders > 0};
	RECORD_MEMBERS(ENCODE_NUMBER, ENCODE_FLAG)
	end = record->texts;
	for (int i = 0; i < TEXTS; i++)
		end = stpcpy(end, texts[i]) + 1;
	return record;
}

static void decode(const struct lock_record *record, struct lock_row *row) {
	const char *texts[TEXTS] = {record->texts};

	for (int i = 1; i < TEXTS; i++)
		texts[i] = texts[i - 1] + strlen(texts[i - 1]) + 1;
	row->heat = record->heat;
	row->holders[0] = &row->holder;
	row->holder = (struct lockd_person){.session = texts[TEXT_SESSION],
					    .owner = texts[TEXT_OWNER],
					    .host = texts[TEXT_HOST],
					    .label = texts[TEXT_LABEL],
					    .principal = texts[TEXT_PRINCIPAL],
					    .token = record->view_token};
	row->view = (struct lockd_view){.name = texts[TEXT_NAME],
					.value = texts[TEXT_VALUE],
					.n_holders = record->has_holder,
					.holders = row->holders};
	RECORD_MEMBERS(DECODE_NUMBER, DECODE_FLAG)
}

static int compare(const void *a, const void *b, void *user) {
	const struct lock_record *x = *(const struct lock_record *const *)a, *y = *(const struct lock_record *const *)b;
	const int64_t x_granted_ms = x->read_ms - (int64_t)x->view_held_ms,
		      y_granted_ms = y->read_ms - (int64_t)y->view_held_ms;
	const enum lock_order order = *(const enum lock_order *)user;

	if (order == LOCK_ORDER_HOT && x->view_waiting != y->view_waiting)
		return x->view_waiting > y->view_waiting ? -1 : 1;
	if (order == LOCK_ORDER_HOT && x->heat != y->heat)
		return x->heat > y->heat ? -1 : 1;
	if (order == LOCK_ORDER_OLDEST && x_granted_ms != y_granted_ms)
		return x_granted_ms < y_granted_ms ? -1 : 1;
	return strcmp(x->texts, y->texts);
}

static void sort(const struct lock_record **records, size_t n, enum lock_order order) {
	qsort_r(records, n, sizeof(const struct lock_record *), compare, &order);
}

/* ---- Reading ----------------------------------------------------------------------------------------------------- */

struct builder {
	struct lock_snapshot *snapshot;
	const struct visibility *visibility;
	const char *prefix;
	const struct lock_snapshot *previous;
	size_t at_previous; /* names arrive in order, so this index only grows */
};

static void carry_heat(struct builder *builder, struct lock_record *record) {
	for (; builder->previous && builder->at_previous < builder->previous->n; builder->at_previous++) {
		const struct lock_record *before = builder->previous->sorted[LOCK_ORDER_NAME][builder->at_previous];
		int order = strcmp(before->texts, record->texts);

		if (order == 0)
			record->heat = before->heat * HEAT_KEPT +
				       (before->view_token != record->view_token ? 1 - HEAT_KEPT : 0);
		if (order >= 0)
			return;
	}
}

static bool is_in_partition(const struct builder *builder, const char *name) {
	const struct partition *partition =
		builder->visibility ? visibility_partition(builder->visibility, name) : NULL;

	return !builder->visibility || (partition && !strcmp(partition->prefix, builder->prefix));
}

static enum lockd_status append(struct builder *builder, const struct lockd_views *views) {
	struct lock_snapshot *snapshot = builder->snapshot;
	const struct lock_record **records = reallocarray(snapshot->sorted[LOCK_ORDER_NAME], snapshot->n + views->n + 1,
							  sizeof(struct lock_record *));

	if (!records)
		return LOCKD_NO_MEMORY;
	snapshot->sorted[LOCK_ORDER_NAME] = records;
	snapshot->taken_ms = clock_ms();
	for (size_t i = 0; i < views->n; i++) {
		struct lock_record *record;

		if (!is_in_partition(builder, views->views[i]->name))
			continue;
		record = encode(snapshot, views->views[i], snapshot->taken_ms);
		if (!record)
			return LOCKD_NO_MEMORY;
		carry_heat(builder, record);
		records[snapshot->n++] = record;
		snapshot->grants += record->view_grants;
		snapshot->in_cooldown += !record->has_holder;
	}
	return LOCKD_OK;
}

static enum lockd_status fetch(struct lockd_client *client, struct builder *builder) {
	/* This level lets a follower serve the expensive read. */
	const struct lockd_read read = {.level = LOCKD_READ_SESSION};
	struct lockd_cursor cursor = {.size = sizeof cursor, .prefix = builder->prefix, .read = &read};
	enum lockd_status status = LOCKD_OK;

	while (!status && !cursor.done) {
		struct lockd_views *views;

		status = lockd_look_next(client, &cursor, PAGE_MS, &views);
		if (status)
			break;
		status = append(builder, views);
		lockd_views_free(views);
	}
	builder->snapshot->missing = cursor.missing;
	builder->snapshot->answer = cursor.answer;
	return status;
}

static enum lockd_status add_order(struct lock_snapshot *snapshot, enum lock_order order) {
	const size_t bytes = snapshot->n * sizeof(struct lock_record *);

	snapshot->sorted[order] = malloc(bytes + 1);
	if (!snapshot->sorted[order])
		return LOCKD_NO_MEMORY;
	memcpy(snapshot->sorted[order], snapshot->sorted[LOCK_ORDER_NAME], bytes);
	sort(snapshot->sorted[order], snapshot->n, order);
	return LOCKD_OK;
}

enum lockd_status lock_snapshot_read(struct lockd_client *client, const struct visibility *visibility,
				     const char *prefix, const struct lock_snapshot *previous,
				     struct lock_snapshot **ret) {
	struct lock_snapshot *snapshot = calloc(1, sizeof *snapshot);
	struct builder builder = {
		.snapshot = snapshot, .visibility = visibility, .prefix = prefix, .previous = previous};
	enum lockd_status status;

	if (!snapshot)
		return LOCKD_NO_MEMORY;
	snapshot->refs = 1;
	snapshot->began_ms = clock_ms();
	status = fetch(client, &builder);
	if (!status)
		status = add_order(snapshot, LOCK_ORDER_HOT);
	if (!status)
		status = add_order(snapshot, LOCK_ORDER_OLDEST);
	if (status)
		lock_snapshot_unref(snapshot);
	else
		*ret = snapshot;
	return status;
}

struct lock_snapshot *lock_snapshot_ref(struct lock_snapshot *snapshot) {
	if (snapshot)
		snapshot->refs++;
	return snapshot;
}

void lock_snapshot_unref(struct lock_snapshot *snapshot) {
	if (!snapshot || --snapshot->refs > 0)
		return;
	for (struct lock_block *block = snapshot->blocks, *next; block; block = next) {
		next = block->next;
		free(block);
	}
	for (int order = 0; order < LOCK_ORDERS; order++)
		free(snapshot->sorted[order]);
	free(snapshot);
}

/* ---- Pages ------------------------------------------------------------------------------------------------------- */

static bool contains(const struct lock_record *record, const char *word) {
	const char *text = record->texts;

	for (int i = 0; i < TEXTS; i++, text += strlen(text) + 1)
		if (strcasestr(text, word))
			return true;
	return false;
}

static bool involves_session(const struct lock_record *record, const struct lock_page *page) {
	const char *first_holder = record->texts;

	for (int i = 0; i < TEXT_SESSION; i++)
		first_holder += strlen(first_holder) + 1;
	return !strcmp(first_holder, page->session) ||
	       ((record->view_grants > 1 || record->view_waiting > 0) && page->has_session(page->user, record->texts));
}

static bool matches(const struct lock_record *record, const struct lock_page *page) {
	if (page->prefix && strncmp(record->texts, page->prefix, strlen(page->prefix)) != 0)
		return false;
	if (page->find && *page->find && !contains(record, page->find))
		return false;
	return !page->session || involves_session(record, page);
}

/* The matching records of one snapshot that are not yet merged into the page. */
struct run {
	const struct lock_record *const *at, *const *end;
};

static void skip_mismatches(struct run *run, const struct lock_page *page) {
	while (run->at < run->end && !matches(*run->at, page))
		run->at++;
}

/* Returns the run whose next record comes first, or NULL if all runs have ended. */
static struct run *first_run(struct run *runs, size_t n, enum lock_order order) {
	struct run *first = NULL;

	for (struct run *run = runs; run < runs + n; run++)
		if (run->at < run->end && (!first || compare(run->at, first->at, &order) < 0))
			first = run;
	return first;
}

static void describe(struct lock_page *page) {
	const int64_t now_ms = clock_ms();

	page->answer = (struct lockd_answer){.level = LOCKD_READ_SESSION};
	for (size_t i = 0; i < page->n_snapshots; i++) {
		const struct lock_snapshot *snapshot = page->snapshots[i];

		page->locks += snapshot->n;
		page->grants += snapshot->grants;
		page->in_cooldown += snapshot->in_cooldown;
		page->missing |= snapshot->missing;
		if (now_ms - snapshot->taken_ms >= page->age_ms) {
			page->age_ms = now_ms - snapshot->taken_ms;
			page->answer = snapshot->answer;
		}
	}
}

enum lockd_status lock_page_fill(struct lock_page *page) {
	struct run *runs = calloc(page->n_snapshots + 1, sizeof *runs), *run;

	page->rows = calloc(page->limit + 1, sizeof *page->rows);
	if (!page->rows || !runs) {
		free(runs);
		return LOCKD_NO_MEMORY;
	}
	describe(page);
	for (size_t i = 0; i < page->n_snapshots; i++) {
		runs[i].at = page->snapshots[i]->sorted[page->order];
		runs[i].end = runs[i].at + page->snapshots[i]->n;
		skip_mismatches(&runs[i], page);
	}
	while (page->n_rows < page->limit && (run = first_run(runs, page->n_snapshots, page->order))) {
		if (page->total++ >= page->offset)
			decode(*run->at, &page->rows[page->n_rows++]);
		run->at++;
		skip_mismatches(run, page);
	}
	if ((!page->prefix || !*page->prefix) && (!page->find || !*page->find) && !page->session)
		page->total = page->locks;
	else
		for (run = runs; run < runs + page->n_snapshots; run++)
			for (; run->at < run->end; run->at++)
				page->total += matches(*run->at, page);
	free(runs);
	return LOCKD_OK;
}

void lock_page_clear(struct lock_page *page) {
	for (size_t i = 0; i < page->n_snapshots; i++)
		lock_snapshot_unref(page->snapshots[i]);
	free(page->snapshots);
	free(page->rows);
	*page = (struct lock_page){.prefix = page->prefix,
				   .find = page->find,
				   .session = page->session,
				   .has_session = page->has_session,
				   .user = page->user,
				   .order = page->order,
				   .offset = page->offset,
				   .limit = page->limit,
				   .partial = page->partial};
}
