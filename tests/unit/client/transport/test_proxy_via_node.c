/* SPDX-License-Identifier: Apache-2.0 */
/* Tests connections that are proxied to a node whose own address is unreachable. Node 1 is reachable, and node 2 is the
 * leader. */
#include "tests/unit/client/harness/fake.h"

#include "api/limits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct scene {
	struct fake *near, *far;
	struct lockd_client *client;
	struct lockd_session *session;
	struct fake_result result;
};

/* How node 1 handles a request to proxy a connection. */
enum manners { PASSES, REACHES_NOBODY };

static void begin_nodes(struct scene *scene, enum manners manners) {
	struct fake_manner far = fake_leader, near;

	*scene = (struct scene){0};
	far.node = far.leader = 2;
	far.process = 200;
	near = far;
	near.node = 1;
	near.process = 100;
	near.passes = manners == PASSES;
	scene->far = fake_new(&far);
	fake_stop(scene->far);
	near.nodes[0] = 2;
	near.addresses[0] = fake_address(scene->far);
	scene->near = fake_new(&near);
}

static void begin(struct scene *scene, enum manners manners) {
	begin_nodes(scene, manners);
	scene->client = fake_client(fake_address(scene->near));
}

static void end(struct scene *scene) {
	lockd_close(scene->client);
	fake_free(scene->near);
	fake_free(scene->far);
}

static void acquire_at(struct scene *scene, struct fake *node) {
	struct fake_request request;

	scene->result = (struct fake_result){0};
	assert_int_equal(lockd_acquire_async(scene->session, "a", NULL, LOCKD_FOREVER, fake_done, &scene->result, NULL),
			 LOCKD_OK);
	request = fake_take_kind(node, CLIENT__REQUEST__BODY_ACQUIRE);
	fake_reply_status(node, &request, LOCKD_OK);
	fake_await(&scene->result);
	assert_int_equal(scene->result.status, LOCKD_OK);
	fake_request_free(&request);
}

static void test_proxy_via_node__leads_through_a_node_that_passes_connections_on(void **test) {
	struct scene scene;

	(void)test;
	begin(&scene, PASSES);
	scene.session = fake_session(scene.client, 0);
	acquire_at(&scene, scene.near);
	assert_int_equal(fake_passed(scene.near), 1);
	end(&scene);
}

/* When the proxied connection breaks, the client tries the node's own address again. */
static void test_proxy_via_node__is_left_for_the_straight_one(void **test) {
	struct scene scene;

	(void)test;
	begin(&scene, PASSES);
	scene.session = fake_session(scene.client, 0);
	fake_start(scene.far);
	fake_cut(scene.near);
	acquire_at(&scene, scene.far);
	assert_int_equal(fake_passed(scene.near), 1);
	end(&scene);
}

static void test_proxy_via_node__shows_nodes_that_are_out_of_reach(void **test) {
	struct lockd_node_list *nodes;
	struct scene scene;

	(void)test;
	begin(&scene, PASSES);
	assert_int_equal(lockd_nodes(scene.client, FAKE_PATIENCE_MS, &nodes), LOCKD_OK);
	assert_int_equal(nodes->n, 2);
	for (size_t i = 0; i < 2; i++)
		assert_int_equal(nodes->nodes[i].status, LOCKD_OK);
	assert_int_equal(nodes->nodes[0].node + nodes->nodes[1].node, 3);
	lockd_node_list_free(nodes);
	end(&scene);
}

/* The other nodes report a dead leader until a new one is elected. Its clients must not all ask them to proxy to it. */
static void test_proxy_via_node__is_not_looked_for_at_once_when_a_node_dies(void **test) {
	struct scene scene;

	(void)test;
	begin_nodes(&scene, PASSES);
	fake_start(scene.far);
	scene.client = fake_client(fake_address(scene.near));
	scene.session = fake_session(scene.client, 0);
	acquire_at(&scene, scene.far);
	fake_stop(scene.far);
	usleep(300 * 1000);
	assert_int_equal(fake_passed(scene.near), 0);
	acquire_at(&scene, scene.near);
	assert_int_equal(fake_passed(scene.near), 1);
	end(&scene);
}

/* The node has restarted, but the attempt to reach it went to a proxy that froze. Waiting for the end of that handshake
 * would take most of a lease. */
static void test_proxy_via_node__is_given_up_when_the_proxy_fails(void **test) {
	struct fake_manner near = fake_leader;
	struct lockd_session *session;
	struct scene scene;
	unsigned passed;

	(void)test;
	begin(&scene, REACHES_NOBODY);
	while (fake_passed(scene.near) == 0)
		assert_int_not_equal(lockd_session_open(scene.client, NULL, 20, &session), LOCKD_OK);
	near.leader = 2;
	near.passes = near.mute = true;
	passed = fake_passed(scene.near);
	fake_set(scene.near, &near);
	while (fake_passed(scene.near) == passed)
		assert_int_not_equal(lockd_session_open(scene.client, NULL, 20, &session), LOCKD_OK);

	near.silent = true;
	fake_set(scene.near, &near);
	fake_start(scene.far);
	assert_int_equal(lockd_session_open(scene.client, NULL, LIMIT_HELLO_MS - 500, &session), LOCKD_OK);
	end(&scene);
}

/* Two machines use the same node ID. The one at the address rejects the client, so it is reachable, and the client must
 * not substitute the other one through a proxy. */
static void test_proxy_via_node__is_not_looked_for_where_the_node_refuses(void **test) {
	struct fake_manner far = fake_leader;
	struct lockd_node_list *nodes;
	struct scene scene;

	(void)test;
	begin_nodes(&scene, PASSES);
	far.node = far.leader = 2;
	far.cluster = 9;
	far.process = 201;
	fake_set(scene.far, &far);
	fake_start(scene.far);
	scene.client = fake_client(fake_address(scene.near));
	assert_int_equal(lockd_nodes(scene.client, FAKE_PATIENCE_MS, &nodes), LOCKD_OK);
	assert_int_equal(nodes->n, 2);
	assert_int_equal(fake_passed(scene.near), 0);
	lockd_node_list_free(nodes);
	end(&scene);
}

static void test_proxy_via_node__that_leads_nowhere_hides_no_reason(void **test) {
	struct lockd_node_list *nodes;
	struct scene scene;

	(void)test;
	begin(&scene, REACHES_NOBODY);
	assert_int_equal(lockd_nodes(scene.client, FAKE_PATIENCE_MS, &nodes), LOCKD_OK);
	assert_int_equal(nodes->n, 2);
	assert_int_equal(nodes->nodes[1].status, LOCKD_UNREACHABLE);
	assert_non_null(strstr(nodes->nodes[1].reason, "Connection refused"));
	assert_int_not_equal(fake_passed(scene.near), 0);
	lockd_node_list_free(nodes);
	end(&scene);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_proxy_via_node__leads_through_a_node_that_passes_connections_on),
		cmocka_unit_test(test_proxy_via_node__is_left_for_the_straight_one),
		cmocka_unit_test(test_proxy_via_node__shows_nodes_that_are_out_of_reach),
		cmocka_unit_test(test_proxy_via_node__is_not_looked_for_at_once_when_a_node_dies),
		cmocka_unit_test(test_proxy_via_node__is_given_up_when_the_proxy_fails),
		cmocka_unit_test(test_proxy_via_node__is_not_looked_for_where_the_node_refuses),
		cmocka_unit_test(test_proxy_via_node__that_leads_nowhere_hides_no_reason),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
