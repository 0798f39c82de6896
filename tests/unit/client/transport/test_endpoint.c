/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/client/harness/await.h"
#include "tests/unit/client/harness/fake.h"

#include "client-lib/src/client.h"
#include "client-lib/src/base/clock.h"

#include "api/frame.h"

#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const char *parsed(const char *text) {
	static char address[LOCKD__ADDRESS_BYTES_MAX];

	return lockd__address_parse(text, strlen(text), address) == 0 ? address : NULL;
}

static void test_endpoint__refuses_what_is_no_address(void **test) {
	static const char *const malformed[] = {
		"",        ":",          ":7600",      "host:",     "host:0", "host:65536", "host:76000",
		"host:-1", "host:7600x", "host:76 00", "ho st",     " host",  "host/path",  "tcp://host:7600",
		"::1",     "[::1",       "[]:7600",    "[::1]7600", "[::1]:", "[host]:1",   "a:1:2",
		"h\x01st",
	};
	char long_host[LIMIT_HOST_BYTES_MAX + 2];

	(void)test;
	for (size_t i = 0; i < sizeof malformed / sizeof malformed[0]; i++)
		if (parsed(malformed[i]))
			fail_msg("\"%s\" was taken as %s", malformed[i], parsed(malformed[i]));
	memset(long_host, 'a', sizeof long_host);
	long_host[sizeof long_host - 1] = '\0';
	assert_null(parsed(long_host));
}

static void test_endpoint__adds_the_default_port(void **test) {
	(void)test;
	assert_string_equal(parsed("10.0.0.1"), "10.0.0.1:7600");
	assert_string_equal(parsed("node-1.example.org:1"), "node-1.example.org:1");
	assert_null(parsed("node_1:065535"));
}

static void test_endpoint__takes_v6_in_brackets(void **test) {
	(void)test;
	assert_string_equal(parsed("[::1]:9"), "[::1]:9");
	assert_string_equal(parsed("[fe80::1%eth0]"), "[fe80::1%eth0]:7600");
}

static void test_endpoint__takes_paths_of_sockets(void **test) {
	char path[128] = "/";

	(void)test;
	assert_string_equal(parsed("/run/lockd/socket"), "/run/lockd/socket");
	memset(path + 1, 'a', 106);
	assert_string_equal(parsed(path), path);
	path[107] = 'a'; /* the kernel takes 107 bytes */
	assert_null(parsed(path));
}

static void test_endpoint__refuses_malformed_lists(void **test) {
	static const char *const malformed[] = {"", ",", "a,", ",a", "a,,b", "a;b", "a:1,b:x", " ", "a, ", "a b"};
	struct lockd_client *client = NULL;
	char many[LOCKD__ENDPOINTS_MAX * 8 + 16] = "h0";

	(void)test;
	for (size_t i = 0; i < sizeof malformed / sizeof malformed[0]; i++)
		assert_int_equal(lockd_open(&(struct lockd_options){.endpoints = malformed[i]}, &client), LOCKD_MISUSE);
	for (int i = 1; i <= LOCKD__ENDPOINTS_MAX; i++)
		snprintf(many + strlen(many), sizeof many - strlen(many), ",h%d", i);
	assert_int_equal(lockd_open(&(struct lockd_options){.endpoints = many}, &client), LOCKD_MISUSE);
	assert_null(client);
}

static void test_endpoint__counts_an_address_once(void **test) {
	struct lockd_client *client;

	(void)test;
	assert_int_equal(lockd__client_new("a,b:7600 , a:7600,\tb ", "ann", "here", 1, &client), LOCKD_OK);
	assert_string_equal(client->transport.paths[0].address, "a:7600");
	assert_string_equal(client->transport.paths[1].address, "b:7600");
	assert_int_equal(client->transport.n_paths, 2);
	lockd__client_free(client);
}

/* Tries to open a session with a node of that manner; returns what the handle says about it. */
static const char *refusal(const struct fake_manner *manner) {
	static char text[512];
	struct fake *fake = fake_new(manner);
	struct lockd_client *client = fake_client(fake_address(fake));
	struct lockd_session *session;

	AWAIT(has_tried_all_endpoints(client));
	assert_int_equal(lockd_session_open(client, NULL, 300, &session), LOCKD_UNREACHABLE);
	lockd_last_error(client, text, sizeof text);
	assert_int_equal(fake_opens(fake), 0);
	lockd_close(client);
	fake_free(fake);
	return text;
}

