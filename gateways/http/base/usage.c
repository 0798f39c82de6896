/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/base/usage.h"
#include "api/share.h"
#include "gateways/base/program.h"
#include "gateways/http/base/limits.h"

#include <sys/param.h>

#define REJECTING "rejecting requests with status 503; "

static_assert((int)USAGE_COUNT <= USER_LIMITS_MAX, "each user needs a counter for each limit");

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
	[USAGE_TUNNELS] = {.name = "tunnels", .effect = "rejecting tunnels with status 429; add an instance"},
	[USAGE_BUFFERS] = {"buffered_kib", "rejecting large bodies and ending tunnels; check the largest user",
			   .max = LIMIT_BUFFERS_KIB},
};

static void divide_requests(unsigned connections) {
	const unsigned waiters = MIN(connections / 2, WEB_WAITERS_MAX);
	const unsigned requests = MIN(connections / 4, WEB_REQUESTS_MAX);
	const unsigned streams = connections - connections / 8 - waiters - requests;

	gateway_limits[USAGE_WAITERS].max = waiters;
	gateway_limits[USAGE_REQUESTS].max = requests;
	gateway_limits[USAGE_STREAMS].max = streams;
	gateway_limits[USAGE_WATCHES].max = MIN(streams, WEB_WATCHES_MAX);
}

/* A tunnel needs a second descriptor for its node. */
void usage_divide(bool has_tunnels) {
	const unsigned wanted = WEB_CONNECTIONS_MAX + (has_tunnels ? 2 * WEB_TUNNELS_MAX : 0);
	struct limit *all = &gateway_limits[USAGE_CONNECTIONS], *tunnels = &gateway_limits[USAGE_TUNNELS];

	program_limit_connections(all, wanted);
	tunnels->max = has_tunnels ? all->max * WEB_TUNNELS_MAX / wanted : 0;
	all->max -= tunnels->max;
	all->unavailable = MIN(all->unavailable, (unsigned)share_capacity(all->max) - all->max);
	divide_requests(all->max - tunnels->max);
}
