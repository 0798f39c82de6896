/* SPDX-License-Identifier: Apache-2.0 */
/* The leader's timers for leases by name, and the commands that they cost. */
#include "tests/unit/node/harness/cluster.h"

#include "api/command.pb-c.h"
#include "lockd/node/base/recent_nonces.h"
#include "lockd/node/write/pending.h"

enum {
	CONNECTION = 5,
	TTL_MS = 4000,
	LONG_TTL_MS = 60000,
	CLAIM_MS = LIMIT_LEASE_CLAIM_MS,
	QUEUE_DELAY_MS = PENDING_PATIENCE_US / CLUSTER_MS,
	RETRY = LOCKD_MOVED,
};

struct result {
	int status; /* -1: no reply yet */
	uint32_t ttl_ms;
	uint64_t token, ttl_version;
};

static struct cluster cluster;
static uint32_t leader;
static uint64_t last_id;

static void advance_ms(raft_usec ms) {
	cluster_advance(&cluster, ms * CLUSTER_MS);
}

static struct node *leader_node(void) {
	return cluster_node(&cluster, leader)->node;
}

static uint32_t lock_group(void) {
	return cluster_group_of(leader_node(), "lock");
}

static void start_groups(size_t nodes, uint32_t groups) {
	cluster_init(&cluster, nodes);
	cluster.groups = groups;
	cluster_found(&cluster);
	advance_ms(1000);
	leader = cluster_leader(&cluster);
	assert_int_equal(state_get_version(node_state(leader_node(), 1)).current, STATE_MACHINE_VERSION_MAX);
	cluster_hello(&cluster, leader, CONNECTION);
}

static void start(size_t nodes) {
	start_groups(nodes, 1);
}

static int halt(void **unused) {
	(void)unused;
	cluster_deinit(&cluster);
	return 0;
}

static bool is_held(void) {
	struct state_lock lock;

	return state_get_lock(node_state(leader_node(), lock_group()), "lock", 4, &lock) && lock.holder;
}

static void assert_held_for_ms(raft_usec ms) {
	advance_ms(ms - 1);
	assert_true(is_held());
	advance_ms(2);
	assert_false(is_held());
}

/* Returns the ID of the request. */
static uint64_t send_request(Client__Request *request, Command__Lease *lease) {
	lease->name = cluster_bytes("lock");
	request->body_case = CLIENT__REQUEST__BODY_LEASE;
	request->lease = lease;
	request->group = lock_group();
	cluster_request(&cluster, leader, CONNECTION, ++last_id, request);
	cluster_settle(&cluster);
	return last_id;
}

static uint64_t send_lease(Command__Lease *lease, uint64_t call) {
	Client__Request request = CLIENT__REQUEST__INIT;

	request.call = call;
	return send_request(&request, lease);
}

static struct result take(uint64_t id) {
	Client__Reply *reply = cluster_take_reply(&cluster, CONNECTION, id);
	struct result result = {.status = -1};

	if (!reply)
		return result;
	result = (struct result){(int)reply->status, reply->ttl_ms, reply->n_held > 0 ? reply->held[0]->token : 0,
				 reply->ttl_version};
	client__reply__free_unpacked(reply, NULL);
	return result;
}

/* Each caller has one nonce, and makes one call. */
static uint64_t send_as(uint8_t caller, Command__Lease__Action action, uint32_t ttl_ms) {
	Command__Lease lease = COMMAND__LEASE__INIT;
	uint8_t nonce[LIMIT_NONCE_BYTES] = {caller};

	lease.action = action;
	lease.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	lease.ttl_ms = ttl_ms;
	lease.wait = true;
	return send_lease(&lease, caller);
}

static struct result acquire(uint8_t caller, uint32_t ttl_ms) {
	return take(send_as(caller, COMMAND__LEASE__ACTION__ACQUIRE, ttl_ms));
}

/* The leader holds back the commands of a waiter. */
static int send_as_waiter(uint8_t caller, Command__Lease__Action action, uint32_t ttl_ms) {
	uint64_t id = send_as(caller, action, ttl_ms);

	advance_ms(QUEUE_DELAY_MS);
	return take(id).status;
}

static void enqueue(uint8_t caller) {
	assert_int_equal(send_as_waiter(caller, COMMAND__LEASE__ACTION__ACQUIRE, TTL_MS), LOCKD_QUEUED);
}

static struct result acquire_long(uint8_t caller) {
	assert_int_equal(acquire(caller, LONG_TTL_MS).status, LOCKD_OK);
	return acquire(caller, LONG_TTL_MS);
}

static void abandon(uint8_t caller) {
	assert_int_equal(take(send_as(caller, COMMAND__LEASE__ACTION__ABANDON, 0)).status, LOCKD_OK);
}

static void withdraw(uint8_t caller) {
	assert_int_equal(take(send_as(caller, COMMAND__LEASE__ACTION__RELEASE, 0)).status, LOCKD_OK);
}