static void test_endpoint__refuses_another_protocol(void **test) {
	struct fake_manner manner = fake_leader;

	(void)test;
	manner.hello_status = LOCKD_PROTOCOL;
	assert_non_null(strstr(refusal(&manner), "refused: no common protocol version"));
	manner.hello_status = LOCKD_OK;
	manner.protocol = 9;
	assert_non_null(strstr(refusal(&manner), "no common protocol version: the node chose protocol version 9"));
}

static void test_endpoint__refuses_a_node_that_says_wrong_cluster(void **test) {
	struct fake_manner manner = fake_leader;

	(void)test;
	manner.hello_status = LOCKD_WRONG_CLUSTER;
	assert_non_null(strstr(refusal(&manner), "refused: the node belongs to another cluster"));
	manner.hello_status = LOCKD_OK;
	manner.node = 0;
	assert_non_null(strstr(refusal(&manner), "malformed"));
}

static void test_endpoint__refuses_a_second_cluster(void **test) {
	struct fake *ours = fake_new(&fake_leader), *foreign;
	struct fake_manner manner = fake_leader;
	char endpoints[80], text[512] = "";
	struct lockd_client *client;

	(void)test;
	manner.node = 2;
	manner.cluster = 8;
	manner.mute = true;
	foreign = fake_new(&manner);
	snprintf(endpoints, sizeof endpoints, "%s,%s", fake_address(ours), fake_address(foreign));
	client = fake_client(endpoints);
	lockd_session_close(fake_session(client, 0), FAKE_PATIENCE_MS);
	/* Ours was met first; the other one greets behind it. */
	manner.mute = false;
	fake_set(foreign, &manner);
	fake_cut(foreign);
	AWAIT((lockd_last_error(client, text, sizeof text), strstr(text, "belongs to another cluster")));
	lockd_close(client);
	fake_free(ours);
	fake_free(foreign);
}

/* A node of the cluster that was there before a recovery, and was never stopped, is the first one to answer. */
static void test_endpoint__goes_over_to_the_cluster_that_has_a_leader(void **test) {
	struct fake_manner survivor = fake_leader, leader = fake_leader;
	struct fake *old, *living;
	char endpoints[80];
	struct lockd_client *client;
	struct lockd_node_list *list;

	(void)test;
	survivor.node = 3;
	survivor.leader = 0;
	old = fake_new(&survivor);
	leader.cluster = 8;
	leader.mute = true;
	living = fake_new(&leader);
	snprintf(endpoints, sizeof endpoints, "%s,%s", fake_address(old), fake_address(living));
	client = fake_client(endpoints);
	assert_int_equal(lockd_nodes(client, FAKE_PATIENCE_MS, &list), LOCKD_OK);
	lockd_node_list_free(list);
	leader.mute = false;
	fake_set(living, &leader);
	fake_cut(living);
	lockd_session_close(fake_session(client, 0), FAKE_PATIENCE_MS);
	assert_int_equal(fake_opens(living), 1);
	lockd_close(client);
	fake_free(old);
	fake_free(living);
}

/* Rows of nodes that answered, of two addresses with these processes behind them, both of node 1. */
static size_t count_answers(uint64_t first, uint64_t second) {
	struct fake_manner manner = fake_leader;
	struct fake *fakes[2];
	char endpoints[80];
	struct lockd_client *client;
	struct lockd_node_list *list;
	size_t n = 0;

	manner.process = first;
	fakes[0] = fake_new(&manner);
	manner.process = second;
	fakes[1] = fake_new(&manner);
	snprintf(endpoints, sizeof endpoints, "%s,%s", fake_address(fakes[0]), fake_address(fakes[1]));
	client = fake_client(endpoints);
	/* lockd_nodes() waits for only 1 s after the first answer. */
	if (first != second)
		AWAIT(has_tried_all_endpoints(client));
	assert_int_equal(lockd_nodes(client, FAKE_PATIENCE_MS, &list), LOCKD_OK);
	for (size_t i = 0; i < list->n; i++)
		n += list->nodes[i].status == LOCKD_OK;
	lockd_node_list_free(list);
	lockd_close(client);
	fake_free(fakes[0]);
	fake_free(fakes[1]);
	return n;
}

