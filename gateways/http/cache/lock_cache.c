/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/cache/lock_cache.h"
#include "common/system/clock.h"

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum {
	/* The refresh interval is ten times the duration of the last refresh, within these bounds. */
	AGE_MS_MIN = 1000,
	AGE_MS_MAX = 15000,
	AGE_PER_DURATION = 10,
	IDLE_MS = 5000,       /* refreshing stops this long after the last query */
	UNUSED_MS = 600000,   /* an entry is freed this long after the last query */
	WAIT_MS = 5000,       /* how long a query waits for a snapshot */
	CHECK_MS = 500,       /* how long the result of reading a user's rules is reused */
	ELECTION_MS = 5000,   /* how long the rules are assumed unchanged while they cannot be read */
	RULES_MS = 2000,      /* timeout for reading the rules */
	RULES_RETRY_MS = 300, /* the timeout after a failed read */
	RETRYING_MS = 15000,  /* how long that timeout applies; it can be too short for a distant cluster */
	BATCH_MS = 200,       /* how long a refresh continues with further partitions */
	BATCH_MAX = 1024,
	PRIVATE_BYTES_MAX = 48 << 20,
};

struct entry {
	TAILQ_ENTRY(entry) next;
	RB_ENTRY(entry) node;
	struct lock_viewer *owner;      /* NULL: a shared partition */
	struct lock_viewer *reader;     /* its client is used for the next refresh; can be NULL */
	struct lock_snapshot *latest;   /* NULL until a refresh succeeds */
	struct lock_snapshot *complete; /* the latest one with all groups; may be the same */
	enum lockd_status status;       /* result of the last refresh */
	int64_t began_ms, due_ms;       /* start of the last refresh, and time of the next one */
	int64_t queried_ms;
	int64_t needed_ms;          /* queries wait for a refresh that began at or after this time */
	struct partition partition; /* its prefix is stored after the entry */
};

static const struct partition all_names = {(char[]){""}, false};

struct lock_viewer {
	struct lockd_client *client;
	enum lock_viewer_kind kind;

	pthread_mutex_t check_mutex; /* serializes check_access(), and protects the next three members */
	int64_t checked_ms;
	int64_t retrying_until_ms;
	enum lockd_status refusal;

	/* Protected by the cache's mutex. */
	struct visibility visibility;
	int64_t confirmed_ms;  /* when `visibility` was last read; 0: never */
	int64_t valid_from_ms; /* older snapshots may have been read under other rules */
};

static struct {
	pthread_t thread;
	pthread_mutex_t mutex; /* protects the members below, and all entries */
	pthread_cond_t changed;
	TAILQ_HEAD(, entry) entries;
	RB_HEAD(entry_index, entry) index;
	struct lock_viewer *reading; /* the viewer whose client the thread is using */
	int64_t valid_from_ms;       /* when a change of the rules was last noticed */
	bool running;
} cache = {.mutex = PTHREAD_MUTEX_INITIALIZER, .entries = TAILQ_HEAD_INITIALIZER(cache.entries)};

/* ---- Entries ----------------------------------------------------------------------------------------------------- */

static int entry_compare(const struct entry *a, const struct entry *b) {
	if (a->owner != b->owner)
		return (uintptr_t)a->owner < (uintptr_t)b->owner ? -1 : 1;
	if (a->partition.recursive != b->partition.recursive)
		return a->partition.recursive ? 1 : -1;
	return strcmp(a->partition.prefix, b->partition.prefix);
}

RB_GENERATE_INTERNAL(entry_index, entry, node, entry_compare, __attribute__((unused)) static)

static struct entry *entry_find(struct lock_viewer *owner, struct partition partition) {
	return RB_FIND(entry_index, &cache.index, (&(struct entry){.owner = owner, .partition = partition}));
}

/* Returns NULL if out of memory. */
static struct entry *entry_get(struct lock_viewer *owner, struct partition partition) {
	struct entry *entry = entry_find(owner, partition);

