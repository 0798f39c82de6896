/* SPDX-License-Identifier: Apache-2.0 */
/* A long list shows cached rows, and a short one reads each lock again. Both must have the same values. The test fills
 * every byte of a lock, so it also covers the members that are added later. */
#include "common/views/lock_json.h"
#include "gateways/http/cache/lock_snapshot.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <lockd/groups.h>
#include <stdlib.h>

static struct lockd_person holder;
static const struct lockd_person *const holders[] = {&holder};
static struct lockd_view view;

typeof(lockd_look_next) fake_look_next __asm__("__wrap_lockd_look_next");
typeof(lockd_views_free) fake_views_free __asm__("__wrap_lockd_views_free");

enum lockd_status fake_look_next(struct lockd_client *client, struct lockd_cursor *cursor, int timeout_ms,
				 struct lockd_views **ret) {
	static const struct lockd_view *const views[] = {&view};
	static struct lockd_views page = {.n = 1, .views = views};

	(void)client, (void)timeout_ms;
	cursor->done = 1;
	*ret = &page;
	return LOCKD_OK;
}

void fake_views_free(struct lockd_views *views) {
	(void)views;
}

static void fill(void *object, size_t n) {
	for (size_t i = 0; i < n; i++)
		((unsigned char *)object)[i] = (unsigned char)(i % 127 + 1);
}

static void fill_lock(void) {
	fill(&view, sizeof view);
	view.name = "name", view.value = "value", view.n_holders = 1, view.holders = holders, view.waiting = 7;
	fill(&holder, sizeof holder);
	holder.session = "session", holder.owner = "owner", holder.host = "host", holder.label = "label";
	holder.principal = "principal", holder.token = view.token;
	/* A list has no waiters, and not the locks that a holder waits for. */
	view.n_waiters = holder.n_waits_for = 0;
	holder.value = NULL, holder.waited_ms = 0, holder.waited_is_minimum = 0;
}

static void test_lock_snapshot__row_has_every_value_of_the_lock(void **state) {
	struct lock_page page = {.limit = 1, .snapshots = malloc(sizeof(struct lock_snapshot *)), .n_snapshots = 1};

	(void)state;
	fill_lock();
	assert_int_equal(lock_snapshot_read(NULL, NULL, "", NULL, page.snapshots), LOCKD_OK);
	assert_int_equal(lock_page_fill(&page), LOCKD_OK);
	assert_int_equal(page.n_rows, 1);
	for (int is_shared = 0; is_shared < 2; is_shared++) { /* a shared lock shows no permits */
		struct lockd_view read = view, cached = page.rows[0].view;
		json_t *expected, *actual, *value;
		const char *key;

		read.shared *= is_shared;
		cached.shared *= is_shared;
		expected = lock_json_view(&read, UNKNOWN_LEASE_ZERO);
		actual = lock_json_view(&cached, UNKNOWN_LEASE_ZERO);
		assert_true(json_object_size(expected) > 0);
		json_object_foreach(expected, key, value) {
			if (!json_equal(value, json_object_get(actual, key)))
				fail_msg("%s differs; add the member to RECORD_MEMBERS in lock_snapshot.c", key);
		}
		json_decref(expected);
		json_decref(actual);
	}
	lock_page_clear(&page);
}

int main(void) {
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_lock_snapshot__row_has_every_value_of_the_lock)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
