/* SPDX-License-Identifier: Apache-2.0 */
/* Who may talk to whom. */
#include "lockd/peers/hello.h"

#include <lockd/status.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static struct hello own, theirs;
static struct raft_configuration members;
static struct hello_view view;
static struct hello_verdict verdict;

static int set_up(void **state) {
	(void)state;
	own = (struct hello){.protocol_min = 1, .protocol_max = 2, .incarnation = {{7}}, .node = 1, .store = {{1}}};
	theirs = (struct hello){
		.protocol_min = 1, .protocol_max = 2, .incarnation = {{7}}, .node = 2, .store = {{2}}, .to = 1};
	members = (struct raft_configuration){.n = 2,
					      .members = {{.node = 1, .store = {{1}}, .roles = RAFT_ROLE_VOTER},
							  {.node = 2, .store = {{2}}, .roles = RAFT_ROLE_VOTER}}};
	snprintf(theirs.peer_address, sizeof theirs.peer_address, "192.0.2.2:7601");
	view = (struct hello_view){.members = &members, .standing = HELLO_FOLLOWS, .leader = 3};
	return 0;
}

static void judge(bool listed) {
	view.members = own.blank ? NULL : &members;
	view.listed = listed;
	memset(&verdict, 0xee, sizeof verdict);
	hello_judge(&own, &theirs, &view, &verdict);
}

static void assert_refused(bool listed, int status, const char *expected) {
	judge(listed);
	assert_int_equal(verdict.status, status);
	assert_string_equal(verdict.text, expected);
	assert_false(verdict.candidate);
}

static void assert_welcome(bool listed) {
	judge(listed);
	assert_int_equal(verdict.status, LOCKD_OK);
	assert_string_equal(verdict.text, "");
	assert_false(verdict.candidate);
}

static void test_hello__refuses_another_protocol(void **state) {
	(void)state;
	theirs.protocol_min = theirs.protocol_max = 3;
	assert_refused(true, LOCKD_PROTOCOL,
		       "node 2 supports protocol versions 3 to 3, but node 1 supports 1 to 2: upgrade node 1");
}

static void test_hello__accepts_the_previous_and_the_next_release(void **state) {
	(void)state;
	theirs.protocol_min = 2;
	theirs.protocol_max = 3;
	assert_welcome(true);
	theirs.protocol_min = theirs.protocol_max = 1;
	theirs.revocations = true;
	assert_welcome(true);
}

/* Protocol 0 stands for any version below the minimum. */
static void test_hello__refuses_a_release_that_is_too_old(void **state) {
	(void)state;
	for (uint32_t protocol = 0; protocol <= 1; protocol++) {
		(void)set_up(NULL);
		theirs.protocol_min = theirs.protocol_max = protocol;
		theirs.revocations = protocol == 0;
		assert_refused(true, LOCKD_PROTOCOL,
			       "node 2 runs a release that is too old for this cluster: upgrade lockd on it, and restart it");
		assert_true(verdict.too_old && verdict.joining);

		/* The leader must learn of a new node, to name the cause. */
		theirs.blank = true;
		theirs.node = 4;
		judge(false);
		assert_int_equal(verdict.status, LOCKD_PROTOCOL);
		assert_true(verdict.too_old && verdict.candidate && !verdict.joining);

		own.blank = true;
		judge(true);
		assert_int_equal(verdict.status, LOCKD_PROTOCOL);
		assert_false(verdict.candidate || verdict.joining);

		/* A node of a superseded cluster stops only after this status. */
		own.blank = theirs.blank = false;
		theirs.incarnation.bytes[15] = 1;
		judge(false);
		assert_int_equal(verdict.status, LOCKD_WRONG_CLUSTER);
	}
}

static void test_hello__refuses_its_own_number(void **state) {
	(void)state;
	theirs.node = 1;
	assert_refused(true, LOCKD_WRONG_CLUSTER,
		       "both ends are configured as node 1: check the node IDs and peer addresses");
}

static void test_hello__refuses_a_call_for_somebody_else(void **state) {
	(void)state;
	theirs.to = 3;
	assert_refused(true, LOCKD_WRONG_CLUSTER, "node 1 answers at the address of node 3: check the peer addresses");
}

