/* SPDX-License-Identifier: Apache-2.0 */
/* The client's windows, back-offs and fallbacks return to normal once their cause has ended, whichever kind of request
 * the program makes. */
#include "tests/unit/client/harness/virtual_cluster.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <lockd/lease.h>
#include <lockd/run.h>
#include <lockd/watch.h>

enum { TOKEN = 1, TTL_MS = 10000, TIMEOUT_MS = 60000, SMALL_BURST = 4, BURST = 24, PROBE_MS = 5000 };

enum kind {
	ACQUIRE,
	RELEASE,
	SET_VALUE,
	LOOK,
	LEASE_TRY,
	LEASE_WAIT,
	RENEW,
	KEEP_ALIVE,
	LEASE_RELEASE,
	WITHDRAW,
	KINDS
};

static struct lockd_client *client;
static struct lockd_session *session;

static bool answer_lease(const Client__Request *request, Client__Reply *reply) {
	static Client__Held held = CLIENT__HELD__INIT, *list[] = {&held};

	held.token = TOKEN;
	reply->status = request->lease->wait ? LOCKD_QUEUED : LOCKD_OK;
	reply->ttl_ms = TTL_MS;
	reply->held = list;
	reply->n_held = 1;
	return true;
}

static bool stall_lease(const Client__Request *request, Client__Reply *reply) {
	return request->lease_keep_alive && answer_lease(request, reply);
}

static bool ask_for_declaration(const Client__Request *request, Client__Reply *reply) {
	if (request->lease->action == COMMAND__LEASE__ACTION__DECLARE) {
		virtual_cluster.answer_lease = answer_lease;
		return true;
	}
	reply->status = LOCKD_BUSY;
	reply->ttl_ms = TTL_MS;
	return true;
}

#define IGNORE(name, type)                                                                                             \
	static void name(void *user, enum lockd_status status, const struct type *result) {                            \
		(void)user, (void)status, (void)result;                                                                \
	}
IGNORE(on_grant, lockd_grant)
IGNORE(on_lease, lockd_lease)
IGNORE(on_view, lockd_view)

static enum lockd_status start(enum kind kind, const char *name) {
	const struct lockd_lease_request request = {
		.size = sizeof request, .name = name, .wait_ms = kind == LEASE_WAIT ? TIMEOUT_MS : LOCKD_TRY};

	switch (kind) {
	case ACQUIRE: return lockd_acquire_async(session, name, NULL, LOCKD_TRY, on_grant, NULL, NULL);
	case RELEASE: return lockd_release_async(session, name, TOKEN, on_grant, NULL, NULL);
	case SET_VALUE: return lockd_set_value_async(session, name, TOKEN, "value", on_grant, NULL);
	case LOOK: return lockd_look_async(client, name, TIMEOUT_MS, on_view, NULL);
	case RENEW: return lockd_lease_renew_async(client, name, TOKEN, TIMEOUT_MS, on_lease, NULL);
	case KEEP_ALIVE: return lockd_lease_keep_alive_async(client, name, TOKEN, TIMEOUT_MS, on_lease, NULL);
	case LEASE_RELEASE: return lockd_lease_release_async(client, name, TOKEN, 0, TIMEOUT_MS, on_lease, NULL);
	case WITHDRAW: return lockd_lease_withdraw_async(client, name, "id", 0, TIMEOUT_MS, on_lease, NULL);
	default: return lockd_lease_acquire_async(client, &request, TIMEOUT_MS, on_lease, NULL, NULL);
	}
}

/* Returns how many of the requests the client has sent without waiting for a reply. */
static unsigned burst(enum kind kind, unsigned n) {
	unsigned before = client->groups[0].sent;

	for (unsigned i = 0; i < n; i++)
		assert_int_equal(start(kind, (char[]){(char)('a' + i), '\0'}), LOCKD_OK);
	return client->groups[0].sent - before;
}

static void begin(uint32_t groups) {
	client = virtual_begin_direct(0);
	virtual_cluster.answer_lease = answer_lease;
	virtual_cluster.n_groups = groups;
	virtual_cluster.leaders[1] = 1;
	assert_int_equal(lockd_session_open(client, NULL, TIMEOUT_MS, &session), LOCKD_OK);
	virtual_run(client, 100);
}

static void overload(enum kind kind) {
	virtual_cluster.refusals = burst(kind, SMALL_BURST);
	virtual_run(client, 100);
}

