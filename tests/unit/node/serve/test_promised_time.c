/* SPDX-License-Identifier: Apache-2.0 */
/* A session or a lease by name lasts as long as each reply promises (P4), across revocations, slot moves and leader
 * changes. */
#include "tests/unit/node/harness/two_group_cluster.h"

#include "api/slot.h"
#include "lockd/state/shard/move.h"

#include <string.h>

enum { TTL_MS = 10000, CONNECTION = 100000, CONNECTIONS = 4 };

static struct test_session holder;
static const char *revoked, *kept; /* the holder's locks, in one slot */

static void begin(void) {
	two_groups_begin();
	revoked = name_in(1, 0);
	kept = name_in(1, 1);
	assert_int_equal(open_session(1, TTL_MS, 0, &holder), LOCKD_OK);
	assert_int_equal(acquire(&holder, revoked, NULL, (Command__Take){0}), LOCKD_OK);
	assert_int_equal(acquire(&holder, kept, NULL, (Command__Take){0}), LOCKD_OK);
}

static void revoke(void) {
	assert_int_equal(admin_operation(1, COMMAND__ORDER__KIND__SEIZE, revoked, 0), LOCKD_OK);
}

static uint32_t connect_to_leader(uint32_t group) {
	uint32_t leader = leader_of(group);

	for (node_connection i = 0; i < CONNECTIONS; i++)
		cluster_hello(&cluster, leader, CONNECTION + i);
	return leader;
}

/* The requests that a test posts before cluster_settle() share a log entry. */
static void post(uint32_t group, node_connection connection, Client__Request request) {
	request.base.descriptor = &client__request__descriptor;
	request.group = group;
	cluster_request(&cluster, leader_of(group), connection, 1, &request);
}

static void post_lookup(node_connection connection) {
	Command__Guest guest = COMMAND__GUEST__INIT;
	Client__Open open = CLIENT__OPEN__INIT;

	guest.slot = slot_of_name(kept, strlen(kept));
	open.guest = &guest;
	open.ttl_ms = TTL_MS;
	open.nonce = (ProtobufCBinaryData){sizeof holder.nonce, holder.nonce};
	post(2, connection,
	     (Client__Request){.stay = state_get_place(state_of(2), guest.slot)->stay,
			       .body_case = CLIENT__REQUEST__BODY_OPEN,
			       .open = &open});
}

static void post_operation(node_connection connection, Command__Order__Kind kind) {
	Command__Order order = COMMAND__ORDER__INIT;

	order.kind = kind;
	order.name = cluster_bytes(revoked);
	order.token = lock_of(revoked).token;
	post(2, connection,
	     (Client__Request){.stay = state_get_place(state_of(2), slot_of_name(revoked, strlen(revoked)))->stay,
			       .body_case = CLIENT__REQUEST__BODY_ORDER,
			       .order = &order});
}

/* Returns 0 if the lookup has no reply or has failed. */
static uint32_t take_promised_ms(node_connection connection) {
	Client__Reply *found = cluster_take_reply(&cluster, connection, 1);
	uint32_t ms = found && found->status == LOCKD_OK ? found->ttl_ms : 0;

	client__reply__free_unpacked(found, NULL);
	return ms;
}

/* The leader stops after it has replied, or with `early` after it has committed only the posted requests. */
static void stop_leader(uint32_t leader, bool early) {
	struct cluster_node *node = cluster_node(&cluster, leader);

	node->hold_saves = early;
	cluster_settle(&cluster);
	node->hold_saves = false;
	node->cut = true;
	cluster_settle(&cluster);
	cluster_stop(&cluster, leader);
}

static uint64_t ms_until_free(raft_usec since) {
	while (lock_of(kept).holder && cluster.now - since < (raft_usec)3 * TTL_MS * CLUSTER_MS)
		cluster_advance(&cluster, 10 * CLUSTER_MS);
	return (cluster.now - since) / CLUSTER_MS;
}

