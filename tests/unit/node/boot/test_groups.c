/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/node/harness/cluster.h"

#include "api/command.pb-c.h"
#include "api/peer.pb-c.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SECOND = 1000 * CLUSTER_MS, GROUPS = 3 };

static void begin(struct cluster *cluster, size_t founders, size_t n) {
	const struct node_config config = {0};

	cluster_init_spare(cluster, founders, n, &config);
	cluster->groups = GROUPS;
	cluster_found(cluster);
	for (uint32_t id = 1; id <= n; id++)
		cluster_hello(cluster, id, id);
	cluster_advance(cluster, 2 * SECOND);
}

static struct raft_status status_of(struct cluster *cluster, uint32_t node, uint32_t group) {
	struct raft_status status;

	raft_get_status(node_raft(cluster_node(cluster, node)->node, group), &status);
	return status;
}

/* Checks the committed configuration on the node. `expected` lists node IDs with their roles, as in "1v,2v,3l". */
static void assert_members(struct cluster *cluster, uint32_t node, uint32_t group, const char *expected) {
	const struct raft *raft = node_raft(cluster_node(cluster, node)->node, group);
	const struct raft_configuration *members;
	char text[128] = "";
	raft_index index;

	members = raft_configuration_at(raft, status_of(cluster, node, group).commit, &index);
	for (uint16_t i = 0; i < members->n; i++)
		snprintf(text + strlen(text), sizeof text - strlen(text), "%s%u%s%s", i > 0 ? "," : "",
			 members->members[i].node, members->members[i].roles & RAFT_ROLE_VOTER ? "v" : "l",
			 members->members[i].roles & RAFT_ROLE_VOTER_OUTGOING ? "o" : "");
	if (strcmp(text, expected) != 0)
		fail_msg("node %u, group %u: members are %s, should be %s", node, group, text, expected);
}

/* ---- Bootstrap --------------------------------------------------------------------------------------------------
 */

static void test_groups__begin_with_the_same_entry(void **unused) {
	struct cluster cluster;

	(void)unused;
	begin(&cluster, 3, 3);
	for (uint32_t group = 1; group <= GROUPS; group++) {
		assert_true(cluster_leader_of(&cluster, group) > 0);
		for (uint32_t id = 1; id <= 3; id++)
			assert_members(&cluster, id, group, "1v,2v,3v");
	}
	assert_null(node_raft(cluster_node(&cluster, 1)->node, GROUPS + 1));
	cluster_deinit(&cluster);
}

/* The power fails when the bootstrapping node has written group 1 but no other group. */
static void test_groups__that_a_crash_has_left_out_are_founded_at_the_next_start(void **unused) {
	const struct node_config config = {0};
	struct cluster cluster;

	(void)unused;
	cluster_init_with(&cluster, 3, &config);
	cluster.groups = GROUPS;
	cluster_node(&cluster, 1)->hold_saves = true;
	cluster_post_found(&cluster, 1);
	cluster_settle(&cluster);
	cluster_write_save(&cluster, 1);
	cluster_restart(&cluster, 1);
	cluster_node(&cluster, 1)->hold_saves = false;
	assert_false(node_is_blank(cluster_node(&cluster, 1)->node));
	cluster_settle(&cluster);
	assert_non_null(strstr(cluster_node(&cluster, 1)->traces, "event=founding-completed"));
	cluster_bring_in(&cluster, 1, 2);
	cluster_bring_in(&cluster, 1, 3);
	cluster_advance(&cluster, 3 * SECOND);
	for (uint32_t group = 1; group <= GROUPS; group++)
		assert_true(cluster_leader_of(&cluster, group) > 0);
	/* The next restart has nothing left to complete. */
	cluster_node(&cluster, 1)->traces[0] = 0;
	cluster_restart(&cluster, 1);
	cluster_advance(&cluster, SECOND);
	assert_null(strstr(cluster_node(&cluster, 1)->traces, "event=founding-completed"));
	cluster_deinit(&cluster);
}

/* A node without multi-group support must not find the bootstrap entry in the field where it expects it. */
static void test_groups__are_not_joined_by_who_knows_of_one_only(void **unused) {
	struct node_uuid store = {{2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2}};
	struct cluster cluster;
	struct node_bytes body;
	Peer__Found *found;

	(void)unused;
	for (uint32_t groups = 1; groups <= 2; groups++) {
		cluster_init(&cluster, 2);
		cluster.groups = groups;
		cluster_found(&cluster);
		assert_int_equal(node_found_body(cluster_node(&cluster, 1)->node, 2, &store, &body), 0);
		found = peer__found__unpack(NULL, body.n, body.bytes);
		assert_non_null(found);
		assert_int_equal(found->entry != NULL, groups == 1);
		assert_int_equal(found->several != NULL, groups == 2);
		peer__found__free_unpacked(found, NULL);
		cluster_deinit(&cluster);
	}
}