static int64_t keep_alive_ms(void) {
	int64_t begun_us = lockd__clock_us();
	struct lockd_lease lease;

	assert_int_equal(lockd_lease_keep_alive(client, "lock", TOKEN, TIMEOUT_MS, &lease), LOCKD_OK);
	return (lockd__clock_us() - begun_us) / 1000;
}

/* ---- The window ------------------------------------------------------------------------------------------------- */

/* A request that may wait for its lock does not use the window. */
static void test_slowdown__every_reply_widens_the_window(void **unused) {
	(void)unused;
	for (enum kind kind = 0; kind < KINDS; kind++) {
		begin(1);
		overload(kind);
		if (client->groups[0].prompt_max != (kind == LEASE_WAIT ? UINT_MAX : 1 + SMALL_BURST))
			fail_msg("kind %d: the window is %u", kind, client->groups[0].prompt_max);
		lockd_close(client);
	}
}

static void test_slowdown__the_window_ends_a_second_after_the_overload(void **unused) {
	(void)unused;
	for (enum kind kind = 0; kind < KINDS; kind++) {
		begin(1);
		overload(kind);
		virtual_run(client, 1000);
		assert_int_equal(burst(kind, BURST), BURST);
		lockd_close(client);
	}
}

static void test_slowdown__stalled_writes_in_the_window_block_no_keep_alive(void **unused) {
	(void)unused;
	begin(1);
	virtual_cluster.answer_lease = stall_lease;
	overload(LEASE_TRY);
	assert_in_range(keep_alive_ms(), 500, 1000);
	lockd_close(client);
}

static void test_slowdown__an_undeclared_ttl_is_no_overload(void **unused) {
	(void)unused;
	begin(1);
	virtual_cluster.answer_lease = ask_for_declaration;
	(void)burst(LEASE_TRY, SMALL_BURST);
	virtual_run(client, 100);
	assert_ptr_equal(virtual_cluster.answer_lease, answer_lease);
	assert_int_equal(burst(KEEP_ALIVE, BURST), BURST);
	lockd_close(client);
}

/* ---- Back-offs -------------------------------------------------------------------------------------------------- */

/* The back-off of any other request ends with the request. */
static void test_slowdown__a_queued_waiter_forgets_its_refusals(void **unused) {
	const struct lockd__request *waiter;

	(void)unused;
	begin(1);
	virtual_cluster.refusals = 5;
	(void)burst(LEASE_WAIT, 1);
	virtual_run(client, 1000);
	waiter = RB_ROOT(&client->sent);
	assert_true(waiter && waiter->queued && waiter->retries == 0);
	lockd_close(client);
}

static void test_slowdown__keep_alives_alone_end_the_distrust_of_redirects(void **unused) {
	(void)unused;
	for (uint32_t groups = 1; groups <= 2; groups++) {
		begin(groups);
		client->groups[0].leader.hops = 3;
		virtual_run(client, TTL_MS / 5);
		assert_int_equal(client->groups[0].leader.hops, 0);
		lockd_close(client);
	}
}

static void test_slowdown__a_long_outage_does_not_slow_the_next_reconnection(void **unused) {
	(void)unused;
	begin(1);
	virtual_cluster.states[3] = VIRTUAL_STOPPED;
	virtual_run(client, 120000);
	virtual_cluster.states[3] = VIRTUAL_UP;
	virtual_run(client, 10000);
	lockd__connection_fail(lockd__node_find(&client->transport, 3)->connection, "closed");
	virtual_run(client, 50);
	assert_true(lockd__node_find(&client->transport, 3)->connection);
	lockd_close(client);
}

static void test_slowdown__a_leader_ends_the_slow_search_for_one(void **unused) {
	const struct lockd__leader *leader;

	(void)unused;
	begin(1);
	leader = &client->groups[0].leader;
	virtual_cluster.leaders[0] = 0;
	virtual_run(client, 4000);
	assert_true(leader->asks > 32 && leader->searching);
	virtual_cluster.leaders[0] = 2;
	virtual_run(client, 0);
	assert_true(leader->asks == 0 && !leader->searching);
	lockd_close(client);
}

