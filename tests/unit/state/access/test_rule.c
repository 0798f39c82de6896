/* SPDX-License-Identifier: Apache-2.0 */
/* Tests access rules: permissions and limits. */
#include "lockd/state/machine.h"
#include "tests/unit/state/harness/replica.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char ann[] = "user:ann", bob[] = "user:bob";

static struct state_text text(const char *bytes) {
	return (struct state_text){.bytes = (const uint8_t *)bytes, .n = (uint32_t)strlen(bytes)};
}

static int set(struct replica *replica, const char *principal, const char *prefix, const char *meant, uint32_t rights) {
	struct script script;

	script_rule(&script, principal, prefix, meant, rights);
	return replica_request(replica, &script);
}

static int unset(struct replica *replica, const char *principal, const char *prefix, const char *meant) {
	struct script script;

	script_rule(&script, principal, prefix, meant, 0);
	script.body.set_rule.remove = true;
	return replica_request(replica, &script);
}

/* Returns the session, or 0 if it is refused. Stores the status in *ret_status. */
static state_session_id open_as(struct replica *replica, const char *principal, uint8_t id, int *ret_status) {
	uint8_t nonce[16];
	struct script script;

	memset(nonce, id, sizeof nonce);
	script_open(&script, nonce, 10000);
	script_sign(&script, principal);
	*ret_status = replica_request(replica, &script);
	return replica_only(replica, STATE_ANSWERED)->session;
}

static state_session_id open_session(struct replica *replica, const char *principal, uint8_t id) {
	int status;
	state_session_id session = open_as(replica, principal, id, &status);

	assert_int_equal(status, LOCKD_OK);
	return session;
}

/* Ann gets all permissions. All other clients may see and lock. */
static void init_ruled(struct replica *replica) {
	replica_init_latest(replica);
	assert_int_equal(set(replica, ann, "", "anybody", STATE_MAY_ALL), LOCKD_OK);
	assert_int_equal(set(replica, ann, "", ann, STATE_MAY_ALL), LOCKD_OK);
	assert_int_equal(set(replica, ann, "", "anybody", STATE_MAY_SEE | STATE_MAY_LOCK), LOCKD_OK);
}

static void test_rule__without_rules_anybody_may_do_anything(void **test) {
	struct state_access access;
	struct replica replica;

	(void)test;
	replica_init_latest(&replica);
	state_get_access(replica.state, text(""), text("lock"), &access);
	assert_false(access.ruled);
	assert_int_equal(access.rights, STATE_MAY_ALL);
	assert_true(state_may_rule(replica.state, text(""), text("")));
	replica_deinit(&replica);
}

static void test_rule__whoever_changes_rules_can_undo_it(void **test) {
	struct replica replica;

	(void)test;
	replica_init_latest(&replica);
	/* Rejected: a typo in the caller's own name, a first rule without a global administrator, and an anonymous
	 * caller. */
	assert_int_equal(set(&replica, ann, "", "user:anne", STATE_MAY_ALL), LOCKD_LOCKED_OUT);
	assert_int_equal(set(&replica, ann, "", ann, STATE_MAY_LOCK), LOCKD_LOCKED_OUT);
	assert_int_equal(set(&replica, ann, "team/", ann, STATE_MAY_ALL), LOCKD_LOCKED_OUT);
	assert_int_equal(set(&replica, "", "", ann, STATE_MAY_ALL), LOCKD_LOCKED_OUT);
	assert_false(state_has_rules(replica.state));

	assert_int_equal(set(&replica, ann, "", ann, STATE_MAY_ALL), LOCKD_OK);
	assert_int_equal(set(&replica, ann, "", bob, STATE_MAY_ADMINISTER), LOCKD_OK);
	assert_int_equal(set(&replica, ann, "", ann, STATE_MAY_LOCK), LOCKD_LOCKED_OUT);
	assert_int_equal(unset(&replica, ann, "", ann), LOCKD_LOCKED_OUT);
	/* The other administrator may remove Ann's rule. */
	assert_int_equal(unset(&replica, bob, "", ann), LOCKD_OK);
	assert_int_equal(set(&replica, ann, "", ann, STATE_MAY_ALL), LOCKD_DENIED);
	assert_int_equal(set(&replica, bob, "team/", ann, STATE_MAY_LOCK), LOCKD_OK);
	/* The last administrator's rule cannot be removed, even if it is the only rule. */
	assert_int_equal(unset(&replica, bob, "", bob), LOCKD_LOCKED_OUT);
	assert_int_equal(unset(&replica, bob, "team/", ann), LOCKD_OK);
	assert_int_equal(unset(&replica, bob, "team/", ann), LOCKD_NOT_FOUND);
	assert_int_equal(unset(&replica, bob, "", bob), LOCKD_LOCKED_OUT);
	assert_true(state_has_rules(replica.state));
	replica_deinit(&replica);
}