static void test_groups__are_no_more_than_the_limit(void **unused) {
	struct cluster cluster;

	(void)unused;
	cluster_init(&cluster, 1);
	cluster.groups = LIMIT_GROUPS_MAX + 1;
	cluster_post_found(&cluster, 1);
	cluster_settle(&cluster);
	assert_true(node_is_blank(cluster_node(&cluster, 1)->node));
	assert_non_null(strstr(cluster_node(&cluster, 1)->traces, "event=founding-refused"));
	cluster_deinit(&cluster);
}

/* ---- Disks --------------------------------------------------------------------------------------------------------
 */

static void test_groups__are_restored_and_go_on(void **unused) {
	struct cluster cluster;
	raft_index last[GROUPS + 1];

	(void)unused;
	begin(&cluster, 1, 1);
	for (uint32_t group = 1; group <= GROUPS; group++)
		last[group] = status_of(&cluster, 1, group).last;
	cluster_restart(&cluster, 1);
	for (uint32_t group = 1; group <= GROUPS; group++)
		assert_int_equal(status_of(&cluster, 1, group).last, last[group]);
	cluster_advance(&cluster, 3 * SECOND);
	for (uint32_t group = 1; group <= GROUPS; group++)
		assert_int_equal(cluster_leader_of(&cluster, group), 1);
	cluster_deinit(&cluster);
}

static struct node *restore(struct cluster *cluster, uint32_t skip, int *ret) {
	const struct raft_clocks clocks = {.mono = 1000000, .boot = 1000000};
	struct cluster_node *at = cluster_node(cluster, 1);
	struct node_config config = cluster->config;
	struct node *node;

	config.node = 1;
	memset(config.store.bytes, 1, sizeof config.store.bytes);
	assert_int_equal(node_new(&config, &node), 0);
	assert_int_equal(node_restore_identity(node, &at->disk.incarnation, at->disk.epoch), 0);
	for (uint32_t group = 1; group <= GROUPS; group++) {
		const struct cluster_disk *disk = group == 1 ? &at->disk : &at->further[group - 2];

		assert_int_equal(node_restore_hard(node, &disk->hard), 0);
		if (group == skip)
			continue;
		assert_int_equal(node_restore_base(node, group, 0, 0), 0);
		for (size_t i = 0; i < disk->n_entries; i++)
			assert_int_equal(node_restore_entry(node, group, &disk->entries[i]), 0);
	}
	*ret = node_start(node, &clocks);
	return node;
}

/* A group that has voted but lost its log must not be treated as uninitialised. */
static void test_groups__without_their_log_are_damage(void **unused) {
	struct cluster cluster;
	struct node *node;
	int r;

	(void)unused;
	begin(&cluster, 1, 1);
	node = restore(&cluster, 0, &r);
	assert_int_equal(r, 0);
	node_free(node);
	node = restore(&cluster, 2, &r);
	assert_int_equal(r, -EBADMSG);
	assert_non_null(strstr(node_error(node), "group 2 has reached term"));
	node_free(node);
	node = restore(&cluster, 1, &r);
	assert_int_equal(r, -EBADMSG);
	assert_non_null(strstr(node_error(node), "group 1 has none"));
	node_free(node);
	cluster_deinit(&cluster);
}

/* A data directory is rolled back to a copy, and only one group has advanced since the copy was made. */
static void test_groups__all_tell_an_older_copy(void **unused) {
	struct node_memory first = {.boot_count = 1, .boot = 11}, second;
	struct cluster cluster;
	struct node_uuid store;
	uint32_t leader, peer;
	struct node *judge;

	(void)unused;
	begin(&cluster, 3, 3);
	leader = cluster_leader_of(&cluster, 2);
	peer = leader % 3 + 1;
	judge = cluster_node(&cluster, leader)->node;
	memset(store.bytes, (int)peer, sizeof store.bytes);
	node_meet_process(judge, peer, &store, &first, NODE_HAS_ANSWERED);
	cluster_advance(&cluster, SECOND);

	node_get_memory(cluster_node(&cluster, peer)->node, &second);
	assert_int_equal(second.n_further, GROUPS - 1);
	second.boot_count = 2;
	second.boot = 12;
	assert_null(node_judge_memory(judge, peer, &store, &second));
	second.further[0].last--;
	assert_string_equal(node_judge_memory(judge, peer, &store, &second),
			    "log entries that the node acknowledged earlier are missing");
	second.n_further = 0;
	assert_string_equal(node_judge_memory(judge, peer, &store, &second),
			    "its Raft term is lower than it was before");
	cluster_deinit(&cluster);
}

