/* SPDX-License-Identifier: Apache-2.0 */
/* The cause that a session reports after each kind of fault, also when the fault is over. */
#include "tests/unit/client/harness/virtual_cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <fnmatch.h>
#include <string.h>

enum { TTL_MS = 12000, LATE_MS = 7000 };

static struct lockd_client *client;
static struct lockd_session *session;

static void expect(const char *pattern) {
	char text[512];

	lockd_session_last_error(session, text, sizeof text);
	if (fnmatch(pattern, text, 0) != 0)
		fail_msg("'%s' does not match '%s'", text, pattern);
}

static void run_with(enum virtual_state state, int ms) {
	for (size_t node = 1; node <= VIRTUAL_NODES; node++)
		virtual_cluster.states[node] = state;
	virtual_run(client, ms);
}

static int start(void **unused) {
	(void)unused;
	client = virtual_begin_direct(0);
	assert_int_equal(lockd_session_open(client, &(struct lockd_session_options){.ttl_ms = TTL_MS}, 5000, &session),
			 LOCKD_OK);
	virtual_run(client, TTL_MS + 500);
	expect("");
	return 0;
}

static int halt(void **unused) {
	(void)unused;
	lockd_close(client);
	return 0;
}

static void test_loss__no_quorum_despite_short_and_earlier_pauses(void **unused) {
	(void)unused;
	virtual_pause(LATE_MS);
	run_with(VIRTUAL_UP, TTL_MS);
	run_with(VIRTUAL_ISOLATED, 3000);
	virtual_pause(1000);
	run_with(VIRTUAL_ISOLATED, TTL_MS);
	expect("no quorum*no leader");
	run_with(VIRTUAL_UP, TTL_MS);
	expect("no quorum confirmed the renewal");
}

static void test_loss__dropped_packets_are_no_connection(void **unused) {
	(void)unused;
	run_with(VIRTUAL_VANISHED, 3000);
	expect("no connection*");
	for (int ms = 0; ms < 3000; ms += 100) {
		char text[512];

		virtual_run(client, 100);
		lockd_session_last_error(session, text, sizeof text);
		assert_null(strstr(text, "to the leader"));
	}
	run_with(VIRTUAL_VANISHED, TTL_MS);
	expect("no connection*node1:7600*");
}

static void test_loss__late_renewal_keeps_the_cause(void **unused) {
	(void)unused;
	run_with(VIRTUAL_STOPPED, LATE_MS);
	run_with(VIRTUAL_UP, TTL_MS);
	expect("no connection to any node");
	run_with(VIRTUAL_ISOLATED, LATE_MS);
	run_with(VIRTUAL_UP, TTL_MS);
	expect("no quorum confirmed the renewal");
	assert_int_equal(lockd_session_get_state(session), LOCKD_SAFE);
}

static void test_loss__broken_link_does_not_blame_the_cluster(void **unused) {
	char text[512];

	(void)unused;
	virtual_cluster.unreachable[1] = true;
	virtual_cluster.refuses_to_proxy[2] = true;
	virtual_cluster.unreachable[3] = true;
	virtual_run(client, 2700);
	expect("no connection to the leader; *");
	virtual_run(client, LATE_MS - 2700);
	expect("no connection to the leader: node 1 does not answer this client; node1:7600: *");
	lockd_last_error(client, text, sizeof text);
	assert_non_null(strstr(text, "no connection to the leader"));
	assert_null(strstr(text, "no leader"));
	assert_null(strstr(text, "no quorum"));

	virtual_cluster.unreachable[1] = virtual_cluster.unreachable[3] = false;
	virtual_run(client, TTL_MS);
	expect("no connection to the leader");
}

static void test_loss__a_crash_that_costs_the_quorum_is_no_broken_link(void **unused) {
	(void)unused;
	virtual_cluster.states[1] = virtual_cluster.states[2] = VIRTUAL_STOPPED;
	virtual_run(client, 200);
	virtual_cluster.states[3] = VIRTUAL_ISOLATED;
	virtual_run(client, LATE_MS);
	expect("no quorum*no leader");
}

static void test_loss__paused_process_does_not_blame_the_cluster(void **unused) {
	(void)unused;
	virtual_pause(20000);
	expect("this process did not run for 19.? s");
	virtual_cluster.renewal = LOCKD_SESSION_EXPIRED;
	run_with(VIRTUAL_STOPPED, TTL_MS);
	expect("this process did not run for 19.? s");
}

static void test_loss__pause_during_an_outage_reports_both(void **unused) {
	(void)unused;
	run_with(VIRTUAL_STOPPED, LATE_MS);
	virtual_pause(20000);
	expect("this process did not run for * s; no connection*");
}

static void test_loss__ended_session(void **unused) {
	(void)unused;
	virtual_cluster.renewal = LOCKD_SESSION_EXPIRED;
	virtual_run(client, TTL_MS);
	expect("the cluster ended the grant early: the session was ended");
}

static void test_loss__blocked_renewal(void **unused) {
	(void)unused;
	virtual_cluster.renewal = LOCKD_RECALLED;
	virtual_run(client, TTL_MS);
	expect("the cluster ended the grant early: it blocked renewal*");
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_loss__no_quorum_despite_short_and_earlier_pauses, start, halt),
		cmocka_unit_test_setup_teardown(test_loss__dropped_packets_are_no_connection, start, halt),
		cmocka_unit_test_setup_teardown(test_loss__late_renewal_keeps_the_cause, start, halt),
		cmocka_unit_test_setup_teardown(test_loss__broken_link_does_not_blame_the_cluster, start, halt),
		cmocka_unit_test_setup_teardown(test_loss__a_crash_that_costs_the_quorum_is_no_broken_link, start,
						halt),
		cmocka_unit_test_setup_teardown(test_loss__paused_process_does_not_blame_the_cluster, start, halt),
		cmocka_unit_test_setup_teardown(test_loss__pause_during_an_outage_reports_both, start, halt),
		cmocka_unit_test_setup_teardown(test_loss__ended_session, start, halt),
		cmocka_unit_test_setup_teardown(test_loss__blocked_renewal, start, halt),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
