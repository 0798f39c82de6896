/* SPDX-License-Identifier: Apache-2.0 */
/* Successive fencing tokens differ as doubles, although each group raises its state machine version by itself. */
#include "tests/unit/node/harness/two_group_cluster.h"

#include "api/peer.pb-c.h"
#include "api/slot.h"
#include "lockd/node/log/upgrade.h"
#include "lockd/state/locks/token_floor.h"

#include <stdlib.h>
#include <string.h>

static uint64_t grant_and_release(const char *name) {
	struct test_session session;
	uint64_t token;

	assert_int_equal(open_session(group_of(name), 60000, 0, &session), LOCKD_OK);
	assert_int_equal(acquire(&session, name, NULL, (Command__Take){0}), LOCKD_OK);
	token = lock_of(name).token;
	assert_int_equal(release(&session, session.sequence, 0), LOCKD_OK);
	return token;
}

static void arrange(Client__Arrange body) {
	body.base.descriptor = &client__arrange__descriptor;
	assert_int_equal(
		send_request(1, &(Client__Request){.body_case = CLIENT__REQUEST__BODY_ARRANGE, .arrange = &body}),
		LOCKD_OK);
}

static void test_tokens__of_a_new_cluster_do_not_wait_for_a_silent_founder(void **unused) {
	(void)unused;
	cluster_init(&cluster, 3);
	cluster.groups = 2;
	cluster.token_floor = token_floor_at(cluster.epoch, (int64_t)cluster.epoch * TOKEN_EPOCH_US);
	cluster_node(&cluster, 3)->cut = true;
	cluster_found(&cluster);
	cluster_advance(&cluster, 3 * SECOND);
	for (uint32_t group = 1; group <= 2; group++)
		assert_int_equal(grant_and_release(name_in(group, 0)), cluster.token_floor + TOKEN_STEP);
	two_groups_end();
}

static bool is_lost(uint32_t to, const struct cluster_event *queued) {
	if (queued->event.kind != NODE_PEER_FRAME || queued->event.type != FRAME_PEER_MESSAGE ||
	    (to != 3 && queued->event.peer != 3))
		return false;

	Peer__Message *message = peer__message__unpack(NULL, queued->event.body_bytes, queued->body);
	bool lost = message->group == 2;

	peer__message__free_unpacked(message, NULL);
	return lost;
}

static void drop_lost_messages(struct cluster_node *node) {
	size_t n = 0;

	for (size_t i = 0; i < node->n_inbox; i++) {
		if (is_lost(node->id, &node->inbox[i]))
			free(node->inbox[i].body);
		else
			node->inbox[n++] = node->inbox[i];
	}
	node->n_inbox = n;
}

/* The two sides take turns, so that neither receives a message before it has been filtered. */
static void advance_without_node_3_in_group_2(raft_usec duration) {
	const raft_usec end = cluster.now + duration;

	for (bool alone = true; cluster.now < end || !alone; alone = !alone) {
		cluster.now += 5 * CLUSTER_MS;
		for (uint32_t node = 1; node <= 3; node++) {
			drop_lost_messages(cluster_node(&cluster, node));
			cluster_node(&cluster, node)->paused = (node == 3) != alone;
		}
		cluster_settle(&cluster);
	}
}

static void test_tokens__slot_does_not_move_to_an_earlier_version(void **unused) {
	const char *name = name_in(1, 0);
	uint32_t slot = slot_of_name(name, strlen(name));

	(void)unused;
	two_groups_begin_at(UPGRADE_VERSION_MIN);
	for (uint32_t node = 1; node <= 3; node++)
		cluster_restart(&cluster, node);
	advance_without_node_3_in_group_2(5 * SECOND);
	cluster_stop(&cluster, 3);
	cluster_advance(&cluster, 3 * SECOND);
	assert_int_equal(state_get_version(state_of(1)).current, STATE_MACHINE_VERSION_MAX);
	assert_int_equal(state_get_version(state_of(2)).current, UPGRADE_VERSION_MIN);

	uint64_t token = grant_and_release(name);

	arrange((Client__Arrange){.group = 2, .slots = &slot, .n_slots = 1});
	cluster_advance(&cluster, 2 * SECOND);
	assert_int_equal(grant_and_release(name), token + TOKEN_STEP);

	cluster_node(&cluster, 3)->paused = false;
	cluster_restart(&cluster, 3);
	cluster_advance(&cluster, 3 * SECOND);
	assert_int_equal(group_of(name), 2);
	assert_int_equal(state_get_version(state_of(2)).current, STATE_MACHINE_VERSION_MAX);
	two_groups_end();
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_tokens__of_a_new_cluster_do_not_wait_for_a_silent_founder),
		cmocka_unit_test(test_tokens__slot_does_not_move_to_an_earlier_version),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