	if (entry)
		return entry;
	entry = calloc(1, sizeof *entry + strlen(partition.prefix) + 1);
	if (!entry)
		return NULL;
	entry->owner = owner;
	partition.prefix = memcpy(entry + 1, partition.prefix, strlen(partition.prefix) + 1);
	entry->partition = partition;
	RB_INSERT(entry_index, &cache.index, entry);
	TAILQ_INSERT_TAIL(&cache.entries, entry, next);
	return entry;
}

static void entry_free(struct entry *entry) {
	RB_REMOVE(entry_index, &cache.index, entry);
	TAILQ_REMOVE(&cache.entries, entry, next);
	lock_snapshot_unref(entry->latest);
	lock_snapshot_unref(entry->complete);
	free(entry);
}

static size_t entry_bytes(const struct entry *entry) {
	return (entry->latest ? entry->latest->bytes : 0) +
	       (entry->complete && entry->complete != entry->latest ? entry->complete->bytes : 0);
}

/* ---- Access ------------------------------------------------------------------------------------------------------ */

/* Takes ownership of `visibility`. Requires the mutex. */
static void adopt(struct lock_viewer *viewer, struct visibility *visibility) {
	const int64_t now_ms = clock_ms();

	if (viewer->confirmed_ms && visibility->rules_hash != viewer->visibility.rules_hash)
		cache.valid_from_ms = now_ms;
	else if (!viewer->confirmed_ms && visibility->rules_hash)
		viewer->valid_from_ms = now_ms;
	visibility_deinit(&viewer->visibility);
	viewer->visibility = *visibility;
	viewer->confirmed_ms = now_ms;
}

/* A client with a revoked certificate reaches no node. An anonymous client cannot lose access in that way, so it still
 * gets the last snapshot while all nodes are down. */
static enum lockd_status check_connection(struct lock_viewer *viewer) {
	struct lockd_node_list *nodes;
	enum lockd_status status;
	bool anonymous;

	(void)pthread_mutex_lock(&cache.mutex);
	anonymous = viewer->confirmed_ms && !viewer->visibility.authenticated;
	(void)pthread_mutex_unlock(&cache.mutex);
	if (anonymous)
		return LOCKD_OK;
	status = lockd_nodes(viewer->client, RULES_MS, &nodes);
	if (!status)
		lockd_node_list_free(nodes);
	return status;
}

/* Updates the viewer's visibility if possible. Returns OK unless the viewer must get no data. */
static enum lockd_status check_access(struct lock_viewer *viewer) {
	struct visibility visibility;
	enum lockd_status status;

	(void)pthread_mutex_lock(&viewer->check_mutex);
	if (clock_ms() - viewer->checked_ms >= CHECK_MS) {
		const bool is_retry = clock_ms() < viewer->retrying_until_ms;

		status = visibility_read(viewer->client, is_retry ? RULES_RETRY_MS : RULES_MS, &visibility);
		if (!status)
			viewer->retrying_until_ms = 0;
		else if (!is_retry)
			viewer->retrying_until_ms = clock_ms() + RETRYING_MS;
		viewer->refusal = status ? check_connection(viewer) : LOCKD_OK;
		viewer->checked_ms = clock_ms();
		if (!status) {
			(void)pthread_mutex_lock(&cache.mutex);
			adopt(viewer, &visibility);
			(void)pthread_mutex_unlock(&cache.mutex);
		}
	}
	status = viewer->refusal;
	(void)pthread_mutex_unlock(&viewer->check_mutex);
	return status;
}

/* ---- Refreshing -------------------------------------------------------------------------------------------------- */

int64_t lock_cache_interval_ms(int64_t duration_ms) {
	const int64_t age_ms = duration_ms * AGE_PER_DURATION;

	return age_ms < AGE_MS_MIN ? AGE_MS_MIN : age_ms > AGE_MS_MAX ? AGE_MS_MAX : age_ms;
}

