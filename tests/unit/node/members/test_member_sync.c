/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/node/harness/spare_cluster.h"

#include "lockd/node/base/configuration.h"
#include "lockd/node/replica.h"

static uint32_t count_voters(struct fixture *f, uint32_t group) {
	const struct node *leader = cluster_node(&f->cluster, cluster_leader_of(&f->cluster, group))->node;

	return configuration_count(raft_members(node_raft(leader, group), NULL), RAFT_ROLE_VOTER);
}

/* A new leader would begin the wait again. Nodes 2 to 4 vote in group 2, node 2 normally leads it, and node 5 is to
 * become its fourth voter. */
static void test_member_sync__balancing_does_not_prolong_the_wait_for_a_silent_learner(void **unused) {
	struct fixture f;
	raft_usec wait;

	(void)unused;
	begin_groups(&f, 5, 5, 2);
	wait = MEMBERSHIP_SILENCE_ELECTIONS * cluster_node(&f.cluster, 1)->node->config.timing.election_max;
	assert_int_equal(set_copies(&f, 3), LOCKD_OK);
	cluster_advance(&f.cluster, wait);
	cluster_stop(&f.cluster, 5);
	cluster_stop(&f.cluster, 2);
	cluster_advance(&f.cluster, wait);
	cluster_restart(&f.cluster, 2);
	cluster_advance(&f.cluster, wait / 2);
	assert_in_range(cluster_leader_of(&f.cluster, 2), 3, 4);

	assert_int_equal(set_copies(&f, 4), LOCKD_OK);
	assert_int_equal(count_voters(&f, 2), 3);
	cluster_advance(&f.cluster, wait + wait / 10);
	assert_int_equal(count_voters(&f, 2), 4);
	cluster_advance(&f.cluster, wait);
	assert_int_equal(cluster_leader_of(&f.cluster, 2), 2);
	cluster_deinit(&f.cluster);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_member_sync__balancing_does_not_prolong_the_wait_for_a_silent_learner),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