static void test_hello__refuses_an_unknown_node_while_nobody_is_founded(void **state) {
	(void)state;
	own.blank = theirs.blank = true;
	theirs.node = 9;
	assert_refused(false, LOCKD_WRONG_CLUSTER, "node 1 belongs to no cluster yet and has no peer line for node 9");
}

static void test_hello__tells_the_node_of_blank_ones_that_could_be_added(void **state) {
	(void)state;
	theirs.blank = true;
	theirs.node = 4;
	for (int listed = 0; listed < 2; listed++) {
		judge(listed);
		assert_int_equal(verdict.status, LOCKD_WRONG_CLUSTER);
		assert_string_equal(verdict.text, "node 4 is not a member yet: run lockctl cluster add 4");
		assert_true(verdict.candidate);
	}
	theirs.peer_address[0] = '\0'; /* nobody could dial it */
	assert_refused(false, LOCKD_WRONG_CLUSTER, "node 4 is not a member yet: run lockctl cluster add 4");
}

static void test_hello__refuses_a_removed_node_in_the_words_of_who_knows(void **state) {
	(void)state;
	theirs.node = 4;
	view.standing = HELLO_LEADS;
	assert_refused(true, LOCKD_WRONG_CLUSTER,
		       "node 4 is not a member of the cluster any more: stop it, and run lockd reset on it");
	view.standing = HELLO_FOLLOWS;
	assert_refused(true, LOCKD_WRONG_CLUSTER, "node 4 is not a member, as far as this node knows");
}

/* It may have been added, and lead, while we were away. */
static void test_hello__does_not_refuse_who_may_lead(void **state) {
	(void)state;
	theirs.node = 4;
	view.standing = HELLO_LOST;
	assert_welcome(false);
	view.standing = HELLO_FOLLOWS;
	view.leader = 4;
	assert_welcome(false);
	own.blank = true; /* to be let in by whoever leads */
	assert_welcome(false);
}

static void test_hello__refuses_another_incarnation(void **state) {
	(void)state;
	theirs.incarnation.bytes[15] = 1;
	for (uint32_t node = 2; node <= 4; node += 2) {
		char expected[160];

		theirs.node = node;
		snprintf(
			expected, sizeof expected,
			"node 1 and node %u belong to different clusters: one of the data directories is wrong or "
			"predates a forced recovery",
			node);
		assert_refused(true, LOCKD_WRONG_CLUSTER, expected);
	}
}

/* A node that was just added knows the founding configuration alone. By that it would refuse a leader whose machine was
 * installed anew since, and never hear of anything later. */
static void test_hello__lets_in_whoever_may_lead_a_node_without_a_vote(void **state) {
	(void)state;
	theirs.store.bytes[15] = 1; /* the founder of that number was replaced */
	members.members[0].roles = RAFT_ROLE_LEARNER;
	assert_welcome(true);
	members.members[0].roles = RAFT_ROLE_VOTER;
	own.store.bytes[15] = 1; /* the founder of our number was replaced: we have just joined */
	assert_welcome(true);
}

/* It may have been removed and added anew while we were away, and lead by now. */
static void test_hello__hears_a_member_with_another_data_folder_while_nobody_else_leads(void **state) {
	(void)state;
	theirs.store.bytes[0] = 9;
	view.standing = HELLO_LOST;
	view.leader = 0;
	assert_welcome(true);
	view.standing = HELLO_FOLLOWS;
	view.leader = 2;
	assert_welcome(true);
	view.standing = HELLO_LEADS;
	view.leader = 1;
	assert_refused(true, LOCKD_WRONG_CLUSTER,
		       "node 2 has a different data directory than when it joined the cluster");
}

static void test_hello__refuses_a_member_with_another_data_folder(void **state) {
	(void)state;
	theirs.store.bytes[15] = 1;
	assert_refused(true, LOCKD_WRONG_CLUSTER,
		       "node 2 has a different data directory than when it joined the cluster");
}

