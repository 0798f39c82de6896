/* SPDX-License-Identifier: Apache-2.0 */
/* A recovered group grants no lock on which a client of its lost nodes still relies (P3). Of five nodes, nodes 2 to 4
 * are the voters of group 2. Nodes 2 and 3 are cut off from the others, but keep their quorum and their client. */
#include "tests/unit/node/harness/two_group_cluster.h"

#include "api/peer.pb-c.h"
#include "lockd/node/replica.h"
#include "lockd/state/locks/token_floor.h"
#include "lockd/state/shard/recovery.h"

#include <string.h>

enum {
	NODES = 5,
	LOST = 1 << 2 | 1 << 3,
	TTL_MS = 5000,
	CONNECTION = 100000,
	/* The cluster lease of 5 s, on a clock that is 10 % slow, as measured by a clock that is 10 % fast. */
	SLOWEST_LEASE_US = 6111111,
};

static struct test_session root, holder; /* one client's sessions in groups 1 and 2 */
static raft_usec relies_until;
static uint64_t request_id;
static bool only_reads; /* only heartbeats and reads of group 1 cross the partition */

/* Breaks all links between the nodes in `side`, which has one bit per node, and the others. */
static void split(uint32_t side) {
	for (uint32_t node = 1; node <= NODES; node++)
		cluster_node(&cluster, node)->broken_links = side >> node & 1 ? ~side : side;
}

static bool is_delivered(uint32_t to, const struct node_event *event, const uint8_t *body) {
	Peer__Message *message;
	bool delivered;

	if (event->kind != NODE_PEER_FRAME || (LOST >> event->peer & 1) == (LOST >> to & 1))
		return true;
	if (event->type != FRAME_PEER_MESSAGE)
		return false;
	message = peer__message__unpack(NULL, event->body_bytes, body);
	delivered = message->group == 1 &&
		    (message->type == RAFT_HEARTBEAT || message->type == RAFT_READ || message->type == RAFT_READ_REPLY);
	peer__message__free_unpacked(message, NULL);
	return delivered;
}

static void filter_inbox(struct cluster_node *node) {
	size_t n = 0;

	for (size_t i = 0; i < node->n_inbox; i++) {
		if (is_delivered(node->id, &node->inbox[i].event, node->inbox[i].body))
			node->inbox[n++] = node->inbox[i];
		else
			free(node->inbox[i].body);
	}
	node->n_inbox = n;
}

/* Lets only the nodes in `side` run. */
static void settle_side(uint32_t side) {
	for (uint32_t node = 1; node <= NODES; node++) {
		filter_inbox(cluster_node(&cluster, node));
		cluster_node(&cluster, node)->paused = !(side >> node & 1);
	}
	cluster_settle(&cluster);
}

static void pass_10_ms(void) {
	if (!only_reads) {
		cluster_advance(&cluster, 10 * CLUSTER_MS);
		return;
	}
	cluster.now += 10 * CLUSTER_MS;
	settle_side(LOST);
	settle_side(~(uint32_t)LOST); /* the lost nodes stay paused, so that they receive nothing unfiltered */
}

static void set_replication_factor(uint32_t copies) {
	Client__Arrange body = CLIENT__ARRANGE__INIT;
	Client__Request request = CLIENT__REQUEST__INIT;

	body.kind = CLIENT__ARRANGE__KIND__COPIES;
	body.group = copies;
	request.body_case = CLIENT__REQUEST__BODY_ARRANGE;
	request.arrange = &body;
	cluster_request(&cluster, leader_of(1), CONNECTION + leader_of(1), ++request_id, &request);
}

static void begin(void) {
	only_reads = false;
	relies_until = 0;
	root = (struct test_session){.group = 1};
	holder = (struct test_session){.group = 2};
	cluster_init(&cluster, NODES);
	cluster.groups = 2;
	cluster_found(&cluster);
	cluster_advance(&cluster, 3 * SECOND);
	for (uint32_t node = 1; node <= NODES; node++)
		cluster_hello(&cluster, node, CONNECTION + node);
	set_replication_factor(3);
	cluster_advance(&cluster, 10 * SECOND);
	cluster_send_transfer(&cluster, leader_of(1), CONNECTION + leader_of(1), ++request_id, 1);
	cluster_advance(&cluster, SECOND);
	assert_int_equal(leader_of(1), 1);
	assert_int_equal(leader_of(2), 2);
}