/* Takes ownership of the snapshot, which is NULL after a failure. */
static void record_refresh(struct entry *entry, int64_t began_ms, enum lockd_status status,
			   struct lock_snapshot *snapshot) {
	const bool complete = snapshot && !snapshot->missing;

	entry->began_ms = began_ms;
	entry->due_ms = clock_ms() + lock_cache_interval_ms(complete ? snapshot->taken_ms - snapshot->began_ms : 0);
	entry->status = snapshot && !complete ? LOCKD_UNREACHABLE : status;
	if (complete) {
		lock_snapshot_unref(entry->complete);
		entry->complete = lock_snapshot_ref(snapshot);
	}
	if (snapshot) {
		lock_snapshot_unref(entry->latest);
		entry->latest = snapshot;
	}
}

/* Frees other private entries, least recently queried first, until all of them fit the budget. */
static void limit_private(const struct entry *kept) {
	for (;;) {
		struct entry *entry, *oldest = NULL;
		size_t bytes = 0;

		TAILQ_FOREACH (entry, &cache.entries, next) {
			if (!entry->owner || !entry->latest)
				continue;
			bytes += entry_bytes(entry);
			if (entry != kept && (!oldest || entry->queried_ms < oldest->queried_ms))
				oldest = entry;
		}
		if (bytes <= PRIVATE_BYTES_MAX || !oldest)
			return;
		entry_free(oldest);
	}
}

static int64_t due_ms(const struct entry *entry) {
	return entry->began_ms < entry->needed_ms ? entry->needed_ms : entry->due_ms;
}

/* One entry of a refresh, with the result of its read. */
struct reading {
	struct entry *entry;
	struct lock_snapshot *snapshot;
	enum lockd_status status;
};

/* The reader's rules select the locks of a partition. They are read before and after the locks, because a snapshot that
 * spans a change could show other users a lock that is hidden from them. BUSY means that the reader cannot provide a
 * partition under its present rules. A failure applies to all partitions. Lowers *n if the reads are slow. */
static enum lockd_status read_partitions(struct lock_viewer *reader, struct reading *batch, size_t *n) {
	struct visibility before, after;
	enum lockd_status status = visibility_read(reader->client, RULES_MS, &before);
	const int64_t until_ms = clock_ms() + BATCH_MS;

	if (status)
		return status;
	for (size_t i = 0; i < *n; i++) {
		const struct entry *entry = batch[i].entry;
		const struct partition *own = visibility_partition(&before, entry->partition.prefix);

		batch[i].status = LOCKD_BUSY;
		if (own && own->recursive == entry->partition.recursive &&
		    !strcmp(own->prefix, entry->partition.prefix))
			batch[i].status = lock_snapshot_read(reader->client, &before, own->prefix, entry->latest,
							     &batch[i].snapshot);
		if (clock_ms() >= until_ms)
			*n = i + 1;
	}
	status = visibility_read(reader->client, RULES_MS, &after);
	if (!status) {
		status = before.rules_hash == after.rules_hash ? LOCKD_OK : LOCKD_BUSY;
		(void)pthread_mutex_lock(&cache.mutex);
		adopt(reader, &after);
		(void)pthread_mutex_unlock(&cache.mutex);
	}
	visibility_deinit(&before);
	for (size_t i = 0; status && i < *n; i++)
		lock_snapshot_unref(batch[i].snapshot);
	return status;
}

/* The reader's other partitions that are due soon join the refresh, so that the rules are not read for each of them.
 * Unlocks the mutex while it reads. Only this thread changes the snapshots of an entry, or frees a partition. */
