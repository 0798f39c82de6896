/* SPDX-License-Identifier: Apache-2.0 */
/* What a node tells its clients while it starts, catches up or takes over. */
#include "tests/unit/node/harness/cluster.h"

#include "api/command.pb-c.h"

enum { SECOND = 1000 * CLUSTER_MS, NO_REPLY = -1, REQUEST = 1 };

static struct cluster cluster;
static node_connection last_connection;

/* Each request has its own connection, which identifies its reply. */
static node_connection connect_to(uint32_t node) {
	static const struct node_visitor visitor = {.principal = "user:app", .address = "a"};
	const struct node_event met = {.kind = NODE_CLIENT_MET, .connection = ++last_connection, .visitor = &visitor};
	Client__Hello hello = CLIENT__HELLO__INIT;
	uint8_t packed[32];

	hello.protocol_min = hello.protocol_max = 1;
	hello.status_max = LOCKD_MOVED;
	hello.follows = true;
	cluster_post(&cluster, node, &met);
	cluster_send(&cluster, node, last_connection, FRAME_HELLO, 0, packed, client__hello__pack(&hello, packed));
	cluster_settle(&cluster);
	return last_connection;
}

static int status_on(node_connection connection) {
	cluster_settle(&cluster);
	return cluster_take_status(&cluster, connection, REQUEST);
}

static node_connection send_request(uint32_t node, const Client__Request *request) {
	cluster_request(&cluster, node, connect_to(node), REQUEST, request);
	return last_connection;
}

static node_connection send_rule(uint32_t node, const char *prefix, bool permitted) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Command__SetRule set = COMMAND__SET_RULE__INIT;
	Record__Rule rule = RECORD__RULE__INIT;

	rule.prefix = cluster_bytes(prefix);
	rule.principal = cluster_bytes("user:app");
	rule.rights = permitted ? STATE_MAY_ALL : STATE_MAY_ADMINISTER;
	set.rule = &rule;
	request.body_case = CLIENT__REQUEST__BODY_SET_RULE;
	request.set_rule = &set;
	return send_request(node, &request);
}

static void permit(const char *prefix, bool permitted) {
	node_connection connection = send_rule(1, prefix, permitted);

	cluster_advance(&cluster, SECOND);
	assert_int_equal(status_on(connection), LOCKD_OK);
}

static node_connection send_lease(uint32_t node, Command__Lease__Action action) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Command__Lease lease = COMMAND__LEASE__INIT;
	uint8_t nonce[LIMIT_NONCE_BYTES] = {1};

	lease.action = action;
	lease.name = cluster_bytes("lock");
	lease.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	request.body_case = CLIENT__REQUEST__BODY_LEASE;
	request.lease = &lease;
	return send_request(node, &request);
}

static node_connection send_read(uint32_t node, const char *name, Client__ReadLevel level) {
	cluster_send_read(&cluster, node, connect_to(node), REQUEST, name, level, 0);
	return last_connection;
}

static int read_stale(uint32_t node, const char *name) {
	return status_on(send_read(node, name, CLIENT__READ_LEVEL__STALE));
}

static int begin(void **unused) {
	(void)unused;
	cluster_init(&cluster, 3);
	cluster_found(&cluster);
	cluster_send_transfer(&cluster, cluster_leader(&cluster), connect_to(cluster_leader(&cluster)), REQUEST, 1);
	cluster_advance(&cluster, SECOND);
	assert_int_equal(cluster_leader(&cluster), 1);
	permit("", true);
	return 0;
}

static int end(void **unused) {
	(void)unused;
	cluster_deinit(&cluster);
	return 0;
}

/* ---- Taking over ------------------------------------------------------------------------------------------------ */

/* Stops node 1, and returns the next leader. Its first entry cannot commit before finish_takeover(). */
static uint32_t begin_takeover(void) {
	cluster_stop(&cluster, 1);
	for (int ms = 0; cluster_leader(&cluster) == 0; ms++) {
		struct cluster_node *node = cluster_node(&cluster, 2 + (uint32_t)ms % 2);

		assert_in_range(ms, 0, 10000);
		node->hold_saves = true;
		if (node->n_saves > 0) {
			cluster_post(
				&cluster, node->id,
				&(struct node_event){.kind = NODE_SAVED, .group = 1, .seq = node->saves[0].save.seq});
			cluster_write_save(&cluster, node->id);
		}
		cluster_advance(&cluster, CLUSTER_MS);
	}
	return cluster_leader(&cluster);
}

static void finish_takeover(void) {
	cluster_node(&cluster, 2)->hold_saves = cluster_node(&cluster, 3)->hold_saves = false;
	cluster_advance(&cluster, 100 * CLUSTER_MS);
}

/* After BUSY, libraries up to 0.6.0 send their lease requests one at a time. */
static void test_temporary_states__a_new_leader_postpones_commands(void **unused) {
	node_connection acquire = send_lease(begin_takeover(), COMMAND__LEASE__ACTION__ACQUIRE);

	(void)unused;
	assert_int_equal(status_on(acquire), NO_REPLY);
	finish_takeover();
	assert_int_equal(status_on(acquire), LOCKD_OK);
}

static void test_temporary_states__a_postponed_command_outlives_its_connection(void **unused) {
	node_connection release;
	uint32_t leader;

	(void)unused;
	assert_int_equal(status_on(send_lease(1, COMMAND__LEASE__ACTION__ACQUIRE)), LOCKD_OK);
	leader = begin_takeover();
	release = send_lease(leader, COMMAND__LEASE__ACTION__RELEASE);
	cluster_post(&cluster, leader, &(struct node_event){.kind = NODE_CLIENT_GONE, .connection = release});
	cluster_settle(&cluster);
	finish_takeover();
	assert_int_equal(read_stale(leader, "lock"), LOCKD_NOT_FOUND);
	assert_int_equal(status_on(release), NO_REPLY);
}