static void test_rule__an_administrator_of_a_prefix_rules_below_it(void **test) {
	struct replica replica;

	(void)test;
	init_ruled(&replica);
	assert_int_equal(set(&replica, ann, "team/", bob, STATE_MAY_ALL), LOCKD_OK);
	assert_int_equal(set(&replica, bob, "team/a/", "user:*", STATE_MAY_LOCK), LOCKD_OK);
	assert_int_equal(set(&replica, bob, "tea", bob, STATE_MAY_ALL), LOCKD_DENIED);
	assert_int_equal(set(&replica, bob, "team/", bob, STATE_MAY_SEE), LOCKD_LOCKED_OUT);
	/* An administrator of a shorter prefix can always change these rules, even without permission to lock there. */
	assert_false(state_may(replica.state, text(ann), STATE_MAY_LOCK, text("team/x")));
	assert_int_equal(unset(&replica, ann, "team/", bob), LOCKD_OK);
	replica_deinit(&replica);
}

/* ---- Comparison with an oracle that scans every rule ---- */

enum { RULES_MAX = 40 };

struct oracle {
	struct {
		char prefix[8], principal[8];
		uint32_t rights, hold_ms;
	} rules[RULES_MAX];
	size_t n;
};

static bool is_meant(const char *meant, const char *principal) {
	size_t n = strlen(meant);

	if (strcmp(meant, "anybody") == 0)
		return true;
	return meant[n - 1] == '*' ? strncmp(meant, principal, n - 1) == 0 : strcmp(meant, principal) == 0;
}

static uint32_t oracle_rights(const struct oracle *oracle, const char *principal, const char *name) {
	size_t longest = 0;
	uint32_t rights = 0;

	for (size_t i = 0; i < oracle->n; i++) {
		size_t n = strlen(oracle->rules[i].prefix);
		if (strncmp(oracle->rules[i].prefix, name, n) == 0 && n > longest)
			longest = n;
	}
	for (size_t i = 0; i < oracle->n; i++) {
		const char *prefix = oracle->rules[i].prefix;
		if ((strlen(prefix) == longest || oracle->rules[i].rights & STATE_RECURSIVE) &&
		    strncmp(prefix, name, strlen(prefix)) == 0 && is_meant(oracle->rules[i].principal, principal))
			rights |= oracle->rules[i].rights & STATE_MAY_ALL;
	}
	return oracle->n > 0 ? rights : STATE_MAY_ALL;
}

static const char *draw(unsigned *seed, const char *const *of, size_t n) {
	return of[(size_t)rand_r(seed) % n];
}

/* Names and prefixes use only two letters, so that they nest and overlap in every way. */
static void draw_name(unsigned *seed, size_t n_max, char ret[8]) {
	size_t n = (size_t)rand_r(seed) % (n_max + 1);

	for (size_t i = 0; i < n; i++)
		ret[i] = rand_r(seed) % 2 ? 'a' : 'b';
	ret[n] = '\0';
}

