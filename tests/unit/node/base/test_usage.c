/* SPDX-License-Identifier: Apache-2.0 */
/* One principal fills each limit of a node, and another one is still served. */
#include "tests/unit/node/harness/cluster.h"

#include "lockd/node/replica.h"

#include <stdio.h>
#include <string.h>

enum { CONNECTIONS = 64, RESERVE = 6, REQUESTS = 256, MODEST = LIMIT_REQUESTS_PER_CONNECTION_MODEST };

static const char greedy[] = "user:\"greedy", other[] = "user:other";
static struct cluster cluster;
static struct cluster_node *leader;
static node_connection last; /* the latest connection */

static int start(void **unused) {
	(void)unused;
	cluster_init_with(&cluster, 3,
			  &(struct node_config){.connections_max = CONNECTIONS,
						.connections_reserve = RESERVE,
						.pending_requests_max = REQUESTS});
	cluster_found(&cluster);
	cluster_advance(&cluster, 1000ull * CLUSTER_MS);
	leader = cluster_node(&cluster, cluster_leader(&cluster));
	last = 0;
	return 0;
}

static int halt(void **unused) {
	(void)unused;
	cluster_deinit(&cluster);
	return 0;
}

static void disconnect(node_connection connection) {
	cluster_post(&cluster, leader->id, &(struct node_event){.kind = NODE_CLIENT_GONE, .connection = connection});
	cluster_settle(&cluster);
}

/* Returns 0 if the connection is refused. */
static node_connection connect_toward(const char *principal, uint32_t toward) {
	const struct node_visitor visitor = {.principal = principal, .address = "a"};
	Client__Hello hello = CLIENT__HELLO__INIT;
	const struct cluster_frame *frame;
	Client__HelloReply *reply;
	uint8_t body[64];

	hello.protocol_min = hello.protocol_max = 1;
	hello.status_max = LOCKD_MOVED;
	hello.follows = true;
	hello.toward = toward;
	cluster_post(&cluster, leader->id,
		     &(struct node_event){.kind = NODE_CLIENT_MET, .connection = ++last, .visitor = &visitor});
	cluster_send(&cluster, leader->id, last, FRAME_HELLO, 0, body, client__hello__pack(&hello, body));
	cluster_settle(&cluster);
	frame = cluster_take(&cluster, last, FRAME_HELLO_REPLY, 0);
	if (!frame || !frame->close)
		return last;
	reply = client__hello_reply__unpack(NULL, frame->n, frame->body);
	assert_int_equal(reply->status, LOCKD_BUSY);
	assert_int_equal(reply->node, 0);
	client__hello_reply__free_unpacked(reply, NULL);
	return 0;
}

static node_connection connect_as(const char *principal) {
	return connect_toward(principal, 0);
}

static int count_admitted(const char *principal, uint32_t toward) {
	int n = 0;

	for (int i = 0; i < 2 * CONNECTIONS; i++)
		n += connect_toward(principal, toward) != 0;
	return n;
}

static void expect_logged(int expected, const char *text) {
	int n = 0;

	for (const char *at = leader->traces; (at = strstr(at, text)); at++)
		n++;
	if (n != expected)
		fail_msg("%d lines contain %s:\n%s", n, text, leader->traces);
}

/* Sends reads that wait for a future revision, and returns how many are admitted. */
static int send_waiting_reads(node_connection connection, int n) {
	int admitted = 0;

	for (int i = 0; i < n; i++) {
		cluster_send_read(&cluster, leader->id, connection, 1, "x", CLIENT__READ_LEVEL__SESSION, 1ull << 40);
		cluster_settle(&cluster);
		admitted += cluster_take_status(&cluster, connection, 1) == -1;
	}
	return admitted;
}

static int flood_with_reads(const char *principal) {
	int admitted = 0;

	for (int i = 0; i <= REQUESTS / MODEST; i++)
		admitted += send_waiting_reads(connect_as(principal), MODEST);
	return admitted;
}

static void test_usage__shares_connections(void **unused) {
	(void)unused;
	assert_int_equal(count_admitted(greedy, 0), CONNECTIONS);
	assert_int_equal(count_admitted(other, 0), RESERVE * 2 / 3);
	assert_true(connect_as(""));
	expect_logged(1, "event=limit-reached");
	expect_logged(
		1,
		"resource=connections limit=64 who=\"user:\\\"greedy\" largest=\"user:\\\"greedy\" largest_count=64\n");
	cluster_advance(&cluster, USAGE_LOG_PERIOD_MS * 1000ull);
	assert_false(connect_as(other));
	expect_logged(1, "who=\"user:other\" largest=\"user:\\\"greedy\"");
	for (node_connection connection = 1; connection <= last; connection++)
		disconnect(connection);
	assert_int_equal(count_admitted(other, 0), CONNECTIONS);
}