static void block_renewal(uint64_t token) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Command__Order order = COMMAND__ORDER__INIT;

	order.kind = COMMAND__ORDER__KIND__SEIZE;
	order.name = cluster_bytes("lock");
	order.token = token;
	request.body_case = CLIENT__REQUEST__BODY_ORDER;
	request.order = &order;
	cluster_request(&cluster, leader, CONNECTION, ++last_id, &request);
	cluster_settle(&cluster);
	assert_int_equal(take(last_id).status, LOCKD_OK);
}

/* With a `ttl_version` of 0, this is a plain renewal. */
static uint64_t send_update(uint64_t token, uint64_t ttl_version, uint32_t ttl_ms) {
	Command__Lease lease = COMMAND__LEASE__INIT;

	lease.action = COMMAND__LEASE__ACTION__RENEW;
	lease.token = token;
	lease.ttl_version = ttl_version;
	lease.ttl_ms = ttl_ms;
	return send_lease(&lease, 0);
}

static raft_index applied(void) {
	return state_applied(node_state(leader_node(), 1));
}

/* Counts the applied commands of this kind after the index. BODY__NOT_SET counts all commands. */
static size_t count_commands(raft_index after, Command__Command__BodyCase kind) {
	size_t n = 0;

	for (raft_index index = after + 1; index <= applied(); index++) {
		struct node_entry entry;
		Command__Batch *batch;

		assert_true(node_get_entry(leader_node(), 1, index, &entry));
		batch = command__batch__unpack(NULL, entry.n, entry.data);
		assert_non_null(batch);
		for (size_t i = 0; i < batch->n_commands; i++)
			n += kind == COMMAND__COMMAND__BODY__NOT_SET || batch->commands[i]->body_case == kind;
		command__batch__free_unpacked(batch, NULL);
	}
	return n;
}

/* While the followers' disks are held, the leader stays in office but commits nothing. */
static void hold_commits(bool hold) {
	for (uint32_t node = 1; node <= cluster.n; node++)
		cluster_node(&cluster, node)->hold_saves = hold && node != leader;
	cluster_settle(&cluster);
}

/* Completes the saves that the followers have begun, and holds the next ones. */
static void commit_one_round(void) {
	for (uint32_t node = 1; node <= cluster.n; node++) {
		struct cluster_node *follower = cluster_node(&cluster, node);
		struct node_event saved = {.kind = NODE_SAVED, .group = CLUSTER_GROUP};

		if (node == leader || follower->n_saves == 0)
			continue;
		while (follower->n_saves > 0) {
			saved.seq = follower->saves[0].save.seq;
			cluster_write_save(&cluster, node);
		}
		cluster_post(&cluster, node, &saved);
	}
	cluster_settle(&cluster);
}

/* Returns when the new leader has taken over. */
static void replace_leader(void) {
	uint32_t old = leader;

	cluster_stop(&cluster, old);
	hold_commits(false);
	leader = cluster_await_leader(&cluster, old);
}

/* ---- The claim period ------------------------------------------------------------------------------------------- */

static void test_named_lease__unclaimed_grant_ends_after_the_claim_period(void **unused) {
	(void)unused;
	start(1);
	acquire(1, TTL_MS);
	enqueue(2);
	advance_ms(500);
	withdraw(1);
	assert_held_for_ms(CLAIM_MS);
}

static void test_named_lease__claim_period_does_not_outlast_the_waiter(void **unused) {
	(void)unused;
	start(1);
	acquire_long(1);
	enqueue(2);
	advance_ms(TTL_MS - 100);
	withdraw(1);
	assert_held_for_ms(100);
}

static void test_named_lease__abandoned_waiters_share_one_claim_period(void **unused) {
	(void)unused;
	start(1);
	acquire(1, TTL_MS);
	for (uint8_t caller = 2; caller <= 4; caller++) {
		enqueue(caller);
		assert_int_equal(send_as_waiter(caller, COMMAND__LEASE__ACTION__ABANDON, 0), LOCKD_OK);
	}
	advance_ms(500);
	withdraw(1);
	assert_held_for_ms(CLAIM_MS - QUEUE_DELAY_MS - 500);
}

static void test_named_lease__abandoned_grant_loses_its_long_ttl(void **unused) {
	(void)unused;
	start(1);
	assert_int_equal(acquire_long(1).ttl_ms, LONG_TTL_MS);
	abandon(1);
	assert_held_for_ms(CLAIM_MS);
}

static void test_named_lease__long_ttl_needs_a_request_after_the_grant(void **unused) {
	struct result first;

	(void)unused;
	start(1);
	first = acquire(1, LONG_TTL_MS);
	assert_int_equal(first.status, LOCKD_OK);
	assert_int_equal(first.ttl_ms, 0);
	assert_held_for_ms(CLAIM_MS);
	acquire_long(2);
	assert_held_for_ms(LONG_TTL_MS);
}

static void test_named_lease__grant_does_not_expire_while_its_claim_commits(void **unused) {
	uint64_t claim;

	(void)unused;
	start(3);
	acquire(1, LONG_TTL_MS);
	advance_ms(CLAIM_MS - 10);
	hold_commits(true);
	claim = send_as(1, COMMAND__LEASE__ACTION__ACQUIRE, LONG_TTL_MS);
	advance_ms(100);
	hold_commits(false);
	assert_int_equal(take(claim).ttl_ms, LONG_TTL_MS);
}

