/* SPDX-License-Identifier: Apache-2.0 */
/* Who may stay, for how long, and what is closed; against connections that this test plays. */
#include "lockd/server/client_connections.h"

#include "api/limits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { CLIENTS_MAX = 300, SECOND = 1000000 };

struct connection {
	void *owner;
	bool started, finished, awaited, malformed, held;
	uint8_t sent; /* type of the last frame */
	const char *closed; /* the first reason */
	const char *fault;  /* of struct security, which the test plays */
	raft_usec silent_since;
	size_t frame_bytes_max, unsent;
	unsigned sends, flushes, resumes;
};

static struct client_connections clients;
static struct events events;
static struct connection *newest;
static unsigned streams_freed;
static enum security_mode mode;

/* ---- Connections as the test plays them ---------------------------------------------------------------------------
 */

int connection_new(const struct connection_config *config, nng_stream *stream, struct connection **ret) {
	(void)stream;
	newest = *ret = calloc(1, sizeof **ret);
	newest->owner = config->owner;
	newest->silent_since = clients.now;
	newest->frame_bytes_max = config->frame_bytes_max;
	assert_int_equal(config->output_bytes_high, LIMIT_OUTPUT_BYTES_HIGH);
	assert_int_equal(config->inbox_bytes_high, CLIENT_CONNECTIONS_INBOX_BYTES_HIGH);
	return 0;
}
struct connection *connection_free(struct connection *c) {
	free(c);
	return NULL;
}
void connection_start(struct connection *c) {
	c->started = true;
}
void *connection_owner(const struct connection *c) {
	return c->owner;
}
void connection_set_frame_bytes_max(struct connection *c, size_t bytes) {
	c->frame_bytes_max = bytes;
}
const char *connection_remote(const struct connection *c) {
	(void)c;
	return "192.0.2.1:1";
}
int64_t connection_certificate_warning(const struct connection *c) {
	(void)c;
	return 0;
}

int64_t connection_certificate_end(const struct connection *c) {
	(void)c;
	return 0;
}
uint64_t connection_certificate_issuer(const struct connection *c) {
	(void)c;
	return 0;
}

const char *connection_principal(const struct connection *c) {
	(void)c;
	return "user:ann";
}
enum connection_cover connection_cover(const struct connection *c) {
	(void)c;
	return CONNECTION_OPEN;
}
const char *connection_find_fault(struct connection *c) {
	return c->fault;
}
raft_usec connection_silent_since(struct connection *c) {
	return c->silent_since;
}
const char *connection_reason(const struct connection *c) {
	return c->closed ? c->closed : "";
}
bool connection_is_malformed(const struct connection *c) {
	return c->malformed;
}
void connection_send(struct connection *c, uint8_t type, uint64_t id, const void *body, size_t body_bytes) {
	(void)id;
	(void)body;
	c->sent = type;
	c->sends++;
	c->unsent += body_bytes;
}
void connection_flush(struct connection *c) {
	c->flushes++;
}
size_t connection_output_bytes(struct connection *c) {
	return c->unsent;
}
void connection_await_drained(struct connection *c, size_t bytes) {
	assert_int_equal(bytes, LIMIT_OUTPUT_BYTES_HIGH);
	c->awaited = true;
}
void connection_take_drained(struct connection *c) {
	c->awaited = false;
}
void connection_resume(struct connection *c) {
	c->resumes++;
}
void connection_hold(struct connection *c, bool held) {
	c->held = held;
}
void connection_give_to_client(struct connection *c, void *owner, size_t output_bytes_high, size_t inbox_bytes_high) {
	c->owner = owner;
	assert_int_equal(output_bytes_high, LIMIT_OUTPUT_BYTES_HIGH);
	assert_int_equal(inbox_bytes_high, CLIENT_CONNECTIONS_INBOX_BYTES_HIGH);
}
enum security_mode security_get_mode(struct security *security) {
	(void)security;
	return mode;
}
bool proxy_is_member(const struct peers *peers, const struct proxy *proxy) {
	(void)peers;
	return proxy->node == 2;
}
void connection_finish(struct connection *c) {
	c->finished = true;
}
void connection_close(struct connection *c, const char *reason) {
	if (!c->closed)
		c->closed = reason;
}
void nng_stream_free(nng_stream *stream) {
	(void)stream;
	streams_freed++;
}