static void test_endpoint__tells_two_machines_with_one_number_apart(void **test) {
	(void)test;
	assert_int_equal(count_answers(5, 6), 2);
	assert_int_equal(count_answers(5, 5), 1);
	assert_int_equal(count_answers(0, 0), 1);
}

static void test_endpoint__says_which_address_refuses_connections(void **test) {
	struct fake *fake = fake_new(&fake_leader);
	struct lockd_client *client;
	struct lockd_session *session;
	char text[512];

	(void)test;
	fake_stop(fake);
	client = fake_client(fake_address(fake));
	AWAIT(has_tried_all_endpoints(client));
	assert_int_equal(lockd_session_open(client, NULL, 100, &session), LOCKD_UNREACHABLE);
	lockd_last_error(client, text, sizeof text);
	assert_ptr_equal(strstr(text, fake_address(fake)), text);
	assert_non_null(strstr(text, "cannot connect: Connection refused"));
	/* Cut to the room there is. */
	lockd_last_error(client, text, 10);
	assert_int_equal(strlen(text), 9);
	lockd_close(client);
	fake_free(fake);
}

static void test_endpoint__is_dialled_until_it_answers(void **test) {
	struct fake *fake = fake_new(&fake_leader);
	struct lockd_client *client;
	struct lockd_session *session;

	(void)test;
	fake_stop(fake);
	client = fake_client(fake_address(fake));
	assert_int_equal(lockd_session_open(client, NULL, 50, &session), LOCKD_UNREACHABLE);
	fake_start(fake);
	session = fake_session(client, 0);
	assert_int_equal(lockd_session_close(session, FAKE_PATIENCE_MS), LOCKD_OK);
	lockd_close(client);
	fake_free(fake);
}

static void await(unsigned (*count)(struct fake *), struct fake *fake, unsigned want) {
	AWAIT(count(fake) == want);
}

static void test_endpoint__drops_a_node_that_speaks_nonsense(void **test) {
	struct fake *fake = fake_new(&fake_leader);
	struct lockd_client *client = fake_client(fake_address(fake));
	struct lockd_session *session = fake_session(client, 0);
	static const unsigned char too_long[] = {255, 255, 255, 127, 4, 0, 0, 0, 0, 0, 0, 0, 0};
	static const unsigned char no_reply[] = {10, 0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0, 0, 255};

	(void)test;
	for (unsigned i = 0; i < 2; i++) {
		unsigned hellos = fake_hellos(fake);

		fake_write(fake, i ? no_reply : too_long, i ? sizeof no_reply : sizeof too_long);
		AWAIT(fake_hellos(fake) > hellos);
	}
	assert_int_equal(lockd_session_get_state(session), LOCKD_SAFE);
	lockd_close(client);
	fake_free(fake);
}

static void test_endpoint__learns_the_other_nodes(void **test) {
	struct fake_manner manner = fake_leader;
	struct fake *second, *first;
	struct lockd_client *client;

	(void)test;
	manner.node = manner.leader = 2;
	second = fake_new(&manner);
	manner.node = 1;
	manner.nodes[0] = 1;
	manner.addresses[0] = "127.0.0.1:1"; /* the one we are connected with: not dialled a second time */
	manner.nodes[1] = 2;
	manner.addresses[1] = fake_address(second);
	first = fake_new(&manner);
	client = fake_client(fake_address(first));
	lockd_session_close(fake_session(client, 0), FAKE_PATIENCE_MS);
	assert_int_equal(fake_opens(first), 0);
	assert_int_equal(fake_opens(second), 1);
	lockd_close(client);
	fake_free(first);
	fake_free(second);
}

/* ---- News ------------------------------------------------------------------------------------------------------- */

/* Two nodes that know each other; the handle is given the first one, which leads. */
struct pair {
	struct fake *first, *second;
	struct fake_manner manner; /* of the first */
	struct lockd_client *client;
	struct lockd_session *session;
};

