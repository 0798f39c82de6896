/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/swap_back.h"
#include "tests/unit/node/harness/spare_cluster.h"

#include <stdio.h>
#include <string.h>

/* The time to notice a failure or a return, and to commit a change. */
enum { MARGIN = 3 * SECOND };

static void lose(struct fixture *f, uint32_t node, const char *roles) {
	cluster_stop(&f->cluster, node);
	cluster_advance(&f->cluster, DELAY + MARGIN);
	assert_roles(f, roles);
}

static void bring_back(struct fixture *f, uint32_t node, const char *roles) {
	cluster_restart(&f->cluster, node);
	cluster_advance(&f->cluster, DELAY + MARGIN);
	assert_roles(f, roles);
}

/* Nodes 1 to 3 are the operator's voters, and the others are spares. Node 4 has replaced node 3, which is down. */
static void begin_swapped(struct fixture *f, uint32_t n) {
	begin(f, 3, n);
	for (uint32_t node = 4; node <= n; node++)
		assert_int_equal(mark(f, node), LOCKD_OK);
	lose(f, 3, n == 4 ? "vvrv" : "vvrvs");
}

/* Starts node 3, and checks that it is a voter after that delay and not before. */
static void expect_delay(struct fixture *f, raft_usec delay) {
	cluster_restart(&f->cluster, 3);
	cluster_advance(&f->cluster, delay - SECOND);
	assert_roles(f, "vvrv");
	cluster_advance(&f->cluster, SECOND + MARGIN);
	assert_roles(f, "vvvs");
}

static void test_swap_back__restores_the_voter_after_the_delay(void **unused) {
	struct fixture f;

	(void)unused;
	begin_swapped(&f, 4);
	expect_delay(&f, DELAY);
	assert_non_null(strstr(cluster_node(&f.cluster, 2)->traces, "event=voter-restored voter=3 spare=4"));
	assert_int_equal(count_on(&f, 2), 1);
	cluster_deinit(&f.cluster);
}

static void test_swap_back__doubles_the_delay_up_to_a_limit_and_forgets_it(void **unused) {
	struct fixture f;

	(void)unused;
	begin_swapped(&f, 4);
	for (raft_usec factor = 1; factor <= SWAP_BACK_DELAY_FACTOR_MAX; factor *= 2) {
		expect_delay(&f, factor * DELAY);
		lose(&f, 3, "vvrv");
	}
	expect_delay(&f, (raft_usec)SWAP_BACK_DELAY_FACTOR_MAX * DELAY);
	cluster_advance(&f.cluster, (raft_usec)SWAP_BACK_DELAY_FACTOR_MAX * DELAY);
	lose(&f, 3, "vvrv");
	expect_delay(&f, DELAY);
	cluster_deinit(&f.cluster);
}

static void test_swap_back__restarts_the_delay_after_each_failure(void **unused) {
	struct fixture f;

	(void)unused;
	begin_swapped(&f, 4);
	for (int i = 0; i < 3; i++) {
		cluster_restart(&f.cluster, 3);
		cluster_advance(&f.cluster, DELAY - SECOND);
		cluster_stop(&f.cluster, 3);
	}
	expect_delay(&f, DELAY);
	cluster_deinit(&f.cluster);
}

static void test_swap_back__keeps_the_timer_and_the_delay_under_a_new_leader(void **unused) {
	struct fixture f;

	(void)unused;
	begin_swapped(&f, 4);
	expect_delay(&f, DELAY);
	lose(&f, 3, "vvrv");
	cluster_restart(&f.cluster, 3);
	cluster_advance(&f.cluster, DELAY + MARGIN);
	transfer(&f, 4); /* The substitute must give up its own vote. */
	cluster_advance(&f.cluster, SECOND);
	assert_roles(&f, "vvrv");
	cluster_advance(&f.cluster, DELAY);
	assert_roles(&f, "vvvs");
	cluster_deinit(&f.cluster);
}

static void test_swap_back__survives_a_restart_of_all_nodes(void **unused) {
	struct fixture f;

	(void)unused;
	begin_swapped(&f, 4);
	for (int i = 0; i < 8; i++) /* The pair must also be in a checkpoint. */
		assert_int_equal(change(&f, CLIENT__MEMBER_CHANGE__KIND__SAME, 3, i), LOCKD_OK);
	for (uint32_t node = 1; node <= 4; node++)
		if (node != 3)
			cluster_stop(&f.cluster, node);
	for (uint32_t node = 1; node <= 4; node++)
		cluster_restart(&f.cluster, node);
	cluster_advance(&f.cluster, DELAY + MARGIN);
	assert_roles(&f, "vvvs");
	cluster_deinit(&f.cluster);
}