static void test_usage__counts_both_sockets_of_a_proxied_connection(void **unused) {
	(void)unused;
	assert_int_equal(count_admitted(greedy, leader->id % 3 + 1), CONNECTIONS / 2);
	assert_true(connect_toward(other, leader->id % 3 + 1));
}

static void test_usage__shares_pending_requests(void **unused) {
	(void)unused;
	assert_int_equal(flood_with_reads(greedy), REQUESTS);
	expect_logged(1, "resource=requests limit=256 ");
	assert_int_equal(send_waiting_reads(connect_as(other), MODEST + 2), MODEST + 2);
}

static void test_usage__shares_pending_bytes(void **unused) {
	static uint8_t padding[3 + (1 << 17)] = {0x80, 0x80, 0x08}; /* begins with its length */
	ProtobufCMessageUnknownField field = {1000, PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED, sizeof padding, padding};
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__List list = CLIENT__LIST__INIT;

	(void)unused;
	request.base.n_unknown_fields = 1;
	request.base.unknown_fields = &field;
	request.body_case = CLIENT__REQUEST__BODY_LIST;
	request.list = &list;
	leader->cut = true;
	for (int i = 0; i < LIMIT_PENDING_BYTES_MAX >> 17; i++)
		cluster_request(&cluster, leader->id, i % MODEST ? last : connect_as(greedy), 1, &request);
	cluster_request(&cluster, leader->id, connect_as(other), 1, &request);
	cluster_settle(&cluster);
	assert_int_equal(cluster_take_status(&cluster, last - 1, 1), LOCKD_BUSY);
	assert_int_equal(cluster_take_status(&cluster, last, 1), -1);
	expect_logged(1, "resource=request-bytes ");
}

static void test_usage__admits_a_release_although_own_reads_fill_the_limit(void **unused) {
	node_connection holder = connect_as(greedy);
	uint64_t session = cluster_open(&cluster, leader->id, holder, "holder", 10000);
	uint64_t token = cluster_acquire(&cluster, leader->id, holder, session, 1, "lock");

	(void)unused;
	assert_int_equal(send_waiting_reads(holder, MODEST) + flood_with_reads(greedy), REQUESTS);
	(void)flood_with_reads(other);
	for (int i = 0; i < 5; i++) { /* more often than the reserve has room at once */
		cluster_send_release(&cluster, leader->id, holder, 2, session, 2, "lock", token);
		cluster_settle(&cluster);
		assert_int_equal(cluster_take_status(&cluster, holder, 2), LOCKD_OK);
	}
}

static void test_usage__keep_alives_evict_only_those_of_their_principal(void **unused) {
	static uint64_t sessions[LIMIT_SESSIONS_PER_KEEP_ALIVE];
	Client__KeepAlive keep_alive = CLIENT__KEEP_ALIVE__INIT;
	Client__Request request = CLIENT__REQUEST__INIT;

	(void)unused;
	for (size_t i = 0; i < LIMIT_SESSIONS_PER_KEEP_ALIVE; i++)
		sessions[i] = 1 << 16;
	keep_alive.epoch = cluster.epoch;
	keep_alive.group = CLUSTER_GROUP;
	keep_alive.n_sessions = LIMIT_SESSIONS_PER_KEEP_ALIVE;
	keep_alive.sessions = sessions;
	request.body_case = CLIENT__REQUEST__BODY_KEEP_ALIVE;
	request.keep_alive = &keep_alive;
	leader->cut = true;
	cluster_send_keep_alive(&cluster, leader->id, connect_as(other), 1, 1);
	for (int i = 0; i <= LIMIT_SESSIONS_MAX / LIMIT_SESSIONS_PER_KEEP_ALIVE; i++)
		cluster_request(&cluster, leader->id, i % 32 ? last : connect_as(greedy), 1, &request);
	cluster_settle(&cluster);
	leader->cut = false;
	cluster_advance(&cluster, 200ull * CLUSTER_MS);
	assert_int_equal(cluster_take_status(&cluster, 1, 1), LOCKD_OK);
	expect_logged(1, "resource=keep-alives ");
}

