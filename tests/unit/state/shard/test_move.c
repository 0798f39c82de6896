/* SPDX-License-Identifier: Apache-2.0 */
/* Tests slot moves between two groups. Group 1 initially owns all slots. The simulator covers moves under faults, so
 * these tests cover what it does not reach: size limits, corrupt chunks, and groups recovered from different points in
 * time. */
#include "tests/unit/state/harness/replica.h"

#include "api/slot.h"
#include "lockd/state/shard/move.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ENTRIES_MAX = 32 };

struct group {
	struct replica replica;
	uint32_t number;
	struct {
		uint8_t *bytes;
		size_t n;
	} log[ENTRIES_MAX]; /* its first entries */
};

static uint32_t slot_of(const char *name) {
	return slot_of_name(name, strlen(name));
}

static struct state *state_of(uint32_t number) {
	return state_new(&(struct state_config){.group = number, .epoch = REPLICA_EPOCH});
}

static void apply(struct group *group, struct script *script) {
	uint64_t at = group->replica.index;

	script->session.group = group->number;
	if (at < ENTRIES_MAX)
		group->log[at].bytes = script_pack(script, 1, &group->log[at].n);
	replica_apply(&group->replica, script, 1);
}

static int ask(struct group *group, struct script *script, uint32_t stay) {
	script->command.stay = stay;
	apply(group, script);
	return replica_only(&group->replica, STATE_ANSWERED)->status;
}

static int begin(void **test) {
	struct group *groups = *test = calloc(2, sizeof *groups);
	struct script script;

	for (uint32_t i = 0; i < 2; i++) {
		groups[i] = (struct group){.replica = {.state = state_of(i + 1), .term = 1}, .number = i + 1};
		script_version(&script, 1, STATE_MACHINE_VERSION_MOVES);
		apply(&groups[i], &script);
	}
	return 0;
}

static int end(void **test) {
	struct group *groups = *test;

	for (uint32_t i = 0; i < 2; i++) {
		replica_deinit(&groups[i].replica);
		for (size_t k = 0; k < ENTRIES_MAX; k++)
			free(groups[i].log[k].bytes);
	}
	free(groups);
	return 0;
}

static state_session_id open_following(struct group *group, uint8_t id) {
	uint8_t nonce[LIMIT_NONCE_BYTES] = {[LIMIT_NONCE_BYTES - 1] = id};
	struct script script;

	slot_mark_nonce(nonce);
	script_open(&script, nonce, 5000);
	assert_int_equal(ask(group, &script, 0), LOCKD_OK);
	return replica_only(&group->replica, STATE_ANSWERED)->session;
}

static int acquire(struct group *group, state_session_id session, uint64_t sequence, const char *name, uint32_t stay) {
	struct script script;

	script_acquire(&script, session, sequence, name, STATE_WAIT_FOREVER, "value");
	return ask(group, &script, stay);
}

static void step(struct group *group, Command__Move *move) {
	struct script script = {.command = COMMAND__COMMAND__INIT};

	script.command.body_case = COMMAND__COMMAND__BODY_MOVE;
	script.command.move = move;
	apply(group, &script);
}

/* Exports the slot to the other group. Returns the reason if the move is blocked. */
static uint32_t depart(struct group *from, uint32_t number, uint32_t slot) {
	Command__Move move = COMMAND__MOVE__INIT;

	move.step = COMMAND__MOVE__STEP__DEPART;
	move.number = number;
	move.slot = slot;
	move.to = 3 - from->number;
	step(from, &move);
	return state_get_moves(from->replica.state)->hindrance;
}

static void deliver(struct group *to, const struct state_parcel *from) {
	Record__Parcel parcel = RECORD__PARCEL__INIT;
	Command__Move move = COMMAND__MOVE__INIT;

	move.step = COMMAND__MOVE__STEP__PARCEL;
	move.parcel = &parcel;
	parcel.move = from->move;
	parcel.slot = from->slot;
	parcel.to = from->to;
	parcel.number = from->number;
	parcel.of = from->of;
	parcel.data = (ProtobufCBinaryData){.len = from->data.n, .data = (uint8_t *)from->data.bytes};
	step(to, &move);
}

