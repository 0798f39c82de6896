/* SPDX-License-Identifier: Apache-2.0 */
/* Which waiting requests the client sends while a group has no leader. */
#include "tests/unit/client/harness/virtual_cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <lockd/lease.h>
#include <lockd/watch.h>

enum { TOKEN = 1, RELEASES = 10, RELEASE_MS = 60000, READ_MS = 500 };

static void count_success(void *user, enum lockd_status status, const struct lockd_lease *lease) {
	(void)lease;
	*(unsigned *)user += status == LOCKD_OK;
}

static void test_request_order__a_stale_read_passes_requests_that_wait_for_a_leader(void **unused) {
	const struct lockd_read stale = {.level = LOCKD_READ_STALE};
	struct lockd_client *client = virtual_begin_direct(0);
	struct lockd_lock_list *list;
	unsigned released = 0;

	(void)unused;
	virtual_cluster.leaders[0] = 0;
	for (int i = 0; i < RELEASES; i++)
		assert_int_equal(
			lockd_lease_release_async(client, "lock", TOKEN, 0, RELEASE_MS, count_success, &released),
			LOCKD_OK);
	virtual_run(client, 100);
	assert_int_equal(lockd_list(client, "", &stale, READ_MS, &list), LOCKD_OK);
	lockd_lock_list_free(list);
	assert_int_equal(released, 0);

	virtual_cluster.leaders[0] = 1;
	virtual_run(client, 5000);
	assert_int_equal(released, RELEASES);
	lockd_close(client);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_request_order__a_stale_read_passes_requests_that_wait_for_a_leader),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
