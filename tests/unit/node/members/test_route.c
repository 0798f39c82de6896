/* SPDX-License-Identifier: Apache-2.0 */
/* Two groups on three nodes, with a broken link between their leaders. */
#include "tests/unit/node/harness/two_group_cluster.h"

#include <string.h>

enum { TTL_MS = 3600000, CONNECTION = 9000 };

/* The leaders of groups 1 and 2 when the test begins, and the remaining node. */
static uint32_t first, second, third;

static void greet(uint32_t node, uint32_t peer, const struct node_memory *memory, enum node_meeting meeting) {
	struct node_uuid store;

	memset(store.bytes, (int)peer, sizeof store.bytes);
	node_meet_process(cluster_node(&cluster, node)->node, peer, &store, memory, meeting);
}

static void begin_with(struct node_config config) {
	config.checkpoint_log_entries = 8;
	config.trailing_log_entries = 2;
	cluster_init_with(&cluster, 3, &config);
	for (uint32_t node = 1; node <= 3; node++)
		for (uint32_t peer = 1; peer <= 3; peer++)
			if (peer != node)
				greet(node, peer, &(struct node_memory){.boot_count = 1, .boot = 100 + peer},
				      NODE_HAS_ANSWERED);
	cluster.groups = 2;
	cluster_found(&cluster);
	cluster_advance(&cluster, 3 * SECOND);
	first = leader_of(1);
	second = leader_of(2);
	assert_int_not_equal(first, second);
	third = 1 + 2 + 3 - first - second;
}

static void begin(void) {
	begin_with((struct node_config){0});
}

static void break_link(void) {
	cluster_node(&cluster, first)->broken_links = 1U << second;
	cluster_node(&cluster, second)->broken_links = 1U << first;
}

static bool has_logged(uint32_t node, const char *text) {
	return strstr(cluster_node(&cluster, node)->traces, text) != NULL;
}

/* Commits an entry in group 1, and returns whether the second node applies it. */
static bool second_follows(void) {
	struct test_session session;

	assert_int_equal(open_session(1, TTL_MS, 0, &session), LOCKD_OK);
	cluster_advance(&cluster, SECOND);
	return state_applied(node_state(cluster_node(&cluster, second)->node, 1)) == state_applied(state_of(1));
}

/* Restarts the second node, which can then greet only the third. `lost` is the number of entries that it claims less. */
static void restart_second(raft_index lost) {
	struct node_memory memory;

	cluster_stop(&cluster, second);
	cluster_advance(&cluster, 2 * SECOND);
	cluster_restart(&cluster, second);
	node_get_memory(cluster_node(&cluster, second)->node, &memory);
	memory.boot_count = 2;
	memory.boot = 200;
	memory.last -= lost;
	greet(third, second, &memory, NODE_HAS_ANSWERED);
	greet(second, third, &(struct node_memory){.boot_count = 1, .boot = 100 + third}, NODE_HAS_ANSWERED);
	cluster_advance(&cluster, SECOND);
}

static void test_route__a_rule_reaches_every_group_without_an_election(void **unused) {
	(void)unused;
	for (unsigned directions = 1; directions <= 3; directions++) {
		begin();
		cluster_node(&cluster, first)->broken_links = directions & 1 ? 1U << second : 0;
		cluster_node(&cluster, second)->broken_links = directions & 2 ? 1U << first : 0;
		cluster_advance(&cluster, 3 * SECOND);
		assert_int_equal(set_rule(1, "", (Record__Rule){.rights = STATE_MAY_ALL}), LOCKD_OK);
		assert_true(state_has_rules(state_of(2)));
		assert_int_equal(leader_of(1), first);
		assert_int_equal(leader_of(2), second);
		assert_true(has_logged(first, "event=link-broken"));
		two_groups_end();
	}
}

static void test_route__a_slot_moves(void **unused) {
	(void)unused;
	begin();
	break_link();
	cluster_advance(&cluster, SECOND);
	move(name_in(1, 0));
	assert_int_equal(group_of(name_in(1, 0)), 2);
	two_groups_end();
}

static uint32_t contact_ms_of_second(void) {
	static node_connection connection = CONNECTION;
	Client__Reply *status;
	uint32_t contact_ms;

	cluster_hello(&cluster, first, ++connection);
	status = cluster_status(&cluster, first, connection);
	assert_int_equal(status->node->peers[second - 1]->node, second);
	contact_ms = status->node->peers[second - 1]->contact_ms;
	client__reply__free_unpacked(status, NULL);
	return contact_ms;
}

static void test_route__the_status_shows_the_broken_link_until_it_is_restored(void **unused) {
	(void)unused;
	begin();
	break_link();
	cluster_advance(&cluster, 5 * SECOND);
	assert_in_range(contact_ms_of_second(), 4000, 5100);
	assert_false(has_logged(first, "event=link-restored"));

	cluster_node(&cluster, first)->broken_links = cluster_node(&cluster, second)->broken_links = 0;
	cluster_advance(&cluster, SECOND);
	assert_in_range(contact_ms_of_second(), 0, 200);
	assert_true(has_logged(first, "event=link-restored"));
	assert_true(has_logged(second, "event=link-restored"));
	two_groups_end();
}

static void test_route__the_relay_of_a_needed_voter_cannot_be_removed(void **unused) {
	(void)unused;
	begin();
	break_link();
	cluster_advance(&cluster, SECOND);
	cluster_hello(&cluster, first, CONNECTION);
	cluster_send_change(&cluster, first, CONNECTION, 1,
			    &(struct cluster_change){CLIENT__MEMBER_CHANGE__KIND__ABSENT, third, -1}, 1);
	cluster_advance(&cluster, 3 * SECOND);
	assert_int_equal(cluster_take_status(&cluster, CONNECTION, 1), LOCKD_NOT_READY);
	two_groups_end();
}