static void test_swap_back__waits_while_the_failure_tolerance_could_fall(void **unused) {
	struct fixture f;

	(void)unused;
	begin_swapped(&f, 4);
	cluster_restart(&f.cluster, 3);
	break_link(&f, 2, 3);
	cluster_advance(&f.cluster, 3 * DELAY);
	assert_roles(&f, "vvrv");

	cluster_node(&f.cluster, 2)->hold_saves = true;
	cluster_advance(&f.cluster, DELAY);
	cluster_node(&f.cluster, 2)->broken_links = cluster_node(&f.cluster, 3)->broken_links = 0;
	cluster_advance(&f.cluster, DELAY);
	assert_roles(&f, "vvrv");

	cluster_node(&f.cluster, 3)->hold_saves = true;
	cluster_advance(&f.cluster, DELAY);
	cluster_node(&f.cluster, 2)->hold_saves = false;
	cluster_advance(&f.cluster, DELAY);
	assert_roles(&f, "vvrv");

	cluster_node(&f.cluster, 3)->hold_saves = false;
	cluster_advance(&f.cluster, DELAY - SECOND);
	assert_roles(&f, "vvrv");
	cluster_advance(&f.cluster, MARGIN);
	assert_roles(&f, "vvvs");
	cluster_deinit(&f.cluster);
}

static void open_session(struct fixture *f, uint32_t group) {
	uint32_t leader = cluster_leader_of(&f->cluster, group);
	node_connection connection = 1000 + ++f->id;
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Open open = CLIENT__OPEN__INIT;
	char nonce[32];

	snprintf(nonce, sizeof nonce, "nonce-%010u", (unsigned)f->id);
	open.nonce = cluster_bytes(nonce);
	open.ttl_ms = 600000;
	open.owner = cluster_bytes("owner");
	request.group = group;
	request.body_case = CLIENT__REQUEST__BODY_OPEN;
	request.open = &open;
	cluster_hello(&f->cluster, leader, connection);
	cluster_request(&f->cluster, leader, connection, f->id, &request);
	assert_int_equal(await_reply(f, connection), LOCKD_OK);
}

static void test_swap_back__waits_until_the_voter_has_the_log_of_every_group(void **unused) {
	struct fixture f;

	(void)unused;
	begin_groups(&f, 3, 4, 2);
	assert_int_equal(mark(&f, 4), LOCKD_OK);
	lose(&f, 3, "vvrv");
	cluster_restart(&f.cluster, 3);
	cluster_advance(&f.cluster, MARGIN);
	open_session(&f, 2); /* The leader keeps its log until the recipient of a snapshot has stored a later entry. */
	cluster_advance(&f.cluster, SECOND);
	cluster_stop(&f.cluster, 3);
	for (int i = 0; i < 30; i++) {
		open_session(&f, 2);
		cluster_advance(&f.cluster, 100 * CLUSTER_MS);
	}
	cluster_node(&f.cluster, 3)->refuse_snapshots = true;
	bring_back(&f, 3, "vvrv");
	cluster_node(&f.cluster, 3)->refuse_snapshots = false;
	cluster_advance(&f.cluster, DELAY);
	assert_roles(&f, "vvvs");
	cluster_deinit(&f.cluster);
}

static void test_swap_back__follows_the_place_when_the_substitute_dies(void **unused) {
	struct fixture f;

	(void)unused;
	begin_swapped(&f, 5);
	lose(&f, 4, "vvrsv");
	assert_int_equal(count_on(&f, 1), 2);
	bring_back(&f, 4, "vvrsv");
	bring_back(&f, 3, "vvvss");
	cluster_deinit(&f.cluster);
}

static void test_swap_back__follows_the_place_when_a_displaced_voter_is_promoted(void **unused) {
	struct fixture f;

	(void)unused;
	begin_swapped(&f, 4);
	cluster_restart(&f.cluster, 3);
	lose(&f, 2, "vrvv");
	bring_back(&f, 2, "vvvs");

	/* The displaced voter replaces its own substitute before its longer delay has passed. */
	lose(&f, 3, "vvrv");
	cluster_restart(&f.cluster, 3);
	lose(&f, 4, "vvvs");
	bring_back(&f, 4, "vvvs");
	cluster_deinit(&f.cluster);
}

