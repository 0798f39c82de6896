/* SPDX-License-Identifier: Apache-2.0 */
/* Before a shutdown, a drain sends the clients to other gateways a few at a time, because each needs a TLS handshake
 * there. Every connection that is open at its start gets a turn, at which one request fails and the connection closes.
 * Later connections are served to the end, so a client without another gateway only has to reconnect.
 * All functions are thread-safe. */
#ifndef GATEWAYS_HTTP_PROTOCOL_DRAIN_H
#define GATEWAYS_HTTP_PROTOCOL_DRAIN_H

#include <stdatomic.h>
#include <stdint.h>

struct request;
struct web;

/* Starts zeroed. */
struct drain {
	_Atomic int64_t began_ms;         /* 0: no drain */
	_Atomic uint64_t last_connection; /* the number of the last one with a turn; set before began_ms */
	_Atomic int64_t used_ms;          /* of the latest call for a request or a stream */
};

void drain_begin(struct web *web);
/* Returns whether the time of --drain has passed, or no client is left to move. */
bool drain_is_over(const struct web *web);

/* Returns false after setting an error response, after which the connection must be closed. */
bool drain_admits(struct request *request);
/* An event stream must call this at least every second. */
bool drain_ends_stream(const struct request *request);

#endif
