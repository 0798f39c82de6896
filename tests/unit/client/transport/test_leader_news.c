/* SPDX-License-Identifier: Apache-2.0 */
/* Which leader the client follows when the news of the nodes arrives out of order. */
#include "tests/unit/client/harness/virtual_cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <lockd/groups.h>
#include <lockd/lease.h>

enum { TOKEN = 1, TERM = 7, TIMEOUT_MS = 5000 };

static struct lockd_client *client;

/* Sends a request to each group, and counts those that reached a follower first. */
static unsigned count_redirects(void) {
	virtual_cluster.redirects = 0;
	for (uint32_t group = 1; group <= virtual_cluster.n_groups; group++) {
		char name[] = "a";

		while (lockd_group_of(client, name) != group)
			name[0]++;
		assert_int_equal(lockd_lease_release(client, name, TOKEN, 0, TIMEOUT_MS), LOCKD_OK);
	}
	return virtual_cluster.redirects;
}

static void elect(uint32_t leader, uint64_t term) {
	virtual_cluster.leaders[0] = virtual_cluster.leaders[1] = leader;
	virtual_cluster.term = term;
}

/* Node 1 leads both groups in TERM. */
static int start(void **unused) {
	(void)unused;
	client = virtual_begin(0);
	virtual_cluster.direct = true;
	virtual_cluster.n_groups = 2;
	elect(1, TERM);
	assert_int_equal(lockd_lease_release(client, "lock", TOKEN, 0, TIMEOUT_MS), LOCKD_OK);
	virtual_run(client, 1000);
	return 0;
}

static int halt(void **unused) {
	(void)unused;
	lockd_close(client);
	return 0;
}

static void test_leader_news__of_an_earlier_term_is_ignored(void **unused) {
	(void)unused;
	elect(2, TERM + 1);
	virtual_send_news(2, 2, TERM + 1);
	virtual_send_news(3, 1, TERM);
	assert_int_equal(count_redirects(), 0);
}

/* A restore from a backup can lower the term. */
static void test_leader_news__of_an_earlier_term_is_followed_without_a_leader(void **unused) {
	(void)unused;
	virtual_send_news(1, 0, TERM);
	virtual_send_news(3, 3, 1);
	elect(2, 2);
	virtual_send_news(2, 2, 2);
	assert_int_equal(count_redirects(), 0);
	elect(1, 3);
	virtual_send_news(3, 1, 3);
	assert_int_equal(count_redirects(), 0);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_leader_news__of_an_earlier_term_is_ignored, start, halt),
		cmocka_unit_test_setup_teardown(test_leader_news__of_an_earlier_term_is_followed_without_a_leader,
						start, halt),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