static void oracle_set(struct oracle *oracle, const char *prefix, const char *principal, uint32_t rights) {
	size_t i = 0;

	while (i < oracle->n &&
	       (strcmp(oracle->rules[i].prefix, prefix) != 0 || strcmp(oracle->rules[i].principal, principal) != 0))
		i++;
	(void)snprintf(oracle->rules[i].prefix, sizeof oracle->rules[i].prefix, "%s", prefix);
	(void)snprintf(oracle->rules[i].principal, sizeof oracle->rules[i].principal, "%s", principal);
	oracle->rules[i].rights = rights;
	oracle->n += i == oracle->n;
}

/* Checks that a listing contains exactly the locks that the principal may see, in order. */
static void compare_list(const struct replica *replica, const struct oracle *oracle, const char *principal) {
	struct state_lock seen = {0};
	struct lock *lock;

	RB_FOREACH (lock, lock_names, &replica->state->locks) {
		char name[8] = "";

		memcpy(name, lock->name, lock->name_n);
		if (!(oracle_rights(oracle, principal, name) & STATE_MAY_SEE))
			continue;
		assert_true(state_next_seen_lock(replica->state, text(principal), true, seen.name.bytes, seen.name.n,
						 &seen));
		assert_int_equal(lock->name_n, seen.name.n);
		assert_memory_equal(lock->name, seen.name.bytes, seen.name.n);
	}
	assert_false(state_next_seen_lock(replica->state, text(principal), true, seen.name.bytes, seen.name.n, &seen));
}

static void test_rule__the_longest_prefix_decides(void **test) {
	static const char *const meant[] = {"a", "b", "ab", "a*", "b*", "anybody"}, *const who[] = {"", "a", "b", "ab",
												    "c"};

	(void)test;
	for (unsigned round = 1; round <= 120; round++) {
		unsigned seed = round;
		struct oracle oracle = {0};
		struct replica replica;
		state_session_id session;
		char name[8];

		replica_init_latest(&replica);
		session = replica_open(&replica, 1);
		for (uint64_t sequence = 1; sequence <= 30; sequence++) {
			draw_name(&seed, 6, name);
			if (*name)
				(void)replica_acquire(&replica, session, sequence, name, 0);
		}
		oracle_set(&oracle, "", "root", STATE_MAY_ALL);
		assert_int_equal(set(&replica, "root", "", "root", STATE_MAY_ALL), LOCKD_OK);
		for (int i = 0; i < RULES_MAX - 1; i++) {
			const char *principal = draw(&seed, meant, sizeof meant / sizeof *meant);
			uint32_t rights = (uint32_t)rand_r(&seed) % (STATE_MAY_ALL + 1);

			if (round > 60 && rand_r(&seed) % 5 == 0)
				rights |= STATE_RECURSIVE;
			draw_name(&seed, 5, name);
			oracle_set(&oracle, name, principal, rights);
			assert_int_equal(set(&replica, "root", name, principal, rights), LOCKD_OK);
		}
		for (size_t i = 0; i < sizeof who / sizeof *who; i++) {
			for (int j = 0; j < 60; j++) {
				struct state_access access;

				draw_name(&seed, 6, name);
				state_get_access(replica.state, text(who[i]), text(name), &access);
				assert_int_equal(access.rights, oracle_rights(&oracle, who[i], name));
			}
			compare_list(&replica, &oracle, who[i]);
		}
		replica_deinit(&replica);
	}
}

static void set_hold(struct replica *replica, const char *prefix, const char *meant, uint32_t rights, uint32_t ms) {
	struct script script;

	script_rule(&script, ann, prefix, meant, rights);
	script.body.set_rule.rule->hold_ms = ms;
	assert_int_equal(replica_request(replica, &script), LOCKD_OK);
}

static uint32_t hold_of(const struct replica *replica, const char *name) {
	struct state_access access;

	state_get_access(replica->state, text(bob), text(name), &access);
	return access.hold_ms;
}

