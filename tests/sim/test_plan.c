/* SPDX-License-Identifier: Apache-2.0 */
/* The generator combines all features and faults, and an override changes only what it names. */
#include "tests/sim/plan.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { SEEDS = 30000 };

static bool is(const struct plan_switch *s, const char *name) {
	return strcmp(s->name, name) == 0;
}

/* P18 promises nothing if another fault begins during a stop. `a` precedes `b` in the table. */
static bool is_excluded_pair(const struct plan_switch *a, const struct plan_switch *b) {
	/* An older node cannot join a cluster that begins with rules or a token floor. */
	return (is(b, "stop_drills") && a->levels != LEVELS_ALL) ||
	       ((is(a, "first_rule") || is(a, "token_floor")) && is(b, "versions_behind"));
}

/* P17 covers one disturbance at a time, and each of these two can change the leader and the quorum. */
static bool is_excluded_from_covered(const struct plan_switch *s) {
	return is(s, "change_every") || is(s, "transfer_every");
}

static void test_plan__every_pair_occurs(void **unused) {
	static uint8_t levels[SWITCHES_MAX][SWITCHES_MAX];

	(void)unused;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		size_t on[SWITCHES_MAX], n = 0;
		struct plan plan;

		plan_draw(&plan, seed, &(struct plan_overrides){0});
		for (size_t i = 0; switches[i].name; i++)
			if (switches[i].kind != SWITCH_SIZE && plan_get(&plan, &switches[i]))
				on[n++] = i;
		for (size_t a = 0; a < n; a++)
			for (size_t b = a + 1; b < n; b++)
				levels[on[a]][on[b]] |= (uint8_t)plan.level;
	}
	for (const struct plan_switch *a = switches; a->name; a++) {
		for (const struct plan_switch *b = a + 1; b->name && a->kind != SWITCH_SIZE; b++) {
			uint8_t seen = levels[a - switches][b - switches];

			if ((seen == 0) != is_excluded_pair(a, b))
				fail_msg("%s %s meets %s", a->name, seen ? "unexpectedly" : "never", b->name);
			if (a->kind == SWITCH_FEATURE && b->kind == SWITCH_TIMED_FAULT && (b->levels & LEVEL_COVERED) &&
			    !(seen & LEVEL_COVERED) && !is_excluded_from_covered(a))
				fail_msg("%s never meets %s while P17 is checked", a->name, b->name);
		}
	}
}

static void test_plan__an_override_leaves_the_other_switches(void **unused) {
	struct plan_overrides overrides = {0};

	(void)unused;
	assert_null(plan_override(&overrides, "crash_every", "0"));
	assert_null(plan_override(&overrides, "readers", "2"));
	for (uint64_t seed = 1; seed <= 100; seed++) {
		struct plan drawn, changed;

		plan_draw(&drawn, seed, &(struct plan_overrides){0});
		plan_draw(&changed, seed, &overrides);
		drawn.crash_every = 0;
		drawn.readers = 2;
		for (const struct plan_switch *s = switches; s->name; s++)
			assert_int_equal(plan_get(&changed, s), plan_get(&drawn, s));
	}
}

static void test_plan__an_override_gets_what_it_needs(void **unused) {
	struct plan_overrides overrides = {0};

	(void)unused;
	assert_null(plan_override(&overrides, "outage", NULL));
	for (uint64_t seed = 1; seed <= 100; seed++) {
		struct plan plan;

		plan_draw(&plan, seed, &overrides);
		assert_true(plan.outage && plan.moves && plan.groups > 1 && plan.level == LEVEL_UNRESTRICTED);
	}
	assert_non_null(plan_override(&overrides, "unknown", NULL));
	assert_non_null(plan_override(&overrides, "locks", "0"));
	assert_non_null(plan_override(&overrides, "locks", "11"));
	assert_non_null(plan_override(&overrides, "locks", "2x"));
	assert_non_null(plan_override(&overrides, "calm", NULL));

	overrides = (struct plan_overrides){0};
	assert_null(plan_override(&overrides, "groups", "0"));
	assert_non_null(plan_override(&overrides, "move_every", NULL));

	overrides = (struct plan_overrides){0};
	assert_null(plan_override(&overrides, "sites", NULL));
	assert_null(plan_override(&overrides, "slow_leader", NULL));
	assert_non_null(plan_override(&overrides, "covered", NULL));
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_plan__every_pair_occurs),
		cmocka_unit_test(test_plan__an_override_leaves_the_other_switches),
		cmocka_unit_test(test_plan__an_override_gets_what_it_needs),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
