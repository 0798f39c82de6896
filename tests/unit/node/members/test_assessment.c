/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/node/harness/cluster.h"

#include <stdio.h>

enum { SECOND = 1000 * CLUSTER_MS, CONNECTION = 9 };

struct fixture {
	struct cluster cluster;
	uint32_t leader, follower, other;
	uint64_t session, sequence;
};

static void begin(struct fixture *f) {
	struct node_config config = {.checkpoint_log_entries = 5, .trailing_log_entries = 5, .health_reports = true};

	*f = (struct fixture){0};
	cluster_init_with(&f->cluster, 3, &config);
	cluster_found(&f->cluster);
	f->leader = cluster_leader(&f->cluster);
	f->follower = f->leader % 3 + 1;
	f->other = f->follower % 3 + 1;
	cluster_hello(&f->cluster, f->leader, CONNECTION);
	f->session = cluster_open(&f->cluster, f->leader, CONNECTION, "nonce", 600000);
	cluster_advance(&f->cluster, SECOND);
}

static void write_entries(struct fixture *f, int n) {
	char name[32];

	while (n-- > 0) {
		snprintf(name, sizeof name, "lock-%u", (unsigned)++f->sequence);
		assert_int_not_equal(cluster_acquire(&f->cluster, f->leader, CONNECTION, f->session, f->sequence, name),
				     0);
	}
}

static struct quorum quorum_of(struct fixture *f) {
	struct quorum quorum;

	assert_true(node_get_quorum(cluster_node(&f->cluster, f->leader)->node, CLUSTER_GROUP, &quorum));
	return quorum;
}

static int tolerance(struct fixture *f) {
	struct quorum quorum = quorum_of(f);

	return quorum_tolerance(&quorum);
}

static bool can_stop(struct fixture *f, uint32_t node, uint32_t within_ms) {
	struct quorum quorum = quorum_of(f);

	return quorum_can_stop(&quorum, node, within_ms);
}

static enum quorum_condition condition_of(struct fixture *f, uint32_t node) {
	return (enum quorum_condition)quorum_of(f).members[node - 1].condition;
}

static enum quorum_condition verdict_on(struct fixture *f, uint32_t node) {
	return node_get_verdict(cluster_node(&f->cluster, node)->node);
}

static void test_assessment__finds_a_disk_that_hangs_in_an_idle_cluster(void **unused) {
	struct fixture f;

	(void)unused;
	for (int leader_hangs = 0; leader_hangs <= 1; leader_hangs++) {
		uint32_t hung;

		begin(&f);
		hung = leader_hangs ? f.leader : f.follower;
		cluster_advance(&f.cluster, 3 * SECOND);
		assert_true(can_stop(&f, f.other, 3000));

		cluster_node(&f.cluster, hung)->hold_saves = true;
		for (uint32_t ms = 100; ms <= 7000; ms += 100) {
			cluster_advance(&f.cluster, 100 * CLUSTER_MS);
			assert_false(can_stop(&f, f.other, ms - 1));
		}
		assert_int_equal(condition_of(&f, hung), QUORUM_DISK_STALLED);
		assert_int_equal(verdict_on(&f, hung), QUORUM_DISK_STALLED);
		assert_int_equal(tolerance(&f), 0);

		cluster_node(&f.cluster, hung)->hold_saves = false;
		cluster_advance(&f.cluster, SECOND);
		assert_int_equal(tolerance(&f), 1);
		assert_int_equal(verdict_on(&f, hung), QUORUM_OK);
		cluster_deinit(&f.cluster);
	}
}

static void test_assessment__counts_a_slow_disk(void **unused) {
	struct fixture f;

	(void)unused;
	begin(&f);
	for (int i = 0; i < 15; i++) {
		cluster_node(&f.cluster, f.follower)->hold_saves = true;
		write_entries(&f, 1);
		cluster_advance(&f.cluster, 1800 * CLUSTER_MS); /* three syncs of 600 ms */
		assert_int_equal(tolerance(&f), 1);
		assert_int_equal(verdict_on(&f, f.follower), QUORUM_OK);
		cluster_node(&f.cluster, f.follower)->hold_saves = false;
		cluster_settle(&f.cluster);
	}
	cluster_deinit(&f.cluster);
}

