/* SPDX-License-Identifier: Apache-2.0 */
/* A node refuses to proxy a client to a member from which it is cut off. */
#include "tests/unit/node/harness/cluster.h"

#include <string.h>

enum { SECOND = 1000 * CLUSTER_MS, HELLO_ID = 7 };

static struct cluster cluster;
static uint32_t leader, follower, third;
static node_connection last_connection;

static void begin(void) {
	cluster_init_with(&cluster, 3, &(struct node_config){.health_reports = true});
	cluster_found(&cluster);
	cluster_advance(&cluster, 2 * SECOND);
	leader = cluster_leader(&cluster);
	follower = leader % 3 + 1;
	third = follower % 3 + 1;
}

static void drop_frames(uint32_t from, uint32_t to) {
	cluster_node(&cluster, from)->broken_links = 1U << to;
}

/* Returns false if the node has refused without asking its driver to dial. */
static bool proxies(uint32_t node, uint32_t target) {
	node_connection connection = ++last_connection;
	Client__Hello hello = CLIENT__HELLO__INIT;
	const struct cluster_frame *frame;
	Client__HelloReply *reply;
	uint8_t body[64];

	hello.protocol_min = hello.protocol_max = 1;
	hello.status_max = LOCKD_MOVED;
	hello.follows = true;
	hello.toward = target;
	cluster_send(&cluster, node, connection, FRAME_HELLO, HELLO_ID, body, client__hello__pack(&hello, body));
	cluster_settle(&cluster);
	if (cluster_take(&cluster, connection, FRAME_HELLO, HELLO_ID))
		return true;
	frame = cluster_take(&cluster, connection, FRAME_HELLO_REPLY, HELLO_ID);
	assert_non_null(frame);
	assert_true(frame->close);
	reply = client__hello_reply__unpack(NULL, frame->n, frame->body);
	assert_int_equal(reply->status, LOCKD_UNREACHABLE);
	client__hello_reply__free_unpacked(reply, NULL);
	return false;
}

static void expect_refusal_until_repair(void) {
	cluster_advance(&cluster, 3 * SECOND / 2);
	assert_false(proxies(follower, leader));
	assert_true(proxies(follower, third));
	assert_true(proxies(third, leader));
	cluster_post(&cluster, follower, &(struct node_event){.kind = NODE_PEER_DOWN, .peer = leader});
	cluster_advance(&cluster, 30 * SECOND);
	assert_false(proxies(follower, leader));

	cluster_node(&cluster, leader)->broken_links = cluster_node(&cluster, follower)->broken_links = 0;
	cluster_advance(&cluster, SECOND / 2);
	assert_true(proxies(follower, leader));
	cluster_deinit(&cluster);
}

static void test_proxy_refusal__lasts_while_the_link_is_broken(void **unused) {
	(void)unused;
	begin();
	assert_true(proxies(follower, leader));
	drop_frames(follower, leader);
	drop_frames(leader, follower);
	expect_refusal_until_repair();
}

/* The follower keeps receiving heartbeats. */
static void test_proxy_refusal__also_if_only_the_leader_hears_nothing(void **unused) {
	(void)unused;
	begin();
	drop_frames(follower, leader);
	expect_refusal_until_repair();
}

/* A learner never campaigns, so it keeps naming its last leader. */
static void test_proxy_refusal__also_on_a_learner(void **unused) {
	(void)unused;
	begin();
	cluster_hello(&cluster, leader, ++last_connection);
	cluster_send_change(&cluster, leader, last_connection, 1,
			    &(struct cluster_change){CLIENT__MEMBER_CHANGE__KIND__LEARNER, follower, -1}, 1);
	cluster_advance(&cluster, SECOND);
	assert_int_equal(cluster_take_status(&cluster, last_connection, 1), LOCKD_OK);
	drop_frames(leader, follower);
	expect_refusal_until_repair();
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_proxy_refusal__lasts_while_the_link_is_broken),
		cmocka_unit_test(test_proxy_refusal__also_if_only_the_leader_hears_nothing),
		cmocka_unit_test(test_proxy_refusal__also_on_a_learner),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