/* ---- The story ----------------------------------------------------------------------------------------------------
 */

static int set_up(void **state) {
	(void)state;
	client_connections_init(&clients, NULL, NULL, CLIENTS_MAX);
	client_connections_tick(&clients, SECOND);
	events.n = 0;
	streams_freed = 0;
	return 0;
}

static int tear_down(void **state) {
	(void)state;
	client_connections_deinit(&clients);
	events_deinit(&events);
	return 0;
}

static struct connection *come(void) {
	newest = NULL;
	client_connections_accept(&clients, NULL);
	return newest;
}

static void go(struct connection *c) {
	client_connections_closed(&clients, c, &events);
}

/* The number under which the node knows it. */
static node_connection number_of(struct connection *c) {
	struct connection_batch *batch = calloc(1, sizeof *batch + sizeof batch->frames[0]);

	batch->connection = c;
	batch->n = 1;
	batch->frames[0].type = FRAME_REQUEST;
	client_connections_frames(&clients, batch, &events);
	free(batch);
	assert_int_equal(events.all[events.n - 1].kind, NODE_CLIENT_FRAME);
	return events.all[events.n - 1].connection;
}

static void answer(struct connection *c, uint8_t type, size_t bytes, bool close) {
	struct node_client_frame frame = {
		.connection = number_of(c), .type = type, .body = (uint8_t *)"", .body_bytes = bytes, .close = close};

	client_connections_send(&clients, &frame);
	client_connections_flush(&clients);
}

/* ---- Passed on ---------------------------------------------------------------------------------------------------- */

static void say(struct connection *c, uint8_t type) {
	struct connection_batch *batch = calloc(1, sizeof *batch + sizeof batch->frames[0]);

	batch->connection = c;
	batch->n = 1;
	batch->frames[0].type = type;
	client_connections_frames(&clients, batch, &events);
	free(batch);
	client_connections_flush(&clients);
}

/* The client asks for node 2; the node says so. */
static node_connection ask_for_another(struct connection *c) {
	struct node_client_frame hello = {.connection = number_of(c), .type = FRAME_HELLO, .body = (uint8_t *)"", .body_bytes = 1, .toward = 2};
	struct node_visitor visitor;

	assert_true(client_connections_pass_on(&clients, &hello, &visitor));
	assert_string_equal(visitor.principal, "user:ann");
	events.n = 0;
	return hello.connection;
}

static struct connection *reach_another(node_connection client) {
	struct connection *there = calloc(1, sizeof *there);

	there->silent_since = clients.now;
	assert_true(client_connections_join(&clients, &(struct passage){.connection = there, .client = client}));
	client_connections_flush(&clients);
	return there;
}

static void test_client_connections__carries_frames_between_a_client_and_another_node(void **state) {
	struct connection *c = come(), *there = reach_another(ask_for_another(c));

	(void)state;
	assert_int_equal(there->sent, FRAME_HELLO);
	assert_int_equal(clients.n - clients.n_carriers, 1);
	say(there, FRAME_HELLO_REPLY);
	assert_int_equal(c->sent, FRAME_HELLO_REPLY);
	assert_int_equal(c->frame_bytes_max, LIMIT_FRAME_BYTES_MAX);
	assert_int_equal(client_connections_deadline(&clients), UINT64_MAX); /* neither is a stranger any more */
	say(c, FRAME_REQUEST);
	assert_int_equal(there->sent, FRAME_REQUEST);
	say(there, FRAME_EVENT);
	assert_int_equal(c->sent, FRAME_EVENT);
	assert_int_equal(events.n, 0); /* our node hears nothing of it */
	go(there);
	assert_true(c->finished);
	say(c, FRAME_REQUEST);
	assert_int_equal(events.all[events.n - 1].kind, NODE_CLIENT_GONE);
	go(c);
	assert_int_equal(clients.n_carriers, 0);
}

static void test_client_connections__reads_no_faster_than_the_other_end_takes(void **state) {
	struct connection *c = come(), *there = reach_another(ask_for_another(c));

	(void)state;
	c->unsent = LIMIT_OUTPUT_BYTES_HIGH + 1;
	say(there, FRAME_EVENT);
	assert_true(there->held);
	assert_false(c->held);
	c->unsent = 0;
	client_connections_drained(&clients, c, &events);
	assert_false(there->held);
	go(c);
	assert_true(there->finished);
	go(there);
}