static void hold_lock(uint32_t ttl_ms) {
	assert_int_equal(open_session(2, ttl_ms, root.id, &holder), LOCKD_OK);
	assert_int_equal(acquire(&holder, name_in(2, 0), NULL, (Command__Take){0}), LOCKD_OK);
	relies_until = cluster.now + (raft_usec)ttl_ms * CLUSTER_MS;
}

static void begin_with_holder(void) {
	begin();
	assert_int_equal(open_session(1, TTL_MS, 0, &root), LOCKD_OK);
	hold_lock(TTL_MS);
}

static void post_keep_alive(uint32_t node, struct test_session *session) {
	Client__KeepAlive body = CLIENT__KEEP_ALIVE__INIT;
	Client__Request request = CLIENT__REQUEST__INIT;

	body.epoch = cluster.epoch;
	body.group = request.group = session->group;
	body.n_sessions = 1;
	body.sessions = &session->id;
	request.body_case = CLIENT__REQUEST__BODY_KEEP_ALIVE;
	request.keep_alive = &body;
	cluster_request(&cluster, node, CONNECTION + node, request_id, &request);
}

/* Lets 100 ms pass, in which the client tries to renew its lease at the lost nodes. */
static void renew(void) {
	raft_usec sent = cluster.now;

	request_id++;
	post_keep_alive(1, &root);
	post_keep_alive(2, &holder);
	post_keep_alive(3, &holder);
	for (int i = 0; i < 10; i++)
		pass_10_ms();
	for (uint32_t node = 2; node <= 3; node++) {
		Client__Reply *answer = cluster_take_reply(&cluster, CONNECTION + node, request_id);

		if (answer && answer->n_keep_alives == 1 && answer->keep_alives[0] == LOCKD_OK)
			relies_until = sent + TTL_MS * CLUSTER_MS;
		client__reply__free_unpacked(answer, NULL);
	}
}

static void recover(void) {
	Client__Recover body = CLIENT__RECOVER__INIT;

	for (int i = 0; i < 9; i++)
		renew();
	body.group = 2;
	assert_int_equal(
		send_request(1, &(Client__Request){.body_case = CLIENT__REQUEST__BODY_RECOVER, .recover = &body}),
		LOCKD_OK);
}

static const struct state_recovery *plan(void) {
	return state_get_recovery(node_state(cluster_node(&cluster, 1)->node, 1), 2);
}

static void renew_until(enum state_recovery_phase phase) {
	for (int i = 0; i < 300 && plan()->phase != phase; i++)
		renew();
	assert_int_equal(plan()->phase, phase);
}

/* A second client acquires the lock as early as it can. */
static void assert_one_holder(void) {
	struct test_session second;

	renew_until(STATE_RECOVERY_DONE);
	assert_int_equal(open_session(2, 60000, 0, &second), LOCKD_OK);
	for (int i = 0; acquire(&second, name_in(2, 0), NULL, (Command__Take){0}) != LOCKD_OK; i++) {
		assert_in_range(i, 0, 300);
		renew();
	}
	assert_in_range(relies_until, 0, cluster.now);
	two_groups_end();
}

static void test_cluster_lease__stops_the_lost_nodes(void **state) {
	(void)state;
	begin_with_holder();
	split(LOST);
	recover();
	assert_one_holder();
}

static void test_cluster_lease__is_awaited_on_the_slowest_clock(void **state) {
	raft_usec recorded;

	(void)state;
	begin_with_holder();
	split(LOST);
	recover();
	recorded = cluster.now;
	renew_until(STATE_RECOVERY_REBUILDING);
	assert_in_range(cluster.now - recorded, SLOWEST_LEASE_US, SLOWEST_LEASE_US + SECOND);
	assert_one_holder();
}

/* The lost nodes learn read indexes, but not the entry that records the recovery. */
static void test_cluster_lease__needs_the_entries_up_to_the_read_index(void **state) {
	(void)state;
	begin_with_holder();
	split(LOST);
	recover();
	only_reads = true;
	split(0);
	assert_one_holder();
}