/* The claim is refused until group 1 has recorded its TTL, and the caller may leave without another request. */
static void test_named_lease__refused_claim_keeps_the_claim_period(void **unused) {
	struct result claim;

	(void)unused;
	start_groups(1, 2);
	assert_int_equal(lock_group(), 2);
	claim = acquire_long(1);
	assert_int_equal(claim.status, LOCKD_BUSY);
	assert_int_equal(claim.ttl_ms, LONG_TTL_MS);
	assert_held_for_ms(CLAIM_MS);
}

static void test_named_lease__claim_of_a_revoked_grant_keeps_the_claim_period(void **unused) {
	struct state_lock lock;

	(void)unused;
	start(1);
	assert_int_equal(acquire(1, LONG_TTL_MS).status, LOCKD_OK);
	assert_true(state_get_lock(node_state(leader_node(), 1), "lock", 4, &lock));
	block_renewal(lock.token);
	assert_int_equal(acquire(1, LONG_TTL_MS).status, LOCKD_RECALLED);
	assert_held_for_ms(CLAIM_MS);
}

/* ---- Renewals and marks ----------------------------------------------------------------------------------------- */

/* Every second commit is still in progress when a quarter of the TTL has passed since the previous renewal. */
static void test_named_lease__timely_renewal_costs_one_command(void **unused) {
	static const raft_usec commits_ms[] = {0, TTL_MS / 10};
	uint64_t token;

	(void)unused;
	start(3);
	token = acquire(1, TTL_MS).token;
	advance_ms(TTL_MS / 5);
	for (int i = 0; i < 6; i++) {
		const raft_index before = applied();
		uint64_t renewal;

		hold_commits(true);
		renewal = send_update(token, 0, 0);
		advance_ms(commits_ms[i % 2]);
		hold_commits(false);
		assert_int_equal(take(renewal).ttl_ms, TTL_MS);
		advance_ms(TTL_MS / 5 - commits_ms[i % 2]);
		assert_int_equal(count_commands(before, COMMAND__COMMAND__BODY__NOT_SET), 1);
	}
	assert_held_for_ms(TTL_MS - TTL_MS / 5);
}

/* P5 requires the LATE, but the renewal clears it without a RENEWED. */
static void test_named_lease__late_renewal_costs_one_more_command(void **unused) {
	uint64_t token;
	raft_index before;

	(void)unused;
	start(1);
	token = acquire(1, TTL_MS).token;
	for (int i = 0; i < 3; i++) {
		before = applied();
		advance_ms(TTL_MS / 3);
		assert_int_equal(count_commands(before, COMMAND__COMMAND__BODY_LATE), 1);
		assert_int_equal(take(send_update(token, 0, 0)).ttl_ms, TTL_MS);
		assert_int_equal(count_commands(before, COMMAND__COMMAND__BODY__NOT_SET), 2);
	}
	assert_held_for_ms(TTL_MS);
}

/* The LATE follows the renewal in the log. */
static void test_named_lease__renewal_outlasts_a_mark_in_flight(void **unused) {
	uint64_t token, renewal;
	raft_index before;

	(void)unused;
	start(3);
	token = acquire(1, TTL_MS).token;
	advance_ms(TTL_MS * 3 / 4 - 10);
	before = applied();
	hold_commits(true);
	renewal = send_update(token, 0, 0);
	advance_ms(20);
	hold_commits(false);
	assert_int_equal(take(renewal).ttl_ms, TTL_MS);
	assert_int_equal(count_commands(before, COMMAND__COMMAND__BODY_LATE), 1);
	assert_int_equal(count_commands(before, COMMAND__COMMAND__BODY_RENEWED), 1);
	replace_leader();
	advance_ms(TTL_MS * 3 / 4);
	assert_true(is_held());
}

/* The renewal waits for three TTLs, in the first stalled entry or behind it. */
static void renew_during_stall(bool behind) {
	uint64_t token, renewal;

	start(3);
	token = acquire(1, TTL_MS).token;
	advance_ms(TTL_MS / 4 - 10);
	for (uint32_t node = 1; node <= cluster.n; node++)
		cluster_node(&cluster, node)->hold_saves = true;
	if (behind)
		advance_ms(20);
	renewal = send_update(token, 0, 0);
	advance_ms(3 * (raft_usec)TTL_MS);
	hold_commits(false);
	assert_int_equal(take(renewal).status, LOCKD_OK);
	assert_held_for_ms(TTL_MS);
}

static void test_named_lease__survives_a_stall_of_its_renewal(void **unused) {
	(void)unused;
	renew_during_stall(false);
}

static void test_named_lease__survives_a_stall_ahead_of_its_renewal(void **unused) {
	(void)unused;
	renew_during_stall(true);
}

static void test_named_lease__renewal_is_not_confirmed_before_an_expiry_in_flight(void **unused) {
	uint64_t token, renewal;

	(void)unused;
	start(3);
	token = acquire(1, TTL_MS).token;
	advance_ms(TTL_MS - 10);
	hold_commits(true);
	renewal = send_update(token, 0, 0);
	advance_ms(20);
	hold_commits(false);
	assert_false(is_held());
	assert_int_equal(take(renewal).status, RETRY);
}

