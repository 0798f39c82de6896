/* SPDX-License-Identifier: Apache-2.0 */
/* Exceeds the limits on the outstanding requests of a client handle and on the size of a slot move. The cluster has two
 * groups. security/limits.py covers the limits that need no library. */
#include "tests/integration/harness/expect.h"

#include "api/limits.h"

#include <lockd/groups.h>
#include <stdatomic.h>
#include <string.h>

enum { REQUESTS_MAX = 65536, WAITERS_PER_SESSION = 2048, TTL_MS = 600000 };

static struct lockd_client *other;
static atomic_uint granted;

static struct lockd_session *open_session(struct lockd_client *client) {
	struct lockd_session *session;

	OK(lockd_session_open(client, &(struct lockd_session_options){.ttl_ms = TTL_MS}, PATIENCE_MS, &session));
	return session;
}

static void count_grant(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	(void)user;
	(void)grant;
	granted += status == LOCKD_OK;
}

static uint64_t count_waiters(const char *name) {
	struct lockd_views *views;
	uint64_t n;

	OK(lockd_look(other, name, NULL, PATIENCE_MS, &views));
	n = views->views[0]->waiting;
	lockd_views_free(views);
	return n;
}

static struct lockd_slot get_slot(uint32_t slot) {
	struct lockd_layout *layout;
	struct lockd_slot found;

	OK(lockd_get_layout(other, PATIENCE_MS, &layout));
	found = *layout->slots[slot];
	lockd_layout_free(layout);
	return found;
}

static void expect_too_large(const char *name) {
	const uint32_t slot = lockd_slot_of(name), group = get_slot(slot).group;

	OK(lockd_force_move(other, &slot, 1, group == 1 ? 2 : 1, PATIENCE_MS));
	AWAIT(get_slot(slot).hindrance == LOCKD_HINDERED_BY_SIZE);
	CHECK(get_slot(slot).group == group);
}

static void test_requests_of_a_handle_and_rows_of_a_slot(void) {
	struct lockd_session *holder, *session = NULL;
	struct lockd_grant held, grant;
	struct lockd_client *client;

	OK(lockd_open(NULL, &client));
	holder = open_session(client);
	OK(lockd_acquire(holder, "queue", NULL, LOCKD_TRY, PATIENCE_MS, &held));
	for (int i = 0; i < REQUESTS_MAX; i++) {
		if (i % WAITERS_PER_SESSION == 0)
			session = open_session(client);
		OK(lockd_acquire_async(session, "queue", NULL, LOCKD_FOREVER, count_grant, NULL, NULL));
	}
	EXPECT(lockd_acquire(holder, "one more", NULL, LOCKD_TRY, PATIENCE_MS, &grant), LOCKD_LIMIT);
	AWAIT(count_waiters("queue") == REQUESTS_MAX);

	_Static_assert((int)REQUESTS_MAX > (int)LIMIT_MOVE_ROWS_MAX, "the waiters are too many for a move");
	expect_too_large("queue");
	OK(lockd_release(holder, "queue", held.token, PATIENCE_MS));
	AWAIT(granted == 1);
	OK(lockd_acquire(holder, "one more", NULL, LOCKD_TRY, PATIENCE_MS, &grant));
	lockd_close(client);
}

static void test_bytes_of_a_slot(void) {
	const unsigned n = LIMIT_MOVE_BYTES_MAX / LIMIT_VALUE_BYTES_MAX + 1;
	struct lockd_session *session = open_session(other);
	char name[32], value[LIMIT_VALUE_BYTES_MAX + 1] = "";
	struct lockd_grant grant;

	granted = 0;
	memset(value, 'v', LIMIT_VALUE_BYTES_MAX);
	for (unsigned i = 0; i < n; i++) {
		(void)snprintf(name, sizeof name, "{large}/%u", i);
		OK(lockd_acquire_async(session, name, value, LOCKD_TRY, count_grant, NULL, NULL));
	}
	AWAIT(granted == n);
	expect_too_large(name);
	OK(lockd_acquire(session, "{large}/last", NULL, LOCKD_TRY, PATIENCE_MS, &grant));
	OK(lockd_session_close(session, PATIENCE_MS));
}

int main(void) {
	OK(lockd_open(NULL, &other));
	test_requests_of_a_handle_and_rows_of_a_slot();
	test_bytes_of_a_slot();
	lockd_close(other);
	return 0;
}