static void test_rule__the_longest_prefix_that_sets_a_max_hold_decides(void **unused) {
	struct replica replica, copy;

	(void)unused;
	init_ruled(&replica);
	set_hold(&replica, "a", "user:*", STATE_RECURSIVE, 5000);
	set_hold(&replica, "ab", bob, STATE_MAY_LOCK, 1000);
	set_hold(&replica, "abc", bob, STATE_MAY_LOCK, 0);
	set_hold(&replica, "abcd", bob, STATE_MAY_LOCK | STATE_RECURSIVE, 9000);
	set_hold(&replica, "abcde", ann, STATE_MAY_LOCK, 2000);
	replica_copy(&replica, REPLICA_KEEP_IDS, &copy);
	assert_int_equal(hold_of(&copy, "x"), 0);
	assert_int_equal(hold_of(&copy, "ab"), 1000);
	assert_int_equal(hold_of(&copy, "abc"), 5000);
	assert_int_equal(hold_of(&copy, "abcde"), 9000);
	replica_deinit(&copy);
	replica_deinit(&replica);
}

static void test_rule__a_recursive_rule_needs_version_15(void **unused) {
	struct replica replica;
	struct script script;

	(void)unused;
	replica_init(&replica);
	script_version(&script, replica.term, STATE_MACHINE_VERSION_CLOSED - 1);
	replica_apply(&replica, &script, 1);
	assert_int_equal(set(&replica, ann, "", ann, STATE_MAY_ALL | STATE_RECURSIVE), LOCKD_INVALID);
	assert_false(state_has_rules(replica.state));
	script_version(&script, replica.term, STATE_MACHINE_VERSION_CLOSED);
	replica_apply(&replica, &script, 1);
	assert_int_equal(set(&replica, ann, "", ann, STATE_MAY_ALL | STATE_LOGGED << 1), LOCKD_INVALID);
	assert_int_equal(set(&replica, ann, "", ann, STATE_MAY_ALL | STATE_RECURSIVE), LOCKD_OK);
	replica_deinit(&replica);
}

/* ---- Enforcement ---- */

static void test_rule__a_waiter_keeps_a_recursive_permission_until_the_flag_is_removed(void **unused) {
	struct replica replica;
	state_session_id a, b;

	(void)unused;
	init_ruled(&replica);
	assert_int_equal(set(&replica, ann, "", bob, STATE_MAY_LOCK | STATE_RECURSIVE), LOCKD_OK);
	a = open_session(&replica, ann, 1);
	b = open_session(&replica, bob, 2);
	assert_int_equal(replica_acquire(&replica, a, 1, "team/x", 0), LOCKD_OK);
	assert_int_equal(replica_acquire(&replica, a, 2, "team/y", 0), LOCKD_OK);
	assert_int_equal(replica_acquire(&replica, b, 1, "team/x", 1000), LOCKD_QUEUED);
	assert_int_equal(replica_acquire(&replica, b, 2, "team/y", 1000), LOCKD_QUEUED);
	assert_int_equal(set(&replica, ann, "team/", bob, 0), LOCKD_OK);
	assert_int_equal(replica_release(&replica, a, 3, "team/x", replica_token(&replica, "team/x")), LOCKD_OK);
	(void)replica_resolved(&replica, b, 1, LOCKD_OK);
	assert_int_equal(set(&replica, ann, "", bob, STATE_MAY_LOCK), LOCKD_OK);
	assert_int_equal(replica_release(&replica, a, 4, "team/y", replica_token(&replica, "team/y")), LOCKD_OK);
	(void)replica_resolved(&replica, b, 2, LOCKD_DENIED);
	replica_deinit(&replica);
}

