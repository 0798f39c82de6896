/* SPDX-License-Identifier: Apache-2.0 */
#include "systemd_watchdog.h"

enum { REPORTS_PER_TIME = 4 };

bool watchdog_is_due(struct watchdog *watchdog, raft_usec now, raft_usec waits_since) {
	if (watchdog->allowed == 0 || now < watchdog->next)
		return false;
	if (waits_since != UINT64_MAX && now >= waits_since + watchdog->allowed)
		return false;
	watchdog->next = now + watchdog->allowed / REPORTS_PER_TIME;
	return true;
}

raft_usec watchdog_deadline(const struct watchdog *watchdog, raft_usec now) {
	if (watchdog->allowed == 0)
		return UINT64_MAX;
	return watchdog->next > now ? watchdog->next : now + watchdog->allowed / REPORTS_PER_TIME;
}