/* ---- Updates ---------------------------------------------------------------------------------------------------- */

static void test_named_lease__timer_follows_an_update(void **unused) {
	struct result lease;

	(void)unused;
	start(1);
	lease = acquire(1, TTL_MS);
	lease = take(send_update(lease.token, lease.ttl_version, LONG_TTL_MS));
	advance_ms(LONG_TTL_MS - 1);
	assert_int_equal(take(send_update(lease.token, lease.ttl_version, TTL_MS)).ttl_ms, TTL_MS);
	assert_held_for_ms(TTL_MS);
}

/* Three quarters of the long TTL pass while the update commits. The next leader must not read that as three quarters of
 * the short one. */
static void test_named_lease__no_old_mark_follows_a_shorter_ttl(void **unused) {
	struct result lease;
	raft_index before;

	(void)unused;
	start(3);
	lease = acquire_long(1);
	advance_ms(LONG_TTL_MS * 3 / 4 - 10);
	before = applied();
	hold_commits(true);
	send_update(lease.token, lease.ttl_version, TTL_MS);
	advance_ms(20);
	hold_commits(false);
	assert_int_equal(count_commands(before, COMMAND__COMMAND__BODY_LEASE), 1);
	assert_int_equal(count_commands(before, COMMAND__COMMAND__BODY_LATE), 0);
}

/* The update is applied while the renewal waits for its RENEWED. If the leader pipelines entries, marks for the short
 * TTL can follow both in the log. */
static void test_named_lease__waiting_renewal_does_not_report_a_later_longer_ttl(void **unused) {
	struct result lease;
	uint64_t renewal, update;

	(void)unused;
	start(3);
	lease = acquire(1, TTL_MS);
	advance_ms(TTL_MS / 2 - 10);
	hold_commits(true);
	renewal = send_update(lease.token, 0, 0);
	advance_ms(20);
	update = send_update(lease.token, lease.ttl_version + 1, LONG_TTL_MS);
	commit_one_round();
	assert_int_equal(take(renewal).status, -1);
	hold_commits(false);
	assert_int_equal(take(update).ttl_ms, LONG_TTL_MS);
	assert_int_equal(take(renewal).status, RETRY);
}

/* Slow replies to its heartbeats make the leader pipeline its entries. */
static void advance_at_a_distance_ms(unsigned ms) {
	cluster_delay_heartbeats(&cluster, leader, ms * CLUSTER_MS / cluster.config.timing.heartbeat,
				 2 * (raft_usec)PENDING_NEAR_US_MAX);
}

/* Returns a lease whose second mark is due in 100 ms. From then on, the leader pipelines entries and commits none. */
static struct result acquire_at_a_distance(void) {
	struct result lease;

	start(3);
	lease = acquire(1, LIMIT_LEASE_QUEUE_TTL_MS);
	advance_at_a_distance_ms(LIMIT_LEASE_QUEUE_TTL_MS / 2 - 100);
	hold_commits(true);
	return lease;
}

/* Each follower completes its `n` oldest saves, of one entry each. */
static void commit_entries(int n) {
	for (; n > 0; n--) {
		for (uint32_t node = leader % 3 + 1; node != leader; node = node % 3 + 1) {
			struct node_event saved = {.kind = NODE_SAVED, .group = CLUSTER_GROUP};

			assert_int_not_equal(cluster_node(&cluster, node)->n_saves, 0);
			saved.seq = cluster_node(&cluster, node)->saves[0].save.seq;
			cluster_write_save(&cluster, node);
			cluster_post(&cluster, node, &saved);
		}
		cluster_settle(&cluster);
	}
}

/* The log has the renewal, a LATE, both updates, the renewal's RENEWED, and a LATE for a quarter of the short TTL. The
 * next leader would deduct a quarter of the long one. */
static void test_named_lease__waiting_renewal_does_not_report_a_ttl_that_fell_and_rose(void **unused) {
	struct result lease = acquire_at_a_distance();
	uint64_t renewal = send_update(lease.token, 0, 0), raise;

	(void)unused;
	advance_at_a_distance_ms(200);
	send_update(lease.token, lease.ttl_version + 1, TTL_MS);
	raise = send_update(lease.token, lease.ttl_version + 2, lease.ttl_ms);
	commit_entries(3);
	advance_at_a_distance_ms(TTL_MS / 4 + 100);
	commit_entries(1);
	assert_int_equal(take(renewal).status, -1);
	commit_entries(1);
	assert_int_equal(take(renewal).status, RETRY);
	hold_commits(false);
	assert_int_equal(take(raise).ttl_ms, lease.ttl_ms);
}

