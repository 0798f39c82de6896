/* SPDX-License-Identifier: Apache-2.0 */
/* The read budget, by counted work. HEAVY makes a mistake, and LIGHT belongs to another principal. */
#include "tests/unit/node/harness/lock_request_senders.h"

#include <stdio.h>
#include <string.h>

enum { WRITER = 5, LIGHT, HEAVY };
enum { BUDGET = 20000, LOCKS = 2000, MANY = 200, ASKED = 100000 };

static struct cluster cluster;
static struct cluster_node *node;
static uint64_t session, sequence;

static void connect_as(node_connection connection, const char *principal) {
	const struct node_visitor visitor = {.principal = principal, .address = "a"};

	cluster_post(&cluster, 1,
		     &(struct node_event){.kind = NODE_CLIENT_MET, .connection = connection, .visitor = &visitor});
	cluster_hello(&cluster, 1, connection);
	cluster_settle(&cluster);
}

static void begin_with_groups(uint32_t groups) {
	cluster_init_with(&cluster, 1, &(struct node_config){.read_work_per_turn = BUDGET});
	cluster.groups = groups;
	cluster_found(&cluster);
	cluster_advance(&cluster, (raft_usec)3000 * CLUSTER_MS);
	node = cluster_node(&cluster, 1);
	connect_as(WRITER, "user:writer");
	connect_as(LIGHT, "user:light");
	connect_as(HEAVY, "user:heavy");
	session = cluster_open(&cluster, 1, WRITER, "nonce", 60000);
	sequence = 0;
}

static int begin(void **unused) {
	(void)unused;
	begin_with_groups(1);
	return 0;
}

static int begin_with_three_groups(void **unused) {
	(void)unused;
	begin_with_groups(3);
	return 0;
}

static int end(void **unused) {
	(void)unused;
	cluster_deinit(&cluster);
	return 0;
}

static void send_in_group(uint32_t group, node_connection connection, uint64_t id, Client__Request__BodyCase kind,
			  void *body) {
	Client__Request request = CLIENT__REQUEST__INIT;

	request.group = group;
	request.body_case = kind;
	request.list = body;
	cluster_request(&cluster, 1, connection, id, &request);
}

static void send_command(Client__Request__BodyCase kind, void *body) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__SessionId id = CLIENT__SESSION_ID__INIT;

	id.epoch = cluster.epoch;
	id.group = CLUSTER_GROUP;
	id.opened = session;
	request.session = &id;
	request.sequence = request.floor = ++sequence;
	request.body_case = kind;
	request.acquire = body;
	cluster_request(&cluster, 1, WRITER, sequence, &request);
}

static void acquire(const char *prefix, unsigned number) {
	Client__Acquire body = CLIENT__ACQUIRE__INIT;
	char name[32];

	(void)snprintf(name, sizeof name, "%s%05u", prefix, number);
	body.name = cluster_bytes(name);
	send_command(CLIENT__REQUEST__BODY_ACQUIRE, &body);
}

static void release_last(uint32_t cooldown_ms) {
	Command__Give give = COMMAND__GIVE__INIT;

	give.target = sequence;
	give.rest_ms = cooldown_ms;
	send_command(CLIENT__REQUEST__BODY_GIVE, &give);
}

static void set_rule(const char *prefix, uint32_t rights) {
	Command__SetRule set = COMMAND__SET_RULE__INIT;
	Record__Rule rule = RECORD__RULE__INIT;

	rule.prefix = cluster_bytes(prefix);
	rule.principal = cluster_bytes("anybody");
	rule.rights = rights;
	set.rule = &rule;
	send_in_group(0, WRITER, ASKED, CLIENT__REQUEST__BODY_SET_RULE, &set);
	cluster_settle(&cluster);
	assert_int_equal(cluster_take_status(&cluster, WRITER, ASKED), LOCKD_OK);
}

static void start_counting(void) {
	cluster_settle(&cluster);
	node->read_work = node->read_work_max = node->turn_frames_max = 0;
	for (size_t i = 0; i < cluster.n_frames; i++)
		cluster.frames[i].taken = true;
}

/* The history then has two visible events, and many hidden ones between them. */
static void fill_history(void) {
	set_rule("", STATE_MAY_ALL);
	set_rule("hidden/", STATE_MAY_LOCK);
	set_rule("secret/", STATE_MAY_LOCK);
	acquire("a", 0);
	for (unsigned i = 0; i < LOCKS; i++)
		acquire(i % 2 ? "hidden/" : "secret/", i);
	acquire("z", 0);
	start_counting();
}

