/* SPDX-License-Identifier: Apache-2.0 */
/* Tests `lockctl top` without a terminal: the order of the locks, and the escaping of user-supplied text. */
#include "cli/top/display_text.h"
#include "cli/top/ranking.h"

#include <locale.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static const struct lockd_person alice = {.owner = "alice", .host = "a", .lease_ms = 9000},
				 bob = {.owner = "bob", .host = "b", .lease_ms = 2000};
static const struct lockd_person *const of_alice[] = {&alice}, *const of_bob[] = {&bob};

static void look(struct ranking *ranking, const struct lockd_view *const *views, size_t n) {
	const struct lockd_views all = {.n = n, .views = views};
	struct lock_list polled = {0};

	assert_true(lock_list_append(&polled, &all));
	assert_true(ranking_update(ranking, &polled));
}

static void expect_order(struct ranking *ranking, enum ranking_order order, const char *search, const char *wanted) {
	char names[64] = "";
	size_t used = 0;

	ranking_arrange(ranking, order, search);
	for (size_t i = 0; i < ranking->n_shown; i++)
		used += (size_t)snprintf(names + used, sizeof names - used, "%s%s", i > 0 ? " " : "",
					 ranking->locks.rows[ranking->shown[i]].name);
	assert_string_equal(names, wanted);
}

static void test_top__shows_the_hottest_locks_first(void **state) {
	const struct lockd_view a = {.name = "a", .token = 1, .held_ms = 50, .n_holders = 1, .holders = of_alice},
				b = {.name = "b", .token = 2, .held_ms = 90, .n_holders = 1, .holders = of_bob},
				c = {.name = "c",
				     .token = 3,
				     .waiting = 2,
				     .held_ms = 10,
				     .n_holders = 1,
				     .holders = of_alice},
				b_again = {.name = "b", .token = 4, .n_holders = 1, .holders = of_bob};
	const struct lockd_view *const first[] = {&a, &b, &c}, *const second[] = {&a, &b_again, &c},
				       *const third[] = {&a, &c};
	struct ranking ranking = {0};

	(void)state;
	look(&ranking, first, 3);
	expect_order(&ranking, BY_HEAT, "", "c a b");
	expect_order(&ranking, BY_HELD, "", "b a c");
	expect_order(&ranking, BY_LEASE, "", "b a c");
	expect_order(&ranking, BY_NAME, "", "a b c");
	expect_order(&ranking, BY_NAME, "ALI", "a c");
	look(&ranking, second, 3); /* b has a new holder */
	expect_order(&ranking, BY_HEAT, "", "c b a");
	look(&ranking, third, 2); /* b is free, but stays listed for a while */
	expect_order(&ranking, BY_HEAT, "", "c b a");
	assert_null(ranking.locks.rows[1].summary);
	for (int i = 0; i < 20; i++)
		look(&ranking, third, 2);
	expect_order(&ranking, BY_HEAT, "", "c a");
	ranking_free(&ranking);
}

/* The list's memory depends on this sharing, and on rows that do not refer to the library's pages. */
static void test_top__locks_of_one_holder_share_a_summary(void **state) {
	enum { LOCKS = 50000 }; /* the names fill several blocks */
	struct lock_list list = {0};
	char name[32];

	(void)state;
	for (int i = 0; i < LOCKS; i++) {
		const struct lockd_view view = {.name = name, .n_holders = 1, .holders = i % 2 ? of_bob : of_alice};
		const struct lockd_view *const views[] = {&view};

		(void)snprintf(name, sizeof name, "orders/%08d", i);
		assert_true(lock_list_append(&list, &(struct lockd_views){.n = 1, .views = views}));
	}
	assert_int_equal(list.n, LOCKS);
	assert_string_equal(list.rows[0].summary->owner, "alice");
	assert_string_equal(list.rows[1].summary->owner, "bob");
	for (int i = 0; i < LOCKS; i++) {
		(void)snprintf(name, sizeof name, "orders/%08d", i);
		assert_string_equal(list.rows[i].name, name);
		assert_ptr_equal(list.rows[i].summary, list.rows[i % 2].summary);
	}
	lock_list_deinit(&list);
}

static void expect_cells(const char *text, size_t width, const wchar_t *wanted, size_t used) {
	wchar_t cells[2 * CELLS_MAX + 1];

	assert_int_equal(cells_of(text, width, cells), used);
	assert_int_equal(wcscmp(cells, wanted), 0);
}

static void test_top__users_text_stays_text(void **state) {
	const char leftwards[] = {(char)0xe2, (char)0x80, (char)0xae, 0}; /* U+202E, right-to-left override */

	(void)state;
	assert_non_null(setlocale(LC_ALL, "C.UTF-8"));
	expect_cells("plain", 10, L"plain", 5);
	expect_cells("plain", 5, L"plain", 5);
	expect_cells("plain", 4, L"pla…", 4);
	expect_cells("plain", 0, L"", 0);
	expect_cells("東京", 4, L"東京", 4); /* two cells each */
	expect_cells("東京都", 4, L"東…", 3);
	expect_cells("e\xcc\x81t\xc3\xa9", 3, L"e\u0301té", 3);
	expect_cells("\x1b[2J", 10, L"\\x1b[2J", 7);
	expect_cells("a\xff", 10, L"a\\xff", 5);
	expect_cells(leftwards, 12, L"\\xe2\\x80\\xae", 12);
	expect_cells("a\x1b", 4, L"a…", 2);
	assert_non_null(setlocale(LC_ALL, "C"));
	expect_cells("\xc3\xa9", 8, L"\\xc3\\xa9", 8);
	expect_cells("plain", 4, L"pla~", 4);
}

static void test_top__keeps_the_end_of_a_long_name(void **state) {
	wchar_t cells[2 * CELLS_MAX + 1];

	(void)state;
	assert_non_null(setlocale(LC_ALL, "C.UTF-8"));
	assert_int_equal(cells_of_name("jobs/import/eu-1", 16, cells), 16);
	assert_int_equal(wcscmp(cells, L"jobs/import/eu-1"), 0);
	assert_int_equal(cells_of_name("jobs/import/eu-1", 10, cells), 10);
	assert_int_equal(wcscmp(cells, L"jobs…/eu-1"), 0);
	assert_int_equal(cells_of_name("jobs/import/東京都", 10, cells), 10);
	assert_int_equal(wcscmp(cells, L"jobs/…京都"), 0);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_top__shows_the_hottest_locks_first),
		cmocka_unit_test(test_top__locks_of_one_holder_share_a_summary),
		cmocka_unit_test(test_top__keeps_the_end_of_a_long_name),
		cmocka_unit_test(test_top__users_text_stays_text),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
