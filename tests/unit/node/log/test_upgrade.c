/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/node/harness/cluster.h"
#include "tests/unit/node/harness/old_log.h"

#include "api/checksum.h"
#include "api/peer.pb-c.h"
#include "api/record.pb-c.h"
#include "lockd/node/log/upgrade.h"

#include <errno.h>
#include <string.h>

enum { SECOND = 1000 * CLUSTER_MS, OLD = UPGRADE_VERSION_MIN, NEW = OLD + 1 };

static uint32_t version_of(struct cluster *cluster, uint32_t node) {
	return state_get_version(node_state(cluster_node(cluster, node)->node, CLUSTER_GROUP)).current;
}

/* `old` of the nodes, from the last one down, know only the old version. */
static uint32_t begin(struct cluster *cluster, size_t founders, size_t n, size_t old) {
	struct node_config config = {.machine_version_max = NEW};

	cluster_init_spare(cluster, founders, n, &config);
	for (size_t i = n - old; i < n; i++) {
		cluster->nodes[i].machine_version_max = OLD;
		cluster_restart(cluster, cluster->nodes[i].id);
	}
	cluster_found(cluster);
	return cluster_await_leader(cluster, 0);
}

static void upgrade(struct cluster *cluster, uint32_t node) {
	cluster_node(cluster, node)->machine_version_max = NEW;
	cluster_restart(cluster, node);
}

static void test_upgrade__waits_for_the_last_member(void **unused) {
	struct cluster cluster;

	(void)unused;
	(void)begin(&cluster, 3, 3, 3);
	cluster_advance(&cluster, SECOND);
	for (uint32_t id = 1; id <= 2; id++) {
		upgrade(&cluster, id);
		cluster_advance(&cluster, 3 * SECOND);
		for (uint32_t other = 1; other <= 3; other++)
			assert_int_equal(version_of(&cluster, other), OLD);
	}
	upgrade(&cluster, 3);
	cluster_advance(&cluster, 3 * SECOND);
	for (uint32_t id = 1; id <= 3; id++) {
		assert_int_equal(version_of(&cluster, id), NEW);
		assert_non_null(strstr(cluster_node(&cluster, id)->traces, "event=machine-version version=15"));
	}
	cluster_deinit(&cluster);
}

/* The request has a field of the next release. */
static int list_rules(struct cluster *cluster, uint32_t leader, node_connection connection) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Rules rules = CLIENT__RULES__INIT;
	ProtobufCMessageUnknownField field = {.tag = 99, .len = 1, .data = (uint8_t[]){1}};

	rules.base.n_unknown_fields = 1;
	rules.base.unknown_fields = &field;
	request.body_case = CLIENT__REQUEST__BODY_RULES;
	request.rules = &rules;
	cluster_hello(cluster, leader, connection);
	cluster_request(cluster, leader, connection, 7, &request);
	cluster_settle(cluster);
	return cluster_take_status(cluster, connection, 7);
}

/* A new leader must not call a member too old before that member has had time to report its version. */
static void test_upgrade__is_busy_until_the_members_can_have_answered(void **unused) {
	struct cluster cluster;
	uint32_t leader;

	(void)unused;
	cluster_init_with(&cluster, 3, &(struct node_config){.machine_version_max = OLD});
	cluster_found(&cluster);
	cluster_node(&cluster, 3)->cut = true;
	for (uint32_t id = 1; id <= 2; id++) {
		cluster_node(&cluster, id)->machine_version_max = NEW;
		cluster_restart(&cluster, id);
	}
	leader = cluster_await_leader(&cluster, 3);
	assert_int_equal(list_rules(&cluster, leader, 5), LOCKD_BUSY);
	cluster_advance(&cluster, 3 * SECOND);
	assert_int_equal(list_rules(&cluster, leader, 6), LOCKD_TOO_OLD);

	/* A member that reports an old version ends the wait. */
	cluster_node(&cluster, 3)->cut = false;
	cluster_advance(&cluster, SECOND);
	cluster_restart(&cluster, leader);
	leader = cluster_await_leader(&cluster, 0);
	assert_int_equal(list_rules(&cluster, leader, 7), LOCKD_TOO_OLD);
	cluster_deinit(&cluster);
}