static void test_temporary_states__a_failed_takeover_redirects_its_commands(void **unused) {
	uint32_t leader = begin_takeover();
	node_connection acquire = send_lease(leader, COMMAND__LEASE__ACTION__ACQUIRE);

	(void)unused;
	cluster_node(&cluster, leader)->cut = true;
	cluster_advance(&cluster, 3 * SECOND);
	assert_int_equal(status_on(acquire), LOCKD_NOT_LEADER);
}

static void test_temporary_states__a_new_leader_calls_no_node_absent(void **unused) {
	const struct cluster_change add = {CLIENT__MEMBER_CHANGE__KIND__LEARNER, 4, -1};
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Arrange grow = CLIENT__ARRANGE__INIT;
	uint32_t leader = begin_takeover();

	(void)unused;
	grow.kind = CLIENT__ARRANGE__KIND__GROW;
	grow.group = 2;
	request.body_case = CLIENT__REQUEST__BODY_ARRANGE;
	request.arrange = &grow;
	finish_takeover();
	assert_int_equal(status_on(send_request(leader, &request)), LOCKD_BUSY);
	cluster_send_change(&cluster, leader, connect_to(leader), REQUEST, &add, 1);
	assert_int_equal(status_on(last_connection), NO_REPLY);

	cluster_advance(&cluster, SECOND);
	assert_int_equal(status_on(last_connection), LOCKD_NOT_READY);
	assert_int_equal(status_on(send_request(leader, &request)), LOCKD_NOT_READY);
}

/* ---- Starting and catching up ----------------------------------------------------------------------------------- */

static void restart_alone(uint32_t node) {
	cluster_stop(&cluster, node);
	cluster_restart(&cluster, node);
	cluster_node(&cluster, node)->cut = true;
	cluster_advance(&cluster, 3 * SECOND);
}

static void reconnect(uint32_t node) {
	cluster_node(&cluster, node)->cut = false;
	cluster_advance(&cluster, SECOND);
}

static void test_temporary_states__a_restarted_node_reads_without_a_quorum(void **unused) {
	(void)unused;
	permit("hidden", false);
	assert_int_equal(status_on(send_lease(1, COMMAND__LEASE__ACTION__ACQUIRE)), LOCKD_OK);
	restart_alone(2);
	assert_int_equal(read_stale(2, "hidden"), LOCKD_DENIED);
	assert_int_equal(read_stale(2, "other"), LOCKD_NOT_FOUND);
}

static void test_temporary_states__a_restarted_node_never_reads_with_older_rules(void **unused) {
	(void)unused;
	permit("shown", false);
	cluster_node(&cluster, 2)->full = true; /* its checkpoints fail */
	permit("shown", true);
	permit("hidden", false);
	restart_alone(2);
	assert_int_equal(read_stale(2, "hidden"), LOCKD_BUSY);
	assert_int_equal(read_stale(2, "shown"), LOCKD_BUSY);
	assert_int_equal(status_on(send_read(2, "hidden", CLIENT__READ_LEVEL__SESSION)), LOCKD_BUSY);

	reconnect(2);
	assert_int_equal(read_stale(2, "hidden"), LOCKD_DENIED);
	assert_int_equal(read_stale(2, "shown"), LOCKD_NOT_FOUND);
}

/* The next leader's log is shorter than the one that had the change. */
static void test_temporary_states__a_truncated_rule_change_is_not_awaited(void **unused) {
	const struct cluster_change priority = {CLIENT__MEMBER_CHANGE__KIND__SAME, 2, 1};
	raft_index last;

	(void)unused;
	cluster_node(&cluster, 1)->cut = true;
	cluster_send_change(&cluster, 1, connect_to(1), REQUEST, &priority, 1);
	assert_int_equal(status_on(send_rule(1, "lock", false)), NO_REPLY);
	last = cluster_node(&cluster, 1)->disk.base + cluster_node(&cluster, 1)->disk.n_entries;
	restart_alone(1);
	assert_int_equal(read_stale(1, "lock"), LOCKD_BUSY);

	reconnect(1);
	assert_true(state_applied(node_state(cluster_node(&cluster, 1)->node, 1)) < last);
	assert_int_equal(read_stale(1, "lock"), LOCKD_NOT_FOUND);
}

static void test_temporary_states__a_lagging_node_catches_up_before_it_denies(void **unused) {
	node_connection read;

	(void)unused;
	permit("shown", false);
	cluster_node(&cluster, 2)->hold_saves = true;
	permit("shown", true);
	read = send_read(2, "shown", CLIENT__READ_LEVEL__STALE);
	assert_int_equal(status_on(read), NO_REPLY);
	assert_int_equal(read_stale(2, "other"), LOCKD_NOT_FOUND);

	cluster_node(&cluster, 2)->hold_saves = false;
	cluster_advance(&cluster, 100 * CLUSTER_MS);
	assert_int_equal(status_on(read), LOCKD_NOT_FOUND);
}

#define TEST(name) cmocka_unit_test_setup_teardown(test_temporary_states__##name, begin, end)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(a_new_leader_postpones_commands),          TEST(a_postponed_command_outlives_its_connection),
		TEST(a_failed_takeover_redirects_its_commands), TEST(a_new_leader_calls_no_node_absent),
		TEST(a_restarted_node_reads_without_a_quorum),  TEST(a_restarted_node_never_reads_with_older_rules),
		TEST(a_truncated_rule_change_is_not_awaited),   TEST(a_lagging_node_catches_up_before_it_denies),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