static void test_usage__shares_backups(void **unused) {
	(void)unused;
	for (int i = 0; i < LIMIT_BACKUPS_MAX + 2; i++) {
		cluster_send_backup(&cluster, leader->id, connect_as(i <= LIMIT_BACKUPS_MAX ? greedy : other), 1, 0, 0);
		cluster_settle(&cluster);
		assert_int_equal(cluster_take_status(&cluster, last, 1),
				 i == LIMIT_BACKUPS_MAX ? LOCKD_BUSY : LOCKD_OK);
	}
}

static void let_expire(const char *principal, int n) {
	char name[16];

	(void)connect_as(principal);
	for (int i = 0; i < n; i++) {
		(void)snprintf(name, sizeof name, "%u-%d", (unsigned)last, i);
		assert_true(cluster_acquire(&cluster, leader->id, last,
					    cluster_open(&cluster, leader->id, last, name, 3000), 1, name));
	}
	disconnect(last);
	cluster_advance(&cluster, 5000ull * CLUSTER_MS);
}

static void test_usage__shares_the_log_of_expiries(void **unused) {
	(void)unused;
	for (int period = 0; period < 2; period++) {
		let_expire(greedy, EXPIRY_LOG_LINES + 20);
		leader->traces[0] = '\0';
		let_expire(other, 3);
		expect_logged(3, "who=\"user:other\"");
		cluster_advance(&cluster, EXPIRY_LOG_PERIOD_MS * 1000ull);
		expect_logged(1, "class=session unreported=20 largest=\"user:\\\"greedy\" largest_count=120\n");
	}
}

static size_t count_denial_lines(const char *principal) {
	node_connection connection = connect_as(principal);

	denial_log_write(leader->node->replicas[0], connection, "show", (struct node_bytes){0});
	return leader->node->turn.n_traces;
}

static void test_usage__shares_the_log_of_denials(void **unused) {
	(void)unused;
	for (int period = 0; period < 2; period++) {
		for (int i = 0; i < DENIAL_LOG_LINES_PER_NODE + 5; i++)
			assert_int_equal(count_denial_lines(period ? other : greedy), i < DENIAL_LOG_LINES_PER_NODE);
		assert_int_equal(count_denial_lines(period ? greedy : other), 1);
		cluster_advance(&cluster, DENIAL_LOG_PERIOD_MS * 1000ull);
	}
}

static void test_usage__counters_are_bounded_and_outlive_connections(void **unused) {
	struct node_tally tally;
	char name[32];

	(void)unused;
	for (int i = 0; i < 2 * (NODE_PRINCIPALS_MAX + 5); i++) {
		(void)snprintf(name, sizeof name, "user:%d", i / 2);
		cluster_send_show(&cluster, leader->id, connect_as(name), 1, "x");
		disconnect(last);
	}
	assert_int_equal(HASH_COUNT(leader->node->usages.by_principal), NODE_PRINCIPALS_MAX);
	(void)flood_with_reads("user:1");
	node_get_tally(leader->node, &tally);
	assert_string_equal(tally.principals[0].name, "user:0");
	assert_int_equal(tally.principals[0].requests, 2);
	assert_int_equal(tally.principals[0].connections, 0);
	assert_int_equal(tally.principals[1].connections, REQUESTS / MODEST + 1);
	assert_int_equal(tally.principals[1].refusals, MODEST);
	assert_null(tally.principals[NODE_PRINCIPALS_MAX].name);
	assert_int_equal(tally.principals[NODE_PRINCIPALS_MAX].requests, 10);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_usage__shares_connections, start, halt),
		cmocka_unit_test_setup_teardown(test_usage__counts_both_sockets_of_a_proxied_connection, start, halt),
		cmocka_unit_test_setup_teardown(test_usage__shares_pending_requests, start, halt),
		cmocka_unit_test_setup_teardown(test_usage__shares_pending_bytes, start, halt),
		cmocka_unit_test_setup_teardown(test_usage__admits_a_release_although_own_reads_fill_the_limit, start,
						halt),
		cmocka_unit_test_setup_teardown(test_usage__keep_alives_evict_only_those_of_their_principal, start,
						halt),
		cmocka_unit_test_setup_teardown(test_usage__shares_backups, start, halt),
		cmocka_unit_test_setup_teardown(test_usage__shares_the_log_of_expiries, start, halt),
		cmocka_unit_test_setup_teardown(test_usage__shares_the_log_of_denials, start, halt),
		cmocka_unit_test_setup_teardown(test_usage__counters_are_bounded_and_outlive_connections, start, halt),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
