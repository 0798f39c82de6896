/* SPDX-License-Identifier: Apache-2.0 */
/* Tests which rejections of the client's certificate end a wait. test_tls.c covers wrong clocks. */
#include "tests/unit/client/harness/virtual_cluster.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>
#include <lockd/run.h>

enum { WAIT_MS = 60000, PROMPT_MS = 10000 };

static int never_runs(void *user, struct lockd_hold *hold) {
	(void)user, (void)hold;
	return -1;
}

/* `nodes` has a letter for each node: Up, Down, Silent, Rejects the certificate, reVoked it, or is not Trusted. */
static void set_nodes(const char *nodes) {
	for (int id = 1; id <= VIRTUAL_NODES; id++) {
		const char c = nodes[id - 1];

		virtual_cluster.states[id] = c == 'D' ? VIRTUAL_STOPPED : c == 'S' ? VIRTUAL_VANISHED : VIRTUAL_UP;
		virtual_cluster.tls_failures[id] = c == 'R'   ? LOCKD__FAILURE_REJECTED
						   : c == 'V' ? LOCKD__FAILURE_REVOKED
						   : c == 'T' ? LOCKD__FAILURE_TLS_SETTINGS
							      : LOCKD__FAILURE_OTHER;
	}
}

/* Checks whether a wait ends promptly or lasts until its deadline, and that its error has the cause in both cases. */
static void expect_wait(struct lockd_client *client, const char *nodes, bool is_final) {
	const int64_t start_us = lockd__clock_us();
	int64_t waited_ms;
	char error[512];

	set_nodes(nodes);
	virtual_cut(client);
	assert_int_equal(lockd_run(client, "lock", WAIT_MS, NULL, never_runs, NULL), LOCKD_UNREACHABLE);
	waited_ms = (lockd__clock_us() - start_us) / 1000;
	if (is_final ? waited_ms > PROMPT_MS : waited_ms < WAIT_MS)
		fail_msg("%s: the wait ends after %d ms", nodes, (int)waited_ms);
	assert_int_equal(lockd_is_rejected(client), is_final);
	lockd_last_error(client, error, sizeof error);
	assert_non_null(strstr(error, "TLS failed"));
	lockd_close(client);
}

static struct lockd_client *connected(struct lockd_client *client) {
	virtual_run(client, 1000);
	return client;
}

static void test_rejection__one_node_ends_a_wait_only_with_a_revocation(void **unused) {
	static const char *const temporary[] = {"RDD", "DDR", "RSS", "DRS"};
	static const char *const final[] = {"RRR", "RRD", "SRR", "RTD", "VVD", "DDV", "VSS"};

	(void)unused;
	for (size_t i = 0; i < sizeof temporary / sizeof *temporary; i++) {
		expect_wait(virtual_begin_all(0), temporary[i], false);
		expect_wait(connected(virtual_begin_direct(0)), temporary[i], false);
	}
	for (size_t i = 0; i < sizeof final / sizeof *final; i++) {
		expect_wait(virtual_begin_all(0), final[i], true);
		expect_wait(connected(virtual_begin_direct(0)), final[i], true);
	}
}

static void test_rejection__the_only_address_decides(void **unused) {
	(void)unused;
	expect_wait(virtual_begin_direct(0), "RUU", true);
	expect_wait(connected(virtual_begin(0)), "RRR", true);
}

static void test_rejection__a_connected_node_overrules_the_others(void **unused) {
	struct lockd_client *client = virtual_begin_all(0);

	(void)unused;
	set_nodes("UVR");
	assert_false(lockd_is_rejected(connected(client)));
	lockd_close(client);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_rejection__one_node_ends_a_wait_only_with_a_revocation),
		cmocka_unit_test(test_rejection__the_only_address_decides),
		cmocka_unit_test(test_rejection__a_connected_node_overrules_the_others),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
