/* SPDX-License-Identifier: Apache-2.0 */
/* The commits that a handover costs, early claims, and the requests that must not wait for another command. */
#include "tests/unit/node/harness/lock_request_senders.h"

#include "lockd/node/write/pending.h"

enum {
	CONNECTION = 5,
	CALLERS = 16,
	HANDOVERS = 320,
	WAIT_MS = 60000,
	SYNC_US = 1000,
	STEP_US = 100,
	POLL_US = 20 * CLUSTER_MS, /* of an HTTP package */
	NO_REPLY = -1,
};

enum form { ACQUIRE, TAKE, LEASE };

struct caller {
	enum { IDLE, ACQUIRING, CLAIMING, HOLDING, RELEASING } state;
	raft_usec due; /* of the next request, or the end of a poll */
	uint64_t session, sequence, request, token;
	uint64_t nonce[2], call;
	bool has_claimed; /* the latest reply has started the TTL of a lease */
};

static struct cluster cluster;
static uint32_t leader;
static uint64_t last_id;
static struct caller callers[CALLERS];
static raft_usec claim_delay_us;

static int start(void **unused) {
	(void)unused;
	(void)lock_request_setup(&cluster, 3);
	leader = cluster_leader(&cluster);
	for (unsigned i = 0; i < CALLERS; i++) {
		char nonce[] = {(char)('a' + i), 0};

		callers[i] = (struct caller){.session = cluster_open(&cluster, leader, CONNECTION, nonce, WAIT_MS),
					     .nonce = {i + 1}};
	}
	last_id = 1000;
	claim_delay_us = STEP_US;
	return 0;
}

static int halt(void **unused) {
	(void)unused;
	cluster_deinit(&cluster);
	return 0;
}

static raft_index last_entry(void) {
	struct raft_status status;

	raft_get_status(node_raft(cluster_node(&cluster, leader)->node, CLUSTER_GROUP), &status);
	return status.last;
}

static void send_in_session(struct caller *caller, Client__Request *request) {
	Client__SessionId session = CLIENT__SESSION_ID__INIT;

	session.epoch = cluster.epoch;
	session.group = CLUSTER_GROUP;
	session.opened = caller->session;
	request->session = &session;
	request->floor = request->sequence = ++caller->sequence;
	cluster_request(&cluster, leader, CONNECTION, caller->request = ++last_id, request);
}

/* `of` is 0 for an exclusive lock. */
static void send_take(struct caller *caller, Command__Take take, uint32_t of) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Command__Part part = COMMAND__PART__INIT, *parts = &part;

	part.name = cluster_bytes("lock");
	part.permits = of > 0;
	part.of = of;
	take.base.descriptor = &command__take__descriptor;
	take.parts = &parts;
	take.n_parts = 1;
	request.body_case = CLIENT__REQUEST__BODY_TAKE;
	request.take = &take;
	send_in_session(caller, &request);
}

static void send_lease(struct caller *caller, Command__Lease lease) {
	Client__Request request = CLIENT__REQUEST__INIT;

	lease.base.descriptor = &command__lease__descriptor;
	lease.name = cluster_bytes("lock");
	if (lease.token == 0)
		lease.nonce = (ProtobufCBinaryData){sizeof caller->nonce, (uint8_t *)caller->nonce};
	request.body_case = CLIENT__REQUEST__BODY_LEASE;
	request.lease = &lease;
	request.group = CLUSTER_GROUP;
	request.call = caller->call + 1;
	cluster_request(&cluster, leader, CONNECTION, caller->request = ++last_id, &request);
}

static void send_acquire(struct caller *caller, enum form form) {
	if (form == ACQUIRE)
		cluster_send_acquire(&cluster, leader, CONNECTION, caller->request = ++last_id, caller->session,
				     ++caller->sequence, "lock", WAIT_MS);
	else if (form == TAKE)
		send_take(caller, (Command__Take){.wait_ms = WAIT_MS}, 0);
	else
		send_lease(caller, (Command__Lease){.wait = true});
}