/* Counts the frames for HEAVY and its further connections that precede `last`, or all of them. */
static size_t count_frames(uint8_t type, const struct cluster_frame *last) {
	size_t n = 0;

	for (const struct cluster_frame *frame = cluster.frames;
	     frame != last && frame < cluster.frames + cluster.n_frames; frame++)
		n += !frame->taken && frame->connection >= HEAVY && frame->type == type;
	return n;
}

static size_t count_replies_before(node_connection connection, uint64_t id) {
	const struct cluster_frame *reply = cluster_take(&cluster, connection, FRAME_REPLY, id);

	assert_non_null(reply);
	return count_frames(FRAME_REPLY, reply);
}

/* The lower bound shows that the work is counted at all. */
static void expect_work(size_t examined, size_t times) {
	cluster_settle(&cluster);
	assert_true(node->read_work >= examined * times);
	assert_in_range(node->read_work_max, BUDGET, BUDGET + BUDGET / 4);
}

static void expect_event(uint64_t id, Client__Event__Kind kind, bool whole) {
	Client__Event *event = cluster_take_event(&cluster, HEAVY, id);

	assert_non_null(event);
	assert_int_equal(event->kind, kind);
	assert_int_equal(event->whole, whole);
	client__event__free_unpacked(event, NULL);
}

static void send_histories(node_connection connection, unsigned n) {
	Client__History history = CLIENT__HISTORY__INIT;

	history.name = cluster_bytes("a00000");
	for (unsigned id = 0; id < n; id++)
		send_in_group(0, connection, id, CLIENT__REQUEST__BODY_HISTORY, &history);
}

static void test_read_queue__counts_what_idle_watches_skip(void **unused) {
	(void)unused;
	fill_history();
	for (unsigned id = 0; id < MANY; id++)
		lock_request_watch(&cluster, 1, HEAVY, id, "", session);
	expect_work((size_t)LOCKS * STATE_WORK_SEARCH, MANY);
	assert_int_equal(count_frames(FRAME_EVENT, NULL), 2 * MANY);
}

static void test_read_queue__a_watch_checks_the_rules_once_for_similar_names(void **unused) {
	(void)unused;
	set_rule("", STATE_MAY_ALL);
	set_rule("hidden/", STATE_MAY_LOCK);
	set_rule("hidden/0100", STATE_MAY_ALL);
	set_rule("hidden/01005", STATE_MAY_LOCK);
	for (unsigned i = 0; i < LOCKS; i++) {
		acquire("hidden/", i);
		release_last(0);
	}
	for (unsigned i = LOCKS; i-- > 0;)
		acquire("hidden/", i);
	start_counting();
	lock_request_watch(&cluster, 1, HEAVY, 1, "", session);
	cluster_settle(&cluster);
	assert_int_equal(count_frames(FRAME_EVENT, NULL), 3 * 9);
	assert_in_range(node->read_work, 3 * LOCKS, LOCKS * STATE_WORK_SEARCH);
}

static void test_read_queue__continues_within_a_revision(void **unused) {
	(void)unused;
	fill_history();
	lock_request_watch(&cluster, 1, HEAVY, 1, "", 0);
	lock_request_watch(&cluster, 1, HEAVY, 2, "a", 0);
	start_counting();
	send_command(CLIENT__REQUEST__BODY_CLOSE, &(Client__Close)CLIENT__CLOSE__INIT);
	expect_work(LOCKS, STATE_WORK_SEARCH);
	expect_event(1, CLIENT__EVENT__KIND__RELEASED, false);
	expect_event(1, CLIENT__EVENT__KIND__RELEASED, true);
	expect_event(2, CLIENT__EVENT__KIND__RELEASED, true);
	assert_int_equal(count_frames(FRAME_EVENT, NULL), 0);
}

static void test_read_queue__counts_what_observers_and_histories_skip(void **unused) {
	(void)unused;
	fill_history();
	for (unsigned id = 0; id < MANY; id++)
		cluster_send_observe(&cluster, 1, HEAVY, id, "z00000", session);
	expect_work(LOCKS, MANY);
	assert_int_equal(count_frames(FRAME_EVENT, NULL), MANY);

	start_counting();
	send_histories(HEAVY, MANY);
	expect_work(LOCKS, MANY);
	assert_int_equal(count_frames(FRAME_REPLY, NULL), MANY);
}

static void test_read_queue__spreads_the_events_of_many_observers(void **unused) {
	enum { CYCLES = 10 };

	(void)unused;
	for (unsigned id = 0; id < MANY; id++)
		cluster_send_observe(&cluster, 1, HEAVY, id, "a00000", 0);
	start_counting();
	for (unsigned i = 0; i < CYCLES; i++) {
		acquire("a", 0);
		release_last(0);
	}
	expect_work(CYCLES, MANY);
	assert_in_range(node->turn_frames_max, 1, 2 * MANY);
	for (unsigned i = 0; i < MANY * CYCLES; i++) {
		expect_event(i % MANY, CLIENT__EVENT__KIND__LEADER, false);
		expect_event(i % MANY, CLIENT__EVENT__KIND__VACANT, false);
	}
	assert_int_equal(count_frames(FRAME_EVENT, NULL), 0);
}