static void test_client_connections__says_that_another_node_is_out_of_reach(void **state) {
	struct connection *c = come();
	node_connection number = ask_for_another(c);

	(void)state;
	assert_false(client_connections_join(&clients, &(struct passage){.client = number, .why = "node 2 is away"}));
	assert_int_equal(c->sent, FRAME_HELLO_REPLY);
	assert_true(c->finished);
	go(c);
	assert_false(client_connections_join(&clients, &(struct passage){.client = number, .why = "too late"}));
}

static void test_client_connections__closes_who_does_not_wait_for_the_other_node(void **state) {
	struct connection *c = come();

	(void)state;
	(void)ask_for_another(c);
	say(c, FRAME_REQUEST);
	assert_non_null(c->closed);
	go(c);
}

/* Another node passes somebody on to us, and says who it is. */
static void test_client_connections__believes_a_node_whom_it_brings(void **state) {
	struct passage passage = {.connection = calloc(1, sizeof(struct connection)),
				  .visitor = {.principal = "user:eve", .address = "192.0.2.9:9", .plain = true}};
	struct connection *c = passage.connection;

	(void)state;
	assert_true(client_connections_join(&clients, &passage));
	assert_int_equal(clients.n_carriers, 0);
	(void)number_of(c);
	assert_string_equal(events.all[0].visitor->principal, "user:eve");
	assert_string_equal(events.all[0].visitor->address, "192.0.2.9:9");
	assert_true(events.all[0].visitor->plain);
	mode = SECURITY_REQUIRE; /* from now on it would not be let in by the door, either */
	client_connections_check_all(&clients);
	mode = SECURITY_OFF;
	assert_string_equal(c->closed, "this node requires TLS");
	go(c);
}

static void test_client_connections__closes_only_the_clients_of_a_removed_proxy(void **state) {
	struct passage member = {.connection = calloc(1, sizeof(struct connection)), .proxy.node = 2};
	struct passage removed = {.connection = calloc(1, sizeof(struct connection)), .proxy.node = 3};
	struct connection *direct = come(), *carrier = reach_another(ask_for_another(direct));

	(void)state;
	assert_true(client_connections_join(&clients, &member));
	assert_true(client_connections_join(&clients, &removed));
	client_connections_check_proxies(&clients, NULL);
	assert_non_null(removed.connection->closed);
	assert_null(member.connection->closed);
	assert_null(direct->closed);
	assert_null(carrier->closed);
	go(removed.connection);
	go(member.connection);
	go(direct);
	go(carrier);
}

/* The connection may be gone before the node hears of it: the texts are the event's own. */
static void test_client_connections__says_once_who_it_is(void **state) {
	struct connection *c = come();
	node_connection number = number_of(c);

	(void)state;
	(void)number_of(c);
	go(c);
	assert_int_equal(events.n, 4);
	assert_int_equal(events.all[0].kind, NODE_CLIENT_MET);
	assert_int_equal(events.all[0].connection, number);
	assert_string_equal(events.all[0].visitor->principal, "user:ann");
	assert_string_equal(events.all[0].visitor->address, "192.0.2.1:1");
	assert_true(events.all[0].visitor->plain);
	assert_int_equal(events.all[3].kind, NODE_CLIENT_GONE);
}

static void test_client_connections__refuses_more_than_it_has_room_for(void **state) {
	struct connection *all[CLIENTS_MAX];

	(void)state;
	for (int i = 0; i < CLIENTS_MAX; i++) {
		all[i] = come();
		answer(all[i], FRAME_HELLO_REPLY, 1, false);
	}
	assert_null(come());
	assert_int_equal(streams_freed, 1);
	go(all[7]);
	all[7] = come();
	assert_non_null(all[7]);
	/* A handshake in the last slot makes new clients wait, and gives way if it stalls. */
	assert_true(client_connections_are_full(&clients));
	client_connections_tick(&clients, 2 * SECOND + CLIENT_CONNECTIONS_QUIET_MS * 1000);
	assert_false(client_connections_are_full(&clients));
	for (int i = 0; i < CLIENTS_MAX; i++)
		go(all[i]);
}