static void test_rule__a_refusal_stands(void **test) {
	struct replica replica, copy;
	state_session_id session;
	struct script script;

	(void)test;
	init_ruled(&replica);
	assert_int_equal(set(&replica, ann, "team/", ann, STATE_MAY_ALL), LOCKD_OK);
	session = open_session(&replica, bob, 1);
	assert_int_equal(replica_acquire(&replica, session, 1, "team/x", 0), LOCKD_DENIED);
	script_take(&script, session, 2, 1000);
	script_part(&script, "a", 0, 0);
	script_part(&script, "team/x", 0, 0);
	assert_int_equal(replica_request(&replica, &script), LOCKD_DENIED);
	assert_int_equal(replica_holder(&replica, "a"), 0);
	/* A denial is final: a retry of the same request is denied even after the rule has been removed. */
	assert_int_equal(unset(&replica, ann, "team/", ann), LOCKD_OK);
	assert_int_equal(replica_acquire(&replica, session, 1, "team/x", 0), LOCKD_DENIED);
	assert_int_equal(replica_acquire(&replica, session, 3, "team/x", 0), LOCKD_OK);
	/* A session may always release a lock that it holds. */
	assert_int_equal(set(&replica, ann, "team/", ann, STATE_MAY_ALL), LOCKD_OK);
	replica_copy(&replica, REPLICA_KEEP_IDS, &copy);
	replica_deinit(&copy);
	replica_copy(&replica, REPLICA_CHOOSE_IDS, &copy);
	assert_int_equal(replica_release(&copy, session, 4, "team/x", replica_token(&copy, "team/x")), LOCKD_OK);
	assert_int_equal(replica_acquire(&copy, session, 5, "team/x", 0), LOCKD_DENIED);
	replica_deinit(&copy);
	replica_deinit(&replica);
}

/* A waiter that loses its permission is not granted the lock. */
static void test_rule__a_waiter_is_judged_when_its_turn_comes(void **test) {
	struct replica replica;
	state_session_id a, b, c;
	struct script script;

	(void)test;
	init_ruled(&replica);
	a = open_session(&replica, ann, 1);
	b = open_session(&replica, bob, 2);
	c = open_session(&replica, "user:cyd", 3);
	assert_int_equal(replica_acquire(&replica, a, 1, "team/x", 0), LOCKD_OK);
	assert_int_equal(replica_acquire(&replica, b, 1, "team/x", 1000), LOCKD_QUEUED);
	assert_int_equal(replica_acquire(&replica, b, 2, "team/x", 1000), LOCKD_QUEUED);
	assert_int_equal(replica_acquire(&replica, c, 1, "team/x", 1000), LOCKD_QUEUED);
	/* One denied lock fails a multi-lock request, and the locks acquired so far are released. */
	script_take(&script, b, 3, 1000);
	script_part(&script, "a", 0, 0);
	script_part(&script, "b", 0, 0);
	script_part(&script, "team/y", 0, 0);
	assert_int_equal(replica_acquire(&replica, a, 2, "b", 0), LOCKD_OK);
	assert_int_equal(replica_request(&replica, &script), LOCKD_QUEUED);
	assert_int_equal(replica_holder(&replica, "a"), b);

	assert_int_equal(set(&replica, ann, "team/", "user:cyd", STATE_MAY_LOCK), LOCKD_OK);
	assert_int_equal(replica_release(&replica, a, 3, "team/x", replica_token(&replica, "team/x")), LOCKD_OK);
	(void)replica_resolved(&replica, b, 1, LOCKD_DENIED);
	(void)replica_resolved(&replica, b, 2, LOCKD_DENIED);
	(void)replica_resolved(&replica, c, 1, LOCKD_OK);
	assert_int_equal(replica_holder(&replica, "team/x"), c);
	assert_int_equal(replica_release(&replica, a, 4, "b", replica_token(&replica, "b")), LOCKD_OK);
	(void)replica_resolved(&replica, b, 3, LOCKD_DENIED);
	assert_int_equal(replica_token(&replica, "a") + replica_token(&replica, "b"), 0);

	/* No remaining waiter has permission, so the lock becomes free. */
	assert_int_equal(replica_acquire(&replica, b, 4, "z", 0), LOCKD_OK);
	assert_int_equal(replica_acquire(&replica, c, 2, "z", 1000), LOCKD_QUEUED);
	assert_int_equal(set(&replica, ann, "z", ann, STATE_MAY_LOCK), LOCKD_OK);
	assert_int_equal(replica_close(&replica, b, 5), LOCKD_OK);
	(void)replica_resolved(&replica, c, 2, LOCKD_DENIED);
	assert_int_equal(replica_token(&replica, "z"), 0);
	replica_deinit(&replica);
}