static void begin(struct pair *pair, bool both_given) {
	struct fake_manner second = fake_leader;
	char endpoints[80];

	second.node = 2;
	pair->second = fake_new(&second);
	pair->manner = fake_leader;
	pair->first = fake_new(&pair->manner);
	snprintf(endpoints, sizeof endpoints, "%s,%s", fake_address(pair->first), fake_address(pair->second));
	pair->client = fake_client(both_given ? endpoints : fake_address(pair->first));
	pair->session = fake_session(pair->client, 0);
	AWAIT(has_tried_all_endpoints(pair->client));
	assert_int_equal(fake_hellos(pair->second), both_given);
}

static void end(struct pair *pair) {
	lockd_close(pair->client);
	fake_free(pair->first);
	fake_free(pair->second);
}

/* The first node names itself and, maybe, the second one. */
static void name_members(struct pair *pair, bool second) {
	pair->manner.nodes[0] = 1;
	pair->manner.addresses[0] = fake_address(pair->first);
	pair->manner.nodes[1] = second ? 2 : 0;
	pair->manner.addresses[1] = second ? fake_address(pair->second) : NULL;
	fake_set(pair->first, &pair->manner);
	fake_greet_again(pair->first, 0);
}

static void test_endpoint__malformed_news_close_the_connection(void **test) {
	for (unsigned i = 0; i < 4; i++) {
		struct fake_manner bad, good;
		struct pair pair;

		(void)test;
		begin(&pair, false);
		bad = good = pair.manner;
		if (i == 0)
			bad.node = bad.leader = 7;
		else if (i == 1)
			bad.cluster = 8;
		else if (i == 2)
			bad.hello_status = LOCKD_WRONG_CLUSTER;
		fake_set(pair.first, &bad);
		fake_greet_again(pair.first, i == 3 ? 1 : 0);
		fake_set(pair.first, &good);
		await(fake_hellos, pair.first, 2);
		assert_int_equal(lockd_session_get_state(pair.session), LOCKD_SAFE);
		end(&pair);
	}
}

static void test_endpoint__news_of_a_node_bring_a_connection(void **test) {
	struct pair pair;

	(void)test;
	begin(&pair, false);
	name_members(&pair, true);
	await(fake_hellos, pair.second, 1);
	/* The same news again change nothing. */
	name_members(&pair, true);
	lockd_session_close(pair.session, FAKE_PATIENCE_MS);
	assert_int_equal(fake_hellos(pair.first), 1);
	assert_int_equal(fake_hellos(pair.second), 1);
	end(&pair);
}

static void test_endpoint__a_node_that_left_is_let_go_when_nothing_is_outstanding(void **test) {
	const struct lockd_read at_second = {.node = 2};
	struct fake_request request;
	struct lockd_lock_list *list;
	struct pair pair;

	(void)test;
	for (unsigned given = 0; given < 2; given++) {
		begin(&pair, given);
		name_members(&pair, true);
		await(fake_hellos, pair.second, 1);
		name_members(&pair, false);
		await(fake_connections, pair.second, 0);
		/* It is not dialled again, nor asked: one that was given is, if somebody wants just that one. */
		if (given) {
			/* The timeout includes the connection and its TLS handshake. */
			assert_int_equal(lockd_list(pair.client, NULL, &at_second, 3000, &list), LOCKD_DEADLINE);
			request = fake_take_kind(pair.second, CLIENT__REQUEST__BODY_LIST);
			fake_request_free(&request);
			await(fake_connections, pair.second, 0);
		} else {
			assert_int_equal(lockd_list(pair.client, NULL, &at_second, 50, &list), LOCKD_UNREACHABLE);
		}
		assert_int_equal(fake_hellos(pair.second), 1 + given);
		end(&pair);
	}
}

static void *list_at_second(void *arg) {
	struct lockd_lock_list *list;

	if (lockd_list(arg, NULL, &(struct lockd_read){.node = 2}, FAKE_PATIENCE_MS, &list) != LOCKD_OK)
		return NULL;
	lockd_lock_list_free(list);
	return arg;
}

