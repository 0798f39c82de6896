/* SPDX-License-Identifier: Apache-2.0 */
/* Which member a tunnel gets if it asks for none. */
#include "common/system/clock.h"
#include "gateways/http/cache/member_table.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { N_MEMBERS = 3, LEADER = 2 };

static unsigned n_poller_queries;
static time_t now_s = 1000;

bool fake_reaches_cluster(void) __asm__("__wrap_node_poller_reaches_cluster");
int fake_clock_gettime(clockid_t clock, struct timespec *ret) __asm__("__wrap_clock_gettime");

bool fake_reaches_cluster(void) {
	n_poller_queries++;
	return true;
}

__attribute__((visibility("default"))) int fake_clock_gettime(clockid_t clock, struct timespec *ret) {
	(void)clock;
	*ret = (struct timespec){.tv_sec = now_s};
	return 0;
}

static void poll_succeeds(void) {
	static struct lockd_peer_info peers[N_MEMBERS] = {{.node = 1, .client_address = "127.0.0.1:1"},
							  {.node = 2, .client_address = "127.0.0.1:2"},
							  {.node = 3, .client_address = "127.0.0.1:3"}};

	member_table_update(&(struct lockd_node_info){.leader = LEADER, .peers = peers, .n_peers = N_MEMBERS});
}

static uint32_t choice(void) {
	struct member member;

	assert_true(member_table_find(0, &member));
	return member.node;
}

/* Lets the failures of the previous test expire. */
static int set_up(void **) {
	now_s += 60;
	poll_succeeds();
	assert_int_equal(choice(), LEADER);
	return 0;
}

static void test_member_table__avoids_a_slow_leader_while_others_answer(void **) {
	member_table_note(LEADER, false);
	for (int i = 0; i < 5; i++) {
		now_s++;
		poll_succeeds();
		member_table_note(1, true);
		assert_int_not_equal(choice(), LEADER);
	}
}

static void test_member_table__prefers_the_leader_after_an_outage(void **) {
	for (uint32_t node = 1; node <= N_MEMBERS; node++)
		member_table_note(node, false);
	for (int i = 0; i < 3; i++) {
		now_s++;
		member_table_note(LEADER, false);
	}
	assert_int_equal(choice(), LEADER);
	poll_succeeds();
	assert_int_equal(choice(), LEADER);
}

/* At the idle rate, one silent member would put the polls more than MEMBER_CUT_OFF_MS apart. */
static void test_member_table__counts_an_update_as_input_and_keeps_the_poller_fast(void **) {
	n_poller_queries = 0;
	now_s++;
	poll_succeeds();
	assert_int_equal(member_table_heard_ms, clock_ms());
	assert_int_equal(n_poller_queries, 1);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_member_table__avoids_a_slow_leader_while_others_answer, set_up),
		cmocka_unit_test_setup(test_member_table__prefers_the_leader_after_an_outage, set_up),
		cmocka_unit_test_setup(test_member_table__counts_an_update_as_input_and_keeps_the_poller_fast, set_up),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
