/* SPDX-License-Identifier: Apache-2.0 */
/* Every kind of timer lasts at least as long as requested, and leader changes, moves and restarts add little. */
#include "tests/unit/node/harness/old_log.h"
#include "tests/unit/node/harness/two_group_cluster.h"

#include "api/slot.h"
#include "lockd/state/locks/timer.h"
#include "lockd/state/shard/move.h"

#include <string.h>

enum { TIMER_MS = 60000, LONG_MS = 3600000 };
enum timer_kind { COOLDOWN, MAX_HOLD, WAIT, REVOKED_LEASE, HANDOVER, TIMER_KINDS };

static const char *name;
static struct test_session holder, other;
static uint32_t first_version; /* 0: the latest */

static void begin(uint32_t ttl_ms) {
	two_groups_begin_at(first_version);
	name = name_in(1, 0);
	assert_int_equal(open_session(1, ttl_ms, 0, &holder), LOCKD_OK);
	assert_int_equal(open_session(1, LONG_MS, 0, &other), LOCKD_OK);
}

/* Returns the time at which the timer should end. */
static raft_usec begin_timer(enum timer_kind kind) {
	begin(kind == REVOKED_LEASE ? TIMER_MS : LONG_MS);
	assert_int_equal(acquire(&holder, name, NULL, (Command__Take){.hold_ms = kind == MAX_HOLD ? TIMER_MS : 0}),
			 LOCKD_OK);
	switch (kind) {
	case COOLDOWN: assert_int_equal(release(&holder, 1, TIMER_MS), LOCKD_OK); break;
	case WAIT: assert_int_equal(acquire(&other, name, NULL, (Command__Take){.wait_ms = TIMER_MS}), -1); break;
	case REVOKED_LEASE: assert_int_equal(admin_operation(1, COMMAND__ORDER__KIND__SEIZE, name, 0), LOCKD_OK); break;
	case HANDOVER:
		enable_handover(&holder, TIMER_MS);
		detach(&holder);
		break;
	default: break;
	}
	return cluster.now + TIMER_MS * CLUSTER_MS;
}

static bool is_running(enum timer_kind kind) {
	struct state_lock lock = lock_of(name);

	switch (kind) {
	case COOLDOWN: return lock.rest.rest_ms > 0;
	case MAX_HOLD: return !lock.terms.recalled;
	case WAIT: return lock.waiting > 0;
	default: return lock.holder != 0;
	}
}

static void expect_end(enum timer_kind kind, raft_usec due, raft_usec slack) {
	assert_true(cluster.now < due);
	cluster_advance(&cluster, due - cluster.now - CLUSTER_MS);
	if (!is_running(kind))
		fail_msg("the timer of kind %d ends early", kind);
	cluster_advance(&cluster, slack);
	if (is_running(kind))
		fail_msg("the timer of kind %d ends late", kind);
}

/* Excludes migrated sessions that have only stored results. No client looks them up, so their timers run. */
static uint64_t count_timers(const struct state *state) {
	uint64_t n = state_count_timers(state);

	for (struct state_session s = {0}; state_next_session(state, s.id, &s);)
		n -= s.guest && s.held + s.waiting == 0 && state_timer_is_running(s.timer);
	return n;
}

/* Disturbs each kind of timer six times. */
static void run_all(void (*disturb)(void), raft_usec slack) {
	for (enum timer_kind kind = 0; kind < TIMER_KINDS; kind++) {
		raft_usec due = begin_timer(kind);

		for (int i = 0; i < 6; i++) {
			cluster_advance(&cluster, 3 * SECOND);
			disturb();
		}
		expect_end(kind, due, slack);
		assert_int_equal(count_timers(state_of(1)) + count_timers(state_of(2)), 0);
		two_groups_end();
	}
}

/* The node does not know when it wrote its log, as after a reboot. */
static void reboot_leader(void) {
	uint32_t old = leader_of(1);

	cluster_stop(&cluster, old);
	(void)leader_of(1);
	cluster_restart(&cluster, old);
}

static void test_timers__continue_under_the_next_leader(void **unused) {
	(void)unused;
	run_all(reboot_leader, 500 * CLUSTER_MS);
}