static void refresh(struct entry *first) {
	struct lock_viewer *reader = cache.reading = first->reader;
	const int64_t began_ms = clock_ms();
	struct reading batch[BATCH_MAX] = {{.entry = first}};
	enum lockd_status status;
	struct entry *entry = first;
	size_t n = 1;

	/* The entries before `first` come last, because a refresh that ended early has just read them. */
	while ((entry = TAILQ_NEXT(entry, next) ? TAILQ_NEXT(entry, next) : TAILQ_FIRST(&cache.entries)) != first)
		if (n < BATCH_MAX && !first->owner && !entry->owner && entry->reader == reader &&
		    began_ms - entry->queried_ms <= IDLE_MS && due_ms(entry) <= began_ms + BATCH_MS)
			batch[n++].entry = entry;
	(void)pthread_mutex_unlock(&cache.mutex);
	status = first->owner ? lock_snapshot_read(reader->client, NULL, "", first->latest, &batch->snapshot)
			      : read_partitions(reader, batch, &n);
	(void)pthread_mutex_lock(&cache.mutex);
	cache.reading = NULL;
	for (struct reading *each = batch; each < batch + n; each++) {
		if (status)
			*each = (struct reading){.entry = each->entry, .status = status};
		if (each->status == LOCKD_BUSY && !first->owner)
			each->entry->reader = NULL; /* the next query provides one */
		else
			record_refresh(each->entry, began_ms, each->status, each->snapshot);
	}
	if (first->owner)
		limit_private(first);
	(void)pthread_cond_broadcast(&cache.changed);
}

/* Frees unused entries, and returns the entry to refresh next or NULL. */
static struct entry *scan(void) {
	const int64_t now_ms = clock_ms();
	struct entry *first = NULL, *entry, *following;

	TAILQ_FOREACH_SAFE (entry, &cache.entries, next, following) {
		const struct lock_viewer *owner = entry->owner;
		const bool superseded =
			owner && owner->kind == LOCK_VIEWER_SHARED && owner->confirmed_ms > entry->queried_ms;

		if (superseded || now_ms - entry->queried_ms > UNUSED_MS)
			entry_free(entry);
		else if (entry->reader && now_ms - entry->queried_ms <= IDLE_MS &&
			 (!first || due_ms(entry) < due_ms(first)))
			first = entry;
	}
	return first;
}

static void *run(void *) {
	(void)pthread_mutex_lock(&cache.mutex);
	while (cache.running) {
		struct entry *entry = scan();

		if (!clock_wait(&cache.changed, &cache.mutex, entry ? due_ms(entry) : clock_ms() + UNUSED_MS) && entry)
			refresh(entry);
	}
	(void)pthread_mutex_unlock(&cache.mutex);
	return NULL;
}

bool lock_cache_start(void) {
	clock_cond_init(&cache.changed);
	cache.running = true;
	if (pthread_create(&cache.thread, NULL, run, NULL) != 0)
		cache.running = false;
	return cache.running;
}

void lock_cache_stop(void) {
	if (!cache.running)
		return;
	(void)pthread_mutex_lock(&cache.mutex);
	cache.running = false;
	(void)pthread_cond_broadcast(&cache.changed);
	(void)pthread_mutex_unlock(&cache.mutex);
	(void)pthread_join(cache.thread, NULL);
	while (!TAILQ_EMPTY(&cache.entries))
		entry_free(TAILQ_FIRST(&cache.entries));
}

/* ---- Viewers ----------------------------------------------------------------------------------------------------- */

struct lock_viewer *lock_viewer_new(struct lockd_client *client, enum lock_viewer_kind kind) {
	struct lock_viewer *viewer = calloc(1, sizeof *viewer);

	if (!viewer)
		return NULL;
	*viewer = (struct lock_viewer){.client = client, .kind = kind, .checked_ms = -CHECK_MS};
	(void)pthread_mutex_init(&viewer->check_mutex, NULL);
	return viewer;
}

void lock_viewer_free(struct lock_viewer *viewer) {
	struct entry *entry;

	if (!viewer)
		return;
	(void)pthread_mutex_lock(&cache.mutex);
	TAILQ_FOREACH (entry, &cache.entries, next)
		if (entry->reader == viewer)
			entry->reader = NULL;
	while (cache.reading == viewer)
		(void)pthread_cond_wait(&cache.changed, &cache.mutex);
	entry = entry_find(viewer, all_names);
	if (entry)
		entry_free(entry);
	(void)pthread_mutex_unlock(&cache.mutex);
	visibility_deinit(&viewer->visibility);
	(void)pthread_mutex_destroy(&viewer->check_mutex);
	free(viewer);
}

