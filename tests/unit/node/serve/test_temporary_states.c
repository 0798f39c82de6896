/* SPDX-License-Identifier: Apache-2.0 */
/* What a node tells its clients while it starts, catches up or takes over. */
#include "tests/unit/node/harness/cluster.h"

#include "api/command.pb-c.h"

enum { SECOND = 1000 * CLUSTER_MS, NO_REPLY = -1, REQUEST = 1 };
/* With this limit on requests, an iteration resumes or redirects two commands. */
enum { REQUESTS_MAX = 256, PER_ITERATION = 2, BURST = 200 };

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
	cluster_init_with(&cluster, 3, &(struct node_config){.pending_requests_max = REQUESTS_MAX});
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

static void send_acquire(uint32_t node, node_connection connection, uint64_t id, const char *name) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Command__Lease lease = COMMAND__LEASE__INIT;
	uint8_t nonce[LIMIT_NONCE_BYTES] = {(uint8_t)name[0]};

	lease.action = COMMAND__LEASE__ACTION__ACQUIRE;
	lease.name = cluster_bytes(name);
	lease.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	lease.ttl_ms = LIMIT_TTL_MS_MIN;
	request.body_case = CLIENT__REQUEST__BODY_LEASE;
	request.lease = &lease;
	cluster_request(&cluster, node, connection, id, &request);
}

/* The requests have the IDs 1 to BURST. */
static node_connection send_burst(uint32_t node, const char *name) {
	node_connection connection = connect_to(node);

	for (uint64_t id = 1; id <= BURST; id++)
		send_acquire(node, connection, id, name);
	cluster_settle(&cluster);
	cluster_node(&cluster, node)->turn_frames_max = 0;
	return connection;
}

/* Lets the takeover continue until the leader has sent its first reply. */
static void resume_first(uint32_t leader) {
	cluster_node(&cluster, 2)->hold_saves = cluster_node(&cluster, 3)->hold_saves = false;
	while (cluster_node(&cluster, leader)->turn_frames_max == 0)
		assert_true(cluster_step(&cluster));
}

static void assert_replies_in_order(node_connection connection, uint64_t n, int status) {
	uint64_t id = 0;

	for (size_t i = 0; i < cluster.n_frames; i++)
		if (cluster.frames[i].connection == connection && cluster.frames[i].type == FRAME_REPLY)
			assert_int_equal(cluster.frames[i].id, ++id);
	assert_int_equal(id, n);
	assert_int_equal(cluster_take_status(&cluster, connection, n), status);
}

static void resign(uint32_t leader) {
	cluster_post(&cluster, leader, &(struct node_event){.kind = NODE_SAVE_BLOCKED});
	cluster_settle(&cluster);
}

/* A denied command is answered in the iteration that resumes it. No time passes. */
static void test_temporary_states__postponed_commands_resume_in_portions_and_in_order(void **unused) {
	node_connection connection;
	uint32_t leader;

	(void)unused;
	permit("hidden", false);
	leader = begin_takeover();
	connection = send_burst(leader, "hidden");
	resume_first(leader);
	assert_int_equal(cluster_node(&cluster, leader)->turn_frames_max, PER_ITERATION);
	send_acquire(leader, connection, BURST + 1, "hidden");
	cluster_settle(&cluster);
	assert_replies_in_order(connection, BURST + 1, LOCKD_DENIED);
	assert_int_equal(cluster_node(&cluster, leader)->turn_frames_max, PER_ITERATION + 1);
}

static void test_temporary_states__postponed_commands_outlive_a_client_that_leaves_halfway(void **unused) {
	uint32_t leader = begin_takeover();
	node_connection connection = send_burst(leader, "first");

	(void)unused;
	send_acquire(leader, connection, BURST + 1, "last");
	resume_first(leader);
	cluster_post(&cluster, leader, &(struct node_event){.kind = NODE_CLIENT_GONE, .connection = connection});
	cluster_settle(&cluster);
	assert_int_equal(read_stale(leader, "last"), LOCKD_OK);
}