static void send_release(struct caller *caller, enum form form, uint32_t cooldown_ms) {
	uint64_t acquire = caller->sequence;

	if (form == ACQUIRE)
		cluster_send_release(&cluster, leader, CONNECTION, caller->request = ++last_id, caller->session,
				     ++caller->sequence, "lock", caller->token);
	else if (form == TAKE)
		lock_request_release(&cluster, leader, CONNECTION, caller->request = ++last_id, caller->session,
				     ++caller->sequence, acquire, cooldown_ms);
	else
		send_lease(caller, (Command__Lease){.action = COMMAND__LEASE__ACTION__RELEASE, .token = caller->token});
}

/* Returns the status of the next reply to the caller's latest request, and saves the token of a grant. */
static int take_reply(struct caller *caller) {
	Client__Reply *reply = cluster_take_reply(&cluster, CONNECTION, caller->request);
	int status = reply ? (int)reply->status : NO_REPLY;

	if (reply && status == LOCKD_OK)
		caller->token = reply->ttl_ms > 0 ? reply->held[0]->token : reply->token;
	caller->has_claimed = reply && reply->ttl_ms > 0;
	if (reply)
		client__reply__free_unpacked(reply, NULL);
	return status;
}

/* No time passes. */
static int settle(struct caller *caller) {
	cluster_settle(&cluster);
	return take_reply(caller);
}

static void continue_acquire(struct caller *caller, enum form form) {
	int status = take_reply(caller);

	if (status == LOCKD_OK && form == LEASE && !caller->has_claimed) {
		caller->state = CLAIMING;
		caller->due = cluster.now + claim_delay_us;
	} else if (status == LOCKD_OK) {
		caller->state = HOLDING;
		caller->due = cluster.now + 3 * (raft_usec)STEP_US; /* later than the previous holder's next acquire */
	} else if (status != NO_REPLY) {
		assert_int_equal(status, LOCKD_QUEUED);
	} else if (form == LEASE && cluster.now >= caller->due) {
		send_lease(caller, (Command__Lease){.action = COMMAND__LEASE__ACTION__ABANDON});
		caller->call++;
		send_acquire(caller, form);
		caller->due = UINT64_MAX;
	}
}

/* Returns whether the caller has completed a release. */
static bool advance_caller(struct caller *caller, enum form form) {
	int status;

	switch (caller->state) {
	case IDLE:
		caller->nonce[1]++;
		send_acquire(caller, form);
		caller->state = ACQUIRING;
		caller->due = cluster.now + POLL_US;
		return false;
	case ACQUIRING: continue_acquire(caller, form); return false;
	case CLAIMING:
		if (cluster.now >= caller->due) {
			send_acquire(caller, form);
			caller->state = ACQUIRING;
			caller->due = cluster.now + POLL_US;
		}
		return false;
	case HOLDING:
		if (cluster.now >= caller->due) {
			send_release(caller, form, 0);
			caller->state = RELEASING;
		}
		return false;
	default:
		status = take_reply(caller);
		if (status == NO_REPLY)
			return false;
		assert_int_equal(status, LOCKD_OK);
		caller->state = IDLE;
		return true;
	}
}

static void hold_saves(bool hold) {
	for (uint32_t node = 1; node <= cluster.n; node++)
		cluster_node(&cluster, node)->hold_saves = hold;
}

/* The leader comes last. It then proposes its next entry, which the followers do not write yet. */
static void sync_disks(void) {
	for (uint32_t i = 0; i < cluster.n; i++) {
		struct cluster_node *node = cluster_node(&cluster, (leader + i) % cluster.n + 1);

		node->hold_saves = false;
		cluster_settle(&cluster);
		node->hold_saves = true;
	}
}