/* Like the library, the client looks for its sub-session after the move. That must not renew a revoked lease. */
static void follow(struct test_session *session) {
	Command__Guest guest = COMMAND__GUEST__INIT;
	Client__Open open = CLIENT__OPEN__INIT;
	Client__Request request = {.body_case = CLIENT__REQUEST__BODY_OPEN, .open = &open};
	int status;

	guest.slot = slot_of_name(name, strlen(name));
	open.guest = &guest;
	open.ttl_ms = TIMER_MS;
	open.nonce = (ProtobufCBinaryData){sizeof session->nonce, session->nonce};
	request.stay = state_get_place(state_of(group_of(name)), guest.slot)->stay;
	status = send_request(group_of(name), &request);
	if (session == &holder && lock_of(name).terms.seized) {
		assert_int_equal(status, LOCKD_OK);
		assert_true(reply->barred);
		assert_in_range(reply->ttl_ms, 1, TIMER_MS - 3000);
	}
}

static void move_and_follow(void) {
	move(name);
	follow(&holder);
	follow(&other);
}

/* The moves are less than a quarter of the TTL apart, so no leader records a missed keep-alive in between. */
static void test_timers__only_a_lookup_renews_a_migrated_session(void **unused) {
	(void)unused;
	for (int looks_up = 0; looks_up <= 1; looks_up++) {
		raft_usec due;

		begin(TIMER_MS);
		assert_int_equal(acquire(&holder, name, NULL, (Command__Take){0}), LOCKD_OK);
		due = cluster.now + TIMER_MS * CLUSTER_MS;
		for (int i = 0; i < 6; i++) {
			move(name);
			if (looks_up && i == 4) {
				due = cluster.now + TIMER_MS * CLUSTER_MS;
				follow(&holder);
				move(name);
			}
			cluster_advance(&cluster, 3 * SECOND);
		}
		expect_end(REVOKED_LEASE, due, 2 * SECOND);
		two_groups_end();
	}
}

static void test_timers__continue_after_a_move(void **unused) {
	(void)unused;
	run_all(move_and_follow, 2 * SECOND);
}

static void restart_all(void) {
	raft_index last = state_applied(state_of(1));
	raft_usec until = cluster.now + 11 * SECOND;

	/* The driver reports the time of the last write, so the nodes stop right after one. */
	while (state_applied(state_of(1)) == last && cluster.now < until)
		cluster_advance(&cluster, 10 * CLUSTER_MS);
	cluster.config.log_written_by = cluster.now;
	for (uint32_t node = 1; node <= 3; node++)
		cluster_stop(&cluster, node);
	cluster_advance(&cluster, 20 * SECOND);
	for (uint32_t node = 1; node <= 3; node++)
		cluster_restart(&cluster, node);
}

static void test_timers__count_the_downtime_of_all_processes(void **unused) {
	(void)unused;
	for (enum timer_kind kind = 0; kind < TIMER_KINDS; kind++) {
		raft_usec due = begin_timer(kind);

		cluster_advance(&cluster, SECOND);
		restart_all();
		expect_end(kind, due, 500 * CLUSTER_MS);
		two_groups_end();
	}
}

static void test_timers__lose_ten_seconds_at_most_when_all_machines_reboot(void **unused) {
	raft_usec due = begin_timer(COOLDOWN);

	(void)unused;
	cluster_advance(&cluster, 49 * SECOND);
	for (uint32_t node = 1; node <= 3; node++)
		cluster_restart(&cluster, node);
	expect_end(COOLDOWN, due, 10 * SECOND);
	two_groups_end();
}

static void test_timers__survive_the_upgrade(void **unused) {
	(void)unused;
	for (enum timer_kind kind = 0; kind < TIMER_KINDS; kind++) {
		first_version = STATE_MACHINE_VERSION_CLOSED - 1; /* its tokens are those of earlier versions */
		raft_usec due = begin_timer(kind);

		first_version = 0;
		cluster_advance(&cluster, SECOND); /* a waiter is not logged at once */
		old_log_rewrite(&cluster, STATE_MACHINE_VERSION_CLOCK - 1);
		two_groups_restart();
		expect_end(kind, due, 10 * SECOND);
		two_groups_end();
	}
}