static void move_slot(struct group *from, struct group *to, uint32_t number, uint32_t slot) {
	Command__Move move = COMMAND__MOVE__INIT;

	assert_int_equal(depart(from, number, slot), STATE_UNHINDERED);
	for (uint32_t i = 0; i < state_count_move_chunks(from->replica.state); i++)
		deliver(to, state_get_move_chunk(from->replica.state, i));
	assert_int_equal(state_get_moves(to->replica.state)->done, number);
	move.step = COMMAND__MOVE__STEP__DISCARD;
	move.number = number;
	step(from, &move);
}

/* Gives "a" a holder and a waiter. The holder also holds "b". Returns the token of "a". */
static uint64_t populate(struct group *group) {
	state_session_id holder = open_following(group, 1), waiter = open_following(group, 2);

	assert_int_equal(acquire(group, holder, 1, "a", 0), LOCKD_OK);
	assert_int_equal(acquire(group, holder, 2, "b", 0), LOCKD_OK);
	assert_int_equal(acquire(group, waiter, 1, "a", 0), LOCKD_QUEUED);
	return replica_token(&group->replica, "a");
}

static void test_move__takes_holder_waiter_and_result_along(void **test) {
	struct group *a = *test, *b = a + 1;
	uint64_t token = populate(a);
	state_session_id left = replica_holder(&a->replica, "a"), guest;
	struct script script;

	move_slot(a, b, 1, slot_of("a"));
	assert_int_equal(acquire(a, left, 1, "a", 0), LOCKD_MOVED);
	assert_int_equal(replica_holder(&a->replica, "b"), left);
	guest = replica_holder(&b->replica, "a");
	assert_int_equal(acquire(b, guest, 1, "a", 1), LOCKD_OK);
	assert_int_equal(replica_only(&b->replica, STATE_ANSWERED)->token, token);
	assert_int_equal(acquire(b, guest, 3, "c", 0), LOCKD_MOVED);

	script_release(&script, guest, 3, "a", token);
	assert_int_equal(ask(b, &script, 1), LOCKD_OK);
	assert_int_equal(replica_token(&b->replica, "a"), token + 1);
}

static void test_move__is_hindered_by_an_older_library(void **test) {
	struct group *a = *test;
	state_session_id older = replica_open(&a->replica, 1);

	assert_int_equal(acquire(a, older, 1, "a", 0), LOCKD_OK);
	assert_int_equal(depart(a, 1, slot_of("a")), STATE_MOVE_BLOCKED_BY_PROGRAM);
	assert_int_equal(replica_release(&a->replica, older, 2, "a", replica_token(&a->replica, "a")), LOCKD_OK);
	assert_int_equal(depart(a, 2, slot_of("a")), STATE_UNHINDERED);
}

static void test_move__tears_no_request_for_several_slots(void **test) {
	static const char *const names[] = {"0", "a", "c"}; /* held, waited for, not yet reached */
	struct group *a = *test;
	state_session_id wide = open_following(a, 3);
	struct script script;

	(void)populate(a);
	script_take(&script, wide, 1, STATE_WAIT_FOREVER);
	for (uint32_t i = 0; i < 3; i++)
		script_part(&script, names[i], 0, 0);
	assert_int_equal(ask(a, &script, 0), LOCKD_QUEUED);
	for (uint32_t i = 0; i < 3; i++)
		assert_int_equal(depart(a, i + 1, slot_of(names[i])), STATE_MOVE_BLOCKED_BY_REQUEST);

	assert_int_equal(replica_cancel(&a->replica, wide, 2, 1), LOCKD_OK);
	assert_int_equal(depart(a, 4, slot_of("c")), STATE_UNHINDERED);
	script.command.sequence = 3;
	assert_int_equal(ask(a, &script, 0), LOCKD_MOVED);
	assert_int_equal(replica_token(&a->replica, "0"), 0);
}