/* All callers take turns on one lock, without work. Every commit takes SYNC_US. */
static uint64_t count_commits_per_100_handovers(enum form form) {
	raft_index before = last_entry(), durable = before;
	raft_usec begin = cluster.now, synced = begin;
	unsigned handovers = 0;

	hold_saves(true);
	while (handovers < HANDOVERS) {
		for (unsigned i = 0; i < CALLERS; i++)
			handovers += advance_caller(&callers[i], form);
		cluster_advance(&cluster, STEP_US);
		if (last_entry() == durable) {
			synced = cluster.now;
		} else if (cluster.now >= synced + SYNC_US) {
			durable = last_entry();
			synced = cluster.now;
			sync_disks();
		}
		/* A handover that had to wait for the end of a patient command's delay would take much longer. */
		assert_in_range(cluster.now - begin, 0, (raft_usec)HANDOVERS * 4 * SYNC_US);
	}
	return (last_entry() - before) * 100 / HANDOVERS;
}

static void test_handover__handover_of_an_acquire_takes_one_commit(void **unused) {
	(void)unused;
	assert_in_range(count_commits_per_100_handovers(ACQUIRE), 100, 120);
}

/* lockd_run() and Python's Client.lock() send these requests. */
static void test_handover__handover_of_a_take_takes_one_commit(void **unused) {
	(void)unused;
	assert_in_range(count_commits_per_100_handovers(TAKE), 100, 120);
}

static void test_handover__handover_of_a_lease_takes_one_commit(void **unused) {
	(void)unused;
	assert_in_range(count_commits_per_100_handovers(LEASE), 100, 120);
}

/* The leader does not wait for the claim of a distant caller. */
static void test_handover__handover_to_a_distant_lease_takes_two_commits(void **unused) {
	(void)unused;
	claim_delay_us = PENDING_HANDOVER_US + 3 * STEP_US;
	assert_in_range(count_commits_per_100_handovers(LEASE), 190, 220);
}

static void assert_granted_at_once_beside_a_holder(uint32_t of) {
	send_take(&callers[0], (Command__Take){.wait_ms = WAIT_MS}, of);
	assert_int_equal(settle(&callers[0]), LOCKD_OK);
	send_take(&callers[1], (Command__Take){.wait_ms = WAIT_MS}, of);
	assert_int_equal(settle(&callers[1]), LOCKD_OK);
	send_lease(&callers[2], (Command__Lease){.wait = true, .permits = 1, .of = of});
	assert_int_equal(settle(&callers[2]), LOCKD_OK);
}

static void test_handover__shared_request_is_not_delayed(void **unused) {
	(void)unused;
	assert_granted_at_once_beside_a_holder(STATE_OF_MANY);
}

static void test_handover__permit_is_not_delayed(void **unused) {
	(void)unused;
	assert_granted_at_once_beside_a_holder(3);
}

static void test_handover__refusal_is_not_delayed(void **unused) {
	(void)unused;
	send_acquire(&callers[0], TAKE);
	assert_int_equal(settle(&callers[0]), LOCKD_OK);
	send_take(&callers[1], (Command__Take){.wait_ms = 0}, 0);
	assert_int_equal(settle(&callers[1]), LOCKD_HELD);
	send_lease(&callers[2], (Command__Lease){.wait = false});
	assert_int_equal(settle(&callers[2]), LOCKD_HELD);

	send_release(&callers[0], TAKE, WAIT_MS);
	assert_int_equal(settle(&callers[0]), LOCKD_OK);
	send_take(&callers[3], (Command__Take){.wait_ms = WAIT_MS, .decline_rest = true}, 0);
	assert_int_equal(settle(&callers[3]), LOCKD_RESTING);
	send_lease(&callers[4], (Command__Lease){.wait = true, .decline_rest = true});
	assert_int_equal(settle(&callers[4]), LOCKD_RESTING);
}

static void test_handover__recall_of_a_cached_lock_is_not_delayed(void **unused) {
	raft_index before;

	(void)unused;
	send_take(&callers[0], (Command__Take){.keep = true}, 0);
	assert_int_equal(settle(&callers[0]), LOCKD_OK);
	before = last_entry();
	send_acquire(&callers[1], TAKE);
	assert_int_equal(settle(&callers[1]), NO_REPLY);
	assert_int_equal(last_entry(), before + 1);
	send_acquire(&callers[2], LEASE);
	assert_int_equal(settle(&callers[2]), LOCKD_QUEUED);
}