/* Completes the saves that the node has begun. Later ones stay held. */
static void complete_saves(struct cluster *cluster, uint32_t id) {
	struct node_event saved = {.kind = NODE_SAVED, .group = CLUSTER_GROUP};
	struct cluster_node *node = cluster_node(cluster, id);

	while (node->n_saves > 0) {
		saved.seq = node->saves[0].save.seq;
		cluster_write_save(cluster, id);
		cluster_post(cluster, id, &saved);
	}
	cluster_settle(cluster);
}

/* After a restart, the leader has the version of its checkpoint until it commits an entry. That can take longer than it
 * waits for the version of a silent member. */
static void test_upgrade__is_busy_until_the_leader_has_applied_its_log(void **unused) {
	struct cluster cluster;
	uint32_t leader;

	(void)unused;
	cluster_init(&cluster, 3);
	cluster_found(&cluster);
	cluster_advance(&cluster, SECOND);
	for (uint32_t id = 1; id <= 3; id++)
		cluster_stop(&cluster, id);
	for (uint32_t id = 1; id <= 2; id++) {
		cluster_restart(&cluster, id);
		cluster_node(&cluster, id)->hold_saves = true;
	}
	for (uint32_t ms = 0; (leader = cluster_leader(&cluster)) == 0; ms++) {
		assert_in_range(ms, 0, 10000);
		cluster_advance(&cluster, CLUSTER_MS);
		complete_saves(&cluster, 1 + ms % 2);
	}
	cluster_node(&cluster, leader)->hold_saves = false;
	cluster_advance(&cluster, 3 * SECOND);
	assert_int_equal(version_of(&cluster, leader), 1);
	assert_int_equal(list_rules(&cluster, leader, 5), LOCKD_BUSY);

	cluster_node(&cluster, 3 - leader)->hold_saves = false;
	cluster_advance(&cluster, SECOND);
	assert_int_equal(list_rules(&cluster, leader, 6), LOCKD_TOO_OLD);
	cluster_deinit(&cluster);
}

static void test_upgrade__waits_for_a_member_that_is_silent(void **unused) {
	struct cluster cluster;
	uint32_t leader, other;

	(void)unused;
	leader = begin(&cluster, 3, 3, 1);
	other = leader == 1 ? 2 : 1;
	cluster_advance(&cluster, SECOND);
	/* It said that it knows the new version; it may come back as an older program. */
	cluster_node(&cluster, other)->cut = true;
	cluster_advance(&cluster, 2 * SECOND);
	leader = cluster_leader(&cluster);
	upgrade(&cluster, 3);
	cluster_advance(&cluster, 3 * SECOND);
	assert_int_equal(version_of(&cluster, 3), OLD);
	cluster_node(&cluster, other)->cut = false;
	cluster_advance(&cluster, 3 * SECOND);
	for (uint32_t id = 1; id <= 3; id++)
		assert_int_equal(version_of(&cluster, id), NEW);
	cluster_deinit(&cluster);
}

/* A program may be replaced by an older one as long as nothing was raised: the latest word of a member counts. */
static void test_upgrade__takes_a_member_at_its_latest_word(void **unused) {
	struct cluster cluster;
	uint32_t leader, follower;

	(void)unused;
	leader = begin(&cluster, 3, 3, 1);
	cluster_advance(&cluster, SECOND);
	follower = leader == 1 ? 2 : 1;
	cluster_node(&cluster, follower)->machine_version_max = OLD;
	cluster_restart(&cluster, follower);
	cluster_advance(&cluster, SECOND);
	upgrade(&cluster, 3);
	cluster_advance(&cluster, 3 * SECOND);
	for (uint32_t id = 1; id <= 3; id++)
		assert_int_equal(version_of(&cluster, id), OLD);
	cluster_deinit(&cluster);
}

static void change(struct cluster *cluster, uint32_t leader, uint64_t id, const struct cluster_change *changes,
		   size_t n) {
	cluster_hello(cluster, leader, leader);
	cluster_send_change(cluster, leader, leader, id, changes, n);
}

static void test_upgrade__waits_for_a_learner(void **unused) {
	const struct cluster_change learner = {CLIENT__MEMBER_CHANGE__KIND__LEARNER, 4, -1};
	const struct cluster_change absent = {CLIENT__MEMBER_CHANGE__KIND__ABSENT, 4, -1};
	struct cluster cluster;
	uint32_t leader;

	(void)unused;
	leader = begin(&cluster, 3, 4, 2);
	cluster_node(&cluster, 4)->calling = true;
	cluster_advance(&cluster, SECOND);
	change(&cluster, leader, 1, &learner, 1);
	cluster_advance(&cluster, SECOND);
	assert_int_equal(cluster_take_status(&cluster, leader, 1), LOCKD_OK);

	upgrade(&cluster, 3);
	cluster_advance(&cluster, 3 * SECOND);
	leader = cluster_await_leader(&cluster, 0);
	assert_int_equal(version_of(&cluster, leader), OLD);
	change(&cluster, leader, 2, &absent, 1);
	cluster_advance(&cluster, SECOND);
	assert_int_equal(cluster_take_status(&cluster, leader, 2), LOCKD_OK);
	for (uint32_t id = 1; id <= 3; id++)
		assert_int_equal(version_of(&cluster, id), NEW);
	cluster_deinit(&cluster);
}

