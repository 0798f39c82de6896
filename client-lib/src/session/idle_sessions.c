/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/idle_sessions.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <string.h>

int64_t lockd__idle_sessions_reuse_end_us(uint32_t ttl_ms) {
	int64_t interval_us = lockd__keepalive_interval_us(ttl_ms ? ttl_ms : LOCKD__TTL_MS_DEFAULT);

	return lockd__clock_us() + (interval_us < LOCKD__REUSE_US_MAX ? interval_us : LOCKD__REUSE_US_MAX);
}

static bool is_reusable(struct lockd_session *whole, int64_t now_us) {
	if (now_us >= whole->run.reuse_end_us || lockd__session_is_in_use(whole) || whole->left_to_expire)
		return false;
	for (struct lockd_session *part = whole; part; part = lockd__part_next(whole, part))
		if (part->state != LOCKD_SAFE || part->renewal_blocked || part->slot != LOCKD__NO_SLOT ||
		    !TAILQ_EMPTY(&part->requests))
			return false;
	return true;
}

static bool has_options(const struct lockd_session *session, const struct lockd_session_options *options) {
	return options->ttl_ms == (session->default_ttl ? 0 : session->ttl_ms) &&
	       strcmp(session->label, options->label ? options->label : "") == 0;
}

static struct lockd_session *remove_at(struct lockd__idle_sessions *idle, size_t index) {
	struct lockd_session *session = idle->sessions[index];

	idle->n--;
	for (size_t i = index; i < idle->n; i++)
		idle->sessions[i] = idle->sessions[i + 1];
	return session;
}

struct lockd_session *lockd__idle_sessions_take(struct lockd_client *client,
						const struct lockd_session_options *options) {
	struct lockd__idle_sessions *idle = &client->idle_sessions;
	int64_t now_us = lockd__clock_us();

	for (size_t i = idle->n; i-- > 0;)
		if (has_options(idle->sessions[i], options) && is_reusable(idle->sessions[i], now_us))
			return remove_at(idle, i);
	return NULL;
}

/* The I/O thread need not be woken, because it ticks at least once a second while there are sessions. */
bool lockd__idle_sessions_keep(struct lockd_session *whole) {
	struct lockd__idle_sessions *idle = &whole->client->idle_sessions;
	int64_t now_us = lockd__clock_us();
	/* After a single call, the program may exit without closing its client. */
	bool is_busy = now_us < idle->busy_until_us;

	idle->busy_until_us = now_us + LOCKD__REUSE_US_MAX;
	if (!is_busy || idle->n == LOCKD__IDLE_SESSIONS_MAX || !is_reusable(whole, now_us))
		return false;
	/* The next call must not depend on the leases in groups that only earlier calls have used. */
	for (struct lockd_session *part = whole; part; part = lockd__part_next(whole, part))
		part->granted = false;
	whole->run = (struct lockd__run_settings){.reuse_end_us = whole->run.reuse_end_us};
	idle->sessions[idle->n++] = whole;
	if (whole->run.reuse_end_us < idle->check_us)
		idle->check_us = whole->run.reuse_end_us;
	return true;
}

bool lockd__idle_sessions_any(const struct lockd_client *client) {
	return client->idle_sessions.n > 0 || !TAILQ_EMPTY(&client->nowait.closes);
}

void lockd__idle_sessions_close(struct lockd_client *client) {
	while (client->idle_sessions.n > 0)
		lockd__session_discard(remove_at(&client->idle_sessions, client->idle_sessions.n - 1));
}

int64_t lockd__idle_sessions_tick(struct lockd_client *client, int64_t now_us) {
	struct lockd__idle_sessions *idle = &client->idle_sessions;

	if (now_us < idle->check_us)
		return idle->check_us;
	idle->check_us = LOCKD__NEVER;
	for (size_t i = idle->n; i-- > 0;) {
		int64_t end_us = idle->sessions[i]->run.reuse_end_us;

		if (end_us <= now_us)
			lockd__session_discard(remove_at(idle, i));
		else if (end_us < idle->check_us)
			idle->check_us = end_us;
	}
	return idle->check_us;
}
