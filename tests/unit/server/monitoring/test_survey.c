/* SPDX-License-Identifier: Apache-2.0 */
/* When a node is healthy, and when it is ready. */
#include "lockd/server/monitoring/survey.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static const raft_usec NOW = 100 * 1000000;

/* A follower that nothing ails. */
static struct survey follower(void) {
	return (struct survey){.node = 2,
			       .taken = NOW,
			       .member = true,
			       .condition = QUORUM_OK,
			       .verdict = QUORUM_OK,
			       .raft = {.role = RAFT_FOLLOWER, .term = 3, .leader = 1}};
}

static void test_survey__finds_a_node_unready_unless_it_counts_towards_a_quorum(void **state) {
	struct survey survey = follower();

	(void)state;
	survey.verdict = QUORUM_SNAPSHOT;
	assert_string_equal(survey_why_not_ready(&survey, NOW), "the node is receiving a snapshot");
	survey.verdict = QUORUM_OK;
	survey.learner = true;
	assert_string_equal(survey_why_not_ready(&survey, NOW), "the node is a learner and does not vote");
	assert_null(survey_why_not_healthy(&survey, NOW));
	survey.condition = QUORUM_DISK_STALLED;
	assert_string_equal(survey_why_not_healthy(&survey, NOW), "the disk does not complete writes");
}

static void test_survey__judges_a_member_by_the_verdict_for_its_role(void **state) {
	struct survey survey = follower();

	(void)state;
	assert_null(survey_why_not_working_member(&survey, NOW));
	survey.verdict = QUORUM_DISCONNECTED;
	assert_string_equal(survey_why_not_working_member(&survey, NOW), survey_why_not_ready(&survey, NOW));

	survey = follower();
	survey.learner = true;
	survey.learner_verdict = QUORUM_LAGGING;
	assert_string_equal(survey_why_not_working_member(&survey, NOW), "the node lags behind the leader");
	survey.learner_verdict = QUORUM_OK;
	assert_null(survey_why_not_working_member(&survey, NOW));
	survey.superseded = true;
	assert_non_null(survey_why_not_working_member(&survey, NOW));
}

static void test_survey__finds_a_follower_without_a_leader_unready(void **state) {
	struct survey survey = follower();

	(void)state;
	survey.raft.leader = 0;
	assert_string_equal(survey_why_not_ready(&survey, NOW), "no leader is known");
	assert_null(survey_why_not_healthy(&survey, NOW));
}

static void test_survey__finds_a_leader_unready_before_its_first_commit(void **state) {
	struct survey survey = follower();

	(void)state;
	survey.raft = (struct raft_status){.role = RAFT_LEADER, .term = 4, .leader = 2, .commit = 9, .term_start = 10};
	assert_string_equal(survey_why_not_ready(&survey, NOW),
			    "the leader has not yet committed an entry in its term");
	survey.raft.commit = 10;
	assert_null(survey_why_not_ready(&survey, NOW));
}

static void test_survey__finds_a_node_without_cluster_unready_and_healthy(void **state) {
	struct survey survey = follower();

	(void)state;
	survey.member = false;
	assert_string_equal(survey_why_not_ready(&survey, NOW), "the node is not a member of the cluster");
	survey.blank = true;
	assert_string_equal(survey_why_not_ready(&survey, NOW), "the node belongs to no cluster yet");
	assert_null(survey_why_not_healthy(&survey, NOW));
}

static void test_survey__finds_a_node_that_stops_unready_and_healthy(void **state) {
	struct survey survey = follower();

	(void)state;
	survey.stopping = true;
	assert_string_equal(survey_why_not_ready(&survey, NOW), "the node is shutting down");
	assert_null(survey_why_not_healthy(&survey, NOW));
}

static void test_survey__finds_a_node_with_an_expired_certificate_unready_and_healthy(void **state) {
	struct survey survey = follower();

	(void)state;
	survey.tls = (struct survey_tls){.enabled = true, .validity = {.begin = 10, .end = 20}, .now = 19};
	assert_null(survey_why_not_ready(&survey, NOW));
	survey.tls.now = 20;
	assert_string_equal(survey_why_not_ready(&survey, NOW), "the node's TLS certificate or its CA has expired");
	assert_null(survey_why_not_healthy(&survey, NOW));
}

static void test_survey__finds_a_full_disk_neither_healthy_nor_ready(void **state) {
	struct survey survey = follower();

	(void)state;
	survey.full_since = 1;
	assert_string_equal(survey_why_not_healthy(&survey, NOW), "the disk is full");
	assert_string_equal(survey_why_not_ready(&survey, NOW), "the disk is full");
}

static void test_survey__finds_a_node_unwell_until_it_is_restored(void **state) {
	struct survey survey = follower();

	(void)state;
	survey.tally.repairs = 1;
	assert_null(survey_why_not_healthy(&survey, NOW));
	survey.tally.restoring = true;
	assert_string_equal(survey_why_not_healthy(&survey, NOW),
			    "the data directory was corrupt and is being restored from peers");
	assert_ptr_equal(survey_why_not_ready(&survey, NOW), survey_why_not_healthy(&survey, NOW));
}

static void test_survey__finds_a_node_that_stands_still(void **state) {
	struct survey survey = follower();

	(void)state;
	survey.taken = NOW - SURVEY_STALE_MS * 1000ull;
	assert_null(survey_why_not_healthy(&survey, NOW));
	survey.taken--;
	assert_string_equal(survey_why_not_healthy(&survey, NOW), "the node has stopped responding");
	assert_string_equal(survey_why_not_ready(&survey, NOW), "the node has stopped responding");
}

static void test_survey__finds_a_follower_with_a_leader_ready(void **state) {
	struct survey survey = follower();

	(void)state;
	assert_null(survey_why_not_healthy(&survey, NOW));
	assert_null(survey_why_not_ready(&survey, NOW));
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_survey__finds_a_follower_without_a_leader_unready),
		cmocka_unit_test(test_survey__finds_a_node_unready_unless_it_counts_towards_a_quorum),
		cmocka_unit_test(test_survey__judges_a_member_by_the_verdict_for_its_role),
		cmocka_unit_test(test_survey__finds_a_leader_unready_before_its_first_commit),
		cmocka_unit_test(test_survey__finds_a_node_without_cluster_unready_and_healthy),
		cmocka_unit_test(test_survey__finds_a_node_that_stops_unready_and_healthy),
		cmocka_unit_test(test_survey__finds_a_node_with_an_expired_certificate_unready_and_healthy),
		cmocka_unit_test(test_survey__finds_a_full_disk_neither_healthy_nor_ready),
		cmocka_unit_test(test_survey__finds_a_node_unwell_until_it_is_restored),
		cmocka_unit_test(test_survey__finds_a_node_that_stands_still),
		cmocka_unit_test(test_survey__finds_a_follower_with_a_leader_ready),
	};

	return cmocka_run_group_tests_name("survey", tests, NULL, NULL);
}