/* The TTL never changes, but the last LATE stands for a quarter of the claim period. */
static void test_named_lease__waiting_acquire_does_not_report_a_grant_that_was_claimed_again(void **unused) {
	struct result lease = acquire_at_a_distance();
	uint64_t first = send_as(1, COMMAND__LEASE__ACTION__ACQUIRE, lease.ttl_ms), second;
	Command__Lease again = COMMAND__LEASE__INIT;
	uint8_t nonce[LIMIT_NONCE_BYTES] = {1};

	(void)unused;
	advance_at_a_distance_ms(200);
	send_as(1, COMMAND__LEASE__ACTION__ABANDON, 0);
	again.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	again.ttl_ms = lease.ttl_ms;
	second = send_lease(&again, 2);
	commit_entries(3);
	advance_at_a_distance_ms(CLAIM_MS / 4 + 100);
	commit_entries(2);
	assert_int_equal(take(first).status, RETRY);
	hold_commits(false);
	assert_int_equal(take(second).ttl_ms, lease.ttl_ms);
}

/* The withdrawal finds no lease, so the nodes know the request only from the withdrawal. */
static void test_named_lease__next_leader_refuses_a_withdrawn_request(void **unused) {
	(void)unused;
	start(3);
	assert_int_equal(take(send_as(1, COMMAND__LEASE__ACTION__RELEASE, 0)).status, LOCKD_NOT_HOLDER);
	assert_int_equal(acquire(1, TTL_MS).status, LOCKD_CANCELLED);

	advance_ms(1000);
	cluster_stop(&cluster, leader);
	leader = cluster_await_leader(&cluster, leader);
	cluster_hello(&cluster, leader, CONNECTION);
	assert_int_equal(acquire(1, TTL_MS).status, LOCKD_CANCELLED);
	assert_false(is_held());
	advance_ms(2 * RECENT_NONCES_KEPT_US / 1000);
	assert_int_equal(acquire(1, TTL_MS).status, LOCKD_OK);
}

/* Connections take turns in the backlog, so the withdrawal enters the log before the acquire that arrived first. */
static void test_named_lease__withdrawal_overtakes_an_acquire_in_the_backlog(void **unused) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Command__Lease lease = COMMAND__LEASE__INIT;
	uint8_t nonce[LIMIT_NONCE_BYTES] = {3};
	uint64_t overtaken;

	(void)unused;
	start(1);
	cluster_hello(&cluster, leader, CONNECTION + 1);
	cluster_node(&cluster, leader)->hold_saves = true;
	(void)send_as(1, COMMAND__LEASE__ACTION__ACQUIRE, TTL_MS);
	(void)send_as(2, COMMAND__LEASE__ACTION__ACQUIRE, TTL_MS);
	overtaken = send_as(3, COMMAND__LEASE__ACTION__ACQUIRE, TTL_MS);
	lease.action = COMMAND__LEASE__ACTION__RELEASE;
	lease.name = cluster_bytes("lock");
	lease.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	request.body_case = CLIENT__REQUEST__BODY_LEASE;
	request.lease = &lease;
	request.group = lock_group();
	cluster_request(&cluster, leader, CONNECTION + 1, 1, &request);
	cluster_settle(&cluster);

	cluster_node(&cluster, leader)->hold_saves = false;
	advance_ms(10);
	assert_int_equal(take(overtaken).status, LOCKD_CANCELLED);
	withdraw(1);
	withdraw(2);
	assert_false(is_held());
}

static void test_named_lease__withdrawals_are_bounded_by_number_and_time(void **unused) {
	const raft_usec start = 5 * (raft_usec)RECENT_NONCES_KEPT_US, last = start + RECENT_NONCES_KEPT_US - 1;
	uint32_t first[LIMIT_NONCE_BYTES / 4] = {0}, nonce[LIMIT_NONCE_BYTES / 4] = {0};
	struct recent_nonces withdrawals = {0};

	(void)unused;
	for (; nonce[0] < 2 * RECENT_NONCES_PER_GENERATION; nonce[0]++)
		recent_nonces_add(&withdrawals, (uint8_t *)nonce, start);
	assert_true(recent_nonces_contain(&withdrawals, (uint8_t *)first, start));
	assert_false(recent_nonces_contain(&withdrawals, (uint8_t *)nonce, start));
	recent_nonces_add(&withdrawals, (uint8_t *)nonce, last);
	assert_false(recent_nonces_contain(&withdrawals, (uint8_t *)first, last));
	assert_true(recent_nonces_contain(&withdrawals, (uint8_t *)nonce, last + RECENT_NONCES_KEPT_US));
	assert_false(
		recent_nonces_contain(&withdrawals, (uint8_t *)nonce, last + 2 * (raft_usec)RECENT_NONCES_KEPT_US));
	recent_nonces_deinit(&withdrawals);
}

/* ---- Calls that take effect at most once ------------------------------------------------------------------------ */

/* Requests with the same `call` are copies of each other. */
static uint64_t send_once(uint8_t call, Command__Lease *lease, uint64_t version) {
	Client__Request request = CLIENT__REQUEST__INIT;
	uint8_t nonce[LIMIT_NONCE_BYTES] = {call, 1};

	request.lease_once = (ProtobufCBinaryData){sizeof nonce, nonce};
	request.lease_version = version;
	if (lease->action == COMMAND__LEASE__ACTION__ACQUIRE)
		lease->nonce = request.lease_once;
	return send_request(&request, lease);
}

