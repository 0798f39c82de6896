/* SPDX-License-Identifier: Apache-2.0 */
/* Snapshots of all locks, shared by all users and refreshed by a background thread while they are in use.
 *
 * The cache has one entry per partition (see visibility.h), so it stores each lock once. A query first reads the
 * user's rules through the user's own client, which also proves that the cluster still accepts the user. It then
 * combines the entries of that user's partitions. An entry is refreshed through the client of the user who queried it
 * last, so lockd-web needs no permissions of its own.
 *
 * Without a quorum in group 1, the rules cannot be read. The user then gets a private entry, read through the user's
 * own client. Private entries share a memory budget. */
#ifndef GATEWAYS_HTTP_CACHE_LOCK_CACHE_H
#define GATEWAYS_HTTP_CACHE_LOCK_CACHE_H

#include "gateways/http/cache/lock_snapshot.h"

struct lock_viewer;

/* Returns false if the thread cannot be started. */
bool lock_cache_start(void);
/* Free all viewers first. */
void lock_cache_stop(void);
/* Returns how long a list is used whose read has taken `duration_ms`. */
int64_t lock_cache_interval_ms(int64_t duration_ms);

enum lock_viewer_kind {
	LOCK_VIEWER_SHARED,
	LOCK_VIEWER_PRIVATE, /* for a client whose principal can differ between its connections */
};

/* One user's access to the cache. Borrows `client` until lock_viewer_free(). Returns NULL if out of memory. */
struct lock_viewer *lock_viewer_new(struct lockd_client *client, enum lock_viewer_kind kind);
/* Waits for a refresh that uses the client. NULL is ignored. */
void lock_viewer_free(struct lock_viewer *viewer);

/* Fills the outputs of `page`, waiting for a snapshot if necessary. Call lock_page_clear() afterwards, even on
 * failure. */
enum lockd_status lock_viewer_query(struct lock_viewer *viewer, struct lock_page *page);
/* Call when the cluster hides a lock that a query has returned. The existing snapshots are not used again. */
void lock_cache_invalidate(void);

#endif
