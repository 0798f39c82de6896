/* SPDX-License-Identifier: Apache-2.0 */
#include "throttle.h"

#include <string.h>
#include <xxhash.h>

bool throttle_pass(struct throttle *throttle, raft_usec now, unsigned *ret_held) {
	if (now - throttle->since >= 1000000) {
		throttle->since = now;
		throttle->passed = 0;
	}
	if (throttle->passed == THROTTLE_PER_SECOND) {
		throttle->held++;
		return false;
	}
	throttle->passed++;
	*ret_held = throttle->held;
	throttle->held = 0;
	return true;
}

bool throttle_pass_refusal(struct throttle *throttle, raft_usec now, const char *address, const char *reason,
			   unsigned *ret_held) {
	const char *port = strrchr(address, ':');
	uint64_t hash = XXH64(reason, strlen(reason), XXH64(address, port ? (size_t)(port - address) : 0, 0));

	for (size_t i = 0; i < THROTTLE_RECENT; i++) {
		if (throttle->recent[i].hash == hash && now < throttle->recent[i].until) {
			throttle->held++;
			return false;
		}
	}
	if (!throttle_pass(throttle, now, ret_held))
		return false;
	throttle->recent[throttle->n_recent++ % THROTTLE_RECENT] =
		(struct throttle_line){hash, now + THROTTLE_REPEAT_MS * 1000ull};
	return true;
}
