/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/base/usage.h"
#include "gateways/http/base/limits.h"

#include <sys/param.h>

#define REJECTING "rejecting requests with status 503; "

_Static_assert((int)USAGE_COUNT <= USER_LIMITS_MAX, "each user needs a counter for each limit");

struct limit gateway_limits[USAGE_COUNT + 1] = {
	[USAGE_CONNECTIONS] = {.name = "connections", .effect = "closing the idle ones; add an instance"},
	[USAGE_WAITERS] = {.name = "waiters", .effect = REJECTING "run 'lockctl top', or add an instance"},
	[USAGE_WAITERS_PER_LOCK] = {.name = "waiters_per_lock", .effect = REJECTING "run 'lockctl why' on this lock"},
	[USAGE_REQUESTS] = {.name = "requests", .effect = REJECTING "check the cluster, or add an instance"},
	[USAGE_BATCHED] = {.name = "batched_requests",
			   .effect =
				   "rejecting batches and lists with status 503; check the cluster, or add an instance",
			   .max = WEB_BATCHED_MAX},
	[USAGE_WORKERS] = {.name = "workers", .effect = REJECTING "check the cluster, or add an instance"},
	[USAGE_STREAMS] = {.name = "streams", .effect = REJECTING "add an instance"},
	[USAGE_WATCHES] = {.name = "watches", .effect = REJECTING "add an instance"},
	[USAGE_NODE_WATCHES] = {.name = "node_watches", .effect = "ending a stream that a node refuses; see its log"},
	[USAGE_STREAM_EVENTS] = {.name = "stream_events",
				 .effect = "ending a stream whose client reads too slowly; the client can resume it"},
	[USAGE_SESSIONS] = {.name = "sessions",
			    .effect = REJECTING "close unused sessions, or add an instance",
			    .max = WEB_SESSIONS_MAX},
	[USAGE_HOLDS] = {.name = "holds_per_session", .effect = REJECTING "release locks, or use more sessions"},
};

void usage_divide(unsigned connections) {
	const unsigned waiters = MIN(connections / 2, WEB_WAITERS_MAX);
	const unsigned requests = MIN(connections / 4, WEB_REQUESTS_MAX);
	const unsigned streams = connections - connections / 8 - waiters - requests;

	gateway_limits[USAGE_WAITERS].max = waiters;
	gateway_limits[USAGE_REQUESTS].max = requests;
	gateway_limits[USAGE_STREAMS].max = streams;
	gateway_limits[USAGE_WATCHES].max = MIN(streams, WEB_WATCHES_MAX);
}
