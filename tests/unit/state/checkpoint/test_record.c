/* SPDX-License-Identifier: Apache-2.0 */
/* Records are packed by hand, and read and hashed by others: they must be what protobuf makes of the same fields. */
#include "tests/unit/state/harness/replica.h"

#include "api/record.pb-c.h"
#include "lockd/state/checkpoint/record.h"

#include <stdlib.h>
#include <string.h>

enum { ROUNDS = 500 };

static uint64_t next(uint64_t *seed) {
	*seed ^= *seed << 13;
	*seed ^= *seed >> 7;
	*seed ^= *seed << 17;
	return *seed;
}

/* Zero now and then, and of any length in bits. */
static uint64_t number(uint64_t *seed) {
	uint64_t bits = next(seed) % 65;

	return bits == 0 ? 0 : next(seed) >> (64 - bits);
}

/* `n` letters of memory that all texts share. */
static struct state_text text(uint64_t *seed, size_t max) {
	static uint8_t letters[LIMIT_VALUE_BYTES_MAX];
	size_t n = next(seed) % 2 ? next(seed) % (max + 1) : next(seed) % 8;

	memset(letters, 'a', sizeof letters);
	return (struct state_text){.bytes = letters, .n = (uint32_t)(n < max ? n : max)};
}

static ProtobufCBinaryData data_of(struct state_text text) {
	return (ProtobufCBinaryData){.len = text.n, .data = (uint8_t *)text.bytes};
}

static state_row_id id_of(enum state_row_kind kind) {
	return (state_row_id)kind << 40;
}

/* protobuf-c itself, not what the generated functions call. */
static void expect(const struct row *row, const Record__Record *record) {
	static uint8_t ours[RECORD_BYTES_MAX], theirs[RECORD_BYTES_MAX];
	size_t n = record_pack(row, ours);

	assert_int_equal(n, protobuf_c_message_get_packed_size(&record->base));
	assert_int_equal(n, protobuf_c_message_pack(&record->base, theirs));
	assert_memory_equal(ours, theirs, n);
}

static struct grant make_grant(uint64_t *seed, struct session *holder) {
	return (struct grant){
		.holder = holder,
		.sequence = number(seed),
		.token = number(seed),
		.granted = number(seed),
		.value = value_new(text(seed, LIMIT_VALUE_BYTES_MAX)),
	};
}

static struct lock *make_lock(uint64_t *seed) {
	struct state_text name = text(seed, LIMIT_NAME_BYTES_MAX);
	struct lock *lock = calloc(1, sizeof(*lock) + name.n);

	assert_non_null(lock);
	lock->name_n = (uint16_t)name.n;
	memcpy(lock->name, name.bytes, name.n);
	return lock;
}

static struct state_terms make_terms(uint64_t *seed) {
	return (struct state_terms){
		.permits = (uint32_t)number(seed),
		.of = (uint32_t)number(seed),
		.delay_ms = (uint32_t)number(seed),
		.hold_ms = (uint32_t)number(seed),
		.keep = number(seed) & 1,
		.used = number(seed) & 1,
		.recalled = number(seed) & 1,
		.seized = number(seed) & 1,
	};
}

static Record__Lock row_of_grant(const struct lock *lock, const struct grant *grant) {
	Record__Lock row = RECORD__LOCK__INIT;

	row.name = data_of(lock_name(lock));
	row.holder = grant->holder->id;
	row.sequence = grant->sequence;
	row.token = grant->token;
	row.granted = grant->granted;
	row.value = data_of(value_text(grant->value));
	return row;
}

static Record__Terms row_of_terms(const struct state_terms *terms) {
	Record__Terms row = RECORD__TERMS__INIT;

	row.permits = terms->permits;
	row.of = terms->of;
	row.delay_ms = terms->delay_ms;
	row.hold_ms = terms->hold_ms;
	row.keep = terms->keep;
	row.used = terms->used;
	row.recalled = terms->recalled;
	row.seized = terms->seized;
	return row;
}