static void test_timers__end_with_their_grant(void **unused) {
	raft_index applied;

	(void)unused;
	(void)begin_timer(MAX_HOLD);
	assert_int_equal(state_count_timers(state_of(1)), 1);
	assert_int_equal(release(&holder, 1, 0), LOCKD_OK);
	assert_int_equal(state_count_timers(state_of(1)), 0);
	applied = state_applied(state_of(1));
	cluster_advance(&cluster, 2 * TIMER_MS * CLUSTER_MS);
	assert_int_equal(state_applied(state_of(1)), applied);
	two_groups_end();
}

static void take_shared(struct test_session *session) {
	Command__Part part = COMMAND__PART__INIT, *parts = &part;
	Command__Take shared = COMMAND__TAKE__INIT;

	part.name = cluster_bytes(name);
	part.permits = 1;
	part.of = STATE_OF_MANY;
	shared.parts = &parts;
	shared.n_parts = 1;
	assert_int_equal(
		send_in_session(session, &(Client__Request){.body_case = CLIENT__REQUEST__BODY_TAKE, .take = &shared}),
		LOCKD_OK);
}

static void test_timers__the_later_end_of_two_cooldowns_applies(void **unused) {
	static const struct {
		uint32_t second_ms, left_ms;
	} cases[] = {{8000, 8000}, {5000, 5000}, {1000, 2000}};

	(void)unused;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		begin(LONG_MS);
		take_shared(&holder);
		take_shared(&other);
		assert_int_equal(release(&holder, 1, 8000), LOCKD_OK);
		cluster_advance(&cluster, 6 * SECOND);
		assert_int_equal(release(&other, 1, cases[i].second_ms), LOCKD_OK);
		expect_end(COOLDOWN, cluster.now + (raft_usec)cases[i].left_ms * CLUSTER_MS, 30 * CLUSTER_MS);
		two_groups_end();
	}
}

static void test_timers__max_hold_starts_with_the_last_name(void **unused) {
	(void)unused;
	begin(LONG_MS);
	assert_int_equal(acquire(&other, name_in(1, 1), NULL, (Command__Take){0}), LOCKD_OK);
	assert_int_equal(acquire(&holder, name, name_in(1, 1), (Command__Take){.wait_ms = LONG_MS, .hold_ms = 3000}),
			 -1);
	cluster_advance(&cluster, 4 * SECOND);
	assert_int_equal(release(&other, 1, 0), LOCKD_OK);
	expect_end(MAX_HOLD, cluster.now + 3 * SECOND, 30 * CLUSTER_MS);
	two_groups_end();
}

static void acquire_plainly_under_a_rule(void) {
	Client__Acquire plain = CLIENT__ACQUIRE__INIT;

	begin(LONG_MS);
	assert_int_equal(set_rule(1, "", (Record__Rule){.rights = STATE_MAY_ALL, .hold_ms = 3000}), LOCKD_OK);
	plain.name = cluster_bytes(name);
	assert_int_equal(send_in_session(&holder, &(Client__Request){.body_case = CLIENT__REQUEST__BODY_ACQUIRE,
								     .acquire = &plain}),
			 LOCKD_OK);
}

static void test_timers__max_hold_of_a_rule_limits_a_plain_acquire(void **unused) {
	(void)unused;
	acquire_plainly_under_a_rule();
	expect_end(MAX_HOLD, cluster.now + 3 * SECOND, 30 * CLUSTER_MS);
	two_groups_end();

	/* The logs of earlier versions must replay as they did. */
	acquire_plainly_under_a_rule();
	old_log_rewrite(&cluster, STATE_MACHINE_VERSION_RULE_TIMER - 1);
	two_groups_restart();
	assert_true(is_running(MAX_HOLD));
	two_groups_end();
}

static void test_timers__max_hold_of_a_rule_starts_with_the_last_stage(void **unused) {
	Command__Use use = COMMAND__USE__INIT;

	(void)unused;
	begin(LONG_MS);
	assert_int_equal(set_rule(1, "", (Record__Rule){.rights = STATE_MAY_ALL, .hold_ms = 3000}), LOCKD_OK);
	assert_int_equal(acquire(&holder, name, NULL, (Command__Take){.staged = true}), LOCKD_OK);
	assert_true(reply->held[0]->terms->staged);
	cluster_advance(&cluster, 4 * SECOND);
	use.target = 1;
	assert_int_equal(
		send_in_session(&holder, &(Client__Request){.body_case = CLIENT__REQUEST__BODY_USE, .use = &use}),
		LOCKD_OK);
	expect_end(MAX_HOLD, cluster.now + 3 * SECOND, 30 * CLUSTER_MS);
	two_groups_end();
}