static void test_read_queue__spreads_the_end_of_many_observers(void **unused) {
	(void)unused;
	set_rule("", STATE_MAY_ALL);
	for (unsigned id = 0; id < 2 * LOCKS; id++)
		cluster_send_observe(&cluster, 1, HEAVY, id, id < LOCKS ? "hidden/a" : "a", 0);
	start_counting();
	set_rule("hidden/", STATE_MAY_LOCK);
	assert_int_equal(count_frames(FRAME_REPLY, NULL), LOCKS);
	cluster_post(&cluster, 1, &(struct node_event){.kind = NODE_SAVE_BLOCKED});
	expect_work(LOCKS, STATE_WORK_SEARCH);
	assert_int_equal(count_frames(FRAME_REPLY, NULL), 2 * LOCKS);
	assert_int_equal(cluster_take_status(&cluster, HEAVY, LOCKS), LOCKD_NOT_LEADER);
	assert_in_range(node->turn_frames_max, 1, LOCKS / 4);
}

static void test_read_queue__counts_the_grants_that_a_subscription_skips(void **unused) {
	(void)unused;
	fill_history();
	lock_request_subscribe(&cluster, 1, WRITER, ASKED, session);
	expect_work(LOCKS, STATE_WORK_SEARCH);
}

static void test_read_queue__a_rule_change_reaches_every_session_of_a_connection(void **unused) {
	static const char *const names[] = {"cached/1", "cached/2", "cached/3"};
	Command__Take take = COMMAND__TAKE__INIT;

	(void)unused;
	take.keep = true;
	set_rule("", STATE_MAY_ALL);
	for (unsigned i = 0; i < 3; i++) {
		const uint64_t opened = cluster_open(&cluster, 1, HEAVY, names[i], 60000);

		lock_request_acquire(&cluster, 1, HEAVY, ASKED, opened, 1, names[i], &take);
		lock_request_subscribe(&cluster, 1, HEAVY, ASKED + 1 + i, opened);
	}
	start_counting();
	set_rule("cached/", STATE_MAY_SEE);
	for (unsigned i = 0; i < 3; i++)
		expect_event(ASKED + 1 + i, CLIENT__EVENT__KIND__RECALLED, false);
}

static void test_read_queue__a_list_does_not_examine_cooldowns(void **unused) {
	enum { HELD = 10 };
	Client__Reply *reply;

	(void)unused;
	for (unsigned i = 0; i < LOCKS; i++) {
		acquire("a", i * 7919 % LOCKS);
		if (i % (LOCKS / HELD) > 0)
			release_last(60000);
	}
	start_counting();
	send_in_group(0, HEAVY, ASKED, CLIENT__REQUEST__BODY_LIST, &(Client__List)CLIENT__LIST__INIT);
	cluster_settle(&cluster);
	reply = cluster_take_reply(&cluster, HEAVY, ASKED);
	assert_int_equal(reply->n_locks, HELD);
	assert_false(reply->more);
	client__reply__free_unpacked(reply, NULL);
	assert_in_range(node->read_work, HELD * STATE_WORK_SEARCH, HELD * 300);
}

static void test_read_queue__others_overtake_a_principal_with_many_connections(void **unused) {
	enum { PER_TURN = BUDGET / LOCKS };

	(void)unused;
	for (unsigned i = 1; i < MANY; i++)
		connect_as(HEAVY + i, "user:heavy");
	fill_history();
	for (unsigned i = 0; i < MANY; i++)
		send_histories(HEAVY + i, 2);
	for (unsigned id = 0; id < 20; id++)
		cluster_send_show(&cluster, 1, LIGHT, id, "a00000");
	cluster_send_keep_alive(&cluster, 1, WRITER, ASKED, session);
	release_last(0);
	cluster_settle(&cluster);
	assert_int_equal(count_replies_before(WRITER, ASKED), 0);
	assert_in_range(count_replies_before(WRITER, sequence), 0, PER_TURN);
	assert_in_range(count_replies_before(LIGHT, 19), 1, PER_TURN);
	assert_int_equal(count_frames(FRAME_REPLY, NULL), 2 * MANY);
}

