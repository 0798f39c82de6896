/* SPDX-License-Identifier: Apache-2.0 */
/* What the nodes do differently with many clients. */
#include "tests/unit/node/harness/cluster.h"

#include "lockd/node/members/client_load.h"

enum { SECOND = 1000 * CLUSTER_MS, FEW = CLIENT_LOAD_SMALL_US / CLIENT_LOAD_HANDSHAKE_US - 1, MANY = 1000 };

static struct cluster cluster;
static uint32_t leader, follower, other;

static node_connection connection_of(uint32_t node, unsigned client) {
	return 10 + 10 * client + node;
}

static void connect_clients(uint32_t node, unsigned first, unsigned end) {
	for (unsigned i = first; i < end; i++)
		cluster_hello(&cluster, node, connection_of(node, i));
}

static void begin(unsigned clients) {
	cluster_init_with(&cluster, 3, &(struct node_config){.health_reports = true});
	cluster_found(&cluster);
	leader = cluster_leader(&cluster);
	follower = leader % 3 + 1;
	other = follower % 3 + 1;
	for (uint32_t node = 1; node <= 3; node++)
		connect_clients(node, 0, clients);
	cluster_advance(&cluster, SECOND);
}

static void restart(uint32_t node) {
	cluster_stop(&cluster, node);
	cluster_restart(&cluster, node);
	cluster_advance(&cluster, SECOND);
}

static uint32_t missing(uint32_t node) {
	struct quorum quorum;

	assert_true(node_get_quorum(cluster_node(&cluster, leader)->node, CLUSTER_GROUP, &quorum));
	return quorum.members[node - 1].missing_clients;
}

/* Returns the spread of the first client's latest news; UINT32_MAX: there were none. */
static uint32_t take_spread_ms(size_t *ret_n) {
	Client__HelloReply *news = cluster_take_news(&cluster, connection_of(leader, 0), ret_n);
	uint32_t spread_ms = news ? news->spread_ms : UINT32_MAX;

	client__hello_reply__free_unpacked(news, NULL);
	return spread_ms;
}

static void test_client_load__clients_learn_the_spread_in_few_messages(void **unused) {
	size_t n;

	(void)unused;
	begin(FEW);
	assert_int_equal(take_spread_ms(&n), UINT32_MAX);
	connect_clients(leader, FEW, FEW + 1);
	assert_int_equal(take_spread_ms(&n), CLIENT_LOAD_SMALL_US / 1000);
	connect_clients(leader, FEW + 1, MANY);
	assert_in_range(take_spread_ms(&n), 4 * MANY * 2 / 3, 4 * MANY);
	assert_in_range(n, 1, 5);

	for (unsigned i = 1; i < MANY; i++)
		cluster_post(&cluster, leader,
			     &(struct node_event){.kind = NODE_CLIENT_GONE, .connection = connection_of(leader, i)});
	cluster_settle(&cluster);
	assert_int_equal(take_spread_ms(&n), 0);
	cluster_deinit(&cluster);
}

static void test_client_load__news_reach_all_clients_over_several_iterations(void **unused) {
	(void)unused;
	begin(MANY);
	cluster_node(&cluster, follower)->turn_frames_max = 0;
	cluster_send_transfer(&cluster, leader, connection_of(leader, 0), 1, follower);
	while (cluster_node(&cluster, follower)->turn_frames_max == 0)
		assert_true(cluster_step(&cluster));
	/* This client is the next one to be told. */
	cluster_post(&cluster, follower,
		     &(struct node_event){.kind = NODE_CLIENT_GONE,
					  .connection = connection_of(follower, LIMIT_NEWS_PER_TURN)});
	cluster_settle(&cluster);

	assert_int_equal(cluster_node(&cluster, follower)->turn_frames_max, LIMIT_NEWS_PER_TURN);
	for (unsigned i = LIMIT_NEWS_PER_TURN + 1; i < MANY; i++) {
		Client__HelloReply *news = cluster_take_news(&cluster, connection_of(follower, i), &(size_t){0});

		assert_non_null(news);
		assert_int_equal(news->leader, follower);
		client__hello_reply__free_unpacked(news, NULL);
	}
	cluster_deinit(&cluster);
}

static void test_client_load__status_requests_share_one_visit_to_the_clients(void **unused) {
	size_t work[2];

	(void)unused;
	begin(MANY);
	node_set_cover(cluster_node(&cluster, leader)->node, &(struct node_cover){.tls = "off"});
	for (int i = 0; i < 2; i++) {
		cluster_node(&cluster, leader)->read_work = 0;
		client__reply__free_unpacked(cluster_status(&cluster, leader, connection_of(leader, 0)), NULL);
		work[i] = cluster_node(&cluster, leader)->read_work;
	}
	assert_true(work[0] > MANY);
	assert_true(work[1] < MANY);
	cluster_deinit(&cluster);
}