/* A log from an older state machine version must replay with its original results. */
static void test_rule__a_waiter_of_an_older_log_is_judged_once(void **test) {
	struct replica replica;
	state_session_id a, b;
	struct script script;

	(void)test;
	replica_init(&replica);
	script_version(&script, replica.term, STATE_MACHINE_VERSION_RULES);
	replica_apply(&replica, &script, 1);
	assert_int_equal(set(&replica, ann, "", "anybody", STATE_MAY_ALL), LOCKD_OK);
	a = open_session(&replica, ann, 1);
	b = open_session(&replica, bob, 2);
	assert_int_equal(replica_acquire(&replica, a, 1, "x", 0), LOCKD_OK);
	assert_int_equal(replica_acquire(&replica, b, 1, "x", 1000), LOCKD_QUEUED);
	assert_int_equal(set(&replica, ann, "x", ann, STATE_MAY_LOCK), LOCKD_OK);
	assert_int_equal(replica_release(&replica, a, 2, "x", replica_token(&replica, "x")), LOCKD_OK);
	assert_int_equal(replica_holder(&replica, "x"), b);
	replica_deinit(&replica);
}

static void test_rule__orders_need_the_right_to_break(void **test) {
	struct replica replica;
	state_session_id a, b;
	struct script script;

	(void)test;
	init_ruled(&replica);
	a = open_session(&replica, ann, 1);
	b = open_session(&replica, bob, 2);
	assert_int_equal(replica_acquire(&replica, a, 1, "lock", 0), LOCKD_OK);
	for (int kind = COMMAND__ORDER__KIND__RECALL; kind <= COMMAND__ORDER__KIND__END; kind++) {
		script_order(&script, (Command__Order__Kind)kind, "lock", replica_token(&replica, "lock"), a);
		script_sign(&script, bob);
		assert_int_equal(replica_request(&replica, &script), LOCKD_DENIED);
		/* A command without a principal counts as anonymous. */
		script_order(&script, (Command__Order__Kind)kind, "lock", replica_token(&replica, "lock"), a);
		assert_int_equal(replica_request(&replica, &script), LOCKD_DENIED);
	}
	script_order(&script, COMMAND__ORDER__KIND__END, "", 0, b);
	script_sign(&script, bob); /* Bob may end his own session */
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	assert_int_equal(set(&replica, ann, "lo", bob, STATE_MAY_BREAK), LOCKD_OK);
	script_order(&script, COMMAND__ORDER__KIND__BREAK, "lock", replica_token(&replica, "lock"), 0);
	script_sign(&script, bob);
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	replica_deinit(&replica);
}

static void limit(struct replica *replica, uint32_t sessions, uint32_t locks, uint32_t waiters) {
	struct script script;

	script_rule(&script, ann, "", "user:*", 0);
	script.rule.sessions = sessions;
	script.rule.locks = locks;
	script.rule.waiters = waiters;
	assert_int_equal(replica_request(replica, &script), LOCKD_OK);
}