/* The leader gives it the place of that one by itself: it has to be told whom to call. */
static void test_hello__tells_a_damaged_member_that_it_is_being_replaced(void **state) {
	(void)state;
	theirs.blank = true;
	theirs.past_incarnation = own.incarnation;
	theirs.store.bytes[0] = 9;
	theirs.replaces[0].bytes[0] = 8;
	theirs.n_replaces = 1;
	judge(true);
	assert_string_equal(
		verdict.text,
		"node 2 has a different data directory than when it joined the cluster"); /* and with none of its own */
	theirs.replaces[1].bytes[0] = 2;
	theirs.n_replaces = 2;
	for (int standing = HELLO_LOST; standing <= HELLO_LEADS; standing++) {
		view.standing = (enum hello_standing)standing;
		judge(true);
		assert_int_equal(verdict.status, LOCKD_WRONG_CLUSTER);
		assert_string_equal(
			verdict.text,
			"node 2 is replacing its corrupt data directory: the node rejoins automatically when the "
			"leader has registered the new directory");
		assert_true(verdict.candidate);
	}
}

/* A node whose damaged folder belonged to a cluster joins no other one, and lets no other one begin. */
static void assert_apart(uint32_t waiting, uint32_t other) {
	char expected[160];

	snprintf(expected, sizeof expected,
		 "node %u is being repaired and can only rejoin its original cluster, but node %u is not in that "
		 "cluster",
		 waiting, other);
	assert_refused(true, LOCKD_WRONG_CLUSTER, expected);
}

static void test_hello__keeps_a_damaged_node_apart_from_other_clusters(void **state) {
	(void)state;
	theirs.blank = true;
	theirs.past_incarnation.bytes[0] = 6;
	assert_apart(2, 1);
	own.blank = true;
	assert_apart(2, 1); /* from a node of none, too: they would found one */
	own.past_incarnation.bytes[0] = 7;
	assert_apart(2, 1);
	theirs.past_incarnation.bytes[0] = 0;
	assert_apart(1, 2);
	theirs.blank = false;
	theirs.incarnation.bytes[0] = 6;
	assert_apart(1, 2);
}

static void test_hello__lets_a_damaged_node_talk_to_its_own_cluster(void **state) {
	(void)state;
	own.blank = true;
	own.past_incarnation.bytes[0] = 7;
	assert_welcome(true); /* a member of it */
	assert_welcome(false);
	theirs.blank = true;
	theirs.past_incarnation.bytes[0] = 7;
	assert_welcome(true); /* another one that waits for it */
	own.past_incarnation.bytes[0] = theirs.past_incarnation.bytes[0] = 0;
	assert_welcome(true); /* damaged before they belonged to any */
	own.blank = false;
	theirs.past_incarnation.bytes[0] = 7;
	assert_welcome(true); /* it has the member's place already */
}

/* It can be removed, and then added with the folder that it has. */
static void test_hello__a_member_that_lost_its_data_folder_is_a_candidate(void **state) {
	(void)state;
	theirs.store.bytes[15] = 1;
	theirs.blank = true;
	for (unsigned voting = 0; voting < 2; voting++) {
		own.store.bytes[15] = !voting;
		judge(true);
		assert_int_equal(verdict.status, LOCKD_WRONG_CLUSTER);
		assert_string_equal(verdict.text,
				    "node 2 has a different data directory than when it joined the cluster");
		assert_true(verdict.candidate);
	}
	theirs.peer_address[0] = '\0';
	assert_refused(true, LOCKD_WRONG_CLUSTER,
		       "node 2 has a different data directory than when it joined the cluster");
}

static void test_hello__welcomes_members_and_listed_blanks(void **state) {
	(void)state;
	assert_welcome(true);
	theirs.blank = true; /* to be let in */
	assert_welcome(true);
	own.blank = true; /* both: a founding */
	assert_welcome(true);
	theirs.blank = false; /* we are to be let in */
	theirs.to = 0;        /* the answer names nobody */
	assert_welcome(true);
}

static struct hello there_and_back(const struct hello *hello) {
	uint8_t body[HELLO_BYTES_MAX];
	struct hello back;
	struct arena arena;
	size_t n = hello_pack(hello, body);

	arena_init(&arena);
	assert_int_equal(hello_unpack(body, n, &arena, &back), 0);
	arena_deinit(&arena);
	return back;
}

