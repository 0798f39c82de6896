/* SPDX-License-Identifier: Apache-2.0 */
/* Shared leases and permits on the leader: upgrades, delayed requests and reads. */
#include "tests/unit/node/harness/two_group_cluster.h"

#include "api/command.pb-c.h"

enum { TTL_MS = 8000, SHORT_TTL_MS = 4000 };

/* In the functions below, `caller` is the nonce of a lease and the number of its acquire call. */
static int send_lease(Client__Request request, Command__Lease lease) {
	lease.base.descriptor = &command__lease__descriptor;
	request.base.descriptor = &client__request__descriptor;
	lease.name = cluster_bytes(name_in(1, 0));
	request.body_case = CLIENT__REQUEST__BODY_LEASE;
	request.lease = &lease;
	return send_request(1, &request);
}

static int by_nonce(Command__Lease__Action action, uint8_t caller, uint32_t permits, uint32_t of) {
	uint8_t nonce[LIMIT_NONCE_BYTES] = {caller};

	return send_lease((Client__Request){.call = caller}, (Command__Lease){.action = action,
									      .nonce = {sizeof nonce, nonce},
									      .ttl_ms = TTL_MS,
									      .permits = permits,
									      .of = of});
}

static int try_lock(uint8_t caller, uint32_t permits, uint32_t of) {
	return by_nonce(COMMAND__LEASE__ACTION__ACQUIRE, caller, permits, of);
}

/* Returns the fencing token. */
static uint64_t share(uint8_t caller) {
	assert_int_equal(try_lock(caller, 1, STATE_OF_MANY), LOCKD_OK);
	return reply->held[0]->token;
}

static int as_holder(uint8_t caller, bool keep_alive, Command__Lease lease) {
	uint8_t nonce[LIMIT_NONCE_BYTES] = {caller};

	return send_lease((Client__Request){.lease_holder = {sizeof nonce, nonce}, .lease_keep_alive = keep_alive},
			  lease);
}

static int renew(uint8_t caller, uint64_t token, bool keep_alive) {
	return as_holder(caller, keep_alive, (Command__Lease){.action = COMMAND__LEASE__ACTION__RENEW, .token = token});
}

static int give_up(uint8_t caller, uint64_t token) {
	return as_holder(caller, false, (Command__Lease){.action = COMMAND__LEASE__ACTION__RELEASE, .token = token});
}

/* Ends the lease of caller 1 while caller 2 keeps the token alive, and then delivers a copy of its acquire. */
static void expire_and_acquire_again(uint64_t token) {
	for (int i = 0; i <= TTL_MS / 1000; i++) {
		cluster_advance(&cluster, SECOND);
		assert_int_equal(renew(2, token, false), LOCKD_OK);
	}
	assert_int_equal(renew(1, token, false), LOCKD_NOT_HOLDER);
	assert_int_equal(share(1), token);
}

static int start(void **unused) {
	(void)unused;
	two_groups_begin();
	return 0;
}

static int halt(void **unused) {
	(void)unused;
	two_groups_end();
	return 0;
}

static void test_lease_modes__reject_invalid_fields(void **unused) {
	(void)unused;
	assert_int_equal(try_lock(1, 3, 2), LOCKD_INVALID);
	assert_int_equal(try_lock(1, 0, 2), LOCKD_INVALID);
	assert_int_equal(send_lease((Client__Request){.lease_holder = cluster_bytes("short")},
				    (Command__Lease){.action = COMMAND__LEASE__ACTION__RENEW, .token = 1}),
			 LOCKD_INVALID);
}

static void test_lease_modes__repeated_acquire_needs_the_same_mode(void **unused) {
	static const uint32_t others[][2] = {{0, 0}, {1, 3}, {2, 4}, {1, STATE_OF_MANY}};

	(void)unused;
	assert_int_equal(try_lock(1, 2, 3), LOCKD_OK);
	for (size_t i = 0; i < sizeof others / sizeof *others; i++)
		assert_int_equal(try_lock(1, others[i][0], others[i][1]), LOCKD_MISMATCH);
	assert_int_equal(try_lock(1, 2, 3), LOCKD_OK);
}

static void test_lease_modes__token_and_nonce_must_both_match(void **unused) {
	uint64_t token = share(1);

	(void)unused;
	assert_int_equal(give_up(1, token + 1), LOCKD_NOT_HOLDER);
	assert_int_equal(give_up(2, token), LOCKD_NOT_HOLDER);
	assert_int_equal(give_up(1, token), LOCKD_OK);
}

/* The new lease would have the same token, so a copy of the release would end it. */
static void test_lease_modes__nonce_of_a_released_shared_lease_is_refused(void **unused) {
	(void)unused;
	share(2);
	assert_int_equal(give_up(1, share(1)), LOCKD_OK);
	assert_int_equal(try_lock(1, 1, STATE_OF_MANY), LOCKD_CANCELLED);
}

static void test_lease_modes__delayed_update_misses_a_later_lease_with_the_same_token(void **unused) {
	Command__Lease update = {.action = COMMAND__LEASE__ACTION__RENEW, .ttl_ms = SHORT_TTL_MS};

	(void)unused;
	share(2);
	update.token = share(1);
	update.ttl_version = reply->ttl_version;
	assert_true(update.ttl_version < UINT64_C(1) << 53);
	expire_and_acquire_again(update.token);
	assert_int_equal(as_holder(1, false, update), LOCKD_MISMATCH);
}

static void test_lease_modes__delayed_call_cannot_abandon_a_lease_that_was_kept_alive(void **unused) {
	uint64_t token, version;

	(void)unused;
	share(2);
	token = share(1);
	expire_and_acquire_again(token);
	assert_int_equal(renew(1, token, true), LOCKD_OK);
	version = reply->ttl_version;
	assert_int_equal(by_nonce(COMMAND__LEASE__ACTION__ABANDON, 1, 0, 0), LOCKD_NOT_HOLDER);
	assert_int_equal(renew(1, token, true), LOCKD_OK);
	assert_int_equal(reply->ttl_version, version); /* only the first keep-alive is logged */
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_lease_modes__reject_invalid_fields, start, halt),
		cmocka_unit_test_setup_teardown(test_lease_modes__repeated_acquire_needs_the_same_mode, start, halt),
		cmocka_unit_test_setup_teardown(test_lease_modes__token_and_nonce_must_both_match, start, halt),
		cmocka_unit_test_setup_teardown(test_lease_modes__nonce_of_a_released_shared_lease_is_refused, start,
						halt),
		cmocka_unit_test_setup_teardown(
			test_lease_modes__delayed_update_misses_a_later_lease_with_the_same_token, start, halt),
		cmocka_unit_test_setup_teardown(
			test_lease_modes__delayed_call_cannot_abandon_a_lease_that_was_kept_alive, start, halt),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
