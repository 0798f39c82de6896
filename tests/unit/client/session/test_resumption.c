/* SPDX-License-Identifier: Apache-2.0 */
/* A session waits for a lock with LOCKD_KEEP_PLACE through outages that outlast its lease. */
#include "tests/unit/client/harness/virtual_cluster.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <lockd/groups.h>
#include <lockd/hold.h>

enum { TTL_MS = 4000, OUTAGE_MS = 3 * TTL_MS, LONG_MS = 600 * 1000, TOKEN = 7 };

static struct scene {
	struct lockd_client *client;
	struct lockd_session *session;
	enum lockd_status answer; /* of the cluster to an acquire */
	uint64_t sequence;        /* of the latest acquire that it has received */
	unsigned acquires, expiries;
	uint64_t number; /* of the program's request */
	bool grants_first, is_done;
	enum lockd_status result;
} scene;

static void answer(const Client__Request *request, Client__Reply *reply) {
	if (request->body_case == CLIENT__REQUEST__BODY_ATTEND)
		reply->status = LOCKD_BUSY;
	if (request->body_case != CLIENT__REQUEST__BODY_TAKE)
		return;
	scene.acquires++;
	scene.sequence = request->sequence;
	reply->status = scene.grants_first && scene.acquires == 1 ? LOCKD_OK : scene.answer;
	reply->token = TOKEN;
}

static void on_state(void *, struct lockd_session *, enum lockd_session_state state) {
	scene.expiries += state == LOCKD_EXPIRED;
}

static void on_done(void *, enum lockd_status status, struct lockd_hold *) {
	scene.is_done = true;
	scene.result = status;
}

static void request(const char *name, unsigned flags) {
	const struct lockd_with with = {
		.size = sizeof with, .names = &name, .n_names = 1, .wait_ms = LOCKD_FOREVER, .flags = flags};

	scene.is_done = false;
	assert_int_equal(lockd_acquire_with_async(scene.session, &with, on_done, nullptr, &scene.number), LOCKD_OK);
	virtual_run(scene.client, 100);
}

/* Node N leads group N. */
static void begin(unsigned seed, uint32_t n_groups) {
	const struct lockd_session_options options = {.ttl_ms = TTL_MS, .on_state = on_state};

	scene = (struct scene){.client = virtual_begin_all(seed), .answer = LOCKD_QUEUED};
	virtual_cluster.answer_session = answer;
	virtual_cluster.n_groups = n_groups;
	virtual_cluster.leaders[1] = 2;
	for (size_t node = 1; node <= VIRTUAL_NODES; node++) /* a proxy would bypass `drops_renewals` */
		virtual_cluster.refuses_to_proxy[node] = true;
	assert_int_equal(lockd_session_open(scene.client, &options, TTL_MS, &scene.session), LOCKD_OK);
}

static int set_up(void **) {
	begin(0, 1);
	return 0;
}

static int set_up_groups(void **) {
	begin(0, 2);
	return 0;
}

static int tear_down(void **) {
	lockd_close(scene.client);
	return 0;
}

static void run_with(enum virtual_state state, int ms) {
	for (size_t node = 1; node <= VIRTUAL_NODES; node++)
		virtual_cluster.states[node] = state;
	virtual_run(scene.client, ms);
}

static void expect_waiting_without_lease(void) {
	assert_false(scene.is_done);
	assert_int_equal(lockd_session_get_state(scene.session), LOCKD_JEOPARDY);
	assert_int_equal(lockd_session_remaining_ms(scene.session), 0);
}

static void expect_result(enum lockd_status status) {
	assert_true(scene.is_done);
	assert_int_equal(scene.result, status);
	if (status != LOCKD_CANCELLED)
		assert_int_equal(scene.expiries, status == LOCKD_SESSION_EXPIRED);
}

static void wait_through_outage(void) {
	request("a", LOCKD_KEEP_PLACE);
	run_with(VIRTUAL_STOPPED, OUTAGE_MS);
	expect_waiting_without_lease();
}

static const char *name_in_group_2(void) {
	static char name[] = "a";

	while (lockd_slot_of(name) % 2 != 1)
		name[0]++;
	return name;
}

/* The next leader may grant as little as three quarters of the TTL. */
static void test_resumption__renews_soon_after_any_long_outage(void **) {
	static const enum virtual_state outages[] = {VIRTUAL_STOPPED, VIRTUAL_VANISHED, VIRTUAL_ISOLATED};

	for (unsigned seed = 0; seed < 30; seed++) {
		begin(seed, 1);
		request("a", LOCKD_KEEP_PLACE);
		run_with(outages[seed % 3], 300000 + (int)virtual_random(TTL_MS));
		expect_waiting_without_lease();
		scene.answer = LOCKD_OK;
		run_with(VIRTUAL_UP, TTL_MS / 2);
		expect_result(LOCKD_OK);
		assert_int_equal(scene.sequence, 1);
		lockd_close(scene.client);
	}
}