static void test_hello__comes_back_as_it_was_packed(void **state) {
	struct hello back;

	(void)state;
	own.memory = (struct node_memory){.boot_count = 8, .boot = 42, .term = 6, .vote = 2, .last = 1234567890123};
	own.memory.further[0] = (struct node_memory_group){.term = 7, .vote = 3, .last = 1234567890124};
	own.memory.n_further = 2;
	own.forgetful = true;
	own.copied = true;
	own.epoch = 5;
	own.purpose = PEER_PURPOSE_SNAPSHOT;
	own.status = LOCKD_WRONG_CLUSTER;
	own.snapshot_offset = 77;
	own.leader = 3;
	snprintf(own.leader_address, sizeof own.leader_address, "c:3");
	memset(own.snapshot.bytes, 9, sizeof own.snapshot.bytes);
	snprintf(own.text, sizeof own.text, "no\nway");
	snprintf(own.peer_address, sizeof own.peer_address, "a:1");
	back = there_and_back(&own);
	assert_memory_equal(&back.store, &own.store, sizeof own.store);
	assert_memory_equal(&back.incarnation, &own.incarnation, sizeof own.incarnation);
	assert_false(back.blank);
	assert_int_equal(back.memory.boot_count, 8);
	assert_int_equal(back.memory.boot, 42);
	assert_int_equal(back.memory.term, 6);
	assert_int_equal(back.memory.vote, 2);
	assert_int_equal(back.memory.last, 1234567890123);
	assert_int_equal(back.memory.n_further, 2);
	assert_int_equal(back.memory.further[0].term, 7);
	assert_int_equal(back.memory.further[0].vote, 3);
	assert_int_equal(back.memory.further[0].last, 1234567890124);
	assert_int_equal(back.memory.further[1].term, 0);
	assert_true(back.forgetful);
	assert_true(back.copied);
	assert_int_equal(back.epoch, 5);
	assert_int_equal(back.purpose, PEER_PURPOSE_SNAPSHOT);
	assert_int_equal(back.status, LOCKD_WRONG_CLUSTER);
	assert_int_equal(back.snapshot_offset, 77);
	assert_memory_equal(&back.snapshot, &own.snapshot, sizeof own.snapshot);
	assert_string_equal(back.text, "no?way");
	assert_string_equal(back.peer_address, "a:1");
	assert_string_equal(back.client_address, "");
	assert_int_equal(back.leader, 3);
	assert_string_equal(back.leader_address, "c:3");
}

static void test_hello__carries_the_past_of_a_blank_node(void **state) {
	uint8_t body[HELLO_BYTES_MAX];
	struct hello back;

	(void)state;
	own.past_incarnation.bytes[3] = 5;
	own.n_replaces = LIMIT_PAST_STORES_MAX;
	for (size_t i = 0; i < own.n_replaces; i++)
		own.replaces[i].bytes[15] = (uint8_t)(i + 1);
	back = there_and_back(&own);
	assert_int_equal(back.n_replaces, 0); /* a member has none that concerns others, and does not send it either */
	assert_in_range(hello_pack(&own, body), 1, 100);
	assert_false(hello_waits_for_its_cluster(&back));
	own.blank = true;
	back = there_and_back(&own);
	assert_int_equal(back.n_replaces, LIMIT_PAST_STORES_MAX);
	assert_memory_equal(back.replaces, own.replaces, sizeof own.replaces);
	assert_memory_equal(&back.past_incarnation, &own.past_incarnation, sizeof own.past_incarnation);
	assert_true(hello_waits_for_its_cluster(&back));
	own.past_incarnation.bytes[3] = 0;
	assert_false(hello_waits_for_its_cluster(&own));
	back = there_and_back(&own);
	assert_false(hello_waits_for_its_cluster(&back));
	assert_int_equal(back.n_replaces, LIMIT_PAST_STORES_MAX);
}