static void test_client_connections__closes_a_stranger_that_says_nothing(void **state) {
	struct connection *silent, *greeted;

	(void)state;
	assert_int_equal(client_connections_deadline(&clients), UINT64_MAX);
	silent = come();
	greeted = come();
	answer(greeted, FRAME_HELLO_REPLY, 1, false);
	assert_int_equal(client_connections_deadline(&clients), SECOND + LIMIT_HELLO_MS * 1000);
	client_connections_tick(&clients, SECOND + LIMIT_HELLO_MS * 1000 - 1);
	assert_null(silent->closed);
	client_connections_tick(&clients, SECOND + LIMIT_HELLO_MS * 1000);
	assert_string_equal(silent->closed, "timed out waiting for HELLO");
	assert_null(greeted->closed);
	assert_int_equal(client_connections_deadline(&clients), UINT64_MAX);
	go(silent);
	go(greeted);
}

/* All come back at once after a break: those whose handshake waits for this node stay, and nobody else is accepted. */
static void test_client_connections__drops_silent_strangers_when_there_are_too_many(void **state) {
	struct connection *all[LIMIT_UNGREETED_CONNECTIONS_MAX];
	raft_usec quiet = CLIENT_CONNECTIONS_QUIET_MS * 1000;

	(void)state;
	for (int i = 0; i < LIMIT_UNGREETED_CONNECTIONS_MAX - 1; i++)
		all[i] = come();
	client_connections_tick(&clients, SECOND + quiet + 1);
	assert_false(client_connections_are_full(&clients));
	assert_null(all[0]->closed); /* there is room */

	all[LIMIT_UNGREETED_CONNECTIONS_MAX - 1] = come();
	assert_true(client_connections_are_full(&clients));
	assert_true(client_connections_deadline(&clients) <= SECOND + 2 * quiet);
	all[1]->silent_since = UINT64_MAX; /* we owe it the next step */
	all[2]->silent_since = SECOND + quiet;
	client_connections_tick(&clients, SECOND + quiet + 1);
	assert_string_equal(all[0]->closed, "no handshake was received, and too many connections are pending");
	assert_null(all[1]->closed);
	assert_null(all[2]->closed);
	assert_null(all[LIMIT_UNGREETED_CONNECTIONS_MAX - 1]->closed);
	assert_false(client_connections_are_full(&clients));
	for (int i = 0; i < LIMIT_UNGREETED_CONNECTIONS_MAX; i++)
		go(all[i]);
}

static void test_client_connections__tells_who_is_not_wanted_why(void **state) {
	struct connection *plain = come(), *revoked = come();
	struct connection_batch *batch = calloc(1, sizeof *batch + sizeof batch->frames[0]);

	(void)state;
	plain->fault = "this node requires TLS";
	batch->connection = plain;
	batch->n = 1;
	batch->frames[0].type = FRAME_HELLO;
	client_connections_frames(&clients, batch, &events);
	client_connections_frames(&clients, batch, &events);
	free(batch);
	assert_int_equal(events.n, 0);
	assert_int_equal(plain->sends, 1);
	assert_true(plain->finished);

	(void)number_of(revoked);
	revoked->fault = "the peer's certificate has been revoked";
	client_connections_check_all(&clients);
	assert_string_equal(revoked->closed, revoked->fault);
	go(plain);
	go(revoked);
}

static void test_client_connections__allows_large_frames_only_behind_hello(void **state) {
	struct connection *c = come();

	(void)state;
	assert_true(c->started);
	assert_int_equal(c->frame_bytes_max, LIMIT_FRAME_BYTES_MAX_UNGREETED);
	answer(c, FRAME_REPLY, 1, false);
	assert_int_equal(c->frame_bytes_max, LIMIT_FRAME_BYTES_MAX_UNGREETED);
	answer(c, FRAME_HELLO_REPLY, 1, false);
	assert_int_equal(c->frame_bytes_max, LIMIT_FRAME_BYTES_MAX);
	go(c);
}

static void test_client_connections__closes_who_lets_its_output_grow(void **state) {
	struct connection *slow = come(), *other = come();

	(void)state;
	answer(slow, FRAME_REPLY, LIMIT_OUTPUT_BYTES_MAX, false);
	assert_null(slow->closed);
	answer(slow, FRAME_REPLY, 1, false);
	assert_string_equal(slow->closed, "the client does not read its replies");
	assert_null(other->closed);
	go(slow);
	go(other);
}

