/* SPDX-License-Identifier: Apache-2.0 */
/* An immutable list of locks in a compact form, and the queries that need a full scan of such lists: sorting by
 * contention or age, and text search. */
#ifndef GATEWAYS_HTTP_CACHE_LOCK_SNAPSHOT_H
#define GATEWAYS_HTTP_CACHE_LOCK_SNAPSHOT_H

#include "gateways/http/cache/visibility.h"

#include <stdatomic.h>

enum lock_order {
	LOCK_ORDER_HOT, /* longest queue first, then most frequent change of holder */
	LOCK_ORDER_NAME,
	LOCK_ORDER_OLDEST, /* held for the longest time */
	LOCK_ORDERS,
};

struct lock_snapshot {
	atomic_uint refs;
	int64_t began_ms, taken_ms; /* the start and end of the read */
	uint64_t missing;           /* as in lockd_look_below_partial() */
	struct lockd_answer answer;
	size_t n, bytes;
	size_t grants, in_cooldown; /* as in struct lock_page */
	const struct lock_record **sorted[LOCK_ORDERS];
	struct lock_block *blocks; /* contain the records */
};

/* Reads the locks of the partition `prefix`, or all that the client can see if `visibility` is NULL. `previous` may be
 * NULL. The result has one reference. */
enum lockd_status lock_snapshot_read(struct lockd_client *client, const struct visibility *visibility,
				     const char *prefix, const struct lock_snapshot *previous,
				     struct lock_snapshot **ret);
/* Both are thread-safe and accept NULL. */
struct lock_snapshot *lock_snapshot_ref(struct lock_snapshot *snapshot);
void lock_snapshot_unref(struct lock_snapshot *snapshot);

/* Its strings are stored in the snapshot. */
struct lock_row {
	struct lockd_view view;
	float heat; /* 0 to 1: moving average of how often the holder changed between snapshots */
	struct lockd_person holder;
	const struct lockd_person *holders[1];
};

struct lock_page {
	/* Filters; NULL matches all locks. `find` searches the name, the value and the texts of the first holder. */
	const char *prefix, *find;
	/* Selects the locks that this session holds or waits for. A snapshot has only the first holder, so
	 * has_session() decides for a lock with further holders or with waiters. */
	const char *session;
	bool (*has_session)(void *user, const char *name);
	void *user;
	enum lock_order order;
	size_t offset, limit;
	bool partial; /* prefer the latest snapshot, even if groups are missing from it, to the last complete one */

	struct lock_row *rows; /* this member and those below are outputs */
	size_t n_rows;
	size_t total;       /* rows that match */
	size_t locks;       /* locks in the snapshots */
	size_t in_cooldown; /* those of them that have no holder */
	size_t grants;      /* their holders */
	int64_t age_ms;     /* of the oldest snapshot */
	uint64_t missing;
	struct lockd_answer answer;
	struct lock_snapshot **snapshots; /* counted references */
	size_t n_snapshots;
};

/* Fills the other outputs of `page` from page->snapshots. */
enum lockd_status lock_page_fill(struct lock_page *page);
/* Frees and clears the outputs. */
void lock_page_clear(struct lock_page *page);

#endif