static void test_route__a_node_that_restarts_behind_the_relay_is_admitted(void **unused) {
	(void)unused;
	begin();
	break_link();
	restart_second(0);
	assert_true(second_follows());
	two_groups_end();
}

static void test_route__a_rolled_back_node_behind_the_relay_is_refused(void **unused) {
	(void)unused;
	begin();
	break_link();
	restart_second(1);
	assert_false(second_follows());
	assert_true(has_logged(first, "rolled back: log entries that the node acknowledged earlier are missing"));
	two_groups_end();
}

static void test_route__a_copy_that_called_once_does_not_shut_out_the_member(void **unused) {
	(void)unused;
	begin();
	break_link();
	cluster_advance(&cluster, SECOND);
	greet(second, first, &(struct node_memory){.boot_count = 2, .boot = 200}, NODE_HAS_CALLED);
	cluster_advance(&cluster, 3 * SECOND);
	assert_true(second_follows());
	two_groups_end();
}

static void test_route__the_leader_yields_to_a_node_that_can_send_the_snapshot(void **unused) {
	struct test_session session;

	(void)unused;
	begin();
	break_link();
	cluster_stop(&cluster, second);
	for (int i = 0; i < 40; i++)
		assert_int_equal(open_session(1, TTL_MS, 0, &session), LOCKD_OK);
	restart_second(0);
	cluster_advance(&cluster, 3 * SECOND);
	assert_true(has_logged(first, "reason=broken-link"));
	assert_true(has_logged(second, "event=snapshot-installed"));
	assert_true(second_follows());
	two_groups_end();
}

static void test_route__the_preferred_node_waits_for_a_snapshot_that_it_cannot_send(void **unused) {
	struct cluster_change changes[] = {{CLIENT__MEMBER_CHANGE__KIND__SAME, 0, 9},
					   {CLIENT__MEMBER_CHANGE__KIND__LEARNER, 0, -1}};
	struct test_session session;

	(void)unused;
	begin_with((struct node_config){.health_reports = true});
	changes[0].node = first;
	changes[1].node = second;
	cluster_hello(&cluster, first, CONNECTION);
	cluster_send_change(&cluster, first, CONNECTION, 1, changes, 2);
	cluster_advance(&cluster, 15 * SECOND);
	assert_int_equal(cluster_take_status(&cluster, CONNECTION, 1), LOCKD_OK);
	break_link();
	cluster_stop(&cluster, second);
	for (int i = 0; i < 40; i++)
		assert_int_equal(open_session(1, TTL_MS, 0, &session), LOCKD_OK);
	cluster_node(&cluster, second)->refuse_snapshots = true;
	restart_second(0);
	cluster_advance(&cluster, 3 * SECOND);
	for (int i = 0; i < 300; i++) {
		assert_int_equal(cluster_leader(&cluster), third);
		cluster_advance(&cluster, SECOND / 5);
	}

	cluster_node(&cluster, second)->refuse_snapshots = false;
	cluster_advance(&cluster, 15 * SECOND);
	assert_int_equal(cluster_leader(&cluster), first);
	assert_true(second_follows());
	two_groups_end();
}

/* Returns the node to which the first node proxies a client that asks for the second. */
static uint32_t proxy_target(node_connection connection, bool proxied) {
	const struct node_visitor visitor = {.principal = "", .address = "client", .proxied = proxied};
	Client__Hello hello = CLIENT__HELLO__INIT;
	const struct cluster_frame *frame;
	uint8_t body[64];

	hello.protocol_min = hello.protocol_max = 1;
	hello.status_max = LOCKD_MOVED;
	hello.follows = true;
	hello.toward = second;
	cluster_post(&cluster, first,
		     &(struct node_event){.kind = NODE_CLIENT_MET, .connection = connection, .visitor = &visitor});
	cluster_send(&cluster, first, connection, FRAME_HELLO, 0, body, client__hello__pack(&hello, body));
	cluster_settle(&cluster);
	frame = cluster_take(&cluster, connection, FRAME_HELLO, 0);
	assert_non_null(frame);
	return frame->toward;
}

static void test_route__a_client_is_proxied_through_one_relay_at_most(void **unused) {
	(void)unused;
	begin();
	assert_int_equal(proxy_target(CONNECTION, false), second);
	break_link();
	cluster_advance(&cluster, SECOND);
	assert_int_equal(proxy_target(CONNECTION + 1, false), third);
	assert_int_equal(proxy_target(CONNECTION + 2, true), second);
	two_groups_end();
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_route__a_rule_reaches_every_group_without_an_election),
		cmocka_unit_test(test_route__a_slot_moves),
		cmocka_unit_test(test_route__the_status_shows_the_broken_link_until_it_is_restored),
		cmocka_unit_test(test_route__the_relay_of_a_needed_voter_cannot_be_removed),
		cmocka_unit_test(test_route__a_node_that_restarts_behind_the_relay_is_admitted),
		cmocka_unit_test(test_route__a_rolled_back_node_behind_the_relay_is_refused),
		cmocka_unit_test(test_route__a_copy_that_called_once_does_not_shut_out_the_member),
		cmocka_unit_test(test_route__the_leader_yields_to_a_node_that_can_send_the_snapshot),
		cmocka_unit_test(test_route__the_preferred_node_waits_for_a_snapshot_that_it_cannot_send),
		cmocka_unit_test(test_route__a_client_is_proxied_through_one_relay_at_most),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