static void test_client_connections__closes_who_does_not_read_for_long(void **state) {
	struct connection *slow = come();
	raft_usec end = SECOND + CLIENT_CONNECTIONS_STALLED_MS * 1000;

	(void)state;
	answer(slow, FRAME_HELLO_REPLY, LIMIT_OUTPUT_BYTES_HIGH, false);
	assert_int_equal(client_connections_deadline(&clients), UINT64_MAX);
	answer(slow, FRAME_REPLY, 1, false);
	assert_int_equal(client_connections_deadline(&clients), end);
	client_connections_tick(&clients, end - 1);
	answer(slow, FRAME_REPLY, 1, false); /* more output buys no time */
	assert_null(slow->closed);
	client_connections_tick(&clients, end);
	assert_string_equal(slow->closed, "the client does not read its replies");
	go(slow);
}

static void test_client_connections__gives_time_anew_to_who_has_read(void **state) {
	struct connection *slow = come();

	(void)state;
	answer(slow, FRAME_HELLO_REPLY, LIMIT_OUTPUT_BYTES_HIGH + 1, false);
	assert_true(slow->awaited);
	slow->unsent = 0;
	client_connections_drained(&clients, slow, &events);
	assert_int_equal(client_connections_deadline(&clients), UINT64_MAX);

	/* It had read, but by the time we hear of it there is too much again. */
	client_connections_tick(&clients, 2 * SECOND);
	slow->unsent = LIMIT_OUTPUT_BYTES_HIGH + 1;
	client_connections_drained(&clients, slow, &events);
	assert_int_equal(client_connections_deadline(&clients), 2 * SECOND + CLIENT_CONNECTIONS_STALLED_MS * 1000);
	go(slow);
	assert_int_equal(client_connections_deadline(&clients), UINT64_MAX);
}

static unsigned count_events(enum node_event_kind kind) {
	unsigned n = 0;

	for (size_t i = 0; i < events.n; i++)
		n += events.all[i].kind == kind;
	return n;
}

static void test_client_connections__tells_the_node_who_does_not_read(void **state) {
	struct connection *slow = come(), *slower = come();

	(void)state;
	answer(slow, FRAME_HELLO_REPLY, LIMIT_OUTPUT_BYTES_HIGH + 1, false);
	client_connections_tell_stalled(&clients, &events);
	assert_int_equal(count_events(NODE_CLIENT_STALLED), 1);
	answer(slower, FRAME_HELLO_REPLY, LIMIT_OUTPUT_BYTES_HIGH + 1, false);
	client_connections_tell_stalled(&clients, &events);
	assert_int_equal(count_events(NODE_CLIENT_STALLED), 2);
	client_connections_tell_stalled(&clients, &events);
	assert_int_equal(count_events(NODE_CLIENT_STALLED), 2);

	/* There is too much again: the node hears of both, in this order. */
	client_connections_drained(&clients, slow, &events);
	assert_int_equal(count_events(NODE_CLIENT_DRAINED), 1);
	client_connections_tell_stalled(&clients, &events);
	assert_int_equal(events.all[events.n - 1].kind, NODE_CLIENT_STALLED);
	assert_int_equal(events.all[events.n - 1].connection, number_of(slow));
	go(slow);
	go(slower);
}

/* It read before the node heard of it. */
static void test_client_connections__tells_the_node_of_no_end_without_a_beginning(void **state) {
	struct connection *slow = come();

	(void)state;
	answer(slow, FRAME_HELLO_REPLY, LIMIT_OUTPUT_BYTES_HIGH + 1, false);
	slow->unsent = 0;
	client_connections_drained(&clients, slow, &events);
	client_connections_tell_stalled(&clients, &events);
	assert_int_equal(count_events(NODE_CLIENT_DRAINED), 0);
	assert_int_equal(count_events(NODE_CLIENT_STALLED), 0);
	go(slow);
}

static void test_client_connections__sends_the_last_word_before_it_closes(void **state) {
	struct connection *c = come(), *mute = come();

	(void)state;
	answer(c, FRAME_HELLO_REPLY, 1, false);
	answer(c, FRAME_REPLY, 5, true);
	assert_int_equal(c->sends, 2);
	assert_true(c->finished);
	assert_null(c->closed);
	/* Who does not take it in time is closed all the same. */
	client_connections_tick(&clients, SECOND + LIMIT_HELLO_MS * 1000);
	assert_non_null(c->closed);
	answer(mute, FRAME_REPLY, 0, true);
	assert_int_equal(mute->sends, 0);
	assert_true(mute->finished);
	go(c);
	go(mute);
}