static void test_endpoint__a_node_that_left_answers_what_it_was_asked(void **test) {
	struct fake_request request;
	struct pair pair;
	pthread_t thread;
	void *result;

	(void)test;
	begin(&pair, false);
	name_members(&pair, true);
	await(fake_connections, pair.second, 1);
	pthread_create(&thread, NULL, list_at_second, pair.client);
	request = fake_take_kind(pair.second, CLIENT__REQUEST__BODY_LIST);
	name_members(&pair, false);
	/* Longer than it takes to look whether something is outstanding. */
	assert_false(fake_has(pair.second, 250));
	assert_int_equal(fake_connections(pair.second), 1);
	fake_reply_status(pair.second, &request, LOCKD_OK);
	fake_request_free(&request);
	pthread_join(thread, &result);
	assert_non_null(result);
	await(fake_connections, pair.second, 0);
	end(&pair);
}

/* Says, by the first node, where the second one is, at a moment when it is asked for. */
static void move_while_asked_for(struct pair *pair) {
	Client__Node node = CLIENT__NODE__INIT, *nodes[] = {&node};
	Client__HelloReply news = CLIENT__HELLO_REPLY__INIT;
	struct lockd_client *client = pair->client;
	struct lockd__node *second;
	struct lockd__request *request;

	node.node = 2;
	node.client_address = (ProtobufCBinaryData){.len = strlen(fake_address(pair->second)),
						    .data = (uint8_t *)fake_address(pair->second)};
	news.node = news.leader = 1;
	news.term = 1;
	news.protocol = PROTOCOL_VERSION_MAX;
	news.nodes = nodes;
	news.n_nodes = 1;
	lockd__driver_lock(client);
	while (!(second = lockd__node_find(&client->transport, 2))) {
		lockd__driver_unlock(client);
		sched_yield();
		lockd__driver_lock(client);
	}
	request = lockd__request_new(client, NULL, LOCKD__STATUS, NULL, NULL);
	request->pinned = second;
	lockd__request_submit(client, request);
	lockd__leader_take_greeting(client, lockd__node_find(&client->transport, 1)->connection, &news);
	assert_string_equal(second->path->address, fake_address(pair->second));
	assert_int_equal(second->n_pinned, 1);
	lockd__driver_unlock(client);
}

/* The count of requests that ask just this node moves along: lost, it would fall below zero, and a node that leaves
 * would keep its connection for ever. */
static void test_endpoint__who_asks_a_node_that_moves_asks_it_where_it_is(void **test) {
	struct fake_manner second = fake_leader;
	struct fake_request request;
	struct pair pair;

	(void)test;
	begin(&pair, false);
	second.node = 2;
	second.takes_status = true;
	fake_set(pair.second, &second);
	pair.manner.nodes[0] = 1;
	pair.manner.addresses[0] = fake_address(pair.first);
	pair.manner.nodes[1] = 2;
	pair.manner.addresses[1] = "127.0.0.1:1"; /* nobody there */
	fake_set(pair.first, &pair.manner);
	fake_greet_again(pair.first, 0);
	move_while_asked_for(&pair);
	request = fake_take_kind(pair.second, CLIENT__REQUEST__BODY_STATUS);
	fake_reply_status(pair.second, &request, LOCKD_OK);
	fake_request_free(&request);
	/* Nobody asks for it any more: it can be let go. */
	name_members(&pair, false);
	await(fake_connections, pair.second, 0);
	end(&pair);
}

static void test_endpoint__a_configured_node_that_left_is_the_last_resort(void **test) {
	struct fake_manner second = fake_leader;
	struct pair pair;

	(void)test;
	begin(&pair, true);
	name_members(&pair, false);
	await(fake_connections, pair.second, 0);
	/* It has become the leader of what is left, or of something that the handle has not heard of. */
	second.node = second.leader = 2;
	fake_set(pair.second, &second);
	fake_stop(pair.first);
	await(fake_connections, pair.second, 1);
	(void)fake_session(pair.client, 0);
	assert_true(fake_opens(pair.second) > 0);
	end(&pair);
}

static void test_endpoint__ignores_another_cluster_at_a_learned_address(void **test) {
	struct fake *foreign = fake_new(&(struct fake_manner){.node = 3, .leader = 3, .term = 1, .cluster = 2});
	struct fake *follower = fake_new(&(struct fake_manner){
		.node = 1, .leader = 2, .term = 1, .cluster = 1, .nodes = {3}, .addresses = {fake_address(foreign)}});
	struct lockd_session *session;
	struct lockd_client *client;

	(void)test;
	assert_int_equal(lockd_open(&(struct lockd_options){.endpoints = fake_address(follower)}, &client), LOCKD_OK);
	assert_int_not_equal(lockd_session_open(client, NULL, 500, &session), LOCKD_OK);
	lockd_close(client);
	fake_free(follower);
	fake_free(foreign);
}