/* The other session has a mark, so the reply waits for a RENEWED. The release in the same entry ends the revocation. */
static void test_promised_time__a_refused_keep_alive_stays_refused(void **unused) {
	Client__KeepAlive both = CLIENT__KEEP_ALIVE__INIT;
	struct test_session other;
	Client__Reply *statuses;
	uint32_t leader;

	(void)unused;
	begin();
	assert_int_equal(open_session(1, TTL_MS, 0, &other), LOCKD_OK);
	revoke();
	cluster_advance(&cluster, 7 * SECOND);
	leader = connect_to_leader(1);
	both.epoch = cluster.epoch;
	both.group = 1;
	both.n_sessions = 2;
	both.sessions = (uint64_t[]){holder.id, other.id - holder.id};
	post(1, CONNECTION, (Client__Request){.body_case = CLIENT__REQUEST__BODY_KEEP_ALIVE, .keep_alive = &both});
	cluster_send_release(&cluster, leader, CONNECTION, 2, holder.id, 3, revoked, lock_of(revoked).token);
	cluster_settle(&cluster);

	assert_int_equal(cluster_take_status(&cluster, CONNECTION, 2), LOCKD_OK);
	statuses = cluster_take_reply(&cluster, CONNECTION, 1);
	assert_non_null(statuses);
	assert_int_equal(statuses->keep_alives[0], LOCKD_RECALLED);
	assert_int_equal(statuses->keep_alives[1], LOCKD_OK);
	client__reply__free_unpacked(statuses, NULL);
	two_groups_end();
}

static void test_promised_time__a_lookup_before_the_end_of_a_revocation_renews_nothing(void **unused) {
	uint32_t promised_ms;
	raft_usec sent;

	(void)unused;
	begin();
	revoke();
	cluster_advance(&cluster, 6 * SECOND);
	move(kept);
	(void)connect_to_leader(2);
	sent = cluster.now;
	post_lookup(CONNECTION);
	post_operation(CONNECTION + 1, COMMAND__ORDER__KIND__BREAK);
	cluster_settle(&cluster);

	promised_ms = take_promised_ms(CONNECTION);
	assert_in_range(promised_ms, 1, ms_until_free(sent));
	two_groups_end();
}

/* The first lookup renews the session, and the second one sees that, but the RENEWED is not in the log yet. */
static void look_up_twice(bool early) {
	uint32_t leader, promised_ms;
	raft_usec sent;

	begin();
	cluster_advance(&cluster, (raft_usec)(TTL_MS * 3 / 4 + 50) * CLUSTER_MS);
	move(kept);
	leader = connect_to_leader(2);
	sent = cluster.now;
	post_lookup(CONNECTION);
	post_operation(CONNECTION + 1, COMMAND__ORDER__KIND__SEIZE);
	post_lookup(CONNECTION + 2);
	stop_leader(leader, early);

	promised_ms = take_promised_ms(CONNECTION + 2);
	assert_in_range(promised_ms, !early, ms_until_free(sent));
	two_groups_end();
}

static void hold_follower_saves(uint32_t leader, bool hold) {
	for (uint32_t node = 1; node <= 3; node++)
		cluster_node(&cluster, node)->hold_saves = hold && node != leader;
}

static void complete_oldest_save(uint32_t node, uint32_t group) {
	const struct node_save *save = &cluster_node(&cluster, node)->saves[0].save;
	struct node_event saved = {.kind = NODE_SAVED, .group = group, .seq = save->seq};

	assert_int_equal(save->group, group);
	cluster_write_save(&cluster, node);
	cluster_post(&cluster, node, &saved);
	cluster_settle(&cluster);
}

/* With distant followers, several entries are in flight: the lookup, then a Tick that spares it another one. The RENEWED
 * of a keep-alive follows both. */
