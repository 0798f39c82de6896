/* SPDX-License-Identifier: Apache-2.0 */
/* Everything that a node writes fits the limits of its reader: a follower, a client library or a connection. */
#include "tests/unit/node/harness/lock_request_senders.h"

#include "api/arena.h"
#include "lockd/state/apply/batch.h"

#include <sha2.h>
#include <stdio.h>
#include <string.h>

enum { CLIENT = 5, READER = 6, IGNORED = 1, ASKED = 2, MANY_LOCKS = 17000 };

static struct cluster cluster;
static uint64_t session, sequence;

static int begin(void **unused) {
	(void)unused;
	session = lock_request_setup(&cluster, 1);
	sequence = 0;
	cluster_hello(&cluster, 1, READER);
	return 0;
}

static int end(void **unused) {
	(void)unused;
	cluster_deinit(&cluster);
	return 0;
}

static ProtobufCBinaryData filler(size_t n) {
	static uint8_t bytes[64 << 10];

	return (ProtobufCBinaryData){.len = n, .data = memset(bytes, 'x', n)};
}

static void send_request(uint64_t id, Client__Request__BodyCase kind, void *body) {
	Client__Request request = CLIENT__REQUEST__INIT;

	request.body_case = kind;
	request.take = body;
	cluster_request(&cluster, 1, READER, id, &request);
}

static void send_command(Client__Request__BodyCase kind, void *body) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__SessionId id = CLIENT__SESSION_ID__INIT;

	id.epoch = cluster.epoch;
	id.group = CLUSTER_GROUP;
	id.opened = session;
	request.session = &id;
	request.floor = request.sequence = ++sequence;
	request.body_case = kind;
	request.take = body;
	cluster_request(&cluster, 1, CLIENT, IGNORED, &request);
}

/* Requests the lock whose name is `number`, padded with zeros to `width`. */
static void send_take(unsigned number, int width, uint32_t of, Command__Take take) {
	Command__Part part = COMMAND__PART__INIT, *parts = &part;
	char name[LIMIT_NAME_BYTES_MAX + 1];

	(void)snprintf(name, sizeof name, "%0*u", width, number);
	part.name = cluster_bytes(name);
	part.permits = of > 0;
	part.of = of;
	take.parts = &parts;
	take.n_parts = 1;
	send_command(CLIENT__REQUEST__BODY_TAKE, &take);
}

static void send_give(uint32_t cooldown_ms) {
	Command__Give give = COMMAND__GIVE__INIT;

	give.target = sequence;
	give.rest_ms = cooldown_ms;
	send_command(CLIENT__REQUEST__BODY_GIVE, &give);
}

/* Returns the reply, which is valid until the next call. It is decoded within the library's limits by protobuf-c's own
 * decoder, which the library uses for a reply with unknown fields and which needs the most memory. */
static const Client__Reply *ask(Client__Request__BodyCase kind, void *body) {
	static struct arena arena;
	const struct cluster_frame *frame;
	const ProtobufCMessage *reply;

	cluster_settle(&cluster);
	send_request(ASKED, kind, body);
	cluster_settle(&cluster);
	frame = cluster_take(&cluster, READER, FRAME_REPLY, ASKED);
	assert_non_null(frame);
	assert_in_range(frame_bytes(FRAME_PEER, frame->n), 0, LIMIT_FRAME_BYTES_MAX);
	arena_deinit(&arena);
	arena_init(&arena);
	assert_int_equal(arena_reset(&arena, frame->n), 0);
	reply = protobuf_c_message_unpack(&client__reply__descriptor, &arena.allocator, frame->n, frame->body);
	assert_non_null(reply);
	return (const Client__Reply *)reply;
}

static void reset_output_peak(void) {
	cluster_settle(&cluster);
	cluster_node(&cluster, 1)->turn_bytes_max = 0;
}

/* The connection may already buffer LIMIT_OUTPUT_BYTES_HIGH when an event loop iteration starts. */
static void expect_output_within_limit(void) {
	cluster_advance(&cluster, (raft_usec)100 * CLUSTER_MS);
	assert_in_range(cluster_node(&cluster, 1)->turn_bytes_max, 1, LIMIT_OUTPUT_BYTES_MAX - LIMIT_OUTPUT_BYTES_HIGH);
}

static size_t count_events(Client__Event__Kind kind) {
	size_t n = 0;

	for (const struct cluster_frame *frame = cluster.frames; frame < cluster.frames + cluster.n_frames; frame++) {
		Client__Event *event;

		if (frame->type != FRAME_EVENT)
			continue;
		event = client__event__unpack(NULL, frame->n, frame->body);
		n += event->kind == kind;
		client__event__free_unpacked(event, NULL);
	}
	return n;
}