/* Returns when the client has processed a handshake with the node's current manner. */
static void await_handshake(struct fake *fake) {
	unsigned before = fake_hellos(fake);

	AWAIT(fake_hellos(fake) >= before + 2);
}

/* Calls lockd_is_replaced() as if a minute had passed. */
static bool is_replaced_later(struct lockd_client *client) {
	assert_int_equal(lockd__client_enter(client), LOCKD_OK);
	client->groups[0].leader.lost_us -= 60 * 1000 * 1000;
	lockd__client_leave(client);
	return lockd_is_replaced(client);
}

static void test_endpoint__reports_a_replaced_cluster(void **test) {
	struct fake_manner manner = {.node = 2, .leader = 2, .cluster = 8, .hello_status = LOCKD_WRONG_CLUSTER};
	struct fake *ours = fake_new(&fake_leader), *foreign = fake_new(&manner);
	struct lockd_client *client;
	char endpoints[80];
	int64_t stopped_us;

	(void)test;
	snprintf(endpoints, sizeof endpoints, "%s,%s", fake_address(ours), fake_address(foreign));
	client = fake_client(endpoints);
	lockd_session_close(fake_session(client, 0), FAKE_PATIENCE_MS);
	await_handshake(foreign);
	assert_false(is_replaced_later(client)); /* our cluster has a leader */

	stopped_us = lockd__clock_us();
	fake_stop(ours);
	await_handshake(foreign);
	assert_true(!lockd_is_replaced(client) || lockd__clock_us() - stopped_us >= 5 * 1000 * 1000);
	AWAIT(is_replaced_later(client));

	manner.leader = 0; /* like a node that is left over from an earlier cluster */
	fake_set(foreign, &manner);
	await_handshake(foreign);
	assert_false(is_replaced_later(client));

	manner.leader = 2;
	fake_set(foreign, &manner);
	AWAIT(is_replaced_later(client));
	fake_start(ours);
	lockd_session_close(fake_session(client, 0), FAKE_PATIENCE_MS);
	assert_false(is_replaced_later(client));
	lockd_close(client);
	fake_free(ours);
	fake_free(foreign);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_endpoint__reports_a_replaced_cluster),
		cmocka_unit_test(test_endpoint__ignores_another_cluster_at_a_learned_address),
		cmocka_unit_test(test_endpoint__refuses_what_is_no_address),
		cmocka_unit_test(test_endpoint__adds_the_default_port),
		cmocka_unit_test(test_endpoint__takes_v6_in_brackets),
		cmocka_unit_test(test_endpoint__takes_paths_of_sockets),
		cmocka_unit_test(test_endpoint__refuses_malformed_lists),
		cmocka_unit_test(test_endpoint__counts_an_address_once),
		cmocka_unit_test(test_endpoint__refuses_another_protocol),
		cmocka_unit_test(test_endpoint__refuses_a_node_that_says_wrong_cluster),
		cmocka_unit_test(test_endpoint__refuses_a_second_cluster),
		cmocka_unit_test(test_endpoint__goes_over_to_the_cluster_that_has_a_leader),
		cmocka_unit_test(test_endpoint__tells_two_machines_with_one_number_apart),
		cmocka_unit_test(test_endpoint__says_which_address_refuses_connections),
		cmocka_unit_test(test_endpoint__is_dialled_until_it_answers),
		cmocka_unit_test(test_endpoint__drops_a_node_that_speaks_nonsense),
		cmocka_unit_test(test_endpoint__learns_the_other_nodes),
		cmocka_unit_test(test_endpoint__malformed_news_close_the_connection),
		cmocka_unit_test(test_endpoint__news_of_a_node_bring_a_connection),
		cmocka_unit_test(test_endpoint__a_node_that_left_is_let_go_when_nothing_is_outstanding),
		cmocka_unit_test(test_endpoint__a_node_that_left_answers_what_it_was_asked),
		cmocka_unit_test(test_endpoint__who_asks_a_node_that_moves_asks_it_where_it_is),
		cmocka_unit_test(test_endpoint__a_configured_node_that_left_is_the_last_resort),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
