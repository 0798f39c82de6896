/* SPDX-License-Identifier: Apache-2.0 */
/* The rows of gateway_limits[] in lockd-web. */
#ifndef GATEWAYS_HTTP_BASE_USAGE_H
#define GATEWAYS_HTTP_BASE_USAGE_H

#include "gateways/base/limit.h"

enum usage {
	USAGE_CONNECTIONS,
	USAGE_WAITERS,
	USAGE_WAITERS_PER_LOCK,
	USAGE_REQUESTS,
	USAGE_BATCHED,
	USAGE_WORKERS,
	USAGE_STREAMS,
	USAGE_WATCHES,
	USAGE_NODE_WATCHES,
	USAGE_STREAM_EVENTS,
	USAGE_SESSIONS,
	USAGE_HOLDS,
	USAGE_TUNNELS,
	USAGE_BUFFERS,
	USAGE_COUNT,
};

/* Divides the file descriptors among the kinds of requests. Of the connections that are not for tunnels, an eighth
 * always remains for renewals and releases. */
void usage_divide(bool has_tunnels);

#endif