/* Both halves count: the voter that is about to leave applies what is committed until it has left. */
static void test_upgrade__waits_for_a_voter_that_leaves(void **unused) {
	struct cluster_change changes[] = {{CLIENT__MEMBER_CHANGE__KIND__VOTER, 4, -1},
					   {CLIENT__MEMBER_CHANGE__KIND__ABSENT, 3, -1}};
	struct cluster cluster;
	uint32_t leader;

	(void)unused;
	(void)begin(&cluster, 3, 4, 4);
	cluster_node(&cluster, 4)->calling = true;
	upgrade(&cluster, 4);
	cluster_advance(&cluster, SECOND);
	for (uint32_t id = 1; id <= 2; id++) {
		upgrade(&cluster, id);
		cluster_advance(&cluster, 3 * SECOND);
	}
	leader = cluster_leader(&cluster);
	if (leader == 3) {
		cluster_hello(&cluster, 3, 3);
		cluster_send_transfer(&cluster, 3, 3, 7, 1);
		cluster_advance(&cluster, SECOND);
		leader = cluster_leader(&cluster);
	}
	assert_int_not_equal(leader, 3);
	change(&cluster, leader, 1, changes, 2);
	/* Every step of the change on its own: whenever node 3 is a member, nothing is raised. */
	for (int i = 0; i < 2000; i++) {
		const struct raft_configuration *members;
		bool there = false;

		cluster_advance(&cluster, CLUSTER_MS);
		members = raft_members(node_raft(cluster_node(&cluster, leader)->node, CLUSTER_GROUP), NULL);
		for (uint16_t j = 0; j < members->n; j++)
			there = there || members->members[j].node == 3;
		if (there)
			assert_int_equal(version_of(&cluster, leader), OLD);
	}
	assert_int_equal(cluster_take_status(&cluster, leader, 1), LOCKD_OK);
	assert_int_equal(version_of(&cluster, leader), NEW);
	cluster_deinit(&cluster);
}

static void test_upgrade__stops_a_node_that_joins_too_old(void **unused) {
	const struct cluster_change learner = {CLIENT__MEMBER_CHANGE__KIND__LEARNER, 4, -1};
	struct cluster cluster;
	struct cluster_node *late = &cluster.nodes[3];
	uint32_t leader;

	(void)unused;
	leader = begin(&cluster, 3, 4, 1);
	cluster_advance(&cluster, SECOND);
	assert_int_equal(version_of(&cluster, leader), NEW);
	late->calling = late->may_fail = true;
	change(&cluster, leader, 1, &learner, 1);
	cluster_advance(&cluster, SECOND);
	assert_non_null(strstr(late->fatal, "raises the state machine version to 15, but this node supports only "
					    "versions up to 14: upgrade this node"));
	/* With the right program it goes on from where it stopped. */
	upgrade(&cluster, 4);
	cluster_advance(&cluster, 2 * SECOND);
	assert_int_equal(version_of(&cluster, 4), NEW);
	cluster_deinit(&cluster);
}