static void test_client_connections__drops_what_is_meant_for_one_that_is_gone(void **state) {
	struct connection *first = come(), *second;
	struct node_client_frame late = {.type = FRAME_REPLY, .body = (uint8_t *)"x", .body_bytes = 1};

	(void)state;
	late.connection = number_of(first);
	go(first);
	assert_int_equal(events.all[events.n - 1].kind, NODE_CLIENT_GONE);
	assert_int_equal(events.all[events.n - 1].connection, late.connection);
	second = come(); /* in the same slot */
	client_connections_send(&clients, &late);
	client_connections_flush(&clients);
	assert_int_equal(second->sends, 0);
	assert_int_not_equal(number_of(second), late.connection);
	go(second);
}

static void test_client_connections__flushes_each_once_per_turn(void **state) {
	struct connection *a = come(), *b = come();
	struct node_client_frame frame = {.type = FRAME_REPLY, .body = (uint8_t *)"x", .body_bytes = 1};

	(void)state;
	frame.connection = number_of(a);
	for (int i = 0; i < 3; i++)
		client_connections_send(&clients, &frame);
	client_connections_flush(&clients);
	assert_int_equal(a->sends, 3);
	assert_int_equal(a->flushes, 1);
	assert_int_equal(b->flushes, 0);
	client_connections_flush(&clients);
	assert_int_equal(a->flushes, 1);
	client_connections_resume(&clients);
	assert_int_equal(a->resumes + b->resumes, 2);
	go(a);
	go(b);
}

static void test_client_connections__defers_a_burst_but_not_a_few_frames(void **state) {
	struct connection *each[3];

	(void)state;
	for (size_t i = 0; i < 3; i++) {
		client_connections_accept(&clients, NULL);
		each[i] = newest;
	}
	assert_false(client_connections_defer(&clients, each[0], CLIENT_CONNECTIONS_FRAMES_PER_TURN));
	assert_true(client_connections_defer(&clients, each[1], CLIENT_CONNECTIONS_FRAMES_FEW + 1));
	assert_true(client_connections_defer(&clients, each[1], 1));
	assert_true(client_connections_defer(&clients, each[1], 0));
	assert_false(client_connections_defer(&clients, each[2], CLIENT_CONNECTIONS_FRAMES_FEW));
	assert_true(client_connections_defer(&clients, each[2], 1));

	client_connections_tick(&clients, SECOND);
	assert_false(client_connections_defer(&clients, each[1], CLIENT_CONNECTIONS_FRAMES_PER_TURN));
	assert_false(client_connections_defer(&clients, each[2], 1));
	for (size_t i = 0; i < 3; i++)
		client_connections_closed(&clients, each[i], &events);
}

#define test(name) cmocka_unit_test_setup_teardown(test_client_connections__##name, set_up, tear_down)

int main(void) {
	const struct CMUnitTest tests[] = {
		test(says_once_who_it_is),
		test(refuses_more_than_it_has_room_for),
		test(closes_a_stranger_that_says_nothing),
		test(drops_silent_strangers_when_there_are_too_many),
		test(tells_who_is_not_wanted_why),
		test(allows_large_frames_only_behind_hello),
		test(closes_who_lets_its_output_grow),
		test(closes_who_does_not_read_for_long),
		test(gives_time_anew_to_who_has_read),
		test(tells_the_node_who_does_not_read),
		test(tells_the_node_of_no_end_without_a_beginning),
		test(sends_the_last_word_before_it_closes),
		test(drops_what_is_meant_for_one_that_is_gone),
		test(defers_a_burst_but_not_a_few_frames),
		test(flushes_each_once_per_turn),
		test(carries_frames_between_a_client_and_another_node),
		test(reads_no_faster_than_the_other_end_takes),
		test(says_that_another_node_is_out_of_reach),
		test(closes_who_does_not_wait_for_the_other_node),
		test(believes_a_node_whom_it_brings),
		test(closes_only_the_clients_of_a_removed_proxy),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