static void test_assessment__counts_a_restarted_node_only_after_its_snapshot(void **unused) {
	struct fixture f;

	(void)unused;
	begin(&f);
	cluster_stop(&f.cluster, f.follower);
	write_entries(&f, 30);
	cluster_node(&f.cluster, f.follower)->refuse_snapshots = true;
	cluster_restart(&f.cluster, f.follower);
	for (int i = 0; i < 100; i++) {
		assert_int_not_equal(verdict_on(&f, f.follower), QUORUM_OK);
		cluster_advance(&f.cluster, 50 * CLUSTER_MS);
	}
	assert_int_equal(condition_of(&f, f.follower), QUORUM_SNAPSHOT);
	assert_false(can_stop(&f, f.leader, UINT32_MAX));

	cluster_node(&f.cluster, f.follower)->refuse_snapshots = false;
	cluster_advance(&f.cluster, 3 * SECOND);
	assert_int_equal(verdict_on(&f, f.follower), QUORUM_OK);
	assert_true(can_stop(&f, f.leader, 3000));
	cluster_deinit(&f.cluster);
}

static void test_assessment__stops_counting_a_node_as_soon_as_it_stops(void **unused) {
	struct fixture f;

	(void)unused;
	begin(&f);
	cluster_post(&f.cluster, f.follower, &(struct node_event){.kind = NODE_STOP});
	cluster_settle(&f.cluster);
	assert_int_equal(condition_of(&f, f.follower), QUORUM_STOPPING);
	cluster_stop(&f.cluster, f.follower);
	cluster_post(&f.cluster, f.leader, &(struct node_event){.kind = NODE_PEER_DOWN, .peer = f.follower});
	cluster_settle(&f.cluster);
	assert_int_equal(condition_of(&f, f.follower), QUORUM_UNREACHABLE);
	cluster_deinit(&f.cluster);
}

static void test_assessment__makes_all_nodes_ready_after_a_full_outage(void **unused) {
	struct fixture f;

	(void)unused;
	begin(&f);
	for (uint32_t id = 1; id <= 3; id++)
		cluster_stop(&f.cluster, id);
	cluster_restart(&f.cluster, 1);
	cluster_advance(&f.cluster, 3 * SECOND);
	assert_int_not_equal(verdict_on(&f, 1), QUORUM_OK);
	cluster_restart(&f.cluster, 2);
	cluster_advance(&f.cluster, 3 * SECOND);
	assert_int_equal(verdict_on(&f, 1), QUORUM_OK);
	assert_int_equal(verdict_on(&f, 2), QUORUM_OK);
	cluster_deinit(&f.cluster);
}

static uint64_t failovers_of(struct fixture *f, uint32_t node) {
	struct node_part part;

	assert_true(node_get_part(cluster_node(&f->cluster, node)->node, CLUSTER_GROUP, &part));
	return part.failovers;
}

static void test_assessment__counts_a_crash_as_a_failover_but_no_transfer(void **unused) {
	struct fixture f;
	uint64_t before;

	(void)unused;
	begin(&f);
	cluster_send_transfer(&f.cluster, f.leader, CONNECTION, 77, f.follower);
	assert_int_equal(cluster_await_leader(&f.cluster, f.leader), f.follower);
	assert_int_equal(failovers_of(&f, f.follower), 0);

	before = failovers_of(&f, f.leader) + failovers_of(&f, f.other);
	cluster_stop(&f.cluster, f.follower);
	(void)cluster_await_leader(&f.cluster, f.follower);
	assert_int_equal(failovers_of(&f, f.leader) + failovers_of(&f, f.other), before + 1);
	cluster_deinit(&f.cluster);
}

static void test_assessment__counts_a_transfer_after_a_stall_as_a_failover(void **unused) {
	struct fixture f;
	uint64_t before;

	(void)unused;
	begin(&f);
	before = failovers_of(&f, f.leader);
	cluster_node(&f.cluster, f.leader)->hold_saves = true;
	cluster_send_acquire(&f.cluster, f.leader, CONNECTION, 77, f.session, 1, "lock", 0);
	(void)cluster_await_leader(&f.cluster, f.leader);
	assert_int_equal(failovers_of(&f, f.leader), before + 1);
	assert_int_equal(failovers_of(&f, f.follower) + failovers_of(&f, f.other), 0);
	cluster_deinit(&f.cluster);
}

enum { LEARNER = 4 };