/* Acquires n locks in the slot of "a". Only the last result remains stored. */
static void fill(struct group *group, state_session_id session, uint32_t n, const char *value) {
	enum { AT_ONCE = 2048 };
	struct script *scripts = calloc(AT_ONCE, sizeof *scripts);
	static char names[AT_ONCE][16];

	for (uint32_t i = 0; i < n; i++) {
		uint32_t at = i % AT_ONCE;

		snprintf(names[at], sizeof names[at], "{a}%u", i);
		script_acquire(&scripts[at], session, i + 1, names[at], 0, value);
		scripts[at].command.floor = i + 1;
		if (at + 1 == AT_ONCE || i + 1 == n)
			replica_apply(&group->replica, scripts, at + 1);
	}
	free(scripts);
}

static void test_move__takes_so_many_rows_and_no_more(void **test) {
	struct group *a = *test, *b = a + 1;
	uint32_t locks = LIMIT_MOVE_ROWS_MAX - 3; /* counter, session, result */

	fill(a, open_following(a, 1), locks, "");
	move_slot(a, b, 1, slot_of("a"));
	assert_int_equal(state_get_counts(a->replica.state).locks, 0);
	assert_int_equal(acquire(b, open_following(b, 2), 1, "a", 1), LOCKD_OK);
	assert_int_equal(depart(b, 2, slot_of("a")), STATE_MOVE_BLOCKED_BY_SIZE);
	assert_int_equal(state_get_counts(b->replica.state).locks, locks + 1);
}

static void test_move__is_hindered_by_too_many_bytes(void **test) {
	char value[LIMIT_VALUE_BYTES_MAX + 1] = {0};
	struct group *a = *test;

	memset(value, 'v', LIMIT_VALUE_BYTES_MAX);
	fill(a, open_following(a, 1), LIMIT_MOVE_BYTES_MAX / LIMIT_VALUE_BYTES_MAX, value);
	assert_int_equal(depart(a, 1, slot_of("a")), STATE_MOVE_BLOCKED_BY_SIZE);
	assert_int_equal(state_count_move_chunks(a->replica.state), 0);
	assert_int_not_equal(replica_token(&a->replica, "{a}0"), 0);
}

/* Some bit flips still yield a valid slot. The consistency check after each entry covers those cases. */
static void test_move__takes_all_of_a_damaged_parcel_or_nothing(void **test) {
	struct group *a = *test;
	struct state_parcel parcel;
	uint8_t bytes[LIMIT_PARCEL_BYTES];
	uint32_t refused = 0;

	(void)populate(a);
	assert_int_equal(depart(a, 1, slot_of("a")), STATE_UNHINDERED);
	parcel = *state_get_move_chunk(a->replica.state, 0);
	parcel.data.bytes = memcpy(bytes, parcel.data.bytes, parcel.data.n);
	for (uint32_t bit = 0; bit < 8 * parcel.data.n; bit++) {
		void *fresh;
		struct group *b;

		(void)begin(&fresh);
		b = (struct group *)fresh + 1;
		bytes[bit / 8] ^= (uint8_t)(1U << bit % 8);
		deliver(b, &parcel);
		bytes[bit / 8] ^= (uint8_t)(1U << bit % 8);
		if (state_get_moves(b->replica.state)->done == 0) {
			assert_int_equal(state_get_hash(b->replica.state).low, 0);
			refused++;
		}
		(void)end(&fresh);
	}
	assert_true(refused > parcel.data.n);
}

static struct state *replay(const struct group *group, uint64_t entries) {
	struct state *state = state_of(group->number);
	const struct state_outcome *outcomes;
	size_t n;

	for (uint64_t i = 0; i < entries; i++)
		assert_int_equal(state_apply(state, i + 1, 1, group->log[i].bytes, group->log[i].n, &outcomes, &n), 0);
	return state;
}