/* The client dials the balancer for itself and for each node. */
static void test_resumption__dials_slowly(void **) {
	scene = (struct scene){.client = virtual_begin(0), .answer = LOCKD_QUEUED};
	virtual_cluster.answer_session = answer;
	assert_int_equal(lockd_session_open(scene.client, nullptr, TTL_MS, &scene.session), LOCKD_OK);
	request("a", LOCKD_KEEP_PLACE);
	run_with(VIRTUAL_STOPPED, LONG_MS);
	virtual_cluster.dials = 0;
	run_with(VIRTUAL_STOPPED, LONG_MS);
	assert_in_range(virtual_cluster.dials, 1, (1 + VIRTUAL_NODES) * LONG_MS / 1500);
}

static void test_resumption__needs_the_flag(void **) {
	request("a", 0);
	run_with(VIRTUAL_STOPPED, OUTAGE_MS);
	expect_result(LOCKD_SESSION_EXPIRED);
}

static void test_resumption__a_session_with_a_lock_expires(void **) {
	scene.answer = LOCKD_OK;
	request("a", LOCKD_KEEP_PLACE);
	expect_result(LOCKD_OK);
	scene.answer = LOCKD_QUEUED;
	request("b", LOCKD_KEEP_PLACE);
	run_with(VIRTUAL_STOPPED, TTL_MS);
	expect_result(LOCKD_SESSION_EXPIRED);
}

static void overtake_renewal(void) {
	wait_through_outage();
	scene.answer = LOCKD_OK;
	virtual_cluster.drops_renewals[1] = true;
	scene.acquires = 0;
	run_with(VIRTUAL_UP, TTL_MS / 2);
	assert_true(scene.acquires > 0);
	expect_waiting_without_lease();
	virtual_cluster.drops_renewals[1] = false;
}

static void test_resumption__a_grant_waits_for_the_renewal(void **) {
	overtake_renewal();
	virtual_run(scene.client, TTL_MS / 2);
	expect_result(LOCKD_OK);
	assert_int_equal(scene.sequence, 1);

	run_with(VIRTUAL_STOPPED, TTL_MS);
	assert_int_equal(scene.expiries, 1);
}

static void test_resumption__a_grant_that_was_passed_on_is_not_reported(void **) {
	overtake_renewal();
	virtual_cluster.renewal = LOCKD_SESSION_EXPIRED;
	virtual_run(scene.client, TTL_MS / 2);
	expect_result(LOCKD_SESSION_EXPIRED);
}

static void test_resumption__a_reply_from_before_a_pause_renews_nothing(void **) {
	request("a", LOCKD_KEEP_PLACE);
	while (TAILQ_EMPTY(&scene.client->keepalives))
		virtual_run(scene.client, 1);
	virtual_pause(OUTAGE_MS);
	virtual_run(scene.client, 1);
	expect_waiting_without_lease();

	virtual_run(scene.client, 100);
	assert_int_equal(lockd_session_get_state(scene.session), LOCKD_SAFE);
}

static void test_resumption__an_operator_ends_the_wait(void **) {
	wait_through_outage();
	virtual_cluster.renewal = LOCKD_RECALLED;
	run_with(VIRTUAL_UP, TTL_MS);
	expect_result(LOCKD_CANCELLED);
}

static void test_resumption__a_rejected_certificate_ends_the_wait(void **) {
	wait_through_outage();
	for (size_t node = 1; node <= VIRTUAL_NODES; node++)
		virtual_cluster.tls_failures[node] = LOCKD__FAILURE_REJECTED;
	run_with(VIRTUAL_UP, TTL_MS);
	expect_result(LOCKD_SESSION_EXPIRED);
}

static void test_resumption__a_replaced_cluster_ends_the_wait(void **) {
	wait_through_outage();
	scene.client->transport.paths[0].failure = LOCKD__FAILURE_FOREIGN;
	assert_true(lockd_is_replaced(scene.client));
	assert_int_equal(lockd_session_get_state(scene.session), LOCKD_EXPIRED);
}