static void test_rule__limits_hold_one_principal_and_no_other(void **test) {
	struct replica replica;
	state_session_id a, b, c;
	struct script script;
	int status;

	(void)test;
	init_ruled(&replica);
	limit(&replica, 2, 3, 1);
	a = open_session(&replica, bob, 1);
	b = open_session(&replica, bob, 2);
	(void)open_as(&replica, bob, 3, &status);
	assert_int_equal(status, LOCKD_LIMIT);
	assert_non_null(strstr(replica_only(&replica, STATE_ANSWERED)->limit, "quota of sessions"));
	assert_int_equal(open_session(&replica, bob, 1), a); /* a repeated request */
	c = open_session(&replica, "user:cyd", 4);

	/* The limit of three locks counts held and awaited names across all of the principal's sessions. */
	assert_int_equal(replica_acquire(&replica, c, 1, "c", 0), LOCKD_OK);
	assert_int_equal(replica_acquire(&replica, a, 1, "a", 0), LOCKD_OK);
	script_take(&script, b, 1, 1000);
	script_part(&script, "b", 0, 0);
	script_part(&script, "c", 0, 0);
	assert_int_equal(replica_request(&replica, &script), LOCKD_QUEUED);
	assert_int_equal(replica_acquire(&replica, a, 2, "d", 0), LOCKD_LIMIT);
	assert_non_null(strstr(replica_only(&replica, STATE_ANSWERED)->limit, "quota of locks"));
	assert_int_equal(replica_acquire(&replica, c, 2, "d", 0), LOCKD_OK);
	assert_int_equal(replica_release(&replica, a, 3, "a", replica_token(&replica, "a")), LOCKD_OK);
	/* The principal already has one waiter, which is its limit. */
	assert_int_equal(replica_acquire(&replica, a, 4, "c", 1000), LOCKD_LIMIT);
	assert_non_null(strstr(replica_only(&replica, STATE_ANSWERED)->limit, "quota of waiters"));
	assert_int_equal(replica_acquire(&replica, a, 5, "free", 1000), LOCKD_OK);
	assert_int_equal(replica_close(&replica, b, 2), LOCKD_OK);
	assert_int_equal(replica_acquire(&replica, a, 6, "c", 1000), LOCKD_QUEUED);
	(void)open_session(&replica, bob, 5);
	replica_deinit(&replica);
}

static void test_rule__what_is_held_for_too_long_is_taken_back(void **test) {
	struct state_session session;
	struct script script;
	struct replica replica;
	state_session_id a, b;
	struct state_lock lock;

	(void)test;
	init_ruled(&replica);
	script_rule(&script, ann, "short/", "anybody", STATE_MAY_LOCK);
	script.rule.hold_ms = 5000;
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	a = open_session(&replica, bob, 1);
	b = open_session(&replica, ann, 2);
	assert_int_equal(replica_acquire(&replica, a, 1, "short/x", 0), LOCKD_OK);
	assert_int_equal(replica_only(&replica, STATE_BOUNDED)->wait_ms, 5000);
	assert_int_equal(replica_acquire(&replica, b, 1, "short/x", 9000), LOCKD_QUEUED);
	script_overdue(&script, replica.term, a, 1);
	replica_apply(&replica, &script, 1);
	assert_true(state_get_session(replica.state, a, &session));
	assert_false(session.renewable);
	replica_expire(&replica, a);
	replica_resolved(&replica, b, 1, LOCKD_OK);
	assert_true(state_get_lock(replica.state, "short/x", 7, &lock));
	assert_int_equal(lock.terms.hold_ms, 5000);
	/* The request's own max-hold applies if it is shorter. */
	script_take(&script, b, 2, 0);
	script_part(&script, "short/y", 0, 0);
	script.body.take.hold_ms = 1000;
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	assert_int_equal(replica_only(&replica, STATE_BOUNDED)->wait_ms, 1000);
	replica_deinit(&replica);
}

static void test_rule__a_session_of_anybody_can_be_claimed_once(void **test) {
	struct state_session session;
	struct script script;
	struct replica replica;
	state_session_id id;

	(void)test;
	replica_init_latest(&replica);
	id = replica_open(&replica, 1);
	assert_int_equal(replica_acquire(&replica, id, 1, "lock", 0), LOCKD_OK);
	assert_int_equal(replica_acquire(&replica, id, 2, "lock", 1000), LOCKD_QUEUED);
	script_claim(&script, ann, id);
	replica_apply(&replica, &script, 1);
	script_claim(&script, bob, id);
	replica_apply(&replica, &script, 1);
	assert_true(state_get_session(replica.state, id, &session));
	assert_int_equal(session.principal.n, strlen(ann));
	assert_memory_equal(session.principal.bytes, ann, strlen(ann));
	replica_deinit(&replica);
}

