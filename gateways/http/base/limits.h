/* SPDX-License-Identifier: Apache-2.0 */
/* Limits on every resource of lockd-web that a client can consume. The limits on fields are the cluster's. */
#ifndef GATEWAYS_HTTP_BASE_LIMITS_H
#define GATEWAYS_HTTP_BASE_LIMITS_H

#include "api/limits.h"

#include <stdint.h>

enum {
	/* usage_divide() gives the requests their shares of the connections. */
	WEB_CONNECTIONS_MAX = 16384,
	WEB_WAITERS_MAX = 6144,
	WEB_REQUESTS_MAX = 2048,
	WEB_TUNNELS_MAX = 12288, /* besides those connections */
	/* Threads for handlers that block. Further requests are queued. */
	WEB_WORKERS_MAX = 256,
	WEB_STACK_BYTES = 1 << 20, /* the JSON parser recurses up to 2048 levels */
	/* Longer request headers get status 431. */
	WEB_HEAD_BYTES_MAX = 32 << 10,
	/* A longer body gets status 413. */
	WEB_BODY_BYTES_MAX = 128 << 10,
	/* Requests in one batch or list of renewals, and unanswered ones in all of them. */
	WEB_BATCH_LINES_MAX = 1000,
	WEB_BATCHED_MAX = 65536,
	/* Idle connections are closed after this time. */
	WEB_IDLE_S = 45,

	/* A resume cursor contains one position for each group. */
	WEB_RESUME_BYTES_MAX = LIMIT_GROUPS_MAX * 42,

	/* Streams of /v1/watch. Each is a prefix watch, of which a node allows LIMIT_STREAMS_MAX. */
	WEB_WATCHES_MAX = 256,
	/* Events buffered per stream. On overflow the stream ends, and the client can resume it. */
	WEB_STREAM_EVENTS_MAX = 4096,

	/* HTTP sessions, and granted or waiting requests per session. */
	WEB_SESSIONS_MAX = 8192,
	WEB_HOLDS_MAX = 1024,
	WEB_LIMIT_TEXT_BYTES = 192,
	/* An acquire that is still waiting after this time returns QUEUED. */
	WEB_ACQUIRE_MS_MAX = 10000,
	/* The acquire of a lease can wait longer. This limit ends the wait of a client whose host has vanished. */
	WEB_LEASE_WAIT_MS_MAX = 10 * 60 * 1000,
	/* The cluster gets at least this long to answer a wait, and then this long for a commit in flight. */
	WEB_ANSWER_MS_MIN = 1000,
	WEB_WAIT_GRACE_MS = 500,

	/* Rows per response. */
	WEB_ROWS_MAX = 1000,
	/* The rows of a cached list are refreshed individually if there are at most this many. */
	WEB_ROWS_FRESH_MAX = 100,
	/* Leader changes kept in memory. */
	WEB_TERMS_MAX = 256,
};

static_assert(WEB_ACQUIRE_MS_MAX / 1000 < WEB_IDLE_S, "an acquire must return before the idle timeout");

/* The cluster does not time a wait during an outage, so the gateway ends it after this time. */
static inline int64_t web_wait_limit_ms(int64_t wait_ms) {
	return (wait_ms > WEB_ANSWER_MS_MIN ? wait_ms : WEB_ANSWER_MS_MIN) + WEB_WAIT_GRACE_MS;
}

#endif