static void look_up_during_a_keep_alive(bool early) {
	Client__KeepAlive renewal = CLIENT__KEEP_ALIVE__INIT;
	struct test_session other;
	uint32_t leader, promised_ms;
	uint64_t session;
	raft_usec sent;

	begin();
	move(kept);
	leader = connect_to_leader(2);
	post_lookup(CONNECTION);
	assert_int_equal(open_session(2, 10 * TTL_MS, 0, &other), LOCKD_OK);
	for (raft_usec until = cluster.now + TTL_MS * CLUSTER_MS * 4 / 5; cluster.now < until;)
		cluster_delay_heartbeats(&cluster, leader, 1, 20 * CLUSTER_MS);
	session = lock_of(kept).holder;
	sent = cluster.now;

	/* This grant's timer causes the Tick. */
	hold_follower_saves(leader, true);
	assert_int_equal(acquire(&other, name_in(2, 0), NULL, (Command__Take){.hold_ms = TTL_MS}), -1);
	post_operation(CONNECTION + 1, COMMAND__ORDER__KIND__SEIZE);
	post_lookup(CONNECTION + 2);
	cluster_settle(&cluster);
	cluster_node(&cluster, leader)->hold_saves = true;
	complete_oldest_save(leader % 3 + 1, 2);

	renewal.epoch = cluster.epoch;
	renewal.group = 2;
	renewal.n_sessions = 1;
	renewal.sessions = &session;
	post(2, CONNECTION + 3,
	     (Client__Request){.body_case = CLIENT__REQUEST__BODY_KEEP_ALIVE, .keep_alive = &renewal});
	cluster_settle(&cluster);
	hold_follower_saves(leader, false);
	stop_leader(leader, early);

	assert_int_equal(cluster_take_status(&cluster, CONNECTION + 1, 1), LOCKD_OK);
	promised_ms = take_promised_ms(CONNECTION + 2);
	assert_in_range(promised_ms, early ? 0 : TTL_MS / 2, ms_until_free(sent));
	two_groups_end();
}

static void test_promised_time__a_lookup_relies_on_no_uncommitted_renewal(void **unused) {
	(void)unused;
	for (int early = 0; early <= 1; early++) {
		look_up_twice(early);
		look_up_during_a_keep_alive(early);
	}
}

/* After a reboot, a node's group clock lags behind those of the others by the time since the last Tick. */
static void test_promised_time__a_lookup_relies_on_no_lagging_group_clock(void **unused) {
	Client__TransferLeader transfer = CLIENT__TRANSFER_LEADER__INIT;

	(void)unused;
	for (int early = 0; early <= 1; early++) {
		uint32_t promised_ms;
		raft_usec sent;

		begin();
		revoke();
		move(kept);
		transfer.node = 1 + 2 + 3 - leader_of(1) - leader_of(2);
		cluster_advance(&cluster, 4200 * CLUSTER_MS);
		cluster_restart(&cluster, transfer.node);
		cluster_advance(&cluster, 300 * CLUSTER_MS);
		(void)connect_to_leader(2);
		post(2, CONNECTION + 1,
		     (Client__Request){.body_case = CLIENT__REQUEST__BODY_TRANSFER_LEADER,
				       .transfer_leader = &transfer});
		cluster_settle(&cluster);
		assert_int_equal(connect_to_leader(2), transfer.node);
		sent = cluster.now;
		post_lookup(CONNECTION);
		stop_leader(transfer.node, early);

		promised_ms = take_promised_ms(CONNECTION);
		assert_in_range(promised_ms, !early, ms_until_free(sent));
		two_groups_end();
	}
}

/* While the first lookup waits for its Tick, the revocation ends and a second one restarts the leader's timer. The
 * RENEWED for that is lost. */
