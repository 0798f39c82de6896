/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/node/harness/two_group_cluster.h"

#include "lockd/node/write/expiry_log.h"

#include <stdio.h>
#include <string.h>

enum { TTL_MS = 4000, HOLDER = 100000 };

static void wait_s(raft_usec seconds) {
	cluster_advance(&cluster, seconds * SECOND);
}

static void expect_counted_holders(uint64_t expected) {
	struct node_tally tally;

	node_get_tally(cluster_node(&cluster, leader_of(1))->node, &tally);
	assert_int_equal(tally.holders_expired, expected);
}

static int start(void **unused) {
	(void)unused;
	two_groups_begin();
	return 0;
}

static int halt(void **unused) {
	(void)unused;
	two_groups_end();
	return 0;
}

static void renew(const struct test_session *session) {
	cluster_send_keep_alive(&cluster, leader_of(1), HOLDER, 1, session->id);
	cluster_settle(&cluster);
}

/* Takes two locks, and renews the session a second later on the connection HOLDER. */
static struct test_session hold(uint32_t max_hold_ms) {
	static const struct node_visitor visitor = {.principal = "", .address = "10.0.0.7:5"};
	struct test_session session;

	assert_int_equal(open_session(1, TTL_MS, 0, &session), LOCKD_OK);
	assert_int_equal(acquire(&session, name_in(1, 0), name_in(1, 1), (Command__Take){.hold_ms = max_hold_ms}),
			 LOCKD_OK);
	wait_s(1);
	cluster_post(&cluster, leader_of(1),
		     &(struct node_event){.kind = NODE_CLIENT_MET, .connection = HOLDER, .visitor = &visitor});
	cluster_hello(&cluster, leader_of(1), HOLDER);
	renew(&session);
	return session;
}

static void acquire_lease(uint8_t number, const char *text, bool once) {
	Command__Lease lease = COMMAND__LEASE__INIT;
	uint8_t nonce[LIMIT_NONCE_BYTES] = {1, number};
	char name[LIMIT_NAME_BYTES_MAX];

	(void)snprintf(name, sizeof name, "%s/%d%s%s%s", name_in(1, 0), number, text, text, text);
	lease.name = cluster_bytes(name);
	lease.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	lease.ttl_ms = TTL_MS;
	lease.owner = lease.host = lease.label = cluster_bytes(text);
	lease.value = cluster_bytes("secret");
	assert_int_equal(send_request(1, &(Client__Request){.body_case = CLIENT__REQUEST__BODY_LEASE,
							    .lease = &lease,
							    .lease_once = {once ? sizeof nonce : 0, nonce}}),
			 LOCKD_OK);
}

static void test_expiry_log__ignores_a_session_without_locks(void **unused) {
	struct test_session session = hold(0);

	(void)unused;
	assert_int_equal(release(&session, 1, 0), LOCKD_OK);
	wait_s(5);
	expect_lines(0, "event=expir*");
	expect_counted_holders(0);
}

static void test_expiry_log__reports_a_silent_connection_once(void **unused) {
	(void)unused;
	(void)hold(0);
	wait_s(5);
	for (uint32_t node = 1; node <= cluster.n; node++)
		cluster_restart(&cluster, node);
	wait_s(5);
	expect_lines(1, "event=expir*");
	expect_lines(1, "event=expired lock=\"{*}0\" token=* locks=2 kind=session * ttl_ms=4000 renewed_ms_ago=40?? "
			"connection=open from=10.0.0.7:5 idle_ms=40?? revision=* lock2=\"{*}1\"");
}

static void test_expiry_log__counts_the_opening_as_a_renewal(void **unused) {
	struct test_session session;

	(void)unused;
	assert_int_equal(open_session(1, TTL_MS, 0, &session), LOCKD_OK);
	assert_int_equal(acquire(&session, name_in(1, 0), NULL, (Command__Take){0}), LOCKD_OK);
	wait_s(5);
	expect_lines(1, "* renewed_ms_ago=40?? connection=open *");
}

static void test_expiry_log__reports_a_closed_connection(void **unused) {
	(void)unused;
	(void)hold(0);
	wait_s(1);
	cluster_post(&cluster, leader_of(1), &(struct node_event){.kind = NODE_CLIENT_GONE, .connection = HOLDER});
	wait_s(4);
	expect_lines(1, "* connection=closed from=10.0.0.7:5 idle_ms=40?? closed_ms_ago=30?? *");
	expect_counted_holders(1);
}