static void test_resumption__ends_with_the_wait(void **) {
	wait_through_outage();
	assert_int_equal(lockd_cancel(scene.session, scene.number), LOCKD_OK);
	virtual_run(scene.client, TTL_MS / 2);
	assert_true(scene.is_done);
	assert_int_equal(scene.expiries, 1);

	run_with(VIRTUAL_UP, OUTAGE_MS);
	assert_int_equal(lockd_session_get_state(scene.session), LOCKD_EXPIRED);
}

static void test_resumption__covers_sub_sessions(void **) {
	request(name_in_group_2(), LOCKD_KEEP_PLACE);
	run_with(VIRTUAL_STOPPED, OUTAGE_MS);
	scene.answer = LOCKD_OK;
	virtual_cluster.drops_renewals[2] = true;
	run_with(VIRTUAL_UP, TTL_MS / 2);
	assert_false(scene.is_done);

	virtual_cluster.drops_renewals[2] = false;
	virtual_run(scene.client, TTL_MS / 2);
	expect_result(LOCKD_OK);
}

static void test_resumption__a_deferred_grant_blocks_others_for_one_ttl(void **) {
	request(name_in_group_2(), LOCKD_KEEP_PLACE);
	run_with(VIRTUAL_STOPPED, OUTAGE_MS);
	scene.answer = LOCKD_OK;
	virtual_cluster.drops_renewals[1] = true;
	run_with(VIRTUAL_UP, TTL_MS);
	assert_false(scene.is_done);

	virtual_run(scene.client, TTL_MS);
	expect_result(LOCKD_SESSION_EXPIRED);
}

static void test_resumption__a_request_that_holds_a_stage_expires(void **) {
	const char *const names[] = {name_in_group_2(), "z"};
	const struct lockd_with with = {
		.size = sizeof with, .names = names, .n_names = 2, .wait_ms = LOCKD_FOREVER, .flags = LOCKD_KEEP_PLACE};

	scene.grants_first = true;
	assert_int_equal(lockd_acquire_with_async(scene.session, &with, on_done, nullptr, nullptr), LOCKD_OK);
	virtual_run(scene.client, TTL_MS);
	assert_int_equal(scene.acquires, 2);
	run_with(VIRTUAL_STOPPED, TTL_MS);
	expect_result(LOCKD_SESSION_EXPIRED);
}

static void test_resumption__follows_a_slot_that_moved_in_the_outage(void **) {
	request(name_in_group_2(), LOCKD_KEEP_PLACE);
	run_with(VIRTUAL_STOPPED, OUTAGE_MS);
	virtual_cluster.moved_slot = lockd_slot_of(name_in_group_2());
	virtual_cluster.moved_to = 1;
	scene.answer = LOCKD_OK;
	run_with(VIRTUAL_UP, TTL_MS);
	expect_result(LOCKD_OK);
	assert_int_equal(scene.sequence, 1);
}

/* The waiter stays in keep-alives whose replies are too late for its own TTL. */
static void test_resumption__does_not_cost_another_session_its_lease(void **) {
	struct lockd_session *holder;

	assert_int_equal(lockd_session_open(scene.client, &(struct lockd_session_options){.ttl_ms = 10 * TTL_MS},
					    TTL_MS, &holder),
			 LOCKD_OK);
	request("a", LOCKD_KEEP_PLACE);
	while (TAILQ_EMPTY(&scene.client->keepalives))
		virtual_run(scene.client, 1);
	assert_true(TAILQ_FIRST(&scene.client->keepalives)->until_us > lockd__clock_us() + (int64_t)9 * TTL_MS * 1000);
}

#define TEST(name, set_up) cmocka_unit_test_setup_teardown(test_resumption__##name, set_up, tear_down)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(a_session_with_a_lock_expires, set_up),
		TEST(a_reply_from_before_a_pause_renews_nothing, set_up),
		TEST(a_grant_waits_for_the_renewal, set_up),
		TEST(a_grant_that_was_passed_on_is_not_reported, set_up),
		TEST(needs_the_flag, set_up),
		TEST(an_operator_ends_the_wait, set_up),
		TEST(a_rejected_certificate_ends_the_wait, set_up),
		TEST(a_replaced_cluster_ends_the_wait, set_up),
		TEST(ends_with_the_wait, set_up),
		TEST(does_not_cost_another_session_its_lease, set_up),
		TEST(covers_sub_sessions, set_up_groups),
		TEST(a_deferred_grant_blocks_others_for_one_ttl, set_up_groups),
		TEST(a_request_that_holds_a_stage_expires, set_up_groups),
		TEST(follows_a_slot_that_moved_in_the_outage, set_up_groups),
		TEST(dials_slowly, nullptr),
		cmocka_unit_test(test_resumption__renews_soon_after_any_long_outage),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
