/* SPDX-License-Identifier: Apache-2.0 */
/* The list of sessions. Even one page needs all of it, for the total and to merge the sub-sessions of all groups.
 * A short list is read for each request. A long one is shared by the users that may read it. Thread-safe. */
#ifndef GATEWAYS_HTTP_CACHE_SESSION_CACHE_H
#define GATEWAYS_HTTP_CACHE_SESSION_CACHE_H

#include <lockd/lockd.h>
#include <stdatomic.h>

enum { SESSION_CACHE_FRESH_MAX = 10000 }; /* the longest list that is read for each request */

struct session_snapshot {
	atomic_uint refs;
	struct lockd_session_list *list;
	uint64_t missing; /* as in lockd_sessions_partial() */
	int64_t began_ms; /* the start of the read */
};

/* Call session_snapshot_unref() after OK. */
enum lockd_status session_cache_get(struct lockd_client *client, int timeout_ms, struct session_snapshot **ret);
void session_snapshot_unref(struct session_snapshot *snapshot);
/* Discards the shared list, and the results of the reads in progress. */
void session_cache_clear(void);
/* Frees the shared list if no request has refreshed it for 30 s. Call it periodically. */
void session_cache_sweep(void);

#endif
