/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/state/harness/replica.h"

#include "api/slot.h"
#include "lockd/state/machine.h"
#include "lockd/state/shard/move.h"
#include "lockd/state/shard/recovery.h"

#include <sha2.h>

enum { WAIT_MS = 5000, LOST = 2 };

#define RECOVER(replica, kind, ...)                                                                                    \
	apply_recover(replica, (Command__Recover){PROTOBUF_C_MESSAGE_INIT(&command__recover__descriptor),              \
						  .step = COMMAND__RECOVER__STEP__##kind, __VA_ARGS__})
#define MOVE(replica, kind, ...)                                                                                       \
	apply_move(replica, (Command__Move){PROTOBUF_C_MESSAGE_INIT(&command__move__descriptor),                       \
					    .step = COMMAND__MOVE__STEP__##kind, __VA_ARGS__})

static void apply_recover(struct replica *replica, Command__Recover step) {
	struct script script = {.command = COMMAND__COMMAND__INIT};

	script.command.body_case = COMMAND__COMMAND__BODY_RECOVER;
	script.command.recover = &step;
	assert_int_equal(replica_request(replica, &script), LOCKD_OK);
}

static void apply_move(struct replica *replica, Command__Move step) {
	struct script script = {.command = COMMAND__COMMAND__INIT};

	script.command.body_case = COMMAND__COMMAND__BODY_MOVE;
	script.command.move = &step;
	replica_apply(replica, &script, 1);
}

static void begin_move(struct replica *replica, uint32_t number, uint32_t slot, uint32_t from, uint32_t to) {
	MOVE(replica, AIM, .n_slots = 1, .slots = &slot, .n_groups = 1, .groups = &to);
	MOVE(replica, BEGIN, .number = number, .slot = slot, .from = from, .to = to);
}

/* Returns the phase afterwards. */
static enum state_recovery_phase enter(struct replica *replica, uint32_t generation, enum state_recovery_phase phase) {
	Record__Recovery record = RECORD__RECOVERY__INIT;

	record.group = LOST;
	record.generation = generation;
	record.phase = phase;
	RECOVER(replica, PHASE, .record = &record);
	return state_get_recovery(replica->state, LOST)->phase;
}

static void begin_waiting(struct replica *replica) {
	state_restart_recovery(replica->state, replica->state, 0, WAIT_MS);
}

static int take_two(struct replica *replica, state_session_id session, uint64_t sequence, uint32_t wait_ms) {
	struct script script;

	script_take(&script, session, sequence, wait_ms);
	script_part(&script, "x", 1, STATE_OF_MANY);
	script_part(&script, "y", 0, 0);
	return replica_request(replica, &script);
}

static void test_waiting_period__queues_requests_and_survives_a_restart(void **unused) {
	struct replica replica, restarted;
	state_session_id a, b;

	(void)unused;
	replica_init_latest(&replica);
	a = replica_open(&replica, 1);
	b = replica_open(&replica, 2);
	begin_waiting(&replica);
	assert_int_equal(replica_acquire(&replica, a, 1, "free", 0), LOCKD_HELD);
	assert_int_equal(take_two(&replica, a, 2, 0), LOCKD_HELD);
	assert_int_equal(replica_acquire(&replica, b, 1, "free", 100), LOCKD_QUEUED);
	assert_int_equal(replica_acquire(&replica, a, 3, "free", 100), LOCKD_QUEUED);
	assert_int_equal(take_two(&replica, a, 4, 100), LOCKD_QUEUED);
	RECOVER(&replica, COUNT_DOWN, .wait_ms = 1);
	RECOVER(&replica, COUNT_DOWN, .wait_ms = WAIT_MS);

	replica_copy(&replica, REPLICA_KEEP_IDS, &restarted);
	assert_int_equal(state_waiting_period_ms(restarted.state), 1);
	assert_int_equal(replica_acquire(&restarted, a, 5, "other", 0), LOCKD_HELD);
	assert_int_equal(state_get_counts(restarted.state).locks, 0);
	RECOVER(&restarted, COUNT_DOWN, .wait_ms = 0);
	(void)replica_resolved(&restarted, b, 1, LOCKD_OK);
	(void)replica_resolved(&restarted, a, 4, LOCKD_OK);
	assert_int_equal(state_get_counts(restarted.state).seats, 1);
	replica_deinit(&restarted);
	replica_deinit(&replica);
}

static void test_waiting_period__removes_a_free_lock_with_its_last_waiter(void **unused) {
	struct replica replica;
	state_session_id a;

	(void)unused;
	replica_init_latest(&replica);
	a = replica_open(&replica, 1);
	begin_waiting(&replica);
	assert_int_equal(replica_acquire(&replica, a, 1, "cancelled", 100), LOCKD_QUEUED);
	assert_int_equal(replica_acquire(&replica, a, 2, "timed out", 100), LOCKD_QUEUED);
	assert_int_equal(take_two(&replica, a, 3, 100), LOCKD_QUEUED);
	assert_int_equal(replica_cancel(&replica, a, 4, 1), LOCKD_OK);
	replica_timer(&replica, a, 2);
	(void)replica_resolved(&replica, a, 2, LOCKD_WAIT_EXPIRED);
	replica_expire(&replica, a);
	assert_true(RB_EMPTY(&replica.state->locks));
	replica_deinit(&replica);
}

static void test_waiting_period__is_not_bypassed_by_expiry_handover_or_export(void **unused) {
	uint8_t digest[SHA256_DIGEST_LENGTH], nonce[LIMIT_NONCE_BYTES] = {9, 8};
	struct replica replica;
	state_session_id a, b, c;
	struct script script;
	SHA2_CTX context;

	(void)unused;
	SHA256Init(&context);
	SHA256Update(&context, (const uint8_t *)"secret", 6);
	SHA256Final(digest, &context);
	replica_init_latest(&replica);
	a = replica_open(&replica, 1);
	b = replica_open(&replica, 2);
	c = replica_open(&replica, 3);
	assert_int_equal(replica_acquire(&replica, a, 1, "held", 0), LOCKD_OK);
	assert_int_equal(replica_acquire(&replica, b, 1, "held", 100), LOCKD_QUEUED);
	script_entrust(&script, c, 1, digest, LIMIT_TTL_MS_MAX);
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	replica_expire(&replica, c);
	assert_int_equal(state_longest_ttl_ms(replica.state), LIMIT_TTL_MS_MAX);
	begin_waiting(&replica);

	replica_expire(&replica, a);
	assert_int_equal(replica_holder(&replica, "held"), 0);
	script_inherit(&script, nonce, c, "secret");
	assert_int_equal(replica_request(&replica, &script), LOCKD_HELD);
	MOVE(&replica, DEPART, .number = 1, .slot = 5, .to = 2);
	assert_int_equal(state_get_place(replica.state, 5)->stay, 0);

	RECOVER(&replica, COUNT_DOWN, .wait_ms = 0);
	assert_int_equal(replica_holder(&replica, "held"), b);
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	replica_deinit(&replica);
}

static void test_recovery__ignores_steps_that_are_out_of_order(void **unused) {
	struct replica replica;

	(void)unused;
	replica_init_latest(&replica);
	assert_int_equal(enter(&replica, 0, STATE_RECOVERY_REBUILDING), STATE_RECOVERY_DONE);
	assert_int_equal(enter(&replica, 2, STATE_RECOVERY_FENCING), STATE_RECOVERY_DONE);
	assert_int_equal(enter(&replica, 1, STATE_RECOVERY_FENCING), STATE_RECOVERY_FENCING);
	assert_int_equal(enter(&replica, 1, STATE_RECOVERY_DONE), STATE_RECOVERY_FENCING);
	RECOVER(&replica, WAIVE, .group = LOST);
	assert_int_equal(enter(&replica, 1, STATE_RECOVERY_REBUILDING), STATE_RECOVERY_REBUILDING);
	assert_int_equal(enter(&replica, 1, STATE_RECOVERY_DONE), STATE_RECOVERY_DONE);
	assert_int_equal(enter(&replica, 1, STATE_RECOVERY_FENCING), STATE_RECOVERY_DONE);
	/* An override applies to one recovery only. */
	assert_true(state_get_recovery(replica.state, LOST)->waived);
	assert_int_equal(enter(&replica, 2, STATE_RECOVERY_FENCING), STATE_RECOVERY_FENCING);
	assert_false(state_get_recovery(replica.state, LOST)->waived);
	replica_deinit(&replica);
}

static void test_recovery__reverts_a_move_and_leaves_the_others_open(void **unused) {
	struct replica replica;
	struct state_move open;

	(void)unused;
	replica_init_latest(&replica);
	begin_move(&replica, 1, 10, LOST, 3);
	begin_move(&replica, 2, 11, 4, 5);
	RECOVER(&replica, REVERT, .group = LOST, .move = 1);
	(void)enter(&replica, 1, STATE_RECOVERY_FENCING);
	assert_int_equal(enter(&replica, 1, STATE_RECOVERY_REBUILDING), STATE_RECOVERY_FENCING);
	for (int copy = 0; copy < 2; copy++)
		RECOVER(&replica, REVERT, .group = LOST, .move = 1);
	assert_int_equal(state_get_place(replica.state, 10)->group, LOST);
	assert_int_equal(state_get_place(replica.state, 10)->stay, 3);
	assert_true(state_find_move(replica.state, 4, &open));
	assert_int_equal(open.number, 2);
	assert_int_equal(enter(&replica, 1, STATE_RECOVERY_REBUILDING), STATE_RECOVERY_REBUILDING);
	replica_deinit(&replica);
}

static void test_recovery__abandons_a_move_before_or_after_the_export(void **unused) {
	struct replica replica;

	(void)unused;
	replica_init_latest(&replica);
	RECOVER(&replica, ABANDON, .move = 1);
	MOVE(&replica, DEPART, .number = 1, .slot = 5, .to = LOST);
	assert_int_equal(state_get_moves(replica.state)->hindrance, STATE_MOVE_BLOCKED_BY_QUORUM);
	MOVE(&replica, DEPART, .number = 2, .slot = 5, .to = LOST);
	RECOVER(&replica, ABANDON, .move = 1);
	assert_int_equal(state_count_move_chunks(replica.state), 1);
	RECOVER(&replica, ABANDON, .move = 2);
	assert_int_equal(state_count_move_chunks(replica.state), 0);
	assert_int_equal(state_get_moves(replica.state)->hindrance, STATE_UNHINDERED);
	replica_deinit(&replica);
}

static uint32_t cooldown_ms(const struct state *state, const char *letter) {
	struct state_lock lock;

	return state_get_lock(state, letter, 1, &lock) ? lock.rest.rest_ms : 0;
}

static void test_rebuild__keeps_cooldowns_and_takes_slots_and_rules_from_group_1(void **unused) {
	struct replica first, survivor;
	struct state *rebuilt;
	struct script script;
	state_session_id a;

	(void)unused;
	replica_init_latest(&survivor);
	a = replica_open(&survivor, 1);
	assert_int_equal(take_two(&survivor, a, 1, 0), LOCKD_OK);
	script_give(&script, a, 2, 1, 60000);
	assert_int_equal(replica_request(&survivor, &script), LOCKD_OK);
	script_take(&script, a, 3, 0);
	script_part(&script, "z", 0, 0);
	script.body.take.delay_ms = 700;
	assert_int_equal(replica_request(&survivor, &script), LOCKD_OK);

	replica_init_latest(&first);
	MOVE(&first, DEPART, .number = 1, .slot = slot_of_name("y", 1), .to = 3);
	script_rule(&script, "user:admin", "", "user:admin", STATE_MAY_ALL);
	assert_int_equal(replica_request(&first, &script), LOCKD_OK);
	begin_waiting(&first);

	rebuilt = state_rebuild(first.state, survivor.state, 1, 1000, 50);
	state_check(rebuilt);
	assert_int_equal(state_get_counts(rebuilt).sessions, 0);
	assert_int_equal(state_waiting_period_ms(rebuilt), WAIT_MS);
	assert_int_equal(cooldown_ms(rebuilt, "x"), 60000);
	assert_int_equal(cooldown_ms(rebuilt, "y"), 0);
	assert_int_equal(cooldown_ms(rebuilt, "z"), WAIT_MS + 700);
	assert_false(state_may(rebuilt, (struct state_text){0}, STATE_MAY_LOCK, (struct state_text){0}));
	(void)state_free(rebuilt);
	replica_deinit(&first);
	replica_deinit(&survivor);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_waiting_period__queues_requests_and_survives_a_restart),
		cmocka_unit_test(test_waiting_period__removes_a_free_lock_with_its_last_waiter),
		cmocka_unit_test(test_waiting_period__is_not_bypassed_by_expiry_handover_or_export),
		cmocka_unit_test(test_recovery__ignores_steps_that_are_out_of_order),
		cmocka_unit_test(test_recovery__reverts_a_move_and_leaves_the_others_open),
		cmocka_unit_test(test_recovery__abandons_a_move_before_or_after_the_export),
		cmocka_unit_test(test_rebuild__keeps_cooldowns_and_takes_slots_and_rules_from_group_1),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
