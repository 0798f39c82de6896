/* SPDX-License-Identifier: Apache-2.0 */
/* No successor is elected while a leader that changes the voters still has its lease. */
#include "tests/unit/raft/harness/cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* The sets have one bit per node. */
static void propose(struct cluster *cluster, uint32_t leader, uint32_t voters, uint32_t outgoing, uint32_t learners) {
	static struct raft_configuration proposed[8]; /* the log of the harness points to them */
	static size_t n;

	assert_in_range(n, 0, 7);
	proposed[n] = cluster_configuration(cluster, voters, outgoing, learners);
	assert_int_equal(cluster_propose(cluster, leader, &proposed[n++]), 0);
}

static bool has_lease(struct cluster *cluster, uint32_t node) {
	return cluster_status(cluster, node).lease_until > cluster_clocks(cluster, cluster_node(cluster, node)).boot;
}

static void assert_elected_after_lease(struct cluster *cluster, uint32_t leader) {
	assert_true(has_lease(cluster, leader));
	for (int ms = 0; cluster_leader(cluster) == leader || cluster_leader(cluster) == 0; ms++) {
		assert_in_range(ms, 0, 5000);
		cluster_run(cluster, MS);
	}
	assert_false(has_lease(cluster, leader));
}

/* The leader is cut off just before it begins to make itself the sole voter. */
static void test_voter_change__lease_needs_the_old_voters(void **state) {
	struct cluster *cluster = cluster_new(3, 1);
	uint32_t leader = cluster_elect(cluster, 5000 * MS);

	(void)state;
	cluster_run(cluster, 100 * MS);
	cluster_isolate(cluster, leader);
	propose(cluster, leader, 1u << leader, 1u << 1 | 1u << 2 | 1u << 3, 0);
	for (uint32_t node = 1; node <= 3; node++)
		if (node != leader)
			(void)cluster_step(cluster, node, &(struct raft_event){.kind = RAFT_PEER_DOWN, .peer = leader});
	assert_elected_after_lease(cluster, leader);
	cluster_free(cluster);
}

/* A node drops the messages of another group. */
static void run_without_appends(struct cluster *cluster, uint32_t to, raft_usec duration) {
	for (raft_usec end = cluster->now + duration; cluster->now < end;
	     cluster_run(cluster, cluster->latency_min / 2))
		for (uint32_t i = 0; i < cluster->n_messages; i++)
			if (cluster->messages[i].message.to == to && cluster->messages[i].message.type == RAFT_APPEND)
				cluster->messages[i].message.group = 2;
}

/* Node 4 replaces a voter, but never receives that change. The other voter is cut off, and its promise ends first. The
 * lease then rests on the answers that node 4 has given as a learner. */
static void test_voter_change__promise_of_a_learner_holds(void **state) {
	struct cluster *cluster = cluster_new_with(4, 3, 1);
	uint32_t leader = cluster_elect(cluster, 5000 * MS), other = leader % 3 + 1;
	uint32_t before = 1u << 1 | 1u << 2 | 1u << 3, after = 1u << leader | 1u << other | 1u << 4;

	(void)state;
	cluster_run(cluster, 100 * MS);
	propose(cluster, leader, before, 0, 1u << 4);
	cluster_run(cluster, 500 * MS);
	propose(cluster, leader, after, before, 0);
	run_without_appends(cluster, 4, 20 * MS);
	propose(cluster, leader, after, 0, 0);
	run_without_appends(cluster, 4, 20 * MS);
	cluster_cut(cluster, leader, other);
	run_without_appends(cluster, 4, 2000 * MS);
	assert_true(has_lease(cluster, leader));
	assert_int_not_equal(cluster_status(cluster, other).role, RAFT_LEADER);
	cluster_free(cluster);
}

/* The leader removes itself, and does not learn that the remaining voter has stored that. This voter restarts. */
static void test_voter_change__new_sole_voter_keeps_its_promise_after_a_restart(void **state) {
	struct cluster *cluster = cluster_new(2, 4);
	uint32_t leader = cluster_elect(cluster, 5000 * MS), other = 3 - leader;

	(void)state;
	cluster_run(cluster, 100 * MS);
	propose(cluster, leader, 1u << other, 1u << 1 | 1u << 2, 0);
	cluster_run(cluster, 100 * MS);
	cluster->mute[other][leader] = true;
	propose(cluster, leader, 1u << other, 0, 0);
	cluster_run(cluster, 20 * MS);
	cluster_cut(cluster, leader, other);
	cluster_crash(cluster, other);
	cluster_restart(cluster, other);
	assert_elected_after_lease(cluster, leader);
	cluster_free(cluster);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_voter_change__lease_needs_the_old_voters),
		cmocka_unit_test(test_voter_change__promise_of_a_learner_holds),
		cmocka_unit_test(test_voter_change__new_sole_voter_keeps_its_promise_after_a_restart),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