static void test_record__of_a_counter(void **test) {
	uint64_t seed = 1;

	(void)test;
	for (int round = 0; round < ROUNDS; round++) {
		struct counter counter = {
			.row.id = id_of(STATE_SLOT), .slot = (uint32_t)number(&seed), .last = number(&seed)};
		Record__Slot slot = RECORD__SLOT__INIT;
		Record__Record record = RECORD__RECORD__INIT;

		slot.slot = counter.slot;
		slot.counter = counter.last;
		record.row_case = RECORD__RECORD__ROW_SLOT;
		record.slot = &slot;
		expect(&counter.row, &record);
	}
}

static void test_record__of_a_session(void **test) {
	uint64_t seed = 2;

	(void)test;
	for (int round = 0; round < ROUNDS; round++) {
		struct session session = {.row.id = id_of(STATE_SESSION),
					  .id = number(&seed),
					  .epoch = (uint32_t)number(&seed),
					  .group = (uint32_t)number(&seed),
					  .ttl_ms = (uint32_t)number(&seed),
					  .pid = (uint32_t)number(&seed),
					  .owner = text(&seed, LIMIT_OWNER_BYTES_MAX),
					  .host = text(&seed, LIMIT_HOST_BYTES_MAX),
					  .label = text(&seed, LIMIT_LABEL_BYTES_MAX),
					  .floor = number(&seed),
					  .late_quarters = (uint32_t)number(&seed) % 4,
					  .detached = number(&seed) & 1,
					  .evicted = number(&seed) & 1};
		struct heir heir = {.linger_ms = (uint32_t)number(&seed), .digest = {round}};
		struct state_text name = text(&seed, LIMIT_PRINCIPAL_BYTES_MAX);
		struct principal *principal = calloc(1, sizeof *principal + name.n);
		Record__Session row = RECORD__SESSION__INIT;
		Record__Record record = RECORD__RECORD__INIT;

		session.heir = round % 2 ? &heir : NULL;
		assert_non_null(principal);
		principal->n = name.n;
		if (name.n > 0)
			memcpy(principal->name, name.bytes, name.n);
		session.principal = principal;

		row.opened = session.id;
		row.nonce = data_of((struct state_text){session.nonce, sizeof session.nonce});
		row.ttl_ms = session.ttl_ms;
		row.owner = data_of(session.owner);
		row.host = data_of(session.host);
		row.pid = session.pid;
		row.label = data_of(session.label);
		row.floor = session.floor;
		row.late_quarters = session.late_quarters;
		row.epoch = session.epoch;
		row.group = session.group;
		if (session.heir) {
			row.heir = data_of((struct state_text){heir.digest, sizeof heir.digest});
			row.linger_ms = heir.linger_ms;
		}
		row.detached = session.detached;
		row.evicted = session.evicted;
		row.principal = data_of(name);
		record.row_case = RECORD__RECORD__ROW_SESSION;
		record.session = &row;
		expect(&session.row, &record);
		free(principal);
	}
}

static void test_record__of_a_lock_and_its_seat(void **test) {
	uint64_t seed = 3;

	(void)test;
	for (int round = 0; round < ROUNDS; round++) {
		struct session session = {.id = number(&seed)};
		struct lock *lock = make_lock(&seed);
		struct seat seat = {.row.id = id_of(STATE_SEAT),
				    .lock = lock,
				    .session = &session,
				    .sequence = number(&seed),
				    .enqueued = number(&seed),
				    .wait_ms = (uint32_t)number(&seed),
				    .value = value_new(text(&seed, LIMIT_VALUE_BYTES_MAX))};
		Record__Lock lock_row;
		Record__Seat seat_row = RECORD__SEAT__INIT;
		Record__Record record = RECORD__RECORD__INIT;

		lock->sole = make_grant(&seed, &session);
		lock->sole.row.id = id_of(STATE_LOCK);
		lock_row = row_of_grant(lock, &lock->sole);
		record.row_case = RECORD__RECORD__ROW_LOCK;
		record.lock = &lock_row;
		expect(&lock->sole.row, &record);

		seat_row.name = data_of(lock_name(lock));
		seat_row.session = session.id;
		seat_row.sequence = seat.sequence;
		seat_row.enqueued = seat.enqueued;
		seat_row.wait_ms = seat.wait_ms;
		seat_row.preferred = seat.preferred = seat.enqueued % 2;
		seat_row.value = data_of(value_text(seat.value));
		record.row_case = RECORD__RECORD__ROW_SEAT;
		record.seat = &seat_row;
		expect(&seat.row, &record);
		free(seat.value);
		free(lock->sole.value);
		free(lock);
	}
}

