/* SPDX-License-Identifier: Apache-2.0 */
/* A lease by name lasts as long as a reply has promised, whatever the delayed requests of other calls do. */
#include "tests/unit/node/harness/cluster.h"

#include "api/command.pb-c.h"

enum { CONNECTION = 5, TTL_MS = 4000, LONG_TTL_MS = 60000 };

struct result {
	int status;
	uint32_t ttl_ms;
	uint64_t token;
};

static struct cluster cluster;
static uint32_t leader;
static uint64_t last_id;

static int start(void **unused) {
	(void)unused;
	cluster_init(&cluster, 3);
	cluster_found(&cluster);
	cluster_advance(&cluster, (raft_usec)1000 * CLUSTER_MS);
	leader = cluster_leader(&cluster);
	cluster_hello(&cluster, leader, CONNECTION);
	return 0;
}

static int halt(void **unused) {
	(void)unused;
	cluster_deinit(&cluster);
	return 0;
}

/* The requests that a test posts before it takes a reply share a log entry. */
static uint64_t post(Command__Lease lease, uint64_t call) {
	Client__Request request = CLIENT__REQUEST__INIT;

	lease.base.descriptor = &command__lease__descriptor;
	lease.name = cluster_bytes("lock");
	request.body_case = CLIENT__REQUEST__BODY_LEASE;
	request.lease = &lease;
	request.group = CLUSTER_GROUP;
	request.call = call;
	cluster_request(&cluster, leader, CONNECTION, ++last_id, &request);
	return last_id;
}

static uint64_t post_with_id(uint8_t request_id, uint64_t call, Command__Lease__Action action, uint32_t ttl_ms) {
	uint8_t nonce[LIMIT_NONCE_BYTES] = {request_id};

	return post((Command__Lease){.action = action, .nonce = {sizeof nonce, nonce}, .ttl_ms = ttl_ms}, call);
}

static uint64_t post_acquire(uint8_t request_id, uint64_t call, uint32_t ttl_ms) {
	return post_with_id(request_id, call, COMMAND__LEASE__ACTION__ACQUIRE, ttl_ms);
}

static struct result take(uint64_t id) {
	Client__Reply *reply;
	struct result result;

	cluster_settle(&cluster);
	reply = cluster_take_reply(&cluster, CONNECTION, id);
	assert_non_null(reply);
	result = (struct result){(int)reply->status, reply->ttl_ms, reply->n_held > 0 ? reply->held[0]->token : 0};
	client__reply__free_unpacked(reply, NULL);
	return result;
}

static void abandon(uint8_t request_id, uint64_t call) {
	(void)take(post_with_id(request_id, call, COMMAND__LEASE__ACTION__ABANDON, 0));
}

static int send_with_token(Command__Lease__Action action, uint64_t token) {
	return take(post((Command__Lease){.action = action, .token = token}, 0)).status;
}

static uint64_t ms_until_free(void) {
	const struct state *state = node_state(cluster_node(&cluster, leader)->node, CLUSTER_GROUP);
	raft_usec since = cluster.now;
	struct state_lock lock;

	while (state_get_lock(state, "lock", 4, &lock) && lock.holder)
		cluster_advance(&cluster, (raft_usec)10 * CLUSTER_MS);
	return (cluster.now - since) / CLUSTER_MS;
}

/* The first call has a long TTL, so it is deferred. The second one claims the grant alone, and then gives up. */
static void test_lease_callers__deferred_call_does_not_rely_on_the_claim_of_another(void **unused) {
	uint64_t deferred = post_acquire(1, 1, LONG_TTL_MS), claim = post_acquire(1, 2, TTL_MS);
	struct result promised = take(deferred);

	(void)unused;
	assert_int_equal(promised.status, LOCKD_OK);
	assert_int_not_equal(take(claim).ttl_ms, 0);
	abandon(1, 2);
	assert_in_range(promised.ttl_ms, 0, ms_until_free());
}

static void test_lease_callers__retry_does_not_abandon_the_grant_of_an_earlier_call(void **unused) {
	(void)unused;
	assert_int_equal(take(post_acquire(1, 1, TTL_MS)).ttl_ms, TTL_MS);
	assert_int_equal(take(post_acquire(1, 2, TTL_MS)).ttl_ms, TTL_MS);
	abandon(1, 2);
	assert_in_range(TTL_MS, 0, ms_until_free());
}

static void test_lease_callers__old_token_does_not_affect_the_next_holder(void **unused) {
	uint64_t token = take(post_acquire(1, 1, TTL_MS)).token;

	(void)unused;
	assert_int_equal(send_with_token(COMMAND__LEASE__ACTION__RELEASE, token), LOCKD_OK);
	assert_int_equal(take(post_acquire(2, 2, TTL_MS)).ttl_ms, TTL_MS);
	assert_int_equal(send_with_token(COMMAND__LEASE__ACTION__RENEW, token), LOCKD_NOT_HOLDER);
	assert_int_equal(send_with_token(COMMAND__LEASE__ACTION__RELEASE, token), LOCKD_NOT_HOLDER);
	assert_in_range(TTL_MS, 0, ms_until_free());
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_lease_callers__deferred_call_does_not_rely_on_the_claim_of_another,
						start, halt),
		cmocka_unit_test_setup_teardown(test_lease_callers__retry_does_not_abandon_the_grant_of_an_earlier_call,
						start, halt),
		cmocka_unit_test_setup_teardown(test_lease_callers__old_token_does_not_affect_the_next_holder, start,
						halt),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