/* Whether either state contains the newest generation of the slot, as rows or as chunks. */
static bool is_at_hand(struct state *const *states, uint32_t slot) {
	uint32_t stays[] = {state_get_place(states[0], slot)->stay, state_get_place(states[1], slot)->stay};
	struct state_lock lock;

	for (uint32_t i = 0; i < 2; i++)
		if (stays[i] >= stays[1 - i] &&
		    (state_get_lock(states[i], "a", 1, &lock) ||
		     (state_count_move_chunks(states[i]) > 0 && state_get_move_chunk(states[i], 0)->slot == slot)))
			return true;
	return false;
}

static void test_move__is_reconciled_wherever_the_logs_end(void **test) {
	struct group *a = *test, *b = a + 1;
	uint64_t token = populate(a), first = a->replica.index;
	uint32_t slot = slot_of("a");

	move_slot(a, b, 1, STATE_SLOT_OF_RULES);
	move_slot(a, b, 2, slot);
	move_slot(b, a, 3, slot);
	move_slot(a, b, 4, slot);
	for (uint64_t of_a = first; of_a <= a->replica.index; of_a++) {
		for (uint64_t of_b = 0; of_b <= b->replica.index; of_b++) {
			struct state *states[] = {replay(a, of_a), replay(b, of_b)};
			bool at_hand = is_at_hand(states, slot);
			struct state_lock lock;
			uint32_t owner;

			state_reconcile(states, 2, 1);
			owner = state_get_place(states[0], slot)->group == 2;
			assert_int_equal(state_get_place(states[0], slot)->group,
					 state_get_place(states[1], slot)->group);
			assert_false(state_get_lock(states[1 - owner], "a", 1, &lock));
			assert_true(state_get_lock(states[0], "b", 1, &lock));
			assert_int_equal(state_get_lock(states[owner], "a", 1, &lock), at_hand);
			assert_true(!at_hand || (lock.token == token && lock.waiting == 1));
			for (uint32_t i = 0; i < 2; i++) {
				assert_int_equal(state_count_move_chunks(states[i]), 0);
				state_check(states[i]);
				(void)state_free(states[i]);
			}
		}
	}
}

/* Returns true if the move has begun. */
static bool begin_move(struct group *controller, uint32_t slot, uint32_t from, uint32_t to) {
	Command__Move move = COMMAND__MOVE__INIT;

	move.n_slots = move.n_groups = 1;
	move.slots = &slot;
	move.groups = &to;
	step(controller, &move);
	move.step = COMMAND__MOVE__STEP__BEGIN;
	move.number = state_get_moves(controller->replica.state)->number + 1;
	move.slot = slot;
	move.from = from;
	move.to = to;
	step(controller, &move);
	return state_get_moves(controller->replica.state)->number == move.number;
}

static void test_move__keeps_one_open_move_per_group(void **test) {
	struct group *controller = *test;
	Command__Move move = COMMAND__MOVE__INIT;
	struct state_move open;
	struct script script;
	struct replica copy;

	assert_true(begin_move(controller, 1, 1, 2));
	assert_false(begin_move(controller, 2, 3, 4));
	script_version(&script, 1, STATE_MACHINE_VERSION_CONCURRENT_MOVES);
	apply(controller, &script);
	assert_false(begin_move(controller, 2, 2, 3));
	assert_false(begin_move(controller, 2, 3, 1));
	assert_false(begin_move(controller, 1, 3, 4));
	for (uint32_t i = 2; i <= STATE_OPEN_MOVES_MAX; i++)
		assert_true(begin_move(controller, i, 2 * i - 1, 2 * i));

	move.step = COMMAND__MOVE__STEP__END;
	move.number = 5;
	move.hindrance = STATE_MOVE_BLOCKED_BY_QUORUM;
	step(controller, &move);
	replica_copy(&controller->replica, REPLICA_CHOOSE_IDS, &copy);
	assert_int_equal(state_get_place(copy.state, 5)->aim, 10);
	for (uint32_t i = 1; i <= STATE_OPEN_MOVES_MAX; i++)
		assert_int_equal(state_find_move(copy.state, 2 * i, &open) ? open.slot : 0, i == 5 ? 0 : i);
	replica_deinit(&copy);
}