/* The iterations take longer than the TTL together. */
static void test_temporary_states__a_lease_does_not_expire_while_its_renewal_is_postponed(void **unused) {
	node_connection connection = connect_to(1);
	Client__Request request = CLIENT__REQUEST__INIT;
	Command__Lease renew = COMMAND__LEASE__INIT;
	Client__Reply *before, *after;
	uint32_t leader;

	(void)unused;
	permit("hidden", false);
	send_acquire(1, connection, REQUEST, "lock");
	cluster_settle(&cluster);
	before = cluster_take_reply(&cluster, connection, REQUEST);
	leader = begin_takeover();
	connection = send_burst(leader, "hidden");
	renew.action = COMMAND__LEASE__ACTION__RENEW;
	renew.name = cluster_bytes("lock");
	renew.token = before->held[0]->token;
	request.body_case = CLIENT__REQUEST__BODY_LEASE;
	request.lease = &renew;
	cluster_request(&cluster, leader, connection, BURST + 1, &request);
	resume_first(leader);
	for (int i = 0; !(after = cluster_take_reply(&cluster, connection, BURST + 1)); i++) {
		assert_in_range(i, 0, BURST);
		cluster.now += 40 * CLUSTER_MS;
		(void)cluster_step(&cluster);
	}
	assert_int_equal(after->status, LOCKD_OK);
	client__reply__free_unpacked(before, NULL);
	client__reply__free_unpacked(after, NULL);
}

static void test_temporary_states__a_leader_that_resigns_halfway_redirects_in_portions(void **unused) {
	node_connection connection;
	uint32_t leader;

	(void)unused;
	permit("hidden", false);
	leader = begin_takeover();
	connection = send_burst(leader, "hidden");
	resume_first(leader);
	resign(leader);
	assert_replies_in_order(connection, BURST, LOCKD_NOT_LEADER);
	assert_in_range(cluster_node(&cluster, leader)->turn_frames_max, 1, PER_ITERATION + 1);
}

static void test_temporary_states__a_leader_that_resigns_redirects_its_backlog_in_portions(void **unused) {
	node_connection connection;

	(void)unused;
	cluster_node(&cluster, 1)->hold_saves = true;
	assert_int_equal(status_on(send_lease(1, COMMAND__LEASE__ACTION__ACQUIRE)), NO_REPLY);
	connection = send_burst(1, "other");
	resign(1);
	assert_replies_in_order(connection, BURST, LOCKD_NOT_LEADER);
	assert_in_range(cluster_node(&cluster, 1)->turn_frames_max, 1, BURST / 10);
}

static void test_temporary_states__a_new_leader_calls_no_node_absent(void **unused) {
	const struct cluster_change add = {CLIENT__MEMBER_CHANGE__KIND__LEARNER, 4, -1};
	uint32_t leader = begin_takeover();

	(void)unused;
	finish_takeover();
	cluster_send_change(&cluster, leader, connect_to(leader), REQUEST, &add, 1);
	assert_int_equal(status_on(last_connection), NO_REPLY);

	cluster_advance(&cluster, SECOND);
	assert_int_equal(status_on(last_connection), LOCKD_NOT_READY);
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
		TEST(a_new_leader_postpones_commands),
		TEST(a_postponed_command_outlives_its_connection),
		TEST(a_failed_takeover_redirects_its_commands),
		TEST(a_new_leader_calls_no_node_absent),
		TEST(a_restarted_node_reads_without_a_quorum),
		TEST(a_restarted_node_never_reads_with_older_rules),
		TEST(a_truncated_rule_change_is_not_awaited),
		TEST(a_lagging_node_catches_up_before_it_denies),
		TEST(postponed_commands_resume_in_portions_and_in_order),
		TEST(postponed_commands_outlive_a_client_that_leaves_halfway),
		TEST(a_lease_does_not_expire_while_its_renewal_is_postponed),
		TEST(a_leader_that_resigns_halfway_redirects_in_portions),
		TEST(a_leader_that_resigns_redirects_its_backlog_in_portions),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