/* Ending a session does not use the name, so the command must not carry it into the log. */
static void test_message_limits__drops_a_long_unused_field(void **unused) {
	Command__Order order = COMMAND__ORDER__INIT;

	(void)unused;
	order.kind = COMMAND__ORDER__KIND__END;
	order.session = session;
	order.name = filler(64 << 10);
	assert_int_equal(ask(CLIENT__REQUEST__BODY_ORDER, &order)->status, LOCKD_OK);
}

/* A successor's low-water mark would wrap to 0, and a checkpoint with that session cannot be loaded. */
static void test_message_limits__rejects_the_last_sequence(void **unused) {
	(void)unused;
	sequence = UINT64_MAX - 1;
	send_take(0, 1, 0, (Command__Take)COMMAND__TAKE__INIT);
	cluster_settle(&cluster);
	assert_int_equal(cluster_take_status(&cluster, CLIENT, IGNORED), LOCKD_INVALID);
}

static void test_message_limits__rejects_an_address_that_cannot_be_dialled(void **unused) {
	Client__MemberChange change = CLIENT__MEMBER_CHANGE__INIT, *changes = &change;
	Client__ChangeMembers body = CLIENT__CHANGE_MEMBERS__INIT;

	(void)unused;
	change.kind = CLIENT__MEMBER_CHANGE__KIND__SAME;
	change.node = 1;
	change.peer_address = filler(128);
	change.peer_address.data[126] = ':';
	change.peer_address.data[127] = '1';
	body.changes = &changes;
	body.n_changes = 1;
	assert_int_equal(ask(CLIENT__REQUEST__BODY_CHANGE_MEMBERS, &body)->status, LOCKD_INVALID);
}

static void test_message_limits__list_of_short_rows_decodes(void **unused) {
	Client__List list = CLIENT__LIST__INIT;

	(void)unused;
	for (unsigned i = 0; i < LIMIT_LIST_ROWS_MAX; i++) {
		send_take(i, 1, i % 3, (Command__Take)COMMAND__TAKE__INIT);
		if (i % 2)
			send_give(10000);
	}
	list.resting = true;
	for (list.limit = 1; list.limit <= LIMIT_LIST_ROWS_MAX; list.limit += 9)
		assert_int_equal(ask(CLIENT__REQUEST__BODY_LIST, &list)->n_locks, list.limit);
}

static void test_message_limits__show_and_history_of_short_rows_decode(void **unused) {
	Client__History history = CLIENT__HISTORY__INIT;
	Client__Show show = CLIENT__SHOW__INIT;

	(void)unused;
	for (unsigned i = 0; i < LIMIT_LIST_ROWS_MAX; i++)
		send_take(0, 1, UINT32_MAX, (Command__Take)COMMAND__TAKE__INIT);
	show.name = history.name = cluster_bytes("0");
	assert_int_equal(ask(CLIENT__REQUEST__BODY_SHOW, &show)->locks[0]->n_holders, LIMIT_LIST_ROWS_MAX);
	assert_int_equal(ask(CLIENT__REQUEST__BODY_HISTORY, &history)->n_events, LIMIT_LIST_ROWS_MAX);
}

static void test_message_limits__show_of_long_rows_fits_a_frame(void **unused) {
	Command__Take take = COMMAND__TAKE__INIT;
	Client__Open open = CLIENT__OPEN__INIT;
	Client__Show show = CLIENT__SHOW__INIT;
	uint8_t nonce[LIMIT_NONCE_BYTES] = {0};
	const Client__Lock *lock;

	(void)unused;
	open.nonce = (ProtobufCBinaryData){.len = sizeof nonce, .data = nonce};
	open.ttl_ms = 60000;
	open.owner = filler(LIMIT_OWNER_BYTES_MAX);
	open.host = filler(LIMIT_HOST_BYTES_MAX);
	open.label = filler(LIMIT_LABEL_BYTES_MAX);
	take.wait_ms = 60000;
	for (nonce[0] = 0; nonce[0] < 40; nonce[0]++) {
		session = ask(CLIENT__REQUEST__BODY_OPEN, &open)->session->opened;
		for (int i = 0; i < 50; i++)
			send_take(0, 1, 1000, take);
	}
	show.name = cluster_bytes("0");
	lock = ask(CLIENT__REQUEST__BODY_SHOW, &show)->locks[0];
	assert_true(lock->n_holders > 500);
	assert_true(lock->n_waiters > 500);
}