static void test_move__copies_the_rules_to_a_new_group(void **test) {
	struct group *a = *test, *b = a + 1;
	struct script script;

	script_rule(&script, "user:admin", "", "user:admin", STATE_MAY_ALL);
	assert_int_equal(ask(a, &script, 0), LOCKD_OK);
	assert_false(state_has_rules(b->replica.state));
	move_slot(a, b, 1, STATE_SLOT_OF_RULES);
	assert_true(state_has_rules(a->replica.state));
	assert_true(state_has_rules(b->replica.state));
}

static void upgrade(struct group *group, uint32_t version) {
	struct script script;

	script_version(&script, 1, version);
	apply(group, &script);
}

/* Sends a command for the lease of this caller on "a", which move 1 brings to group 2. */
static int lease(struct group *group, Command__Lease__Action action, uint8_t caller, uint64_t call) {
	uint8_t nonce[LIMIT_NONCE_BYTES] = {caller};
	struct script script = {.command = COMMAND__COMMAND__INIT};
	Command__Lease body = COMMAND__LEASE__INIT;

	body.action = action;
	body.name = (ProtobufCBinaryData){1, (uint8_t *)"a"};
	body.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	body.ttl_ms = body.queue_ttl_ms = 5000;
	body.wait = true;
	body.call = call;
	script.command.body_case = COMMAND__COMMAND__BODY_LEASE;
	script.command.lease = &body;
	return ask(group, &script, group->number - 1);
}

/* The lease waits from before the upgrade, so it has no version. */
static void test_move__claim_in_an_older_group_prevents_an_earlier_call_from_abandoning(void **test) {
	struct group *a = *test, *b = a + 1;

	upgrade(a, STATE_MACHINE_VERSION_NAMED_LEASES);
	upgrade(b, STATE_MACHINE_VERSION_NAMED_LEASES);
	assert_int_equal(lease(a, COMMAND__LEASE__ACTION__ACQUIRE, 1, 0), LOCKD_OK);
	assert_int_equal(lease(a, COMMAND__LEASE__ACTION__ACQUIRE, 2, 0), LOCKD_QUEUED);
	upgrade(a, STATE_MACHINE_VERSION_UPDATES);
	assert_int_equal(lease(a, COMMAND__LEASE__ACTION__ACQUIRE, 2, 7), LOCKD_QUEUED);
	assert_int_equal(lease(a, COMMAND__LEASE__ACTION__RELEASE, 1, 0), LOCKD_OK);

	move_slot(a, b, 1, slot_of("a"));
	assert_int_equal(lease(b, COMMAND__LEASE__ACTION__ACQUIRE, 2, 0), LOCKD_OK);
	upgrade(b, STATE_MACHINE_VERSION_UPDATES);
	assert_int_equal(lease(b, COMMAND__LEASE__ACTION__ABANDON, 2, 7), LOCKD_NOT_HOLDER);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_move__takes_holder_waiter_and_result_along, begin, end),
		cmocka_unit_test_setup_teardown(test_move__is_hindered_by_an_older_library, begin, end),
		cmocka_unit_test_setup_teardown(test_move__tears_no_request_for_several_slots, begin, end),
		cmocka_unit_test_setup_teardown(test_move__takes_so_many_rows_and_no_more, begin, end),
		cmocka_unit_test_setup_teardown(test_move__is_hindered_by_too_many_bytes, begin, end),
		cmocka_unit_test_setup_teardown(test_move__takes_all_of_a_damaged_parcel_or_nothing, begin, end),
		cmocka_unit_test_setup_teardown(test_move__is_reconciled_wherever_the_logs_end, begin, end),
		cmocka_unit_test_setup_teardown(test_move__keeps_one_open_move_per_group, begin, end),
		cmocka_unit_test_setup_teardown(test_move__copies_the_rules_to_a_new_group, begin, end),
		cmocka_unit_test_setup_teardown(
			test_move__claim_in_an_older_group_prevents_an_earlier_call_from_abandoning, begin, end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