/* ---- Members ------------------------------------------------------------------------------------------------------
 */

static void change(struct cluster *cluster, uint64_t id, uint32_t add, uint32_t remove) {
	const struct cluster_change changes[] = {{CLIENT__MEMBER_CHANGE__KIND__VOTER, add, -1},
						 {CLIENT__MEMBER_CHANGE__KIND__ABSENT, remove, -1}};
	uint32_t leader = cluster_leader(cluster);

	cluster_send_change(cluster, leader, leader, id, changes, 2);
	for (int i = 0; i < 100; i++) {
		int status;

		cluster_advance(cluster, 100 * CLUSTER_MS);
		status = cluster_take_status(cluster, leader, id);
		if (status < 0)
			continue;
		assert_true(status == LOCKD_OK || status == LOCKD_LEADER_CHANGED);
		return;
	}
	fail_msg("no answer to a change of members");
}

static void test_groups__have_the_members_of_the_first_one(void **unused) {
	struct cluster cluster;

	(void)unused;
	begin(&cluster, 3, 4);
	cluster_node(&cluster, 4)->calling = true;
	cluster_advance(&cluster, SECOND);
	change(&cluster, 1, 4, 3);
	cluster_advance(&cluster, SECOND);
	for (uint32_t group = 1; group <= GROUPS; group++) {
		uint32_t leader = cluster_leader_of(&cluster, group);

		assert_true(leader > 0 && leader != 3);
		assert_members(&cluster, leader, group, "1v,2v,4v");
	}
	cluster_deinit(&cluster);
}

/* A node that is still a voter of another group must remain a member of group 1. Otherwise that group could not apply
 * the membership change. */
static void test_groups__are_waited_for_by_the_first_one(void **unused) {
	const struct cluster_change changes[] = {{CLIENT__MEMBER_CHANGE__KIND__ABSENT, 3, -1}};
	struct cluster cluster;
	uint32_t leader, other;

	(void)unused;
	begin(&cluster, 3, 3);
	leader = cluster_leader(&cluster);
	/* Another node leads group 2, and its disk writes are held back for a while. */
	other = leader == 2 ? 1 : 2;
	for (int i = 0; i < 200 && cluster_leader_of(&cluster, 2) != other; i++)
		cluster_advance(&cluster, SECOND);
	assert_int_equal(cluster_leader_of(&cluster, 2), other);
	leader = cluster_leader(&cluster);
	cluster_node(&cluster, other)->hold_saves = true;
	cluster_send_change(&cluster, leader, leader, 1, changes, 1);
	cluster_advance(&cluster, 150 * CLUSTER_MS);
	assert_members(&cluster, leader, 1, "1v,2v,3v");
	cluster_node(&cluster, other)->hold_saves = false;
	cluster_advance(&cluster, 3 * SECOND);
	for (uint32_t group = 1; group <= GROUPS; group++)
		assert_members(&cluster, cluster_leader_of(&cluster, group), group, "1v,2v");
	cluster_deinit(&cluster);
}

static void test_groups__all_take_a_damaged_node_back(void **unused) {
	struct cluster cluster;
	uint32_t damaged;

	(void)unused;
	begin(&cluster, 3, 3);
	damaged = cluster_leader(&cluster) % 3 + 1;
	cluster_damage(&cluster, damaged);
	cluster_advance(&cluster, 10 * SECOND);
	for (uint32_t group = 1; group <= GROUPS; group++) {
		assert_members(&cluster, damaged, group, "1v,2v,3v");
		assert_int_equal(status_of(&cluster, damaged, group).commit,
				 status_of(&cluster, cluster_leader_of(&cluster, group), group).commit);
	}
	cluster_deinit(&cluster);
}

/* After the other nodes are lost permanently, the recovered node leads all groups, and a new member joins all of
 * them. */