static void test_record__of_a_share_and_a_rest(void **test) {
	uint64_t seed = 5;

	(void)test;
	for (int round = 0; round < ROUNDS; round++) {
		struct session session = {.id = number(&seed)};
		struct lock *lock = make_lock(&seed);
		struct share share = {.grant = make_grant(&seed, &session), .lock = lock, .terms = make_terms(&seed)};
		struct rest rest = {.row.id = id_of(STATE_REST),
				    .lock = lock,
				    .began = number(&seed),
				    .rest_ms = (uint32_t)number(&seed),
				    .sixteenths = (uint32_t)number(&seed) % STATE_REST_PARTS};
		Record__Lock lock_row = row_of_grant(lock, &share.grant);
		Record__Terms terms_row = row_of_terms(&share.terms);
		Record__Share share_row = RECORD__SHARE__INIT;
		Record__Rest rest_row = RECORD__REST__INIT;
		Record__Record record = RECORD__RECORD__INIT;

		share.grant.row.id = id_of(STATE_SHARE);
		share_row.lock = &lock_row;
		share_row.terms = &terms_row;
		record.row_case = RECORD__RECORD__ROW_SHARE;
		record.share = &share_row;
		expect(&share.grant.row, &record);

		rest_row.name = data_of(lock_name(lock));
		rest_row.began = rest.began;
		rest_row.rest_ms = rest.rest_ms;
		rest_row.sixteenths = rest.sixteenths;
		record.row_case = RECORD__RECORD__ROW_REST;
		record.rest = &rest_row;
		expect(&rest.row, &record);
		free(share.grant.value);
		free(lock);
	}
}

/* Of those that it wanted, the names that are still ahead; up to the longest row that there can be. */
static void test_record__of_a_seat_that_wants_many_locks(void **test) {
	static char names[LIMIT_NAMES_MAX][LIMIT_NAMES_BYTES_MAX / LIMIT_NAMES_MAX];
	uint64_t seed = 6;

	(void)test;
	for (uint32_t n = 1; n <= LIMIT_NAMES_MAX; n++) {
		struct part parts[LIMIT_NAMES_MAX];
		Record__Part rows[LIMIT_NAMES_MAX], *pointers[LIMIT_NAMES_MAX];
		struct session session = {.id = number(&seed)};
		struct lock *lock = make_lock(&seed);
		struct seat seat = {.row.id = id_of(STATE_SEAT),
				    .lock = lock,
				    .session = &session,
				    .sequence = UINT64_MAX,
				    .enqueued = UINT64_MAX,
				    .wait_ms = UINT32_MAX,
				    .value = value_new(text(&seed, LIMIT_VALUE_BYTES_MAX))};
		Record__Terms terms_row;
		Record__Seat row = RECORD__SEAT__INIT;
		Record__Record record = RECORD__RECORD__INIT;

		for (uint32_t i = 0; i < n; i++) {
			memset(names[i], 'a' + (int)i % 26, sizeof names[i]);
			parts[i] = (struct part){.name = {(uint8_t *)names[i], sizeof names[i]},
						 .permits = UINT32_MAX,
						 .of = UINT32_MAX};
			record__part__init(&rows[i]);
			rows[i].name = data_of(parts[i].name);
			rows[i].permits = rows[i].of = UINT32_MAX;
			pointers[i] = &rows[i];
		}
		seat.claim = claim_of_parts(parts, n);
		seat.claim->terms = make_terms(&seed);
		seat.claim->decline_rest = number(&seed) & 1;
		seat.claim->decline_circle = number(&seed) & 1;
		seat.claim->tries = number(&seed) & 1;
		seat.claim->next = n / 3;

		terms_row = row_of_terms(&seat.claim->terms);
		row.name = data_of(lock_name(lock));
		row.session = session.id;
		row.sequence = seat.sequence;
		row.enqueued = seat.enqueued;
		row.wait_ms = seat.wait_ms;
		row.value = data_of(value_text(seat.value));
		row.terms = &terms_row;
		row.n_ahead = n - n / 3;
		row.ahead = pointers + n / 3;
		row.decline_rest = seat.claim->decline_rest;
		row.decline_circle = seat.claim->decline_circle;
		row.tries = seat.claim->tries;
		record.row_case = RECORD__RECORD__ROW_SEAT;
		record.seat = &row;
		expect(&seat.row, &record);
		free(seat.value);
		free(seat.claim);
		free(lock);
	}
}

