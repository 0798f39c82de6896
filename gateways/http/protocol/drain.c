/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/protocol/drain.h"
#include "common/system/clock.h"
#include "gateways/http/base/options.h"
#include "gateways/http/protocol/connections.h"
#include "gateways/http/protocol/request.h"

/* With the default TTL, every holder and waiter sends a request within this time. A connection that stays unused for
 * this long misses its turn. A client that rotates through many connections would otherwise fail on one after another. */
enum { TURN_MS = 4000 };

void drain_begin(struct web *web) {
	web->drain.last_connection = connections_last_number();
	web->drain.began_ms = clock_ms();
}

bool drain_is_over(const struct web *web) {
	const int64_t now_ms = clock_ms();

	return now_ms - web->drain.began_ms >= web_options_of(web->options)->drain_ms ||
	       now_ms - web->drain.used_ms >= TURN_MS;
}

/* Records the use of the gateway, and returns the time since the connection's turn. It is negative before the turn, and
 * for a connection that has none. The turns fill three quarters of the drain, so that the last clients have time too. */
static int64_t ms_since_turn(const struct request *request) {
	struct drain *drain = &request->web->drain;
	const int64_t now_ms = clock_ms(), began_ms = drain->began_ms;
	const uint64_t span_ms = (uint64_t)web_options_of(request->web->options)->drain_ms * 3 / 4;
	const uint64_t number = began_ms ? connections_number(request->connection) : 0;
	uint32_t fraction;

	drain->used_ms = now_ms;
	if (number == 0 || number > drain->last_connection)
		return -1;
	fraction = (uint32_t)number * UINT32_C(0x9e3779b9); /* multiples of the golden ratio are evenly spaced */
	return now_ms - began_ms - (int64_t)(fraction * span_ms >> 32);
}

bool drain_admits(struct request *request) {
	const int64_t late_ms = ms_since_turn(request);

	if (late_ms < 0 || late_ms >= TURN_MS)
		return true;
	request_fail_with(request, LOCKD_UNREACHABLE, NULL,
			  "lockd-web is shutting down; repeat the request, through another instance if there is one");
	return false;
}

bool drain_ends_stream(const struct request *request) {
	return ms_since_turn(request) >= 0;
}