/* A node reads a configuration when it receives it, before it applies the entry that raises the version. */
static void test_upgrade__stops_a_node_that_a_later_configuration_reaches(void **unused) {
	Command__Configuration *members;
	struct cluster cluster;
	struct cluster_node *late;
	Peer__Message append = PEER__MESSAGE__INIT;
	Peer__Entry entry = PEER__ENTRY__INIT, *entries = &entry;
	uint8_t data[1024], body[2048];
	struct node_event event = {.kind = NODE_PEER_FRAME, .type = FRAME_PEER_MESSAGE, .body = body};
	struct raft_status status;

	(void)unused;
	event.peer = begin(&cluster, 3, 3, 3);
	late = cluster_node(&cluster, event.peer % 3 + 1);
	memset(event.store.bytes, (int)event.peer, sizeof event.store.bytes);
	raft_get_status(node_raft(late->node, CLUSTER_GROUP), &status);
	members = command__configuration__unpack(NULL, late->disk.entries[0].n, late->disk.entries[0].data);
	members->members[0]->roles = 16;
	entry.term = status.term;
	entry.type = RAFT_ENTRY_CONFIGURATION;
	entry.data = (ProtobufCBinaryData){.len = command__configuration__pack(members, data), .data = data};
	entry.checksum = checksum_entry(CLUSTER_GROUP, status.last + 1, entry.term, entry.type, data, entry.data.len);
	command__configuration__free_unpacked(members, NULL);
	append.group = CLUSTER_GROUP;
	append.type = RAFT_APPEND;
	append.from = event.peer;
	append.to = late->id;
	append.term = append.index_term = status.term;
	append.index = status.last;
	append.wait_us = 200000;
	append.machine_version = NEW;
	append.entries = &entries;
	append.n_entries = 1;
	event.body_bytes = peer__message__pack(&append, body);
	late->may_fail = true;
	cluster_post(&cluster, late->id, &event);
	cluster_settle(&cluster);
	assert_non_null(strstr(late->fatal, "is a membership entry in an unknown format (this node supports state "
					    "machine versions up to 14): upgrade this node"));
	cluster_deinit(&cluster);
}

static void test_upgrade__does_not_open_a_later_checkpoint(void **unused) {
	struct node_config config = {.checkpoint_log_entries = 4, .trailing_log_entries = 1};
	const struct cluster_disk *disk;
	struct cluster cluster;
	struct node *node;

	(void)unused;
	config.machine_version_max = NEW;
	cluster_init_with(&cluster, 1, &config);
	cluster_found(&cluster);
	cluster_hello(&cluster, 1, 5);
	(void)cluster_open(&cluster, 1, 5, "nonce", 60000);
	cluster_advance(&cluster, 100 * CLUSTER_MS);
	disk = &cluster.nodes[0].disk;
	assert_non_null(disk->header);

	config = cluster.config;
	config.node = 1;
	config.machine_version_max = OLD;
	assert_int_equal(node_new(&config, &node), 0);
	assert_int_equal(node_restore_identity(node, &disk->incarnation, disk->epoch), 0);
	assert_int_equal(node_restore_header(node, CLUSTER_GROUP, disk->header, disk->header_bytes), -ENOTSUP);
	assert_non_null(strstr(node_error(node), "machine version 15, but this node supports only versions up to 14: "
						 "upgrade this node"));
	(void)node_free(node);

	/* The version came from the checkpoint, not from the log. */
	cluster_restart(&cluster, 1);
	assert_int_equal(version_of(&cluster, 1), NEW);
	cluster_deinit(&cluster);
}

static void test_upgrade__shows_in_the_status(void **unused) {
	struct cluster cluster;
	Client__Reply *reply;
	uint32_t leader;

	(void)unused;
	leader = begin(&cluster, 3, 3, 1);
	cluster_advance(&cluster, SECOND);
	cluster_hello(&cluster, 1, 5);
	reply = cluster_status(&cluster, 1, 5);
	assert_int_equal(reply->node->machine_version, OLD);
	assert_int_equal(reply->node->machine_version_max, NEW);
	client__reply__free_unpacked(reply, NULL);
	upgrade(&cluster, 3);
	cluster_advance(&cluster, 3 * SECOND);
	leader = cluster_leader(&cluster);
	cluster_hello(&cluster, leader, 6);
	reply = cluster_status(&cluster, leader, 6);
	assert_int_equal(reply->node->machine_version, NEW);
	client__reply__free_unpacked(reply, NULL);
	cluster_deinit(&cluster);
}

static void test_upgrade__a_new_group_needs_only_a_majority(void **unused) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Arrange arrange = CLIENT__ARRANGE__INIT;
	struct cluster cluster;
	uint32_t leader;

	(void)unused;
	cluster_init(&cluster, 3);
	cluster_found(&cluster);
	cluster_advance(&cluster, SECOND);
	leader = cluster_leader(&cluster);
	cluster_hello(&cluster, leader, 5);
	cluster_node(&cluster, leader % 3 + 1)->cut = true;
	arrange.kind = CLIENT__ARRANGE__KIND__GROW;
	arrange.group = 2;
	request.body_case = CLIENT__REQUEST__BODY_ARRANGE;
	request.arrange = &arrange;
	cluster_request(&cluster, leader, 5, 1, &request);
	cluster_advance(&cluster, 5 * SECOND);
	assert_int_equal(cluster_take_status(&cluster, 5, 1), LOCKD_OK);
	assert_int_equal(state_get_version(node_state(cluster_node(&cluster, leader)->node, 2)).current,
			 STATE_MACHINE_VERSION_MAX);
	cluster_deinit(&cluster);
}