/* Every field as long as it can be. */
static void test_hello__has_room_for_everything(void **state) {
	struct hello back;

	(void)state;
	memset(&own, 0xff, sizeof own);
	own.protocol_min = own.protocol_max = UINT32_MAX;
	own.blank = own.forgetful = own.copied = own.supersedes = own.revocations = own.unheard = own.join_only = true;
	own.n_replaces = LIMIT_PAST_STORES_MAX;
	own.memory.n_further = LIMIT_GROUPS_MAX - 1;
	memset(own.text, 'x', sizeof own.text);
	own.text[sizeof own.text - 1] = '\0';
	own.purpose = PEER_PURPOSE_CLIENT;
	memset(&own.visitor, 'x', sizeof own.visitor);
	own.visitor.plain = true;
	own.visitor.principal[sizeof own.visitor.principal - 1] = own.visitor.address[sizeof own.visitor.address - 1] = '\0';
	for (char *address = own.peer_address;;
	     address = address == own.peer_address ? own.client_address : own.leader_address) {
		memset(address, 'a', ADDRESS_BYTES_MAX);
		memcpy(address + ADDRESS_BYTES_MAX - 7, ":65535", 7);
		if (address == own.leader_address)
			break;
	}
	memcpy(own.superseded_at, own.leader_address, sizeof own.superseded_at);
	own.successor.bytes[15] = 9;
	own.successor_round = UINT32_MAX;
	own.undone.n = SUCCESSORS_MAX;
	own.undone.all[SUCCESSORS_MAX - 1].cluster.bytes[15] = 7;
	own.undone.all[SUCCESSORS_MAX - 1].round = 3;
	memset(own.resolved_address.number, 'a', sizeof own.resolved_address.number);
	own.resolved_address.number[sizeof own.resolved_address.number - 1] = '\0';
	for (own.n_relayed = 0; own.n_relayed < LIMIT_NODES_MAX; own.n_relayed++)
		own.relayed[own.n_relayed].address = own.resolved_address;
	back = there_and_back(&own);
	assert_string_equal(back.leader_address, own.leader_address);
	assert_string_equal(back.superseded_at, own.superseded_at);
	assert_memory_equal(&back.successor, &own.successor, sizeof own.successor);
	assert_int_equal(back.successor_round, UINT32_MAX);
	assert_int_equal(back.undone.n, SUCCESSORS_MAX);
	assert_int_equal(back.undone.all[SUCCESSORS_MAX - 1].cluster.bytes[15], 7);
	assert_int_equal(back.undone.all[SUCCESSORS_MAX - 1].round, 3);
	assert_true(back.supersedes);
	assert_string_equal(back.text, own.text);
	assert_int_equal(back.n_replaces, LIMIT_PAST_STORES_MAX);
}

static void test_hello__forgets_addresses_that_nobody_can_dial(void **state) {
	static const char *const useless[] = {"a", "a:0", "0.0.0.0:7601", "a b:1", "a\nb:1"};

	(void)state;
	for (size_t i = 0; i < sizeof useless / sizeof *useless; i++) {
		snprintf(own.peer_address, sizeof own.peer_address, "%s", useless[i]);
		assert_string_equal(there_and_back(&own).peer_address, "");
	}
	memset(own.peer_address, 'a', sizeof own.peer_address);
	memcpy(own.peer_address + sizeof own.peer_address - 3, ":1", 3);
	assert_string_equal(there_and_back(&own).peer_address, own.peer_address);
}

static void test_hello__rejects_what_is_malformed(void **state) {
	uint8_t body[HELLO_BYTES_MAX];
	struct hello back;
	struct arena arena;
	size_t n;

	(void)state;
	arena_init(&arena);
	assert_true(hello_unpack((const uint8_t *)"\xff\xff", 2, &arena, &back) < 0);
	assert_true(hello_unpack(NULL, 0, &arena, &back) < 0); /* no store */
	own.node = 0;
	n = hello_pack(&own, body);
	assert_true(hello_unpack(body, n, &arena, &back) < 0);
	own.node = 1;
	n = hello_pack(&own, body);
	memcpy(body + n, "\xba\x01\x02hi", 5); /* replaces a store of two bytes */
	assert_true(hello_unpack(body, n + 5, &arena, &back) < 0);
	memcpy(body + n, "\xc2\x01\x02hi", 5); /* a past cluster of two bytes */
	assert_true(hello_unpack(body, n + 5, &arena, &back) < 0);
	memcpy(body + n, "\xd2\x01\x02\x01\x01", 5); /* a group without its last entry */
	assert_true(hello_unpack(body, n + 5, &arena, &back) < 0);
	own.blank = true;
	own.n_replaces = LIMIT_PAST_STORES_MAX;
	n = hello_pack(&own, body);
	memcpy(body + n, "\xba\x01\x10one store too many", 19);
	assert_true(hello_unpack(body, n + 19, &arena, &back) < 0);
	assert_int_equal(hello_unpack(body, n, &arena, &back), 0);
	arena_deinit(&arena);
}