/* The revocation comes before or after the lease expires, from an operator or from max-hold. */
static void test_timers__a_revoked_lock_is_not_reserved_for_a_successor(void **unused) {
	(void)unused;
	for (int i = 0; i < 4; i++) {
		uint32_t after_ms = i % 2 ? 5000 : 1000;

		begin(3000);
		enable_handover(&holder, LONG_MS);
		assert_int_equal(acquire(&holder, name, NULL,
					 (Command__Take){.hold_ms = i < 2 ? after_ms : 0, .delay_ms = LONG_MS}),
				 LOCKD_OK);
		assert_int_equal(acquire(&holder, name_in(1, 1), NULL, (Command__Take){0}), LOCKD_OK);
		cluster_advance(&cluster, (raft_usec)after_ms * CLUSTER_MS);
		if (i >= 2)
			assert_int_equal(admin_operation(1, COMMAND__ORDER__KIND__SEIZE, name, 0), LOCKD_OK);
		cluster_advance(&cluster, 100 * CLUSTER_MS);
		assert_int_equal(lock_of(name).holder, after_ms < 3000 ? holder.id : 0);
		cluster_advance(&cluster, 2 * SECOND);
		assert_int_equal(lock_of(name).holder, 0);
		assert_int_equal(lock_of(name).rest.rest_ms, LONG_MS);
		assert_int_equal(lock_of(name_in(1, 1)).holder, holder.id);
		two_groups_end();
	}
}

static void test_timers__a_handover_does_not_restart_the_max_hold_of_a_rule(void **unused) {
	Command__Inherit inherit = COMMAND__INHERIT__INIT;
	Command__Open open = COMMAND__OPEN__INIT;

	(void)unused;
	begin(LONG_MS);
	assert_int_equal(set_rule(1, "", (Record__Rule){.rights = STATE_MAY_ALL, .hold_ms = 6000}), LOCKD_OK);
	assert_int_equal(acquire(&holder, name, NULL, (Command__Take){0}), LOCKD_OK);
	enable_handover(&holder, LONG_MS);
	detach(&holder);
	cluster_advance(&cluster, 4 * SECOND);
	open.nonce = cluster_bytes("0123456789abcdef");
	open.ttl_ms = LONG_MS;
	inherit.open = &open;
	inherit.from = holder.id;
	inherit.secret = cluster_bytes("s");
	assert_int_equal(
		send_request(1, &(Client__Request){.body_case = CLIENT__REQUEST__BODY_INHERIT, .inherit = &inherit}),
		LOCKD_OK);
	expect_end(MAX_HOLD, cluster.now + 2 * SECOND, 30 * CLUSTER_MS);
	two_groups_end();
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_timers__continue_under_the_next_leader),
		cmocka_unit_test(test_timers__only_a_lookup_renews_a_migrated_session),
		cmocka_unit_test(test_timers__continue_after_a_move),
		cmocka_unit_test(test_timers__count_the_downtime_of_all_processes),
		cmocka_unit_test(test_timers__lose_ten_seconds_at_most_when_all_machines_reboot),
		cmocka_unit_test(test_timers__max_hold_of_a_rule_limits_a_plain_acquire),
		cmocka_unit_test(test_timers__survive_the_upgrade),
		cmocka_unit_test(test_timers__end_with_their_grant),
		cmocka_unit_test(test_timers__the_later_end_of_two_cooldowns_applies),
		cmocka_unit_test(test_timers__max_hold_starts_with_the_last_name),
		cmocka_unit_test(test_timers__max_hold_of_a_rule_starts_with_the_last_stage),
		cmocka_unit_test(test_timers__a_revoked_lock_is_not_reserved_for_a_successor),
		cmocka_unit_test(test_timers__a_handover_does_not_restart_the_max_hold_of_a_rule),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
