/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/hold_signal.h"

#include "client-lib/src/base/cancellation.h"
#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/session/campaign.h"

enum { MARGINS_PER_TTL = 10 };

/* A thread in lockd_hold_wait(), on its own stack. */
struct lockd__signal_waiter {
	LIST_ENTRY(lockd__signal_waiter) link;
	struct lockd__condition changed;
	struct lockd_client *client;
	struct lockd_hold *hold; /* NULL once the hold has been released */
};

/* ---- Computing the signal --------------------------------------------------------------------------------------- */

/* Returns 0 if the hold has ended for another reason than time or revocation. */
static int64_t lease_end_us(const struct lockd_hold *hold) {
	const struct lockd_session *whole = hold->whole;

	if (whole->state == LOCKD_EXPIRED || lockd__session_is_closed(whole) || hold->client->handle.closing ||
	    lockd__hold_is_incomplete(hold))
		return 0;
	return lockd__session_lease_us(whole);
}

int64_t lockd__signal_margin_us(const struct lockd_session *whole) {
	return (int64_t)(whole->run.margin_ms ? whole->run.margin_ms : whole->ttl_ms / MARGINS_PER_TTL) * 1000;
}

static int64_t margin_begin_us(const struct lockd_hold *hold) {
	return lease_end_us(hold) - lockd__signal_margin_us(hold->whole);
}

static enum lockd_signal compute(const struct lockd_hold *hold, int64_t now_us) {
	int recall = lockd__hold_get_recall(hold);

	if (recall == LOCKD_TAKEN)
		return LOCKD_SIGNAL_REVOKED;
	if (now_us >= margin_begin_us(hold))
		return LOCKD_SIGNAL_LOST;
	if (hold->whole->run.call && lockd__is_cancelled(hold->whole->run.call->options.canceller))
		return LOCKD_SIGNAL_CANCELLED;
	return recall == LOCKD_WANTED ? LOCKD_SIGNAL_RECALLED : LOCKD_SIGNAL_NONE;
}

static enum lockd_signal refresh(struct lockd_hold *hold, int64_t now_us) {
	struct lockd__signal *signal = &hold->signal;
	enum lockd_signal value = compute(hold, now_us);
	struct lockd__signal_waiter *waiter;

	if (value <= signal->value)
		return signal->value;
	signal->value = value;
	if (value >= LOCKD_SIGNAL_LOST && hold->whole->run.call && hold->default_name)
		lockd__loss_publish(hold->client, hold->default_name,
				    value == LOCKD_SIGNAL_LOST ? lockd__loss_find(hold->whole) : LOCKD__LOSS_REVOKED);
	LIST_FOREACH (waiter, &signal->waiters, link)
		lockd__driver_signal(&waiter->changed);
	if (signal->monitored && signal->fd >= 0)
		lockd__driver_event_post(signal->fd);
	if (hold->whole->run.call)
		lockd__campaign_wake(hold->whole->run.call);
	return value;
}

/* ---- Monitoring ------------------------------------------------------------------------------------------------- */

void lockd__signal_monitor(struct lockd_hold *hold) {
	struct lockd__signals *signals = &hold->client->signals;

	if (hold->signal.monitored)
		return;
	hold->signal.monitored = hold->signal.watched = true;
	hold->signal.fd = -1;
	LIST_INSERT_HEAD(&signals->monitored, hold, signal.link);
	if (margin_begin_us(hold) < signals->check_us) {
		signals->check_us = margin_begin_us(hold);
		lockd__client_kick(hold->client);
	}
}

enum lockd_signal lockd__signal_update(struct lockd_hold *hold) {
	return hold && hold->signal.monitored ? refresh(hold, lockd__clock_us()) : LOCKD_SIGNAL_NONE;
}

void lockd__signal_reset(struct lockd_hold *hold) {
	struct lockd__signal *signal = &hold->signal;
	struct lockd__signal_waiter *waiter;

	signal->value = LOCKD_SIGNAL_NONE;
	signal->watched = false;
	if (!signal->monitored)
		return;
	LIST_FOREACH (waiter, &signal->waiters, link) {
		waiter->hold = NULL;
		lockd__driver_signal(&waiter->changed);
	}
	if (signal->fd >= 0)
		lockd__driver_event_close(signal->fd);
	LIST_REMOVE(hold, signal.link);
	*signal = (struct lockd__signal){0};
}

void lockd__signals_update_session(struct lockd_session *part) {
	struct lockd_hold *hold;

	TAILQ_FOREACH (hold, &part->holds, link)
		lockd__signal_update(hold);
}

void lockd__signals_update_all(struct lockd_client *client) {
	client->signals.check_us = 0;
	(void)lockd__signals_tick(client, lockd__clock_us());
}

/* A renewal only moves the margin further away, so it needs no update. */
int64_t lockd__signals_tick(struct lockd_client *client, int64_t now_us) {
	struct lockd__signals *signals = &client->signals;
	struct lockd_hold *hold;

	if (now_us < signals->check_us)
		return signals->check_us;
	signals->check_us = LOCKD__NEVER;
	LIST_FOREACH (hold, &signals->monitored, signal.link)
		if (refresh(hold, now_us) < LOCKD_SIGNAL_LOST && margin_begin_us(hold) < signals->check_us)
			signals->check_us = margin_begin_us(hold);
	return signals->check_us;
}