static void test_message_limits__repeated_inherit_has_bounded_output(void **unused) {
	Command__Entrust entrust = COMMAND__ENTRUST__INIT;
	Command__Inherit inherit = COMMAND__INHERIT__INIT;
	Command__Open open = COMMAND__OPEN__INIT;
	uint8_t digest[SHA256_DIGEST_LENGTH];
	SHA2_CTX context;

	(void)unused;
	for (unsigned i = 0; i < 900; i++)
		send_take(i, LIMIT_NAME_BYTES_MAX, 0, (Command__Take)COMMAND__TAKE__INIT);
	inherit.secret = open.nonce = filler(LIMIT_NONCE_BYTES);
	SHA256Init(&context);
	SHA256Update(&context, inherit.secret.data, inherit.secret.len);
	SHA256Final(digest, &context);
	entrust.digest = (ProtobufCBinaryData){.len = sizeof digest, .data = digest};
	entrust.linger_ms = open.ttl_ms = 60000;
	send_command(CLIENT__REQUEST__BODY_ENTRUST, &entrust);
	send_command(CLIENT__REQUEST__BODY_DETACH, &(Command__Detach)COMMAND__DETACH__INIT);
	reset_output_peak();

	inherit.open = &open;
	inherit.from = session;
	for (int i = 0; i < 40; i++)
		send_request(IGNORED, CLIENT__REQUEST__BODY_INHERIT, &inherit);
	expect_output_within_limit();
	assert_int_equal(ask(CLIENT__REQUEST__BODY_INHERIT, &inherit)->n_held, 900);
}

static void test_message_limits__watch_splits_a_large_revision(void **unused) {
	(void)unused;
	for (unsigned i = 0; i < MANY_LOCKS; i++)
		send_take(i, LIMIT_NAME_BYTES_MAX, 0, (Command__Take)COMMAND__TAKE__INIT);
	assert_int_equal(ask(CLIENT__REQUEST__BODY_WATCH, &(Client__Watch)CLIENT__WATCH__INIT)->status, LOCKD_OK);
	reset_output_peak();
	send_command(CLIENT__REQUEST__BODY_CLOSE, &(Client__Close)CLIENT__CLOSE__INIT);
	expect_output_within_limit();
	assert_int_equal(count_events(CLIENT__EVENT__KIND__RELEASED), MANY_LOCKS);
}

static void test_message_limits__outstanding_recalls_are_sent_in_portions(void **unused) {
	Command__Take take = COMMAND__TAKE__INIT;

	(void)unused;
	take.hold_ms = 100;
	for (unsigned i = 0; i < MANY_LOCKS; i++)
		send_take(i, LIMIT_NAME_BYTES_MAX, 0, take);
	cluster_advance(&cluster, (raft_usec)1000 * CLUSTER_MS);
	reset_output_peak();
	lock_request_subscribe(&cluster, 1, READER, ASKED, session);
	expect_output_within_limit();
	assert_int_equal(count_events(CLIENT__EVENT__KIND__RECALLED), MANY_LOCKS);
}

static void test_message_limits__long_observer_replay_is_complete(void **unused) {
	Command__Take take = COMMAND__TAKE__INIT;
	Client__Acquire acquire = CLIENT__ACQUIRE__INIT;

	(void)unused;
	acquire.name = cluster_bytes("0");
	acquire.value = filler(LIMIT_VALUE_BYTES_MAX);
	for (unsigned i = 0; i < 2000; i++) {
		send_command(CLIENT__REQUEST__BODY_ACQUIRE, &acquire);
		send_give(0);
	}
	send_take(0, 1, 0, take);
	reset_output_peak();
	cluster_send_observe(&cluster, 1, READER, ASKED, "0", session);
	expect_output_within_limit();
	assert_int_equal(count_events(CLIENT__EVENT__KIND__LEADER), 2001);
	assert_int_equal(count_events(CLIENT__EVENT__KIND__GAP), 0);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_message_limits__rejects_the_last_sequence, begin, end),
		cmocka_unit_test_setup_teardown(test_message_limits__rejects_an_address_that_cannot_be_dialled, begin,
						end),
		cmocka_unit_test_setup_teardown(test_message_limits__list_of_short_rows_decodes, begin, end),
		cmocka_unit_test_setup_teardown(test_message_limits__show_and_history_of_short_rows_decode, begin, end),
		cmocka_unit_test_setup_teardown(test_message_limits__show_of_long_rows_fits_a_frame, begin, end),
		cmocka_unit_test_setup_teardown(test_message_limits__repeated_inherit_has_bounded_output, begin, end),
		cmocka_unit_test_setup_teardown(test_message_limits__watch_splits_a_large_revision, begin, end),
		cmocka_unit_test_setup_teardown(test_message_limits__outstanding_recalls_are_sent_in_portions, begin,
						end),
		cmocka_unit_test_setup_teardown(test_message_limits__long_observer_replay_is_complete, begin, end),
		cmocka_unit_test_setup_teardown(test_message_limits__drops_a_long_unused_field, begin, end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