static uint64_t send_acquire_once(uint8_t call, uint32_t ttl_ms) {
	Command__Lease lease = COMMAND__LEASE__INIT;

	lease.action = COMMAND__LEASE__ACTION__ACQUIRE;
	lease.ttl_ms = ttl_ms;
	return send_once(call, &lease, 0);
}

/* A TTL of 0 releases the lease. */
static uint64_t send_change_once(uint8_t call, struct result held, uint32_t ttl_ms) {
	Command__Lease lease = COMMAND__LEASE__INIT;

	lease.action = ttl_ms > 0 ? COMMAND__LEASE__ACTION__RENEW : COMMAND__LEASE__ACTION__RELEASE;
	lease.token = held.token;
	lease.ttl_version = ttl_ms > 0 ? held.ttl_version : 0;
	lease.ttl_ms = ttl_ms;
	return send_once(call, &lease, held.ttl_version);
}

static struct result acquire_once(uint8_t call, uint32_t ttl_ms) {
	return take(send_acquire_once(call, ttl_ms));
}

static struct result update_once(uint8_t call, struct result held, uint32_t ttl_ms) {
	return take(send_change_once(call, held, ttl_ms));
}

static int release_once(uint8_t call, struct result held) {
	return take(send_change_once(call, held, 0)).status;
}

static void fail_over(void) {
	replace_leader();
	advance_ms(100);
	cluster_hello(&cluster, leader, CONNECTION);
}

static void test_named_lease__once_takes_one_commit_up_to_a_limit(void **unused) {
	raft_index before;

	(void)unused;
	start(1);
	before = applied();
	assert_int_equal(acquire_once(1, LIMIT_LEASE_ONE_COMMIT_TTL_MS).ttl_ms, LIMIT_LEASE_ONE_COMMIT_TTL_MS);
	assert_int_equal(count_commands(before, COMMAND__COMMAND__BODY__NOT_SET), 1);
	assert_held_for_ms(LIMIT_LEASE_ONE_COMMIT_TTL_MS);

	assert_int_equal(acquire_once(2, LIMIT_LEASE_ONE_COMMIT_TTL_MS + 1).ttl_ms, 0);
	assert_int_equal(acquire_once(2, LIMIT_LEASE_ONE_COMMIT_TTL_MS + 1).ttl_ms, LIMIT_LEASE_ONE_COMMIT_TTL_MS + 1);
	assert_held_for_ms(LIMIT_LEASE_ONE_COMMIT_TTL_MS + 1);
}

static void test_named_lease__copy_of_an_acquire_renews_with_the_current_ttl(void **unused) {
	struct result lease, copy;

	(void)unused;
	start(1);
	lease = acquire_once(1, LONG_TTL_MS);
	assert_int_equal(update_once(2, lease, TTL_MS).status, LOCKD_OK);
	advance_ms(TTL_MS / 2);
	copy = acquire_once(1, LONG_TTL_MS);
	assert_int_equal(copy.token, lease.token);
	assert_int_equal(copy.ttl_ms, TTL_MS);
	assert_held_for_ms(TTL_MS);
}

static void test_named_lease__copy_of_an_acquire_does_not_follow_its_release(void **unused) {
	struct result lease;
	uint64_t release, copy;

	(void)unused;
	start(3);
	lease = acquire_once(1, TTL_MS);
	hold_commits(true);
	release = send_change_once(2, lease, 0);
	copy = send_acquire_once(1, TTL_MS);
	hold_commits(false);
	assert_int_equal(take(release).status, LOCKD_OK);
	assert_int_equal(take(copy).status, LOCKD_NOT_HOLDER);
	assert_int_equal(acquire_once(1, TTL_MS).status, LOCKD_STALE);
	assert_false(is_held());
}

static void test_named_lease__copy_of_a_refused_acquire_has_no_effect(void **unused) {
	struct result holder;

	(void)unused;
	start(1);
	holder = acquire_once(1, TTL_MS);
	assert_int_equal(acquire_once(2, TTL_MS).status, LOCKD_HELD);
	assert_int_equal(release_once(3, holder), LOCKD_OK);
	assert_int_equal(acquire_once(2, TTL_MS).status, LOCKD_HELD);
	assert_false(is_held());
}

/* The caller is told HELD, so the copy behind the holder's release must not take the lock. */
static void test_named_lease__copy_of_a_pending_acquire_has_no_effect(void **unused) {
	struct result holder;
	uint64_t first, copy;

	(void)unused;
	start(3);
	holder = acquire_once(1, TTL_MS);
	hold_commits(true);
	first = send_acquire_once(2, TTL_MS);
	send_change_once(3, holder, 0);
	copy = send_acquire_once(2, TTL_MS);
	hold_commits(false);
	assert_int_equal(take(first).status, LOCKD_HELD);
	assert_int_equal(take(copy).status, RETRY);
	assert_false(is_held());
}

/* Sends the session's request with this sequence number. Returns the ID of the request. */
static uint64_t send_in_session(Client__SessionId *session, uint64_t sequence, Client__Request request) {
	request.base.descriptor = &client__request__descriptor;
	request.session = session;
	request.sequence = sequence;
	request.floor = 1;
	cluster_request(&cluster, leader, CONNECTION, ++last_id, &request);
	cluster_settle(&cluster);
	return last_id;
}