static void test_expiry_log__does_not_count_a_blocked_renewal(void **unused) {
	struct test_session session = hold(0);

	(void)unused;
	assert_int_equal(admin_operation(1, COMMAND__ORDER__KIND__SEIZE, name_in(1, 0), 0), LOCKD_OK);
	wait_s(3);
	renew(&session);
	wait_s(2);
	expect_lines(1, "* renewed_ms_ago=40?? connection=open * idle_ms=10?? renewal=blocked *");
}

static void test_expiry_log__reports_a_pause_of_the_node(void **unused) {
	struct test_session session = hold(0);

	(void)unused;
	cluster_node(&cluster, leader_of(1))->suspended += 6 * (raft_usec)SECOND;
	renew(&session);
	wait_s(1);
	expect_lines(1, "* renewed_ms_ago=6??? * node_paused_ms=6000 *");
}

static void test_expiry_log__new_leader_knows_no_renewal(void **unused) {
	(void)unused;
	(void)hold(0);
	cluster_stop(&cluster, leader_of(1));
	wait_s(10);
	expect_lines(1, "* renewed_ms_ago=unknown connection=unknown observed_ms=*");
}

static void test_expiry_log__new_group_knows_no_renewal(void **unused) {
	char pattern[128];

	(void)unused;
	(void)snprintf(pattern, sizeof pattern, "* session=*.1.%llu * renewed_ms_ago=unknown *",
		       (unsigned long long)hold(0).id);
	move(name_in(1, 0));
	wait_s(10);
	expect_lines(1, "event=expir*");
	expect_lines(1, pattern);
}

static void test_expiry_log__reports_max_hold(void **unused) {
	(void)unused;
	(void)hold(2000);
	wait_s(2);
	expect_lines(1, "event=max-hold lock=* locks=2 * max_hold_ms=2000 *");
}

static void test_expiry_log__reports_a_handover_without_successor(void **unused) {
	struct test_session session = hold(0);

	(void)unused;
	enable_handover(&session, 5000);
	wait_s(10);
	expect_lines(1, "event=expired * ttl_ms=4000 * handover=enabled *");
	expect_lines(1, "event=expired * handover=expired linger_ms=5000 *");
}

static void test_expiry_log__escapes_texts(void **unused) {
	char quotes[LIMIT_OWNER_BYTES_MAX + 1] = "";

	(void)unused;
	acquire_lease(0, memset(quotes, '"', sizeof quotes - 1), false);
	wait_s(5);
	expect_lines(1,
		     "*\\\"\" token=* kind=lease * label=\"\\\"*\\\"\" ttl_ms=4000 renewed_ms_ago=40?? * revision=*");
	expect_lines(0, "*secret*");
}

static void test_expiry_log__redis_keys_hide_no_other_lease(void **unused) {
	(void)unused;
	for (int i = 0; i < EXPIRY_LOG_ROUTINE_LINES + 150; i++)
		acquire_lease((uint8_t)i, "key", true);
	wait_s(1);
	acquire_lease(UINT8_MAX, "job", false);
	wait_s(5 + EXPIRY_LOG_PERIOD_MS / 1000);
	expect_lines(EXPIRY_LOG_ROUTINE_LINES, "*label=\"key\"*");
	expect_lines(1, "*label=\"job\"*");
	expect_lines(1, "event=expiries-omitted class=redis-key unreported=150 largest=\"anybody\" largest_count=160");
	expect_counted_holders(1);
	acquire_lease(UINT8_MAX - 1, "later", true);
	wait_s(5);
	expect_lines(1, "*label=\"later\"*");
}

/* Sends what lockd-redis sends for SET with PX 10000, or the declaration of that TTL. */
static int send_for_key(uint32_t group, Command__Lease__Action action) {
	Command__Lease lease = COMMAND__LEASE__INIT;
	uint8_t nonce[LIMIT_NONCE_BYTES] = {1};

	lease.action = action;
	lease.name = cluster_bytes(name_in(2, 0));
	lease.ttl_ms = 10102;
	if (action == COMMAND__LEASE__ACTION__ACQUIRE)
		lease.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	return send_request(group, &(Client__Request){.body_case = CLIENT__REQUEST__BODY_LEASE,
						      .lease = &lease,
						      .lease_once = lease.nonce});
}

/* Group 2 lists the lock as held, but promises no TTL before the caller has declared that TTL in group 1. */
static void grant_key_unclaimed(void) {
	assert_int_equal(send_for_key(2, COMMAND__LEASE__ACTION__ACQUIRE), LOCKD_OK);
	assert_int_equal(reply->ttl_ms, 0);
	assert_int_equal(send_for_key(2, COMMAND__LEASE__ACTION__ACQUIRE), LOCKD_BUSY);
	assert_int_not_equal(lock_of(name_in(2, 0)).token, 0);
}

