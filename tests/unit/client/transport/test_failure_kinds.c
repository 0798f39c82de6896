/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how the library classifies a refused handshake. test_tls_stream.c covers the failures of TLS. */
#include "tests/unit/client/harness/await.h"
#include "tests/unit/client/harness/fake.h"

#include "client-lib/src/client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

/* Gives `reply` to a client that is connected to its cluster, and returns the kind of the resulting failure. */
static enum lockd__failure classify(Client__HelloReply reply) {
	struct fake *fake = fake_new(&fake_leader);
	struct lockd_client *client = fake_client(fake_address(fake));
	const struct lockd__path *path = &client->transport.paths[0];
	const struct lockd__node *node = &client->transport.nodes[0];
	enum lockd__failure failure;

	lockd_session_close(fake_session(client, 5000), FAKE_PATIENCE_MS);
	assert_int_equal(lockd__client_enter(client), LOCKD_OK);
	assert_non_null(node->connection);
	lockd__leader_take_greeting(client, node->connection, &reply);
	assert_null(node->connection);
	failure = path->failure;
	lockd__client_leave(client);

	lockd_session_close(fake_session(client, 5000), FAKE_PATIENCE_MS);
	assert_int_equal(lockd__client_enter(client), LOCKD_OK);
	assert_int_equal(path->failure, LOCKD__FAILURE_OTHER);
	lockd__client_leave(client);
	lockd_close(client);
	fake_free(fake);
	return failure;
}

static Client__HelloReply refusal(enum lockd_status status, const char *text) {
	Client__HelloReply reply = CLIENT__HELLO_REPLY__INIT;

	reply.status = status;
	reply.text = (ProtobufCBinaryData){.len = strlen(text), .data = (uint8_t *)text};
	return reply;
}

static void test_failure_kinds__tls_requirement_does_not_depend_on_the_text(void **state) {
	Client__HelloReply other_version = refusal(LOCKD_PROTOCOL, "this node requires TLS");

	(void)state;
	assert_int_equal(classify(refusal(LOCKD_PROTOCOL, "plaintext is disabled")), LOCKD__FAILURE_TLS_SETTINGS);
	other_version.protocol_min = other_version.protocol_max = 2;
	assert_int_equal(classify(other_version), LOCKD__FAILURE_OTHER);
	assert_int_equal(classify(refusal(LOCKD_UNREACHABLE, "the peer rejected our certificate")),
			 LOCKD__FAILURE_OTHER);
}

static void test_failure_kinds__other_cluster_needs_a_cluster_id(void **state) {
	static uint8_t other_id[LIMIT_UUID_BYTES] = {9};
	Client__HelloReply reply = refusal(LOCKD_WRONG_CLUSTER, "the cluster IDs differ");

	(void)state;
	assert_int_equal(classify(reply), LOCKD__FAILURE_OTHER);
	reply.node = 1;
	assert_int_equal(classify(reply), LOCKD__FAILURE_UNINITIALISED);
	reply.incarnation = (ProtobufCBinaryData){.len = sizeof other_id, .data = other_id};
	assert_int_equal(classify(reply), LOCKD__FAILURE_OTHER_CLUSTER);
	reply.status = LOCKD_OK;
	reply.protocol = reply.node = 1;
	assert_int_equal(classify(reply), LOCKD__FAILURE_OTHER_CLUSTER);
}

static void expect_refusal(struct lockd_client *client, struct fake *old) {
	struct lockd_session *session;
	char error[LOCKD__ERROR_BYTES_MAX];

	AWAIT((lockd_last_error(client, error, sizeof error), strstr(error, "too old")));
	assert_non_null(strstr(error, fake_address(old)));
	assert_non_null(strstr(error, "node 1 runs lockd 0.3.0 or earlier"));
	assert_non_null(strstr(error, "upgrade the node"));
	assert_int_equal(lockd_session_open(client, NULL, 50, &session), LOCKD_UNREACHABLE);
	assert_int_equal(fake_opens(old), 0);
}

static void test_failure_kinds__old_node_is_refused_with_the_remedy(void **state) {
	struct fake *old = fake_new(&(struct fake_manner){.node = 1, .leader = 1, .cluster = 7, .too_old = true});
	struct lockd_client *client = fake_client(fake_address(old));

	(void)state;
	expect_refusal(client, old);

	fake_set(old, &fake_leader);
	lockd_session_close(fake_session(client, 5000), FAKE_PATIENCE_MS);
	lockd_close(client);
	fake_free(old);
}

static void test_failure_kinds__old_node_leaves_the_other_endpoints_usable(void **state) {
	struct fake *old = fake_new(&(struct fake_manner){.node = 2, .leader = 1, .cluster = 7, .too_old = true});
	struct fake *leader = fake_new(&fake_leader);
	struct lockd_client *client;
	char endpoints[80];

	(void)state;
	fake_stop(leader);
	snprintf(endpoints, sizeof endpoints, "%s,%s", fake_address(old), fake_address(leader));
	client = fake_client(endpoints);
	AWAIT(fake_hellos(old) > 1);
	fake_start(leader);
	lockd_session_close(fake_session(client, 5000), FAKE_PATIENCE_MS);
	lockd_close(client);
	fake_free(leader);
	fake_free(old);
}

/* A node of any release can have term 0 while it knows no leader. */
static void test_failure_kinds__old_node_is_refused_when_it_names_a_leader(void **state) {
	struct fake_manner manner = {.node = 1, .cluster = 7, .too_old = true};
	struct fake *old = fake_new(&manner);
	struct lockd_client *client = fake_client(fake_address(old));
	char error[LOCKD__ERROR_BYTES_MAX];

	(void)state;
	AWAIT((lockd_last_error(client, error, sizeof error), strstr(error, "no leader")));
	manner.leader = 1;
	fake_set(old, &manner);
	fake_greet_again(old, 0);
	expect_refusal(client, old);
	lockd_close(client);
	fake_free(old);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_failure_kinds__tls_requirement_does_not_depend_on_the_text),
		cmocka_unit_test(test_failure_kinds__other_cluster_needs_a_cluster_id),
		cmocka_unit_test(test_failure_kinds__old_node_is_refused_with_the_remedy),
		cmocka_unit_test(test_failure_kinds__old_node_leaves_the_other_endpoints_usable),
		cmocka_unit_test(test_failure_kinds__old_node_is_refused_when_it_names_a_leader),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