static void test_groups__are_recovered_together(void **unused) {
	const struct node_recovery recovery = {
		.incarnation = {{9}}, .epoch = 900, .peer_address = "p2:1", .client_address = "c2:1"};
	const struct cluster_change add = {CLIENT__MEMBER_CHANGE__KIND__VOTER, 4, -1};
	struct cluster cluster;
	char error[256];

	(void)unused;
	begin(&cluster, 3, 4);
	assert_int_equal(cluster_recover(&cluster, 2, &recovery, error, sizeof error), 0);
	cluster_stop(&cluster, 1);
	cluster_stop(&cluster, 3);
	cluster_restart(&cluster, 2);
	cluster_advance(&cluster, 2 * SECOND);
	for (uint32_t group = 1; group <= GROUPS; group++) {
		assert_int_equal(cluster_leader_of(&cluster, group), 2);
		assert_members(&cluster, 2, group, "2v");
	}
	cluster_node(&cluster, 4)->calling = true;
	cluster_hello(&cluster, 2, 22);
	cluster_advance(&cluster, SECOND);
	cluster_send_change(&cluster, 2, 22, 1, &add, 1);
	cluster_advance(&cluster, 5 * SECOND);
	assert_int_equal(cluster_take_status(&cluster, 22, 1), LOCKD_OK);
	for (uint32_t group = 1; group <= GROUPS; group++)
		assert_members(&cluster, 4, group, "2v,4v");
	cluster_deinit(&cluster);
}

/* ---- Leaders ------------------------------------------------------------------------------------------------------
 */

static void test_groups__are_led_by_different_nodes(void **unused) {
	uint32_t leaders[GROUPS];
	struct cluster cluster;

	(void)unused;
	begin(&cluster, 3, 3);
	cluster_advance(&cluster, 60 * SECOND);
	for (uint32_t group = 1; group <= GROUPS; group++)
		leaders[group - 1] = cluster_leader_of(&cluster, group);
	assert_int_equal(leaders[0] + leaders[1] + leaders[2], 1 + 2 + 3);
	assert_int_equal(leaders[0] * leaders[1] * leaders[2], 1 * 2 * 3);
	cluster_deinit(&cluster);
}

/* ---- Clients ------------------------------------------------------------------------------------------------------
 */

static Client__Reply *ask(struct cluster *cluster, uint32_t node, Client__Request *request) {
	static uint64_t id = 1000;

	cluster_request(cluster, node, node, ++id, request);
	cluster_advance(cluster, 200 * CLUSTER_MS);
	return cluster_take_reply(cluster, node, id);
}

static void assert_invalid(struct cluster *cluster, uint32_t node, Client__Request *request, const char *text) {
	Client__Reply *reply = ask(cluster, node, request);

	assert_non_null(reply);
	assert_int_equal(reply->status, LOCKD_INVALID);
	assert_int_equal(reply->text.len, strlen(text));
	assert_memory_equal(reply->text.data, text, reply->text.len);
	client__reply__free_unpacked(reply, NULL);
}

/* Returns the first of "a", "b", … that belongs to the group. */
static const char *name_in(struct cluster *cluster, uint32_t group) {
	static char name[2];

	for (name[0] = 'a'; name[0] <= 'z'; name[0]++) {
		if (cluster_group_of(cluster_node(cluster, 1)->node, name) == group)
			return name;
	}
	fail_msg("no name lies in group %u", group);
	return NULL;
}

static void test_groups__serve_sessions_and_locks_of_their_own(void **unused) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__SessionId session = CLIENT__SESSION_ID__INIT;
	Client__Acquire acquire = CLIENT__ACQUIRE__INIT;
	Client__Open open = CLIENT__OPEN__INIT;
	struct cluster cluster;
	Client__Reply *reply;
	uint32_t leader;

	(void)unused;
	begin(&cluster, 3, 3);
	leader = cluster_leader_of(&cluster, 2);
	open.nonce = cluster_bytes("nonce-of-sixteen");
	open.ttl_ms = 10000;
	request.group = 2;
	request.body_case = CLIENT__REQUEST__BODY_OPEN;
	request.open = &open;
	reply = ask(&cluster, leader, &request);
	assert_int_equal(reply->status, LOCKD_OK);
	assert_int_equal(reply->session->group, 2);
	session.epoch = reply->session->epoch;
	session.group = 2;
	session.opened = reply->session->opened;
	client__reply__free_unpacked(reply, NULL);

	request.group = 0;
	request.session = &session;
	request.sequence = 1;
	request.body_case = CLIENT__REQUEST__BODY_ACQUIRE;
	request.acquire = &acquire;
	acquire.name = cluster_bytes(name_in(&cluster, 2));
	reply = ask(&cluster, leader, &request);
	assert_int_equal(reply->status, LOCKD_OK);
	client__reply__free_unpacked(reply, NULL);
	assert_int_equal(state_get_counts(node_state(cluster_node(&cluster, 3)->node, 2)).locks, 1);
	assert_int_equal(state_get_counts(node_state(cluster_node(&cluster, 3)->node, 1)).locks, 0);

	request.sequence = 2;
	acquire.name = cluster_bytes(name_in(&cluster, 3));
	reply = ask(&cluster, leader, &request);
	assert_int_equal(reply->status, LOCKD_MOVED);
	client__reply__free_unpacked(reply, NULL);
	assert_int_equal(state_get_counts(node_state(cluster_node(&cluster, 3)->node, 2)).locks, 1);
	cluster_deinit(&cluster);
}