static void test_client_load__a_restarted_member_lacks_clients_until_few_are_missing(void **unused) {
	(void)unused;
	begin(MANY);
	assert_int_equal(missing(follower), 0);
	restart(follower);
	assert_int_equal(missing(follower), MANY);
	assert_int_equal(missing(other), 0);
	connect_clients(follower, 0, MANY - FEW - 1);
	cluster_advance(&cluster, SECOND);
	assert_int_equal(missing(follower), FEW + 1);
	connect_clients(follower, MANY - FEW - 1, MANY - FEW);
	cluster_advance(&cluster, SECOND);
	assert_int_equal(missing(follower), 0);
	cluster_deinit(&cluster);
}

static void test_client_load__few_clients_are_not_awaited(void **unused) {
	(void)unused;
	begin(FEW);
	restart(follower);
	assert_int_equal(missing(follower), 0);
	cluster_deinit(&cluster);
}

static void test_client_load__departed_clients_are_not_awaited(void **unused) {
	(void)unused;
	begin(MANY);
	restart(follower);
	connect_clients(follower, 0, 500);
	cluster_advance(&cluster, 4 * SECOND);
	connect_clients(follower, 500, 510);
	assert_int_not_equal(missing(follower), 0);
	cluster_advance(&cluster, 2 * SECOND);
	assert_int_equal(missing(follower), 0);
	cluster_deinit(&cluster);
}

/* The bound is 5 s and twice the spread, here 13 s. */
static void test_client_load__the_wait_ends_although_clients_still_arrive(void **unused) {
	(void)unused;
	begin(MANY);
	restart(follower);
	for (unsigned i = 0; i < 4; i++) {
		assert_int_not_equal(missing(follower), 0);
		connect_clients(follower, 150 * i, 150 * (i + 1));
		cluster_advance(&cluster, 3500 * CLUSTER_MS);
	}
	assert_int_equal(missing(follower), 0);
	cluster_deinit(&cluster);
}

static void test_client_load__a_stopping_leader_chooses_the_voter_that_has_the_clients(void **unused) {
	(void)unused;
	for (int i = 0; i < 2; i++) {
		begin(2 * FEW);
		restart(i == 0 ? follower : other);
		cluster_post(&cluster, leader, &(struct node_event){.kind = NODE_STOP});
		assert_int_equal(cluster_await_leader(&cluster, leader), i == 0 ? other : follower);
		cluster_deinit(&cluster);
	}
}

static void test_client_load__a_preferred_voter_takes_over_after_its_clients_have_returned(void **unused) {
	const node_connection admin = 5;

	(void)unused;
	begin(2 * MANY);
	cluster_hello(&cluster, leader, admin);
	cluster_send_change(&cluster, leader, admin, 1,
			    &(struct cluster_change){CLIENT__MEMBER_CHANGE__KIND__SAME, follower, 5}, 1);
	cluster_advance(&cluster, SECOND);
	assert_int_equal(cluster_take_status(&cluster, admin, 1), LOCKD_OK);
	restart(follower);
	for (unsigned i = 0; i < 2 * MANY; i += 400) {
		cluster_advance(&cluster, 3 * SECOND);
		assert_int_equal(cluster_leader(&cluster), leader);
		connect_clients(follower, i, i + 400);
	}
	cluster_advance(&cluster, SECOND);
	assert_int_equal(cluster_leader(&cluster), follower);
	cluster_deinit(&cluster);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_client_load__clients_learn_the_spread_in_few_messages),
		cmocka_unit_test(test_client_load__news_reach_all_clients_over_several_iterations),
		cmocka_unit_test(test_client_load__status_requests_share_one_visit_to_the_clients),
		cmocka_unit_test(test_client_load__a_restarted_member_lacks_clients_until_few_are_missing),
		cmocka_unit_test(test_client_load__few_clients_are_not_awaited),
		cmocka_unit_test(test_client_load__departed_clients_are_not_awaited),
		cmocka_unit_test(test_client_load__the_wait_ends_although_clients_still_arrive),
		cmocka_unit_test(test_client_load__a_stopping_leader_chooses_the_voter_that_has_the_clients),
		cmocka_unit_test(test_client_load__a_preferred_voter_takes_over_after_its_clients_have_returned),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
