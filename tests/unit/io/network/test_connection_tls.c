/* SPDX-License-Identifier: Apache-2.0 */
/* Tests TLS between two lockd connections over loopback, as used between nodes. */
#include "api/limits.h"
#include "lockd/io/network/connection.h"
#include "lockd/io/network/dialler.h"
#include "lockd/io/network/listener.h"
#include "lockd/io/system/clock.h"
#include "tests/unit/tls/certificate_generator.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { LARGE = 1 << 20, MANY = 12 };

static struct inbox inbox;
static struct inbox_list pending;
static struct listener listener;
static struct security called, caller; /* of the accepting and the connecting node */
static const struct certificate *authority, *node, *user;

static struct inbox_item *expect(enum inbox_kind kind) {
	struct inbox_item *item;
	bool overfull;

	if (STAILQ_EMPTY(&pending)) {
		inbox_wait(&inbox, clock_mono() + 10000000);
		inbox_take(&inbox, &pending, &overfull);
	}
	item = STAILQ_FIRST(&pending);
	assert_non_null(item); /* fails after ten seconds without an item */
	STAILQ_REMOVE_HEAD(&pending, next);
	assert_int_equal(item->kind, kind);
	return item;
}

static void secure(struct security *security, enum security_mode mode, const struct certificate *own, const char *crl) {
	security_change(security, mode, identity_of(TLS_NODE, own, authority, crl));
}

static int set_up(void **state) {
	(void)state;
	STAILQ_INIT(&pending);
	security_init(&called);
	security_init(&caller);
	secure(&called, SECURITY_ACCEPT, node, NULL);
	secure(&caller, SECURITY_DIAL, node, NULL);
	if (listener_open(&listener, "127.0.0.1:0", &inbox) != 0)
		return -1;
	listener_start(&listener);
	return 0;
}

static int tear_down(void **state) {
	(void)state;
	listener_close(&listener);
	while (!listener_is_idle(&listener))
		listener_rearm(&listener, listener_accept_of(expect(INBOX_ACCEPTED)), 0);
	listener_deinit(&listener);
	security_deinit(&called);
	security_deinit(&caller);
	return 0;
}

struct pair {
	struct connection *caller, *called;
};

static struct connection *connection_of(nng_stream *stream, struct security *security, const char *address) {
	/* A ClientHello below 256 bytes reads as a length of 66,326, so only a real node's limit rejects it. */
	bool is_plain = security_get_mode(security) == SECURITY_OFF;
	struct connection_config config = {.kind = FRAME_PEER,
					   .inbox = &inbox,
					   .frame_bytes_max = is_plain ? LIMIT_FRAME_BYTES_MAX_UNGREETED : 2 * LARGE,
					   .output_bytes_high = SIZE_MAX,
					   .inbox_bytes_high = SIZE_MAX,
					   .security = security,
					   .address = address};
	struct connection *connection;

	assert_non_null(stream);
	assert_int_equal(connection_new(&config, stream, &connection), 0);
	connection_start(connection);
	return connection;
}

static struct pair meet(void) {
	struct dialler *dialler;
	struct pair pair = {0};

	assert_int_equal(dialler_start(listener.address, NULL, &inbox, NULL, &dialler), 0);
	while (!pair.caller || !pair.called) {
		struct inbox_item *item;
		bool overfull;

		if (STAILQ_EMPTY(&pending)) {
			inbox_wait(&inbox, clock_mono() + 10000000);
			inbox_take(&inbox, &pending, &overfull);
		}
		item = STAILQ_FIRST(&pending);
		assert_non_null(item);
		STAILQ_REMOVE_HEAD(&pending, next);
		if (item->kind == INBOX_ACCEPTED) {
			struct listener_accept *accept = listener_accept_of(item);

			pair.called = connection_of(accept->stream, &called, NULL);
			listener_rearm(&listener, accept, 0);
		} else {
			assert_int_equal(item->kind, INBOX_DIALLED);
			pair.caller = connection_of(dialler->stream, &caller, listener.address);
			dialler->stream = NULL;
			dialler_free(dialler);
		}
	}
	return pair;
}

/* Takes the next frame, checks its connection and size, and returns its ID. */
static uint64_t take_frame(const struct connection *from, size_t bytes) {
	struct connection_batch *batch = (struct connection_batch *)expect(INBOX_FRAMES);
	uint64_t id = batch->frames[0].id;

	assert_ptr_equal(batch->connection, from);
	assert_int_equal(batch->n, 1);
	assert_int_equal(batch->frames[0].body_bytes, bytes);
	connection_take_batch(batch);
	blocks_give(&inbox.blocks, batch);
	return id;
}

/* Expects both connections to close, in any order, with these reasons. */
static void expect_ends(struct pair *pair, const char *at_caller, const char *at_called) {
	for (int i = 0; i < 2; i++) {
		struct connection *ended = connection_of_closed(expect(INBOX_CLOSED));
		const char *reason = ended == pair->caller ? at_caller : at_called;

		if (!strstr(connection_reason(ended), reason))
			fail_msg("closed: %s; expected: %s", connection_reason(ended), reason);
		connection_free(ended);
	}
}