/* Returns the index of the last entry that raises the version. */
static raft_index find_raise(const struct cluster_disk *disk) {
	raft_index index = 0;

	for (const struct node_entry *entry = disk->entries; entry < disk->entries + disk->n_entries; entry++) {
		Command__Batch *batch;

		if (entry->type != RAFT_ENTRY_COMMANDS)
			continue;
		batch = command__batch__unpack(NULL, entry->n, entry->data);
		for (size_t i = 0; i < batch->n_commands; i++)
			if (batch->commands[i]->body_case == COMMAND__COMMAND__BODY_VERSION)
				index = entry->index;
		command__batch__free_unpacked(batch, NULL);
	}
	return index;
}

/* The dead member has kept the group at an old version. The request arrives as soon as the leader is elected. */
static void test_upgrade__raises_an_old_group_before_it_serves(void **unused) {
	(void)unused;
	for (uint32_t old = 1; old < UPGRADE_VERSION_MIN; old++) {
		struct cluster cluster;
		uint32_t leader;
		uint64_t holder, token;
		struct state_lock lock;
		const struct state *state;

		cluster_init_with(&cluster, 3, &(struct node_config){.machine_version_max = OLD});
		cluster_found(&cluster);
		leader = cluster_leader(&cluster);
		cluster_hello(&cluster, leader, 5);
		holder = cluster_open(&cluster, leader, 5, "holder", 60000);
		token = cluster_acquire(&cluster, leader, 5, holder, 1, "old");
		old_log_rewrite(&cluster, old);
		cluster.config.machine_version_max = NEW;
		for (uint32_t id = 1; id <= 2; id++) {
			cluster_restart(&cluster, id);
			cluster_node(&cluster, id)->hold_saves = true;
		}
		for (uint32_t ms = 0; (leader = cluster_leader(&cluster)) == 0; ms++) {
			assert_in_range(ms, 0, 10000);
			cluster_advance(&cluster, CLUSTER_MS);
			complete_saves(&cluster, 1 + ms % 2);
		}
		cluster_hello(&cluster, leader, 6);
		cluster_send_acquire(&cluster, leader, 6, 7, holder, 2, "new", 0);
		cluster_node(&cluster, 1)->hold_saves = cluster_node(&cluster, 2)->hold_saves = false;
		cluster_advance(&cluster, 100 * CLUSTER_MS);

		assert_int_equal(cluster_take_status(&cluster, 6, 7), LOCKD_OK);
		assert_int_equal(version_of(&cluster, leader), UPGRADE_VERSION_MIN);
		state = node_state(cluster_node(&cluster, leader)->node, CLUSTER_GROUP);
		assert_true(state_get_lock(state, "old", 3, &lock));
		assert_int_equal(lock.token, token);
		assert_true(state_get_lock(state, "new", 3, &lock));
		assert_true(lock.granted >> 16 > find_raise(&cluster_node(&cluster, leader)->disk));
		cluster_deinit(&cluster);
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_upgrade__raises_an_old_group_before_it_serves),
		cmocka_unit_test(test_upgrade__waits_for_the_last_member),
		cmocka_unit_test(test_upgrade__a_new_group_needs_only_a_majority),
		cmocka_unit_test(test_upgrade__is_busy_until_the_members_can_have_answered),
		cmocka_unit_test(test_upgrade__is_busy_until_the_leader_has_applied_its_log),
		cmocka_unit_test(test_upgrade__waits_for_a_member_that_is_silent),
		cmocka_unit_test(test_upgrade__takes_a_member_at_its_latest_word),
		cmocka_unit_test(test_upgrade__waits_for_a_learner),
		cmocka_unit_test(test_upgrade__waits_for_a_voter_that_leaves),
		cmocka_unit_test(test_upgrade__stops_a_node_that_joins_too_old),
		cmocka_unit_test(test_upgrade__stops_a_node_that_a_later_configuration_reaches),
		cmocka_unit_test(test_upgrade__does_not_open_a_later_checkpoint),
		cmocka_unit_test(test_upgrade__shows_in_the_status),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