static void test_record__of_a_rule(void **test) {
	uint64_t seed = 7;

	(void)test;
	for (int round = 0; round < ROUNDS; round++) {
		struct rule rule = {.row.id = id_of(STATE_RULE),
				    .rule = {.prefix = text(&seed, LIMIT_NAME_BYTES_MAX),
					     .principal = text(&seed, LIMIT_PRINCIPAL_BYTES_MAX),
					     .rights = (uint32_t)number(&seed) % 16,
					     .sessions = (uint32_t)number(&seed),
					     .locks = (uint32_t)number(&seed),
					     .waiters = (uint32_t)number(&seed),
					     .hold_ms = (uint32_t)number(&seed)}};
		Record__Rule row = RECORD__RULE__INIT;
		Record__Record record = RECORD__RECORD__INIT;

		row.prefix = data_of(rule.rule.prefix);
		row.principal = data_of(rule.rule.principal);
		row.rights = rule.rule.rights;
		row.sessions = rule.rule.sessions;
		row.locks = rule.rule.locks;
		row.waiters = rule.rule.waiters;
		row.hold_ms = rule.rule.hold_ms;
		record.row_case = RECORD__RECORD__ROW_RULE;
		record.rule = &row;
		expect(&rule.row, &record);
	}
}

static void test_record__of_a_result(void **test) {
	uint64_t seed = 4;

	(void)test;
	for (int round = 0; round < ROUNDS; round++) {
		struct session session = {.id = number(&seed)};
		struct result result = {.row.id = id_of(STATE_RESULT),
					.session = &session,
					.sequence = number(&seed),
					.digest = number(&seed),
					.status = (int)(number(&seed) % 64),
					.token = number(&seed),
					.revision = number(&seed),
					.slot = (uint32_t)number(&seed)};
		Record__Result row = RECORD__RESULT__INIT;
		Record__Record record = RECORD__RECORD__INIT;

		row.session = session.id;
		row.sequence = result.sequence;
		row.digest = result.digest;
		row.status = (uint32_t)result.status;
		row.token = result.token;
		row.revision = result.revision;
		row.slot = result.slot;
		record.row_case = RECORD__RECORD__ROW_RESULT;
		record.result = &row;
		expect(&result.row, &record);
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_record__of_a_counter),
		cmocka_unit_test(test_record__of_a_session),
		cmocka_unit_test(test_record__of_a_lock_and_its_seat),
		cmocka_unit_test(test_record__of_a_share_and_a_rest),
		cmocka_unit_test(test_record__of_a_seat_that_wants_many_locks),
		cmocka_unit_test(test_record__of_a_result),
		cmocka_unit_test(test_record__of_a_rule),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