static void test_promised_time__a_waiting_lookup_gains_no_time(void **unused) {
	struct cluster_node *leader;
	uint32_t promised_ms;
	raft_usec sent;

	(void)unused;
	begin();
	revoke();
	cluster_advance(&cluster, 8 * SECOND);
	move(kept);
	leader = cluster_node(&cluster, connect_to_leader(2));
	sent = cluster.now;
	leader->hold_saves = true;
	post_lookup(CONNECTION);
	cluster_settle(&cluster);
	leader->hold_saves = false;
	(void)cluster_step(&cluster);
	leader->hold_saves = true;
	post_operation(CONNECTION + 1, COMMAND__ORDER__KIND__BREAK);
	post_lookup(CONNECTION + 2);
	stop_leader(leader->id, true);

	promised_ms = take_promised_ms(CONNECTION);
	assert_in_range(promised_ms, 1, ms_until_free(sent));
	two_groups_end();
}

/* Stops the leader and waits for the lock, which was promised for a whole TTL at `renewed`. */
static void expect_ttl_under_next_leader(raft_usec renewed) {
	stop_leader(leader_of(group_of(kept)), false);
	assert_in_range(ms_until_free(renewed), TTL_MS, 2 * TTL_MS);
}

static void test_promised_time__a_revoked_session_is_not_renewed(void **unused) {
	raft_usec opened;

	(void)unused;
	begin();
	opened = cluster.now;
	revoke();
	cluster_advance(&cluster, 6 * SECOND);
	assert_int_equal(renew_session(&holder), LOCKD_RECALLED);
	assert_in_range(ms_until_free(opened), TTL_MS, TTL_MS + 10);
	two_groups_end();
}

/* The Tick follows the revocation in the log, but its clock was read before the last successful keep-alive. */
static void test_promised_time__a_revocation_does_not_count_from_a_tick_in_flight(void **unused) {
	struct test_session other;
	raft_usec renewed;
	uint32_t leader;

	(void)unused;
	begin();
	/* With a running timer, the next Tick is due one second after the last one if the log has grown. */
	assert_int_equal(open_session(1, 10 * TTL_MS, 0, &other), LOCKD_OK);
	assert_int_equal(admin_operation(1, COMMAND__ORDER__KIND__EVICT, "", other.id), LOCKD_OK);
	assert_int_equal(open_session(1, 10 * TTL_MS, 0, &other), LOCKD_OK);
	cluster_advance(&cluster, 990 * CLUSTER_MS);

	leader = leader_of(1);
	hold_follower_saves(leader, true);
	assert_int_equal(admin_operation(1, COMMAND__ORDER__KIND__SEIZE, revoked, 0), -1);
	cluster_advance(&cluster, 200 * CLUSTER_MS);
	renewed = cluster.now;
	assert_int_equal(renew_session(&holder), LOCKD_OK);
	hold_follower_saves(leader, false);
	cluster_advance(&cluster, 3 * SECOND); /* a further Tick brings the followers' group clocks up to date */
	expect_ttl_under_next_leader(renewed);
	two_groups_end();
}

static void test_promised_time__an_ended_revocation_does_not_limit_a_later_renewal(void **unused) {
	(void)unused;
	begin();
	revoke();
	assert_int_equal(admin_operation(1, COMMAND__ORDER__KIND__BREAK, revoked, 0), LOCKD_OK);
	cluster_advance(&cluster, 6 * SECOND);
	assert_int_equal(renew_session(&holder), LOCKD_OK);
	expect_ttl_under_next_leader(cluster.now);
	two_groups_end();
}

/* Completes saves only while group 1 has no leader, so the new leader cannot commit its no-op. */
static uint32_t elect_without_commit(void) {
	for (int ms = 0; cluster_leader(&cluster) == 0; ms++) {
		assert_in_range(ms, 0, TTL_MS);
		hold_follower_saves(0, false);
		(void)cluster_step(&cluster);
		hold_follower_saves(0, true);
		cluster_advance(&cluster, CLUSTER_MS);
	}
	return cluster_leader(&cluster);
}