static void test_read_queue__the_connections_of_a_principal_alternate(void **unused) {
	(void)unused;
	connect_as(HEAVY + 1, "user:heavy");
	fill_history();
	send_histories(HEAVY, MANY);
	send_histories(HEAVY + 1, 1);
	cluster_settle(&cluster);
	assert_int_equal(count_replies_before(HEAVY + 1, 0), 1);
}

static void test_read_queue__status_requests_use_the_budget(void **unused) {
	(void)unused;
	start_counting();
	for (unsigned id = 0; id < LOCKS; id++)
		send_in_group(0, HEAVY, id, CLIENT__REQUEST__BODY_STATUS, &(Client__Status)CLIENT__STATUS__INIT);
	expect_work(LOCKS, STATE_WORK_SEARCH);
	for (unsigned id = 0; id < LOCKS; id++)
		assert_int_equal(cluster_take_status(&cluster, HEAVY, id), LOCKD_OK);
}

static void test_read_queue__groups_share_the_budget_but_not_the_limit_on_watches(void **unused) {
	Client__Watch watch = CLIENT__WATCH__INIT;

	(void)unused;
	start_counting();
	for (unsigned id = 0; id < 3 * (LIMIT_STREAMS_MAX + 1); id++)
		send_in_group(1 + id % 3, HEAVY, id, CLIENT__REQUEST__BODY_WATCH, &watch);
	expect_work(LIMIT_STREAMS_MAX, STATE_WORK_SEARCH);
	for (unsigned id = 0; id < 3 * (LIMIT_STREAMS_MAX + 1); id++)
		assert_int_equal(cluster_take_status(&cluster, HEAVY, id),
				 id < 3 * LIMIT_STREAMS_MAX ? LOCKD_OK : LOCKD_LIMIT);
	assert_non_null(strstr(node->traces, "resource=watches limit=1024 who=\"user:heavy\" largest=\"user:heavy\""));
	for (uint32_t group = 1; group <= 3; group++) {
		send_in_group(group, LIGHT, group, CLIENT__REQUEST__BODY_WATCH, &watch);
		cluster_settle(&cluster);
		assert_int_equal(cluster_take_status(&cluster, LIGHT, group), LOCKD_OK);
	}
}

static void test_read_queue__the_limit_on_observers_leaves_room_for_others(void **unused) {
	(void)unused;
	for (unsigned id = 0; id < LIMIT_OBSERVERS_MAX; id++) {
		cluster_send_observe(&cluster, 1, HEAVY, id, "a", session);
		if (id % 1024 == 1023)
			cluster_settle(&cluster);
	}
	cluster_send_observe(&cluster, 1, HEAVY, ASKED, "a", 0);
	cluster_send_observe(&cluster, 1, LIGHT, ASKED, "a", 0);
	cluster_settle(&cluster);
	assert_int_equal(cluster_take_status(&cluster, HEAVY, LIMIT_OBSERVERS_MAX - 1), LOCKD_OK);
	assert_int_equal(cluster_take_status(&cluster, HEAVY, ASKED), LOCKD_LIMIT);
	assert_int_equal(cluster_take_status(&cluster, LIGHT, ASKED), LOCKD_OK);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_read_queue__a_watch_checks_the_rules_once_for_similar_names, begin,
						end),
		cmocka_unit_test_setup_teardown(test_read_queue__counts_what_idle_watches_skip, begin, end),
		cmocka_unit_test_setup_teardown(test_read_queue__continues_within_a_revision, begin, end),
		cmocka_unit_test_setup_teardown(test_read_queue__counts_what_observers_and_histories_skip, begin, end),
		cmocka_unit_test_setup_teardown(test_read_queue__spreads_the_events_of_many_observers, begin, end),
		cmocka_unit_test_setup_teardown(test_read_queue__spreads_the_end_of_many_observers, begin, end),
		cmocka_unit_test_setup_teardown(test_read_queue__counts_the_grants_that_a_subscription_skips, begin,
						end),
		cmocka_unit_test_setup_teardown(test_read_queue__a_rule_change_reaches_every_session_of_a_connection,
						begin, end),
		cmocka_unit_test_setup_teardown(test_read_queue__a_list_does_not_examine_cooldowns, begin, end),
		cmocka_unit_test_setup_teardown(test_read_queue__others_overtake_a_principal_with_many_connections,
						begin, end),
		cmocka_unit_test_setup_teardown(test_read_queue__the_connections_of_a_principal_alternate, begin, end),
		cmocka_unit_test_setup_teardown(test_read_queue__status_requests_use_the_budget, begin, end),
		cmocka_unit_test_setup_teardown(test_read_queue__groups_share_the_budget_but_not_the_limit_on_watches,
						begin_with_three_groups, end),
		cmocka_unit_test_setup_teardown(test_read_queue__the_limit_on_observers_leaves_room_for_others, begin,
						end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