bool lockd__signals_is_runner(const struct lockd_client *client) {
	const struct lockd_hold *hold;

	LIST_FOREACH (hold, &client->signals.monitored, signal.link)
		if (hold->whole->run.thread == lockd__driver_thread())
			return true;
	return false;
}

/* ---- Public calls ----------------------------------------------------------------------------------------------- */

enum lockd_status lockd_session_set_margin(struct lockd_session *session, uint32_t margin_ms) {
	enum lockd_status status = session && margin_ms <= LOCKD__MARGIN_MS_MAX(session->ttl_ms)
					   ? lockd__client_enter(session->client)
					   : LOCKD_MISUSE;

	if (status != LOCKD_OK)
		return status;
	session->run.margin_ms = margin_ms;
	session->client->signals.check_us = 0;
	lockd__client_kick(session->client);
	lockd__client_leave(session->client);
	return LOCKD_OK;
}

enum lockd_signal lockd_hold_signal(struct lockd_hold *hold) {
	enum lockd_signal value;

	if (!hold || lockd__client_enter(hold->client) != LOCKD_OK)
		return LOCKD_SIGNAL_LOST;
	hold->signal.watched = true;
	value = refresh(hold, lockd__clock_us());
	lockd__client_leave(hold->client);
	return value;
}

int64_t lockd_hold_remaining_ms(struct lockd_hold *hold) {
	int64_t left_us = 0;

	if (!hold || lockd__client_enter(hold->client) != LOCKD_OK)
		return 0;
	hold->whole->run.reads_remaining = hold->signal.watched = true;
	if (lockd__hold_get_recall(hold) != LOCKD_TAKEN)
		left_us = lease_end_us(hold) - lockd__clock_us();
	lockd__client_leave(hold->client);
	return left_us > 0 ? left_us / 1000 : 0;
}

static void end_wait(void *arg) {
	struct lockd__signal_waiter *waiter = arg;

	if (waiter->hold)
		LIST_REMOVE(waiter, link);
	lockd__client_leave_blocking(waiter->client);
}

static enum lockd_signal wait_for(struct lockd_hold *hold, enum lockd_signal least, int timeout_ms) {
	struct lockd__signal_waiter waiter = {.client = hold ? hold->client : NULL, .hold = hold};
	const struct lockd__cancellation cancellation = {.unwind = end_wait, .arg = &waiter, .idle = true};
	int64_t now_us = lockd__clock_us(), deadline_us = lockd__clock_deadline_us(now_us, timeout_ms);
	enum lockd_status status = hold ? lockd__client_enter_blocking(waiter.client) : LOCKD_MISUSE;
	enum lockd_signal value;

	if (status != LOCKD_OK)
		return status == LOCKD_MISUSE ? lockd_hold_signal(hold) : LOCKD_SIGNAL_LOST;
	lockd__signal_monitor(hold);
	LIST_INSERT_HEAD(&hold->signal.waiters, &waiter, link);
	while ((value = waiter.hold ? refresh(hold, now_us) : LOCKD_SIGNAL_LOST) < least && now_us < deadline_us) {
		/* The thread has its own timer, because the I/O thread may be blocked on a TLS file. */
		int64_t margin_us = margin_begin_us(hold);

		lockd__driver_wait_cancellable(waiter.client, &waiter.changed,
					       margin_us < deadline_us ? margin_us : deadline_us, &cancellation);
		now_us = lockd__clock_us();
	}
	end_wait(&waiter);
	return value;
}

enum lockd_signal lockd_hold_wait(struct lockd_hold *hold, int timeout_ms) {
	return wait_for(hold, LOCKD_SIGNAL_RECALLED, timeout_ms);
}

enum lockd_signal lockd_hold_wait_lost(struct lockd_hold *hold, int timeout_ms) {
	enum lockd_signal value = wait_for(hold, LOCKD_SIGNAL_LOST, timeout_ms);

	return value < LOCKD_SIGNAL_LOST ? LOCKD_SIGNAL_NONE : value;
}

enum lockd_status lockd_hold_fd(struct lockd_hold *hold, int *ret_fd) {
	enum lockd_status status = hold && ret_fd ? lockd__client_enter(hold->client) : LOCKD_MISUSE;

	if (status != LOCKD_OK)
		return status;
	lockd__signal_monitor(hold);
	if (hold->signal.fd < 0) {
		bool fired = refresh(hold, lockd__clock_us()) != LOCKD_SIGNAL_NONE;

		hold->signal.fd = lockd__driver_event_open();
		if (hold->signal.fd >= 0 && fired)
			lockd__driver_event_post(hold->signal.fd);
	}
	if (hold->signal.fd >= 0)
		*ret_fd = hold->signal.fd;
	else
		status = LOCKD_NO_MEMORY;
	lockd__client_leave(hold->client);
	return status;
}