void lock_cache_invalidate(void) {
	(void)pthread_mutex_lock(&cache.mutex);
	cache.valid_from_ms = clock_ms();
	(void)pthread_mutex_unlock(&cache.mutex);
}

/* ---- Queries ----------------------------------------------------------------------------------------------------- */

static int64_t valid_from_ms(const struct lock_viewer *viewer) {
	return viewer->valid_from_ms > cache.valid_from_ms ? viewer->valid_from_ms : cache.valid_from_ms;
}

/* Keeps the entry refreshed. Returns whether the query should wait for a refresh. */
static bool use_entry(struct lock_viewer *viewer, struct entry *entry) {
	const int64_t now_ms = clock_ms();
	const bool idle = !entry->queried_ms || now_ms - entry->queried_ms > IDLE_MS;
	const int64_t needed_ms = idle ? now_ms : valid_from_ms(viewer);

	if (idle || !entry->reader || needed_ms > entry->needed_ms)
		(void)pthread_cond_broadcast(&cache.changed);
	if (needed_ms > entry->needed_ms)
		entry->needed_ms = needed_ms;
	entry->reader = viewer;
	entry->queried_ms = now_ms;
	return entry->began_ms < entry->needed_ms;
}

/* Returns whether the query should wait. An entry that cannot be allocated makes collect() fail. */
static bool use_entries(struct lock_viewer *viewer, bool shared) {
	bool waits = false;

	for (size_t i = 0; i < (shared ? viewer->visibility.n : 1); i++) {
		struct entry *entry =
			shared ? entry_get(NULL, viewer->visibility.partitions[i]) : entry_get(viewer, all_names);

		if (entry && use_entry(viewer, entry))
			waits = true;
	}
	return waits;
}

/* Adds the viewer's snapshots to the page. If a refresh has failed, the previous snapshot is used, and the response
 * reports its age. A shared snapshot is used only if the viewer's rules were confirmed at about its time or later. */
static enum lockd_status collect(struct lock_viewer *viewer, bool shared, struct lock_page *page) {
	const size_t n = shared ? viewer->visibility.n : 1;

	page->snapshots = calloc(n + 1, sizeof(struct lock_snapshot *));
	if (!page->snapshots)
		return LOCKD_NO_MEMORY;
	for (size_t i = 0; i < n; i++) {
		const struct entry *entry =
			shared ? entry_find(NULL, viewer->visibility.partitions[i]) : entry_find(viewer, all_names);
		struct lock_snapshot *snapshot;

		if (!entry)
			return LOCKD_NO_MEMORY;
		snapshot = page->partial ? entry->latest : entry->complete;
		if (!snapshot || snapshot->began_ms < valid_from_ms(viewer) ||
		    (shared && snapshot->began_ms > viewer->confirmed_ms + ELECTION_MS + WAIT_MS))
			return entry->status && entry->began_ms >= entry->needed_ms ? entry->status : LOCKD_DEADLINE;
		page->snapshots[page->n_snapshots++] = lock_snapshot_ref(snapshot);
	}
	return LOCKD_OK;
}

enum lockd_status lock_viewer_query(struct lock_viewer *viewer, struct lock_page *page) {
	enum lockd_status status = check_access(viewer);
	const int64_t now_ms = clock_ms();
	bool may_share, shared;

	if (status)
		return status;
	(void)pthread_mutex_lock(&cache.mutex);
	may_share = viewer->kind == LOCK_VIEWER_SHARED && viewer->confirmed_ms;
	shared = may_share && now_ms - viewer->confirmed_ms <= ELECTION_MS;
	while (use_entries(viewer, shared) && clock_wait(&cache.changed, &cache.mutex, now_ms + WAIT_MS))
		;
	status = collect(viewer, shared, page);
	if (status && may_share && !shared) { /* the snapshots from before the loss of the quorum may still serve */
		lock_page_clear(page);
		if (collect(viewer, true, page) == LOCKD_OK)
			status = LOCKD_OK;
	}
	(void)pthread_mutex_unlock(&cache.mutex);
	return status ? status : lock_page_fill(page);
}