static void test_swap_back__undoes_two_swaps_in_any_order(void **unused) {
	struct fixture f;

	(void)unused;
	begin_swapped(&f, 5);
	lose(&f, 2, "vrrvv");
	bring_back(&f, 3, "vrvsv");
	bring_back(&f, 2, "vvvss");
	cluster_deinit(&f.cluster);
}

static void test_swap_back__is_cancelled_by_a_change_of_roles(void **unused) {
	static const struct {
		struct cluster_change change;
		const char *roles;
	} rows[] = {
		{{CLIENT__MEMBER_CHANGE__KIND__SPARE, 3, -1}, "vvsvs"},
		{{CLIENT__MEMBER_CHANGE__KIND__VOTER, 4, -1}, "vvsvs"},
		{{CLIENT__MEMBER_CHANGE__KIND__LEARNER, 5, -1}, "vvsvl"},
		{{CLIENT__MEMBER_CHANGE__KIND__ABSENT, 5, -1}, "vvsv"},
		{{CLIENT__MEMBER_CHANGE__KIND__VOTER, 5, -1}, "vvsvv"},
		/* These change no role. */
		{{CLIENT__MEMBER_CHANGE__KIND__SAME, 4, 7}, "vvvss"},
		{{CLIENT__MEMBER_CHANGE__KIND__VOTER, 1, 7}, "vvvss"},
		{{CLIENT__MEMBER_CHANGE__KIND__SPARE, 5, -1}, "vvvss"},
		{{CLIENT__MEMBER_CHANGE__KIND__ABSENT, 8, -1}, "vvvss"},
	};
	struct fixture f;

	(void)unused;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		const struct cluster_change *asked = &rows[i].change;

		begin_swapped(&f, 5);
		assert_int_equal(change(&f, asked->kind, asked->node, asked->priority), LOCKD_OK);
		bring_back(&f, 3, rows[i].roles);
		cluster_deinit(&f.cluster);
	}
}

static void test_swap_back__survives_a_promotion_whose_caller_has_given_up(void **unused) {
	node_connection connection;
	struct fixture f;

	(void)unused;
	begin_swapped(&f, 4);
	connection = connect_to_leader(&f);
	cluster_send_change(&f.cluster, 1, connection, f.id,
			    &(struct cluster_change){CLIENT__MEMBER_CHANGE__KIND__VOTER, 3, -1}, 1);
	cluster_advance(&f.cluster, 100 * CLUSTER_MS);
	cluster_post(&f.cluster, 1, &(struct node_event){.kind = NODE_CLIENT_GONE, .connection = connection});
	cluster_advance(&f.cluster, 100 * CLUSTER_MS);
	expect_delay(&f, DELAY);
	cluster_deinit(&f.cluster);
}

static void test_swap_back__treats_the_substitute_of_a_removed_voter_as_chosen(void **unused) {
	struct fixture f;

	(void)unused;
	begin_swapped(&f, 5);
	assert_int_equal(change(&f, CLIENT__MEMBER_CHANGE__KIND__ABSENT, 3, -1), LOCKD_OK);
	lose(&f, 4, "vvrv");
	bring_back(&f, 4, "vvvs");
	cluster_deinit(&f.cluster);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_swap_back__restores_the_voter_after_the_delay),
		cmocka_unit_test(test_swap_back__doubles_the_delay_up_to_a_limit_and_forgets_it),
		cmocka_unit_test(test_swap_back__restarts_the_delay_after_each_failure),
		cmocka_unit_test(test_swap_back__keeps_the_timer_and_the_delay_under_a_new_leader),
		cmocka_unit_test(test_swap_back__survives_a_restart_of_all_nodes),
		cmocka_unit_test(test_swap_back__waits_while_the_failure_tolerance_could_fall),
		cmocka_unit_test(test_swap_back__waits_until_the_voter_has_the_log_of_every_group),
		cmocka_unit_test(test_swap_back__follows_the_place_when_the_substitute_dies),
		cmocka_unit_test(test_swap_back__follows_the_place_when_a_displaced_voter_is_promoted),
		cmocka_unit_test(test_swap_back__undoes_two_swaps_in_any_order),
		cmocka_unit_test(test_swap_back__is_cancelled_by_a_change_of_roles),
		cmocka_unit_test(test_swap_back__survives_a_promotion_whose_caller_has_given_up),
		cmocka_unit_test(test_swap_back__treats_the_substitute_of_a_removed_voter_as_chosen),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
