/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how the library classifies a refused handshake. test_tls_stream.c covers the failures of TLS. */
#include "tests/unit/client/harness/fake.h"

#include "client-lib/src/client.h"
#include "client-lib/src/driver/tls_plugin.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

/* Gives `reply` to a client that is connected to its cluster, and returns the kind of the resulting failure. */
static enum lockd__failure classify(Client__HelloReply reply) {
	struct fake *fake = fake_new(&fake_leader);
	struct lockd_client *client = fake_client(fake_address(fake));
	struct lockd__endpoint *endpoint = &client->endpoints[0];
	enum lockd__failure failure;

	lockd_session_close(fake_session(client, 5000), FAKE_PATIENCE_MS);
	assert_int_equal(lockd__client_enter(client), LOCKD_OK);
	assert_true(endpoint->greeted);
	lockd__endpoint_greet(client, endpoint, &reply);
	assert_false(endpoint->greeted);
	failure = endpoint->failure;
	lockd__client_leave(client);

	lockd_session_close(fake_session(client, 5000), FAKE_PATIENCE_MS);
	assert_int_equal(lockd__client_enter(client), LOCKD_OK);
	assert_int_equal(endpoint->failure, LOCKD__FAILURE_OTHER);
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
	reply.incarnation = (ProtobufCBinaryData){.len = sizeof other_id, .data = other_id};
	assert_int_equal(classify(reply), LOCKD__FAILURE_OTHER_CLUSTER);
	reply.status = LOCKD_OK;
	reply.protocol = reply.node = 1;
	assert_int_equal(classify(reply), LOCKD__FAILURE_OTHER_CLUSTER);
}

static const char *reason_of(const void *tls) {
	return tls;
}

static void test_failure_kinds__older_plugin_reports_only_a_text(void **state) {
	const struct lockd__plugin older = {.size = offsetof(struct lockd__plugin, get_failure), .reason = reason_of};

	(void)state;
	assert_int_equal(lockd__plugin_get_failure(&older, "the peer rejected our certificate, which has expired"),
			 TLS_FAILURE_REJECTED);
	assert_int_equal(lockd__plugin_get_failure(&older, "the peer's certificate was not signed by a trusted CA"),
			 TLS_FAILURE_UNTRUSTED);
	assert_int_equal(lockd__plugin_get_failure(&older, "the peer closed the connection"), TLS_FAILURE_OTHER);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_failure_kinds__tls_requirement_does_not_depend_on_the_text),
		cmocka_unit_test(test_failure_kinds__other_cluster_needs_a_cluster_id),
		cmocka_unit_test(test_failure_kinds__older_plugin_reports_only_a_text),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