static void part(struct pair *pair) {
	connection_close(pair->caller, "done");
	expect_ends(pair, "done", "the peer closed the connection");
}

static void test_connection_tls__carries_frames_both_ways(void **state) {
	struct pair pair = meet();

	(void)state;
	connection_send(pair.caller, 3, 7, "hello", 5);
	connection_flush(pair.caller);
	assert_int_equal(take_frame(pair.called, 5), 7);
	assert_int_equal(connection_cover(pair.called), CONNECTION_TLS);
	assert_string_equal(connection_principal(pair.called), "n1");
	assert_true(connection_may_be_at(pair.called, "127.0.0.1:1"));
	assert_false(connection_may_be_at(pair.called, "127.0.0.2:1"));
	connection_send(pair.called, 4, 8, "", 0);
	connection_flush(pair.called);
	assert_int_equal(take_frame(pair.caller, 0), 8);
	part(&pair);
}

/* Sends more than the socket accepts at once, so each send is cancelled in the middle of a TLS record. */
static void test_connection_tls__survives_cancelled_sends(void **state) {
	struct pair pair = meet();
	uint8_t *body = calloc(1, LARGE);

	(void)state;
	for (uint64_t i = 0; i < MANY; i++) {
		connection_send(pair.caller, 3, i, body, LARGE);
		connection_flush(pair.caller);
	}
	for (uint64_t i = 0; i < MANY; i++)
		assert_int_equal(take_frame(pair.called, LARGE), i);
	free(body);
	part(&pair);
}

static void test_connection_tls__tells_both_why_one_is_refused(void **state) {
	struct pair pair;

	(void)state;
	secure(&called, SECURITY_ACCEPT, node, certificates_revoke(authority, node, DAY));
	pair = meet();
	connection_send(pair.caller, 3, 7, "hello", 5); /* sending data must not keep it from reading the alert */
	connection_flush(pair.caller);
	expect_ends(&pair, "the peer rejected our certificate, which has been revoked",
		    "the peer's certificate has been revoked");
}

static void test_connection_tls__finds_who_is_no_longer_wanted(void **state) {
	struct pair pair = meet();

	(void)state;
	connection_send(pair.caller, 3, 7, "hello", 5);
	connection_flush(pair.caller);
	(void)take_frame(pair.called, 5);
	secure(&called, SECURITY_REQUIRE, node, certificates_revoke(authority, user, DAY));
	assert_null(connection_find_fault(pair.called));
	secure(&called, SECURITY_REQUIRE, node, certificates_revoke(authority, node, DAY));
	assert_string_equal(connection_find_fault(pair.called), "the peer's certificate has been revoked");
	part(&pair);
}

static void test_connection_tls__takes_plain_ones_on_the_same_port(void **state) {
	struct pair pair;

	(void)state;
	secure(&caller, SECURITY_ACCEPT, node, NULL); /* its outgoing connections are plain */
	pair = meet();
	connection_send(pair.caller, 3, 7, "hello", 5);
	connection_flush(pair.caller);
	assert_int_equal(take_frame(pair.called, 5), 7);
	assert_int_equal(connection_cover(pair.called), CONNECTION_OPEN);
	assert_null(connection_find_fault(pair.called));
	secure(&called, SECURITY_REQUIRE, node, NULL);
	assert_string_equal(connection_find_fault(pair.called), "this node requires TLS");
	part(&pair);
}

/* A node without TLS interprets the first bytes of the handshake as a frame length. */
static void test_connection_tls__says_that_the_other_end_has_none(void **state) {
	struct pair pair;

	(void)state;
	security_change(&called, SECURITY_OFF, NULL);
	pair = meet();
	expect_ends(&pair, "set 'tls = accept'", "exceeds the size limit");
}

int main(void) {
#define test(name) cmocka_unit_test_setup_teardown(test_connection_tls__##name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		test(carries_frames_both_ways),          test(survives_cancelled_sends),
		test(tells_both_why_one_is_refused),     test(finds_who_is_no_longer_wanted),
		test(takes_plain_ones_on_the_same_port), test(says_that_the_other_end_has_none),
	};
	int failed;

	certificates_begin();
	authority = certificate_make(&(struct certificate_spec){.name = "ca"}, NULL);
	node = certificate_make(
		&(struct certificate_spec){.name = "n1", .names = "IP:127.0.0.1", .use = NODE_KEY_USAGE}, authority);
	user = certificate_make(&(struct certificate_spec){.name = "alice", .use = USER_KEY_USAGE}, authority);
	/* All tests share the inbox. It must outlive nng's threads, and nng 1.10 hangs in a second nng_fini(). */
	inbox_init(&inbox, 64 << 20);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	nng_fini();
	inbox_deinit(&inbox);
	certificates_end();
	return failed;
}