static void test_slowdown__an_idle_client_trusts_a_slow_leader_again(void **unused) {
	(void)unused;
	client = virtual_begin_direct(0);
	virtual_cluster.answer_lease = stall_lease;
	assert_int_equal(lockd_lease_release_async(client, "lock", TOKEN, 0, 1000, on_lease, NULL), LOCKD_OK);
	virtual_run(client, 900);
	assert_true(client->groups[0].leader.doubted);
	virtual_run(client, 500);
	assert_false(client->groups[0].leader.doubted);
	lockd_close(client);
}

/* Ends eight sessions at once, and the next after a long wait in the queue. */
static enum lockd_status expire_standby(void) {
	static int64_t ended_us;
	static unsigned attempt;
	int64_t pause_ms = (lockd__clock_us() - ended_us) / 1000;

	if (++attempt == 9) {
		assert_true(pause_ms >= 1600);
		virtual_pause(4000);
	} else if (attempt == 10) {
		assert_in_range(pause_ms, 0, 100);
		return LOCKD_DENIED;
	}
	ended_us = lockd__clock_us();
	return LOCKD_SESSION_EXPIRED;
}

static int never_elected(void *user, struct lockd_hold *hold) {
	(void)user, (void)hold;
	return -1;
}

static void test_slowdown__a_standby_forgets_earlier_outages(void **unused) {
	(void)unused;
	client = virtual_begin_direct(0);
	virtual_cluster.answer_command = expire_standby;
	assert_int_equal(lockd_lead(client, "lock", NULL, never_elected, NULL), LOCKD_DENIED);
	lockd_close(client);
}

/* ---- Proxies ---------------------------------------------------------------------------------------------------- */

static bool is_proxied(void) {
	return lockd__leader_connection(&client->groups[0])->toward;
}

static void begin_proxied(void) {
	begin(1);
	virtual_cluster.unreachable[1] = true;
	(void)keep_alive_ms();
	assert_true(is_proxied());
}

static void test_slowdown__a_repaired_link_replaces_the_proxy(void **unused) {
	(void)unused;
	begin_proxied();
	virtual_run(client, 60000);
	assert_int_equal(virtual_cluster.proxy_requests[2] + virtual_cluster.proxy_requests[3], 1);

	virtual_cluster.unreachable[1] = false;
	for (int64_t end_us = lockd__clock_us() + (int64_t)PROBE_MS * 1000; lockd__clock_us() < end_us;)
		assert_in_range(keep_alive_ms(), 0, 15);
	assert_false(is_proxied());
	assert_true(lockd_session_remaining_ms(session) > TTL_MS / 2);
	lockd_close(client);
}

static void test_slowdown__the_proxy_stays_for_a_request_that_must_not_be_repeated(void **unused) {
	const struct lockd_lease_request request = {.size = sizeof request, .name = "lock", .flags = LOCKD_LEASE_ONCE};

	(void)unused;
	begin_proxied();
	virtual_cluster.answer_lease = stall_lease;
	assert_int_equal(lockd_lease_acquire_async(client, &request, 2 * PROBE_MS, on_lease, NULL, NULL), LOCKD_OK);
	virtual_cluster.unreachable[1] = false;
	virtual_run(client, 2 * PROBE_MS - 100);
	assert_true(is_proxied());
	virtual_run(client, 2 * PROBE_MS);
	assert_false(is_proxied());
	lockd_close(client);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_slowdown__every_reply_widens_the_window),
		cmocka_unit_test(test_slowdown__the_window_ends_a_second_after_the_overload),
		cmocka_unit_test(test_slowdown__stalled_writes_in_the_window_block_no_keep_alive),
		cmocka_unit_test(test_slowdown__an_undeclared_ttl_is_no_overload),
		cmocka_unit_test(test_slowdown__a_queued_waiter_forgets_its_refusals),
		cmocka_unit_test(test_slowdown__keep_alives_alone_end_the_distrust_of_redirects),
		cmocka_unit_test(test_slowdown__a_long_outage_does_not_slow_the_next_reconnection),
		cmocka_unit_test(test_slowdown__a_leader_ends_the_slow_search_for_one),
		cmocka_unit_test(test_slowdown__an_idle_client_trusts_a_slow_leader_again),
		cmocka_unit_test(test_slowdown__a_standby_forgets_earlier_outages),
		cmocka_unit_test(test_slowdown__a_repaired_link_replaces_the_proxy),
		cmocka_unit_test(test_slowdown__the_proxy_stays_for_a_request_that_must_not_be_repeated),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