static void hold_with_a_waiting_lease(void) {
	send_acquire(&callers[0], TAKE);
	assert_int_equal(settle(&callers[0]), LOCKD_OK);
	send_acquire(&callers[1], LEASE);
	cluster_advance(&cluster, PENDING_PATIENCE_US - 1);
	assert_int_equal(take_reply(&callers[1]), NO_REPLY);
	cluster_advance(&cluster, 1);
	assert_int_equal(take_reply(&callers[1]), LOCKD_QUEUED);
}

static void test_handover__next_poll_starts_no_entry(void **unused) {
	raft_index before;

	(void)unused;
	hold_with_a_waiting_lease();
	before = last_entry();
	send_lease(&callers[1], (Command__Lease){.action = COMMAND__LEASE__ACTION__ABANDON});
	callers[1].call++;
	send_acquire(&callers[1], LEASE);
	assert_int_equal(settle(&callers[1]), NO_REPLY);
	assert_int_equal(last_entry(), before);
}

/* The waiter polls again while the release is on its way to the disks. */
static void test_handover__poll_that_becomes_the_claim_is_not_delayed(void **unused) {
	(void)unused;
	hold_with_a_waiting_lease();
	hold_saves(true);
	send_release(&callers[0], TAKE, 0);
	cluster_settle(&cluster);
	send_acquire(&callers[1], LEASE);
	assert_int_equal(settle(&callers[1]), NO_REPLY);
	hold_saves(false);
	assert_int_equal(settle(&callers[1]), LOCKD_OK);
	assert_true(callers[1].has_claimed);
}

static void test_handover__withdrawal_follows_a_delayed_acquire(void **unused) {
	(void)unused;
	hold_with_a_waiting_lease();
	send_acquire(&callers[2], LEASE);
	assert_int_equal(settle(&callers[2]), NO_REPLY);
	send_lease(&callers[2], (Command__Lease){.action = COMMAND__LEASE__ACTION__RELEASE});
	assert_int_equal(settle(&callers[2]), LOCKD_OK);
	cluster_advance(&cluster, 2 * (raft_usec)PENDING_PATIENCE_US);
	assert_int_equal(state_get_counts(node_state(cluster_node(&cluster, leader)->node, CLUSTER_GROUP)).seats, 1);
}

/* ---- Early claims ------------------------------------------------------------------------------------------------ */

/* Caller 0 holds a lease, and caller 1 has queued with this request. */
static void queue_behind_a_lease(enum form form, uint32_t ttl_ms) {
	send_acquire(&callers[0], LEASE);
	assert_int_equal(settle(&callers[0]), LOCKD_OK);
	if (form == LEASE)
		send_lease(&callers[1], (Command__Lease){.wait = true, .ttl_ms = ttl_ms});
	else
		send_acquire(&callers[1], form);
	cluster_advance(&cluster, PENDING_PATIENCE_US);
	assert_int_equal(take_reply(&callers[1]), form == LEASE ? LOCKD_QUEUED : NO_REPLY);
}

static bool is_held(void) {
	struct state_lock lock;

	return state_get_lock(node_state(cluster_node(&cluster, leader)->node, CLUSTER_GROUP), "lock", 4, &lock);
}

static void test_handover__frozen_caller_blocks_the_lock_only_for_the_claim_period(void **unused) {
	(void)unused;
	queue_behind_a_lease(LEASE, 0);
	send_release(&callers[0], LEASE, 0);
	assert_int_equal(settle(&callers[0]), NO_REPLY);
	cluster_advance(&cluster, PENDING_HANDOVER_US);
	assert_int_equal(take_reply(&callers[0]), LOCKD_OK);
	cluster_advance(&cluster, (LIMIT_LEASE_CLAIM_MS - 1) * (raft_usec)CLUSTER_MS);
	assert_true(is_held());
	cluster_advance(&cluster, 2 * (raft_usec)CLUSTER_MS);
	assert_false(is_held());
}