/* A try-lock waits for the recall of a cached lock. The holder refuses it, and releases the lock before the copy. */
static void test_named_lease__copy_of_a_waiting_acquire_claims_no_grant(void **unused) {
	Command__Part part = COMMAND__PART__INIT, *parts[] = {&part};
	Command__Take cache = COMMAND__TAKE__INIT;
	Command__Use use = COMMAND__USE__INIT;
	Command__Give give = COMMAND__GIVE__INIT;
	Client__Reply *opened;
	uint64_t first, copy;

	(void)unused;
	start(3);
	cluster_send_open(&cluster, leader, CONNECTION, ++last_id, "a cached lock 01", LONG_TTL_MS);
	cluster_settle(&cluster);
	opened = cluster_take_reply(&cluster, CONNECTION, last_id);
	part.name = cluster_bytes("lock");
	cache.parts = parts;
	cache.n_parts = 1;
	cache.keep = true;
	use.target = give.target = 1;
	send_in_session(opened->session, 1, (Client__Request){.body_case = CLIENT__REQUEST__BODY_TAKE, .take = &cache});
	first = send_acquire_once(2, LONG_TTL_MS);
	assert_int_equal(take(first).status, LOCKD_QUEUED);

	hold_commits(true);
	send_in_session(opened->session, 2, (Client__Request){.body_case = CLIENT__REQUEST__BODY_USE, .use = &use});
	send_in_session(opened->session, 3, (Client__Request){.body_case = CLIENT__REQUEST__BODY_GIVE, .give = &give});
	client__reply__free_unpacked(opened, NULL);
	copy = send_acquire_once(2, LONG_TTL_MS);
	hold_commits(false);
	assert_int_equal(take(first).status, LOCKD_HELD);
	assert_int_equal(take(copy).token, 0);
	advance_ms(CLAIM_MS + 1);
	assert_false(is_held());
}

static void test_named_lease__next_leader_recognizes_copies(void **unused) {
	struct result lease;

	(void)unused;
	start(3);
	lease = acquire_once(1, TTL_MS);
	assert_int_equal(release_once(2, lease), LOCKD_OK);
	fail_over();
	assert_int_equal(acquire_once(1, TTL_MS).status, LOCKD_STALE);
	assert_int_equal(release_once(2, lease), LOCKD_OK);
	assert_false(is_held());
}

static void test_named_lease__copy_of_an_update_keeps_a_later_update(void **unused) {
	struct result lease, copy;

	(void)unused;
	start(1);
	lease = acquire_once(1, TTL_MS);
	assert_int_equal(update_once(3, update_once(2, lease, 2 * TTL_MS), LONG_TTL_MS).ttl_ms, LONG_TTL_MS);
	advance_ms(TTL_MS);
	copy = update_once(2, lease, 2 * TTL_MS);
	assert_int_equal(copy.status, LOCKD_OK);
	assert_int_equal(copy.ttl_ms, LONG_TTL_MS);
	assert_held_for_ms(LONG_TTL_MS);
	assert_int_equal(update_once(2, lease, 2 * TTL_MS).status, LOCKD_STALE);
}

static void test_named_lease__only_a_copy_of_a_release_succeeds_again(void **unused) {
	struct result lease;

	(void)unused;
	start(1);
	lease = acquire_once(1, TTL_MS);
	assert_int_equal(release_once(2, lease), LOCKD_OK);
	assert_int_equal(acquire_once(3, TTL_MS).status, LOCKD_OK);
	assert_int_equal(release_once(2, lease), LOCKD_OK);
	assert_int_equal(release_once(4, lease), LOCKD_NOT_HOLDER);
	assert_true(is_held());
}

static void test_named_lease__change_needs_the_current_version(void **unused) {
	struct result old, current;

	(void)unused;
	start(1);
	old = acquire_once(1, TTL_MS);
	current = update_once(2, old, TTL_MS);
	assert_int_equal(current.status, LOCKD_OK);
	assert_int_equal(update_once(3, old, TTL_MS).status, LOCKD_MISMATCH);
	assert_int_equal(release_once(4, old), LOCKD_MISMATCH);
	assert_true(is_held());
	assert_int_equal(release_once(5, current), LOCKD_OK);
}

/* Asserts that the lease cannot be changed behind the request, which is pending and then succeeds. */
static struct result assert_excludes_changes(uint64_t pending, struct result lease) {
	uint64_t update = send_change_once(100, lease, TTL_MS), release = send_change_once(101, lease, 0);
	struct result result;

	hold_commits(false);
	assert_int_equal(take(update).status, LOCKD_MISMATCH);
	assert_int_equal(take(release).status, LOCKD_MISMATCH);
	result = take(pending);
	assert_int_equal(result.status, LOCKD_OK);
	hold_commits(true);
	return result;
}