/* Only of a connection that carries a client, and never with a name that nobody can have. */
static void test_hello__says_whom_it_passes_on(void **state) {
	uint8_t body[HELLO_BYTES_MAX];
	struct arena arena;
	struct hello back;

	(void)state;
	arena_init(&arena);
	own.visitor = (struct hello_visitor){.principal = "user:ann", .address = "192.0.2.9:9", .plain = true};
	assert_int_equal(hello_unpack(body, hello_pack(&own, body), &arena, &back), 0);
	assert_string_equal(back.visitor.principal, "");
	own.purpose = PEER_PURPOSE_CLIENT;
	assert_int_equal(hello_unpack(body, hello_pack(&own, body), &arena, &back), 0);
	assert_string_equal(back.visitor.principal, "user:ann");
	assert_string_equal(back.visitor.address, "192.0.2.9:9");
	assert_true(back.visitor.plain);
	snprintf(own.visitor.principal, sizeof own.visitor.principal, "user:\n");
	assert_true(hello_unpack(body, hello_pack(&own, body), &arena, &back) < 0);
	arena_deinit(&arena);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_hello__refuses_another_protocol, set_up),
		cmocka_unit_test_setup(test_hello__accepts_the_previous_and_the_next_release, set_up),
		cmocka_unit_test_setup(test_hello__refuses_a_release_that_is_too_old, set_up),
		cmocka_unit_test_setup(test_hello__refuses_its_own_number, set_up),
		cmocka_unit_test_setup(test_hello__refuses_a_call_for_somebody_else, set_up),
		cmocka_unit_test_setup(test_hello__refuses_an_unknown_node_while_nobody_is_founded, set_up),
		cmocka_unit_test_setup(test_hello__tells_the_node_of_blank_ones_that_could_be_added, set_up),
		cmocka_unit_test_setup(test_hello__refuses_a_removed_node_in_the_words_of_who_knows, set_up),
		cmocka_unit_test_setup(test_hello__does_not_refuse_who_may_lead, set_up),
		cmocka_unit_test_setup(test_hello__refuses_another_incarnation, set_up),
		cmocka_unit_test_setup(test_hello__refuses_a_member_with_another_data_folder, set_up),
		cmocka_unit_test_setup(test_hello__hears_a_member_with_another_data_folder_while_nobody_else_leads,
				       set_up),
		cmocka_unit_test_setup(test_hello__a_member_that_lost_its_data_folder_is_a_candidate, set_up),
		cmocka_unit_test_setup(test_hello__lets_in_whoever_may_lead_a_node_without_a_vote, set_up),
		cmocka_unit_test_setup(test_hello__welcomes_members_and_listed_blanks, set_up),
		cmocka_unit_test_setup(test_hello__comes_back_as_it_was_packed, set_up),
		cmocka_unit_test_setup(test_hello__tells_a_damaged_member_that_it_is_being_replaced, set_up),
		cmocka_unit_test_setup(test_hello__keeps_a_damaged_node_apart_from_other_clusters, set_up),
		cmocka_unit_test_setup(test_hello__lets_a_damaged_node_talk_to_its_own_cluster, set_up),
		cmocka_unit_test_setup(test_hello__carries_the_past_of_a_blank_node, set_up),
		cmocka_unit_test_setup(test_hello__has_room_for_everything, set_up),
		cmocka_unit_test_setup(test_hello__says_whom_it_passes_on, set_up),
		cmocka_unit_test_setup(test_hello__forgets_addresses_that_nobody_can_dial, set_up),
		cmocka_unit_test_setup(test_hello__rejects_what_is_malformed, set_up),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