/* Three voters and a learner, with two groups. */
static void begin_with_learner(struct fixture *f) {
	struct node_config config = {.checkpoint_log_entries = 5, .trailing_log_entries = 5, .health_reports = true};
	struct cluster_change change = {CLIENT__MEMBER_CHANGE__KIND__LEARNER, LEARNER, -1};

	*f = (struct fixture){0};
	cluster_init_spare(&f->cluster, 3, LEARNER, &config);
	f->cluster.groups = 2;
	cluster_found(&f->cluster);
	cluster_node(&f->cluster, LEARNER)->calling = true;
	cluster_advance(&f->cluster, 5 * SECOND);
	f->leader = cluster_leader(&f->cluster);
	cluster_hello(&f->cluster, f->leader, CONNECTION);
	cluster_send_change(&f->cluster, f->leader, CONNECTION, 1, &change, 1);
	cluster_advance(&f->cluster, 5 * SECOND);
	assert_int_equal(cluster_take_status(&f->cluster, CONNECTION, 1), LOCKD_OK);
}

static enum quorum_condition learner_verdict(struct fixture *f) {
	return node_get_learner_verdict(cluster_node(&f->cluster, LEARNER)->node);
}

static void test_assessment__rejects_a_learner_with_a_broken_link_to_any_leader(void **unused) {
	struct fixture f;

	(void)unused;
	begin_with_learner(&f);
	for (uint32_t group = 1; group <= 2; group++) {
		for (int inbound = 0; inbound <= 1; inbound++) {
			struct cluster_node *leader = cluster_node(&f.cluster, cluster_leader_of(&f.cluster, group));
			struct cluster_node *learner = cluster_node(&f.cluster, LEARNER);

			assert_int_equal(learner_verdict(&f), QUORUM_OK);
			leader->broken_links = inbound ? 1u << LEARNER : 0;
			learner->broken_links = inbound ? 0 : 1u << leader->id;
			cluster_advance(&f.cluster, 5 * SECOND);
			assert_int_equal(learner_verdict(&f), QUORUM_DISCONNECTED);
			leader->broken_links = learner->broken_links = 0;
			cluster_advance(&f.cluster, 2 * SECOND);
		}
	}
	cluster_deinit(&f.cluster);
}

static void test_assessment__accepts_a_learner_only_after_its_snapshot_of_any_group(void **unused) {
	struct fixture f;
	char nonce[32];

	(void)unused;
	for (uint32_t group = 1; group <= 2; group++) {
		uint32_t leader;

		begin_with_learner(&f);
		cluster_stop(&f.cluster, LEARNER);
		leader = cluster_leader_of(&f.cluster, group);
		cluster_hello(&f.cluster, leader, CONNECTION + 1);
		for (int i = 0; i < 30; i++) {
			Client__Request request = CLIENT__REQUEST__INIT;
			Client__Open open = CLIENT__OPEN__INIT;

			snprintf(nonce, sizeof nonce, "nonce-%010d", i);
			open.nonce = cluster_bytes(nonce);
			open.ttl_ms = 600000;
			open.owner = cluster_bytes("owner");
			request.group = group;
			request.body_case = CLIENT__REQUEST__BODY_OPEN;
			request.open = &open;
			cluster_request(&f.cluster, leader, CONNECTION + 1, 1, &request);
			cluster_advance(&f.cluster, 100 * CLUSTER_MS);
			assert_int_equal(cluster_take_status(&f.cluster, CONNECTION + 1, 1), LOCKD_OK);
		}
		cluster_node(&f.cluster, LEARNER)->refuse_snapshots = true;
		cluster_restart(&f.cluster, LEARNER);
		for (int i = 0; i < 100; i++) {
			assert_int_not_equal(learner_verdict(&f), QUORUM_OK);
			cluster_advance(&f.cluster, 50 * CLUSTER_MS);
		}
		cluster_node(&f.cluster, LEARNER)->refuse_snapshots = false;
		cluster_advance(&f.cluster, 10 * SECOND);
		assert_int_equal(learner_verdict(&f), QUORUM_OK);
		cluster_deinit(&f.cluster);
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_assessment__finds_a_disk_that_hangs_in_an_idle_cluster),
		cmocka_unit_test(test_assessment__counts_a_slow_disk),
		cmocka_unit_test(test_assessment__counts_a_restarted_node_only_after_its_snapshot),
		cmocka_unit_test(test_assessment__stops_counting_a_node_as_soon_as_it_stops),
		cmocka_unit_test(test_assessment__makes_all_nodes_ready_after_a_full_outage),
		cmocka_unit_test(test_assessment__counts_a_crash_as_a_failover_but_no_transfer),
		cmocka_unit_test(test_assessment__counts_a_transfer_after_a_stall_as_a_failover),
		cmocka_unit_test(test_assessment__rejects_a_learner_with_a_broken_link_to_any_leader),
		cmocka_unit_test(test_assessment__accepts_a_learner_only_after_its_snapshot_of_any_group),
	};

	return cmocka_run_group_tests_name("assessment", tests, NULL, NULL);
}