static void test_rule__an_heir_may_hold_what_there_is(void **test) {
	static const uint8_t
		digest[32] = {0x2b, 0xb8, 0x0d, 0x53, 0x7b, 0x1d, 0xa3, 0xe3, 0x8b, 0xd3, 0x03,
			      0x61, 0xaa, 0x85, 0x56, 0x86, 0xbd, 0xe0, 0xea, 0xcd, 0x71, 0x62,
			      0xfe, 0xf6, 0xa2, 0x5f, 0xe9, 0x7b, 0xf5, 0x27, 0xa2, 0x5b}; /* of "secret" */
	const uint8_t nonce[16] = {9};
	struct replica replica;
	struct script script;
	state_session_id a;

	(void)test;
	init_ruled(&replica);
	a = open_session(&replica, ann, 1);
	assert_int_equal(replica_acquire(&replica, a, 1, "team/x", 0), LOCKD_OK);
	script_entrust(&script, a, 2, digest, 5000);
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	script_detach(&script, a, 3);
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	assert_int_equal(set(&replica, ann, "team/", ann, STATE_MAY_ALL), LOCKD_OK);
	script_inherit(&script, nonce, a, "secret");
	script_sign(&script, bob);
	assert_int_equal(replica_request(&replica, &script), LOCKD_DENIED);
	script_inherit(&script, nonce, a, "secret");
	script_sign(&script, ann);
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	replica_deinit(&replica);
}

static void test_rule__a_restored_waiter_needs_the_names_that_it_holds(void **unused) {
	struct replica replicas[2], *original = &replicas[0];
	state_session_id a, b;
	struct script script;

	(void)unused;
	init_ruled(original);
	a = open_session(original, ann, 1);
	b = open_session(original, bob, 2);
	assert_int_equal(replica_acquire(original, a, 1, "b", 0), LOCKD_OK);
	script_take(&script, b, 1, 1000);
	script_part(&script, "a", 0, 0);
	script_part(&script, "b", 0, 0);
	assert_int_equal(replica_request(original, &script), LOCKD_QUEUED);
	assert_int_equal(replica_holder(original, "a"), b);
	assert_int_equal(set(original, ann, "a", ann, STATE_MAY_LOCK), LOCKD_OK);

	replica_copy(original, REPLICA_KEEP_IDS, &replicas[1]);
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(replica_release(&replicas[i], a, 2, "b", replica_token(&replicas[i], "b")), LOCKD_OK);
		(void)replica_resolved(&replicas[i], b, 1, LOCKD_DENIED);
		replica_deinit(&replicas[i]);
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_rule__without_rules_anybody_may_do_anything),
		cmocka_unit_test(test_rule__whoever_changes_rules_can_undo_it),
		cmocka_unit_test(test_rule__an_administrator_of_a_prefix_rules_below_it),
		cmocka_unit_test(test_rule__the_longest_prefix_decides),
		cmocka_unit_test(test_rule__the_longest_prefix_that_sets_a_max_hold_decides),
		cmocka_unit_test(test_rule__a_recursive_rule_needs_version_15),
		cmocka_unit_test(test_rule__a_waiter_keeps_a_recursive_permission_until_the_flag_is_removed),
		cmocka_unit_test(test_rule__a_refusal_stands),
		cmocka_unit_test(test_rule__a_waiter_is_judged_when_its_turn_comes),
		cmocka_unit_test(test_rule__a_waiter_of_an_older_log_is_judged_once),
		cmocka_unit_test(test_rule__orders_need_the_right_to_break),
		cmocka_unit_test(test_rule__limits_hold_one_principal_and_no_other),
		cmocka_unit_test(test_rule__what_is_held_for_too_long_is_taken_back),
		cmocka_unit_test(test_rule__a_session_of_anybody_can_be_claimed_once),
		cmocka_unit_test(test_rule__an_heir_may_hold_what_there_is),
		cmocka_unit_test(test_rule__a_restored_waiter_needs_the_names_that_it_holds),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
