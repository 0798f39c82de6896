/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/lease_keeper.h"

#include "common/system/clock.h"

#include <sys/eventfd.h>

/* The cluster does not notify a lease of a recall or revocation, so renewals are frequent even with a long TTL. The
 * leader answers them from memory. */
enum { INTERVAL_MS_MAX = 1000 };

static void on_reply(void *user, enum lockd_status status, const struct lockd_lease *lease) {
	struct lease_keeper *keeper = user;

	keeper->reply_status = status;
	keeper->reply = *lease;
	keeper->has_reply = true;
	(void)eventfd_write(keeper->wake_fd, 1); /* fails only if it is readable already */
}

static void renew(struct lease_keeper *keeper, unsigned flags, int timeout_ms) {
	const struct lockd_lease_change renewal = {
		.size = sizeof renewal,
		.name = keeper->name,
		.token = keeper->token,
		.flags = flags,
		.request_id = keeper->request_id,
	};
	enum lockd_status status = lockd_lease_update_async(keeper->client, &renewal, timeout_ms, on_reply, keeper);

	keeper->in_flight = status == LOCKD_OK;
	if (!keeper->in_flight)
		keeper->status = status;
}

/* Unlike a keep-alive, a full renewal supersedes an earlier step's failed attempt to shorten the TTL. */
void lease_keeper_start(struct lease_keeper *keeper, int timeout_ms) {
	keeper->sent_ms = clock_ms();
	renew(keeper, 0, timeout_ms);
}

bool lease_keeper_collect(struct lease_keeper *keeper) {
	if (!keeper->in_flight || !atomic_exchange(&keeper->has_reply, false))
		return !keeper->in_flight;
	keeper->in_flight = false;
	keeper->status = keeper->reply_status;
	switch (keeper->status) {
	case LOCKD_OK:
		/* The end moves backwards if another process has shortened the TTL. */
		keeper->end_ms = keeper->sent_ms + keeper->reply.lease_ms;
		keeper->ttl_ms = keeper->reply.ttl_ms;
		keeper->recalled = keeper->reply.recalled != 0;
		break;
	case LOCKD_NOT_HOLDER: keeper->end_ms = 0; break;
	case LOCKD_RECALLED:
	case LOCKD_DENIED: keeper->revoked = true; break;
	default: break; /* the lease is valid until end_ms, and the next renewal may succeed */
	}
	return true;
}

int64_t lease_keeper_step(struct lease_keeper *keeper) {
	bool idle = lease_keeper_collect(keeper);
	int64_t interval_ms = keeper->ttl_ms / 6 < INTERVAL_MS_MAX ? keeper->ttl_ms / 6 : INTERVAL_MS_MAX;
	int64_t now_ms = clock_ms();

	keeper->paused_ms = keeper->step_due_ms ? now_ms - keeper->step_due_ms : 0;
	keeper->step_due_ms = now_ms + interval_ms;
	if (!idle || now_ms >= keeper->end_ms)
		return interval_ms;
	if (now_ms < keeper->sent_ms + interval_ms)
		return keeper->sent_ms + interval_ms - now_ms;
	keeper->sent_ms = now_ms;
	/* A renewal counts from its start, so one that has taken long is replaced by a new one. */
	renew(keeper, LOCKD_LEASE_KEEP_ALIVE, (int)(keeper->ttl_ms / 3));
	return interval_ms;
}

int64_t lease_keeper_remaining_ms(const struct lease_keeper *keeper) {
	int64_t left_ms = keeper->end_ms - clock_ms();

	return left_ms > 0 ? left_ms : 0;
}

enum lockd_session_state lease_keeper_state(const struct lease_keeper *keeper) {
	int64_t left_ms = lease_keeper_remaining_ms(keeper);

	if (left_ms == 0)
		return LOCKD_EXPIRED;
	return left_ms < keeper->ttl_ms / 2 ? LOCKD_JEOPARDY : LOCKD_SAFE;
}