static void test_named_lease__change_fails_behind_a_pending_command(void **unused) {
	struct result lease;

	(void)unused;
	start(3);
	lease = acquire(1, TTL_MS);
	hold_commits(true);
	lease = assert_excludes_changes(send_change_once(2, lease, TTL_MS), lease);
	lease = assert_excludes_changes(send_update(lease.token, 0, 0), lease);
	lease = assert_excludes_changes(send_update(lease.token, lease.ttl_version, TTL_MS), lease);
	lease = assert_excludes_changes(send_as(1, COMMAND__LEASE__ACTION__ACQUIRE, TTL_MS), lease);
	assert_excludes_changes(send_change_once(3, lease, 0), lease);
}

/* The next leader has the first copy in its log, but cannot apply it before it has committed an entry of its own. */
static void test_named_lease__once_waits_until_the_leader_is_ready(void **unused) {
	struct result lease;

	(void)unused;
	start(3);
	lease = acquire_once(1, TTL_MS);
	hold_commits(true);
	send_change_once(2, lease, 0);
	cluster_stop(&cluster, leader);
	for (int ms = 0; cluster_leader(&cluster) == 0; ms++) {
		assert_in_range(ms, 0, TTL_MS);
		advance_ms(1);
		commit_one_round();
	}
	leader = cluster_leader(&cluster);
	cluster_hello(&cluster, leader, CONNECTION);
	assert_int_equal(release_once(2, lease), -1);
	hold_commits(false);
	assert_false(is_held());
	assert_int_equal(take(last_id).status, LOCKD_OK);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(test_named_lease__unclaimed_grant_ends_after_the_claim_period, halt),
		cmocka_unit_test_teardown(test_named_lease__claim_period_does_not_outlast_the_waiter, halt),
		cmocka_unit_test_teardown(test_named_lease__abandoned_waiters_share_one_claim_period, halt),
		cmocka_unit_test_teardown(test_named_lease__abandoned_grant_loses_its_long_ttl, halt),
		cmocka_unit_test_teardown(test_named_lease__long_ttl_needs_a_request_after_the_grant, halt),
		cmocka_unit_test_teardown(test_named_lease__grant_does_not_expire_while_its_claim_commits, halt),
		cmocka_unit_test_teardown(test_named_lease__refused_claim_keeps_the_claim_period, halt),
		cmocka_unit_test_teardown(test_named_lease__claim_of_a_revoked_grant_keeps_the_claim_period, halt),
		cmocka_unit_test_teardown(test_named_lease__timely_renewal_costs_one_command, halt),
		cmocka_unit_test_teardown(test_named_lease__late_renewal_costs_one_more_command, halt),
		cmocka_unit_test_teardown(test_named_lease__renewal_outlasts_a_mark_in_flight, halt),
		cmocka_unit_test_teardown(test_named_lease__survives_a_stall_of_its_renewal, halt),
		cmocka_unit_test_teardown(test_named_lease__survives_a_stall_ahead_of_its_renewal, halt),
		cmocka_unit_test_teardown(test_named_lease__renewal_is_not_confirmed_before_an_expiry_in_flight, halt),
		cmocka_unit_test_teardown(test_named_lease__timer_follows_an_update, halt),
		cmocka_unit_test_teardown(test_named_lease__no_old_mark_follows_a_shorter_ttl, halt),
		cmocka_unit_test_teardown(test_named_lease__waiting_renewal_does_not_report_a_later_longer_ttl, halt),
		cmocka_unit_test_teardown(test_named_lease__waiting_renewal_does_not_report_a_ttl_that_fell_and_rose,
					  halt),
		cmocka_unit_test_teardown(
			test_named_lease__waiting_acquire_does_not_report_a_grant_that_was_claimed_again, halt),
		cmocka_unit_test_teardown(test_named_lease__next_leader_refuses_a_withdrawn_request, halt),
		cmocka_unit_test_teardown(test_named_lease__withdrawal_overtakes_an_acquire_in_the_backlog, halt),
		cmocka_unit_test(test_named_lease__withdrawals_are_bounded_by_number_and_time),
		cmocka_unit_test_teardown(test_named_lease__once_takes_one_commit_up_to_a_limit, halt),
		cmocka_unit_test_teardown(test_named_lease__copy_of_an_acquire_renews_with_the_current_ttl, halt),
		cmocka_unit_test_teardown(test_named_lease__copy_of_an_acquire_does_not_follow_its_release, halt),
		cmocka_unit_test_teardown(test_named_lease__copy_of_a_refused_acquire_has_no_effect, halt),
		cmocka_unit_test_teardown(test_named_lease__copy_of_a_pending_acquire_has_no_effect, halt),
		cmocka_unit_test_teardown(test_named_lease__copy_of_a_waiting_acquire_claims_no_grant, halt),
		cmocka_unit_test_teardown(test_named_lease__next_leader_recognizes_copies, halt),
		cmocka_unit_test_teardown(test_named_lease__copy_of_an_update_keeps_a_later_update, halt),
		cmocka_unit_test_teardown(test_named_lease__only_a_copy_of_a_release_succeeds_again, halt),
		cmocka_unit_test_teardown(test_named_lease__change_needs_the_current_version, halt),
		cmocka_unit_test_teardown(test_named_lease__change_fails_behind_a_pending_command, halt),
		cmocka_unit_test_teardown(test_named_lease__once_waits_until_the_leader_is_ready, halt),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