/* Node 2 is paused while a read index is on its way, and continues when the group is being rebuilt. */
static void test_cluster_lease__counts_from_the_request(void **state) {
	const struct cluster_lease *lease;

	(void)state;
	begin_with_holder();
	lease = &cluster_node(&cluster, 2)->node->cluster_lease;
	while (lease->round == 0)
		if (!cluster_step(&cluster))
			cluster.now += CLUSTER_MS;
	cluster_node(&cluster, 2)->paused = true;
	cluster_settle(&cluster);
	split(LOST);
	cluster_node(&cluster, 3)->paused = true;
	recover();
	renew_until(STATE_RECOVERY_REBUILDING);
	cluster_node(&cluster, 2)->paused = cluster_node(&cluster, 3)->paused = false;
	assert_one_holder();
}

/* The partition interrupts a return to the full replication factor, so the lost nodes need no cluster lease. After the
 * waiting period has been chosen, a client opens a session with a longer TTL, and a third node joins the lost ones. */
static void test_cluster_lease__group_on_all_nodes_stays_stopped(void **state) {
	uint32_t joins;

	(void)state;
	begin();
	set_replication_factor(0);
	while (node_find_replica(cluster_node(&cluster, 3)->node, 2)->following.copies > 0)
		if (!cluster_step(&cluster))
			cluster.now += CLUSTER_MS;
	split(LOST);
	recover();
	renew_until(STATE_RECOVERY_REBUILDING);
	assert_int_equal(open_session(1, 60000, 0, &root), LOCKD_OK);
	joins = plan()->node == 5 ? 4 : 5;
	split(LOST | 1u << joins);
	for (int i = 0; i < 200 && cluster_leader_of(&cluster, 2) == 0; i++)
		pass_10_ms();
	if (cluster_leader_of(&cluster, 2) > 0)
		hold_lock(60000);
	split(0);
	assert_one_holder();
}

/* Node 5 has stored the record of the recovery, but would still support the lost nodes after a restart. */
static void test_cluster_lease__rebuilding_waits_for_a_majority_of_stored_terms(void **state) {
	char *traces;

	(void)state;
	begin_with_holder();
	split(LOST);
	recover();
	cluster_node(&cluster, 5)->hold_saves = true;
	traces = cluster_node(&cluster, 1)->traces;
	traces[0] = 0;
	cluster_advance(&cluster, 8 * SECOND);
	assert_null(strstr(traces, "phase=rebuilding"));
	cluster_node(&cluster, 5)->hold_saves = false;
	assert_one_holder();
}

/* The lost nodes may have granted at the highest rate of P2 since the cluster began, late in its epoch. */
static void test_cluster_lease__recovery_skips_the_tokens_of_the_lost_nodes(void **state) {
	uint64_t clock_s;

	(void)state;
	begin_with_holder();
	clock_s = (uint64_t)cluster.epoch * 256 + 300;
	cluster_node(&cluster, 1)->node->config.epoch_clock_s = clock_s;
	clock_s += (cluster.now - cluster_node(&cluster, 1)->node->started_boot) / SECOND;
	split(LOST);
	recover();
	renew_until(STATE_RECOVERY_REBUILDING);
	assert_in_range(plan()->token, token_floor_at(cluster.epoch, (int64_t)(clock_s + 5) * SECOND),
			token_floor_at(cluster.epoch + 1, (int64_t)clock_s * SECOND));
	assert_one_holder();
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_cluster_lease__stops_the_lost_nodes),
		cmocka_unit_test(test_cluster_lease__is_awaited_on_the_slowest_clock),
		cmocka_unit_test(test_cluster_lease__needs_the_entries_up_to_the_read_index),
		cmocka_unit_test(test_cluster_lease__counts_from_the_request),
		cmocka_unit_test(test_cluster_lease__group_on_all_nodes_stays_stopped),
		cmocka_unit_test(test_cluster_lease__rebuilding_waits_for_a_majority_of_stored_terms),
		cmocka_unit_test(test_cluster_lease__recovery_skips_the_tokens_of_the_lost_nodes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