static void test_expiry_log__reports_the_claim_period_of_an_unclaimed_grant(void **unused) {
	(void)unused;
	grant_key_unclaimed();
	wait_s(3);
	assert_int_equal(send_for_key(2, COMMAND__LEASE__ACTION__ACQUIRE), LOCKD_STALE);
	expect_lines(1, "* ttl_ms=10000 claim_period_ms=2000 renewed_ms_ago=20?? * grant=unclaimed *");
}

/* A claim near the end of the claim period either fails or gets the whole TTL. */
static void test_expiry_log__claimed_grant_lasts_for_its_ttl(void **unused) {
	for (raft_usec delay_ms = 1900; delay_ms <= 2100; delay_ms += 20) {
		start(unused);
		grant_key_unclaimed();
		assert_int_equal(send_for_key(1, COMMAND__LEASE__ACTION__DECLARE), LOCKD_OK);
		cluster_advance(&cluster, delay_ms * CLUSTER_MS);
		assert_int_equal(send_for_key(2, COMMAND__LEASE__ACTION__ACQUIRE),
				 delay_ms < LIMIT_LEASE_CLAIM_MS ? LOCKD_OK : LOCKD_STALE);
		wait_s(11);
		expect_lines(delay_ms < LIMIT_LEASE_CLAIM_MS, "* ttl_ms=10102 renewed_ms_ago=101?? *");
		halt(unused);
	}
}

static bool is_shown_as_closed(const char *name) {
	Client__Show show = CLIENT__SHOW__INIT;

	show.name = cluster_bytes(name);
	assert_int_equal(send_request(1, &(Client__Request){.body_case = CLIENT__REQUEST__BODY_SHOW, .show = &show}),
			 LOCKD_OK);
	return reply->locks[0]->holder->connection_closed;
}

static void test_expiry_log__show_reports_a_closed_connection_until_the_next_renewal(void **unused) {
	const struct test_session session = hold(0);

	(void)unused;
	assert_false(is_shown_as_closed(name_in(1, 0)));
	cluster_post(&cluster, leader_of(1), &(struct node_event){.kind = NODE_CLIENT_GONE, .connection = HOLDER});
	assert_true(is_shown_as_closed(name_in(1, 0)));
	cluster_hello(&cluster, leader_of(1), HOLDER + 1);
	cluster_send_keep_alive(&cluster, leader_of(1), HOLDER + 1, 1, session.id);
	cluster_settle(&cluster);
	assert_false(is_shown_as_closed(name_in(1, 0)));
	cluster_restart(&cluster, leader_of(1));
	assert_false(is_shown_as_closed(name_in(1, 0)));
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_expiry_log__counts_the_opening_as_a_renewal, start, halt),
		cmocka_unit_test_setup_teardown(test_expiry_log__ignores_a_session_without_locks, start, halt),
		cmocka_unit_test_setup_teardown(test_expiry_log__reports_a_silent_connection_once, start, halt),
		cmocka_unit_test_setup_teardown(test_expiry_log__reports_a_closed_connection, start, halt),
		cmocka_unit_test_setup_teardown(test_expiry_log__does_not_count_a_blocked_renewal, start, halt),
		cmocka_unit_test_setup_teardown(test_expiry_log__reports_a_pause_of_the_node, start, halt),
		cmocka_unit_test_setup_teardown(test_expiry_log__new_leader_knows_no_renewal, start, halt),
		cmocka_unit_test_setup_teardown(test_expiry_log__new_group_knows_no_renewal, start, halt),
		cmocka_unit_test_setup_teardown(test_expiry_log__reports_max_hold, start, halt),
		cmocka_unit_test_setup_teardown(test_expiry_log__reports_a_handover_without_successor, start, halt),
		cmocka_unit_test_setup_teardown(test_expiry_log__escapes_texts, start, halt),
		cmocka_unit_test_setup_teardown(test_expiry_log__redis_keys_hide_no_other_lease, start, halt),
		cmocka_unit_test_setup_teardown(test_expiry_log__reports_the_claim_period_of_an_unclaimed_grant, start,
						halt),
		cmocka_unit_test_setup_teardown(
			test_expiry_log__show_reports_a_closed_connection_until_the_next_renewal, start, halt),
		cmocka_unit_test(test_expiry_log__claimed_grant_lasts_for_its_ttl),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
