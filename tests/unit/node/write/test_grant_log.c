/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/node/harness/two_group_cluster.h"

#include "lockd/state/locks/grant_record.h"

#include <stdio.h>

enum { TTL_MS = 4000, LONG_TTL_MS = 600000 };

static const Record__Rule plain = {.rights = STATE_MAY_ALL}, logged = {.rights = STATE_MAY_ALL | STATE_LOGGED};

static int start(void **) {
	two_groups_begin();
	assert_int_equal(set_rule(1, "", logged), LOCKD_OK);
	cluster_advance(&cluster, SECOND);
	return 0;
}

static int halt(void **) {
	two_groups_end();
	return 0;
}

static struct test_session hold(const char *first, const char *second, uint32_t ttl_ms) {
	struct test_session session;

	assert_int_equal(open_session(group_of(first), ttl_ms, 0, &session), LOCKD_OK);
	assert_int_equal(acquire(&session, first, second, (Command__Take){}), LOCKD_OK);
	return session;
}

static void test_grant_log__is_refused_before_version_15(void **) {
	two_groups_begin_at(STATE_MACHINE_VERSION_CLOSED - 1);
	assert_int_equal(set_rule(1, "", logged), LOCKD_TOO_OLD);
	two_groups_end();
}

static void test_grant_log__covers_longer_prefixes_and_no_other_name(void **) {
	struct test_session session;

	assert_int_equal(set_rule(1, name_in(1, 0), plain), LOCKD_OK);
	session = hold(name_in(1, 0), nullptr, LONG_TTL_MS);
	assert_int_equal(set_rule(1, name_in(1, 0), logged), LOCKD_OK);
	assert_int_equal(set_rule(1, "", plain), LOCKD_OK);
	(void)hold(name_in(1, 1), nullptr, LONG_TTL_MS);
	assert_int_equal(release(&session, 1, 0), LOCKD_OK);
	expect_lines(1, "event=grant lock=* token=* session=* number=1 revision=* age_ms=0");
	expect_lines(1, "event=grant-end lock=* cause=released released=yes session=* number=2 *");
	expect_lines(2, "event=grant*");
}

static void test_grant_log__tells_a_revoked_holder_from_a_crashed_one(void **) {
	(void)hold(name_in(1, 0), name_in(1, 1), TTL_MS);
	(void)hold(name_in(2, 0), nullptr, TTL_MS);
	assert_int_equal(admin_operation(1, COMMAND__ORDER__KIND__SEIZE, name_in(1, 0), 0), LOCKD_OK);
	cluster_advance(&cluster, 6 * SECOND);
	expect_lines(1, "event=grant-end * cause=revoked released=no *");
	expect_lines(1, "event=grant-end * cause=renewal-blocked released=no *");
	expect_lines(1, "event=grant-end * cause=expired released=no *");
}

static void test_grant_log__names_the_max_hold_and_an_ended_session(void **) {
	const struct test_session ended = hold(name_in(1, 0), nullptr, TTL_MS);

	assert_int_equal(set_rule(1, name_in(1, 1), (Record__Rule){.rights = STATE_MAY_ALL, .hold_ms = 500}), LOCKD_OK);
	(void)hold(name_in(1, 1), nullptr, TTL_MS);
	assert_int_equal(admin_operation(1, COMMAND__ORDER__KIND__EVICT, "", ended.id), LOCKD_OK);
	cluster_advance(&cluster, 6 * SECOND);
	expect_lines(1, "event=grant-end * cause=session-ended released=no *");
	expect_lines(1, "event=grant-end * cause=max-hold released=no *");
}

static void test_grant_log__another_group_logs_the_end_after_a_move(void **) {
	(void)hold(name_in(1, 0), nullptr, TTL_MS);
	move(name_in(1, 0));
	cluster_advance(&cluster, 10 * SECOND);
	expect_lines(1, "event=grant * number=1 *");
	expect_lines(1, "event=grant-end * cause=expired * number=1 *");
	expect_lines(2, "event=grant*");
}

static void test_grant_log__new_leader_repeats_only_what_was_not_written(void **) {
	const uint32_t leader = leader_of(1);

	(void)hold(name_in(1, 0), nullptr, LONG_TTL_MS);
	cluster_advance(&cluster, SECOND);
	cluster_node(&cluster, leader)->hold_log = true;
	(void)hold(name_in(1, 1), nullptr, LONG_TTL_MS);
	cluster_advance(&cluster, 3 * SECOND);
	cluster_stop(&cluster, leader);
	cluster_advance(&cluster, 5 * SECOND);
	expect_lines(1, "event=grant * number=2 revision=* min_age_ms=[34]??? repeated=yes");
	expect_lines(1, "*repeated=*");
	expect_lines(0, "event=grant-gap*");
}

static void test_grant_log__reports_what_a_blocked_log_has_missed(void **) {
	enum { NAMES = 16 };
	const uint32_t group = group_of("{a}");
	struct cluster_node *leader = cluster_node(&cluster, leader_of(group));
	Command__Part parts[NAMES], *list[NAMES];
	Command__Take take = COMMAND__TAKE__INIT;
	Client__Request request = {.body_case = CLIENT__REQUEST__BODY_TAKE, .take = &take};
	struct test_session session;
	char names[NAMES][8];

	for (int i = 0; i < NAMES; i++) {
		(void)snprintf(names[i], sizeof names[i], "{a}%c", 'a' + i);
		command__part__init(list[i] = &parts[i]);
		parts[i].name = cluster_bytes(names[i]);
	}
	take.parts = list;
	take.n_parts = NAMES;
	assert_int_equal(open_session(group, LONG_TTL_MS, 0, &session), LOCKD_OK);
	leader->hold_log = true;
	for (int i = 0; i < GRANT_RECORDS_MAX / (2 * NAMES) + 1; i++) {
		assert_int_equal(send_in_session(&session, &request), LOCKD_OK);
		assert_int_equal(release(&session, session.sequence, 0), LOCKD_OK);
	}
	expect_lines(NAMES, "event=grant*");
	leader->hold_log = false;
	cluster_advance(&cluster, SECOND);
	expect_lines(1, "event=grant-gap first=17 last=32 cause=overflow");
	expect_lines(1, "event=grant * number=33 *");
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_grant_log__is_refused_before_version_15),
		cmocka_unit_test_setup_teardown(test_grant_log__covers_longer_prefixes_and_no_other_name, start, halt),
		cmocka_unit_test_setup_teardown(test_grant_log__tells_a_revoked_holder_from_a_crashed_one, start, halt),
		cmocka_unit_test_setup_teardown(test_grant_log__names_the_max_hold_and_an_ended_session, start, halt),
		cmocka_unit_test_setup_teardown(test_grant_log__another_group_logs_the_end_after_a_move, start, halt),
		cmocka_unit_test_setup_teardown(test_grant_log__new_leader_repeats_only_what_was_not_written, start,
						halt),
		cmocka_unit_test_setup_teardown(test_grant_log__reports_what_a_blocked_log_has_missed, start, halt),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