static void test_groups__that_do_not_exist_are_refused(void **unused) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__ChangeMembers change = CLIENT__CHANGE_MEMBERS__INIT;
	Client__MemberChange one = CLIENT__MEMBER_CHANGE__INIT, *list[] = {&one};
	Client__Sessions sessions = CLIENT__SESSIONS__INIT;
	struct cluster cluster;
	Client__Reply *reply;

	(void)unused;
	begin(&cluster, 1, 1);
	request.body_case = CLIENT__REQUEST__BODY_SESSIONS;
	request.sessions = &sessions;
	request.group = GROUPS + 1;
	reply = ask(&cluster, 1, &request);
	assert_int_equal(reply->status, LOCKD_NOT_LEADER); /* this node may not have learned of the group yet */
	client__reply__free_unpacked(reply, NULL);
	request.group = LIMIT_GROUPS_MAX + 1;
	assert_invalid(&cluster, 1, &request, "group: 65 does not exist; expected 1 to 3");
	one.node = 2;
	change.n_changes = 1;
	change.changes = list;
	request.body_case = CLIENT__REQUEST__BODY_CHANGE_MEMBERS;
	request.change_members = &change;
	request.group = 2;
	assert_invalid(&cluster, 1, &request, "group: only group 1 accepts this request, but it was sent to group 2");
	cluster_deinit(&cluster);
}

static void test_groups__tell_clients_their_leaders(void **unused) {
	struct cluster cluster;
	Client__HelloReply *news;
	size_t n;

	(void)unused;
	begin(&cluster, 3, 3);
	news = cluster_take_news(&cluster, 3, &n);
	assert_non_null(news);
	assert_int_equal(news->group, 1);
	assert_int_equal(news->leader, cluster_leader(&cluster));
	assert_int_equal(news->n_groups, GROUPS - 1);
	for (uint32_t i = 0; i < GROUPS - 1; i++) {
		assert_int_equal(news->groups[i]->group, i + 2);
		assert_int_equal(news->groups[i]->leader, cluster_leader_of(&cluster, i + 2));
	}
	client__hello_reply__free_unpacked(news, NULL);
	/* Clients are also notified when the leaders are rebalanced. */
	cluster_advance(&cluster, 60 * SECOND);
	news = cluster_take_news(&cluster, 3, &n);
	assert_non_null(news);
	for (uint32_t i = 0; i < GROUPS - 1; i++)
		assert_int_equal(news->groups[i]->leader, cluster_leader_of(&cluster, i + 2));
	client__hello_reply__free_unpacked(news, NULL);
	cluster_deinit(&cluster);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_groups__begin_with_the_same_entry),
		cmocka_unit_test(test_groups__that_a_crash_has_left_out_are_founded_at_the_next_start),
		cmocka_unit_test(test_groups__are_not_joined_by_who_knows_of_one_only),
		cmocka_unit_test(test_groups__are_no_more_than_the_limit),
		cmocka_unit_test(test_groups__are_restored_and_go_on),
		cmocka_unit_test(test_groups__without_their_log_are_damage),
		cmocka_unit_test(test_groups__all_tell_an_older_copy),
		cmocka_unit_test(test_groups__have_the_members_of_the_first_one),
		cmocka_unit_test(test_groups__are_waited_for_by_the_first_one),
		cmocka_unit_test(test_groups__all_take_a_damaged_node_back),
		cmocka_unit_test(test_groups__are_recovered_together),
		cmocka_unit_test(test_groups__are_led_by_different_nodes),
		cmocka_unit_test(test_groups__serve_sessions_and_locks_of_their_own),
		cmocka_unit_test(test_groups__that_do_not_exist_are_refused),
		cmocka_unit_test(test_groups__tell_clients_their_leaders),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