static void test_handover__other_command_ends_the_wait_for_a_claim(void **unused) {
	(void)unused;
	queue_behind_a_lease(LEASE, 0);
	send_release(&callers[0], LEASE, 0);
	assert_int_equal(settle(&callers[0]), NO_REPLY);
	cluster_send_acquire(&cluster, leader, CONNECTION, callers[2].request = ++last_id, callers[2].session, 1,
			     "other", 0);
	assert_int_equal(settle(&callers[2]), LOCKD_OK);
	assert_int_equal(take_reply(&callers[0]), LOCKD_OK);

	assert_int_equal(take_reply(&callers[1]), LOCKD_OK);
	assert_false(callers[1].has_claimed);
	send_acquire(&callers[1], LEASE);
	assert_int_equal(settle(&callers[1]), LOCKD_OK);
	assert_true(callers[1].has_claimed);
}

/* The first reply to the waiter is its grant, which has a token. */
static void assert_not_asked_early(void) {
	send_release(&callers[0], LEASE, 0);
	assert_int_equal(settle(&callers[0]), LOCKD_OK);
	assert_int_equal(take_reply(&callers[1]), LOCKD_OK);
	assert_int_not_equal(callers[1].token, 0);
}

static void test_handover__session_is_not_asked_for_a_claim(void **unused) {
	(void)unused;
	queue_behind_a_lease(TAKE, 0);
	assert_not_asked_early();
}

/* A long TTL starts only with a request that arrives after the grant. */
static void test_handover__long_lease_is_not_asked_early(void **unused) {
	(void)unused;
	queue_behind_a_lease(LEASE, WAIT_MS);
	assert_not_asked_early();
}

static void test_handover__release_with_another_token_asks_for_no_claim(void **unused) {
	(void)unused;
	queue_behind_a_lease(LEASE, 0);
	callers[0].token++;
	send_release(&callers[0], LEASE, 0);
	assert_int_equal(settle(&callers[0]), LOCKD_NOT_HOLDER);
	assert_int_equal(take_reply(&callers[1]), NO_REPLY);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_handover__handover_of_an_acquire_takes_one_commit, start, halt),
		cmocka_unit_test_setup_teardown(test_handover__handover_of_a_take_takes_one_commit, start, halt),
		cmocka_unit_test_setup_teardown(test_handover__handover_of_a_lease_takes_one_commit, start, halt),
		cmocka_unit_test_setup_teardown(test_handover__shared_request_is_not_delayed, start, halt),
		cmocka_unit_test_setup_teardown(test_handover__permit_is_not_delayed, start, halt),
		cmocka_unit_test_setup_teardown(test_handover__refusal_is_not_delayed, start, halt),
		cmocka_unit_test_setup_teardown(test_handover__recall_of_a_cached_lock_is_not_delayed, start, halt),
		cmocka_unit_test_setup_teardown(test_handover__poll_that_becomes_the_claim_is_not_delayed, start, halt),
		cmocka_unit_test_setup_teardown(test_handover__next_poll_starts_no_entry, start, halt),
		cmocka_unit_test_setup_teardown(test_handover__withdrawal_follows_a_delayed_acquire, start, halt),
		cmocka_unit_test_setup_teardown(test_handover__handover_to_a_distant_lease_takes_two_commits, start,
						halt),
		cmocka_unit_test_setup_teardown(test_handover__frozen_caller_blocks_the_lock_only_for_the_claim_period,
						start, halt),
		cmocka_unit_test_setup_teardown(test_handover__other_command_ends_the_wait_for_a_claim, start, halt),
		cmocka_unit_test_setup_teardown(test_handover__session_is_not_asked_for_a_claim, start, halt),
		cmocka_unit_test_setup_teardown(test_handover__long_lease_is_not_asked_early, start, halt),
		cmocka_unit_test_setup_teardown(test_handover__release_with_another_token_asks_for_no_claim, start,
						halt),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