/* The next leader has a LATE in its log, and can prove its leadership before it can apply that entry. */
static void test_promised_time__a_new_leader_applies_its_log_before_it_renews(void **unused) {
	raft_usec renewed;
	uint32_t leader;

	(void)unused;
	begin();
	leader = leader_of(1);
	cluster_advance(&cluster, (raft_usec)(TTL_MS / 4 - 10) * CLUSTER_MS);
	hold_follower_saves(leader, true);
	cluster_advance(&cluster, 20 * CLUSTER_MS);
	cluster_stop(&cluster, leader);
	leader = elect_without_commit();
	renewed = cluster.now;
	cluster_hello(&cluster, leader, CONNECTION);
	cluster_send_keep_alive(&cluster, leader, CONNECTION, 1, holder.id);
	cluster_settle(&cluster);
	hold_follower_saves(leader, false);
	cluster_settle(&cluster);

	assert_int_equal(cluster_take_status(&cluster, CONNECTION, 1), LOCKD_OK);
	assert_in_range(ms_until_free(renewed), TTL_MS, 2 * TTL_MS);
	two_groups_end();
}

/* Asserts that the reply promises a whole TTL. */
static void send_lease(Command__Lease lease, bool is_keep_alive) {
	Client__Request request = {.body_case = CLIENT__REQUEST__BODY_LEASE, .lease = &lease};

	lease.base.descriptor = &command__lease__descriptor;
	lease.name = cluster_bytes(kept);
	request.lease_keep_alive = is_keep_alive;
	request.stay = state_get_place(state_of(group_of(kept)), slot_of_name(kept, strlen(kept)))->stay;
	assert_int_equal(send_request(group_of(kept), &request), LOCKD_OK);
	assert_int_equal(reply->ttl_ms, TTL_MS);
}

static void begin_named_lease(void) {
	two_groups_begin();
	kept = name_in(1, 0);
	send_lease((Command__Lease){.action = COMMAND__LEASE__ACTION__ACQUIRE,
				    .nonce = cluster_bytes("0123456789abcdef"),
				    .ttl_ms = TTL_MS},
		   false);
}

static void keep_named_lease_alive(void) {
	send_lease((Command__Lease){.action = COMMAND__LEASE__ACTION__RENEW, .token = lock_of(kept).token}, true);
}

static void test_promised_time__the_keep_alive_of_a_named_lease_clears_its_marks(void **unused) {
	(void)unused;
	begin_named_lease();
	cluster_advance(&cluster, 8 * SECOND);
	keep_named_lease_alive();
	expect_ttl_under_next_leader(cluster.now);
	two_groups_end();
}

/* Less than a quarter of the TTL passes, so the lease has no mark. */
static void test_promised_time__the_keep_alive_of_a_named_lease_stops_its_import_timer(void **unused) {
	(void)unused;
	begin_named_lease();
	move(kept);
	cluster_advance(&cluster, 2 * SECOND);
	keep_named_lease_alive();
	expect_ttl_under_next_leader(cluster.now);
	two_groups_end();
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_promised_time__a_refused_keep_alive_stays_refused),
		cmocka_unit_test(test_promised_time__a_lookup_before_the_end_of_a_revocation_renews_nothing),
		cmocka_unit_test(test_promised_time__a_lookup_relies_on_no_uncommitted_renewal),
		cmocka_unit_test(test_promised_time__a_lookup_relies_on_no_lagging_group_clock),
		cmocka_unit_test(test_promised_time__a_waiting_lookup_gains_no_time),
		cmocka_unit_test(test_promised_time__a_revoked_session_is_not_renewed),
		cmocka_unit_test(test_promised_time__a_revocation_does_not_count_from_a_tick_in_flight),
		cmocka_unit_test(test_promised_time__an_ended_revocation_does_not_limit_a_later_renewal),
		cmocka_unit_test(test_promised_time__a_new_leader_applies_its_log_before_it_renews),
		cmocka_unit_test(test_promised_time__the_keep_alive_of_a_named_lease_clears_its_marks),
		cmocka_unit_test(test_promised_time__the_keep_alive_of_a_named_lease_stops_its_import_timer),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
