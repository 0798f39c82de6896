/* SPDX-License-Identifier: Apache-2.0 */
/* What the library sends and reports for calls with LOCKD_LEASE_ONCE, and which failed acquires it undoes. */
#include "tests/unit/client/harness/virtual_cluster.h"

#include "api/command.pb-c.h"
#include "api/limits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <lockd/lease.h>
#include <string.h>

enum {
	TOKEN = 40,
	VERSION = 6,
	TTL_MS = 10000,
	TIMEOUT_MS = 300,
	SILENCE = -1,
	RECALLED_GRANT = -2,
	ONCE_RELEASE = LOCKD_LEASE_ONCE | LOCKD_LEASE_RELEASE,
};

struct transmission {
	Command__Lease__Action action;
	bool once;
	uint8_t nonce[LIMIT_NONCE_BYTES];
	uint64_t version;
};

static struct lockd_client *client;
static int statuses[2]; /* the leader's replies to the first request, and to all later ones */
static struct transmission sent[8];
static size_t n_sent;

static bool answer_lease(const Client__Request *request, Client__Reply *reply) {
	static Client__Held held = CLIENT__HELD__INIT, *list[] = {&held};
	static Record__Terms terms = RECORD__TERMS__INIT;
	int status = statuses[n_sent > 0];
	struct transmission *transmission;

	assert_in_range(n_sent, 0, sizeof sent / sizeof *sent - 1);
	transmission = &sent[n_sent++];
	*transmission = (struct transmission){.action = request->lease->action,
					      .once = request->lease_once.len == LIMIT_NONCE_BYTES,
					      .version = request->lease_version};
	if (transmission->once)
		memcpy(transmission->nonce, request->lease_once.data, LIMIT_NONCE_BYTES);
	terms.recalled = status == RECALLED_GRANT;
	status = terms.recalled ? LOCKD_OK : status;
	held.terms = &terms;
	held.token = TOKEN;
	reply->status = (uint32_t)status;
	reply->ttl_ms = status == LOCKD_OK ? TTL_MS : 0;
	reply->ttl_version = VERSION + 1;
	reply->held = list;
	reply->n_held = status == LOCKD_OK;
	return status != SILENCE;
}

static void script(int first, int later) {
	statuses[0] = first;
	statuses[1] = later;
	n_sent = 0;
}

static int start(void **unused) {
	(void)unused;
	client = virtual_begin(0);
	virtual_cluster.direct = true;
	virtual_cluster.answer_lease = answer_lease;
	script(LOCKD_OK, LOCKD_OK);
	return 0;
}

static int halt(void **unused) {
	(void)unused;
	lockd_close(client);
	return 0;
}

static enum lockd_status acquire(struct lockd_lease_request request) {
	struct lockd_lease lease;

	request.size = sizeof request;
	request.name = "lock";
	return lockd_lease_acquire(client, &request, TIMEOUT_MS, &lease);
}

static enum lockd_status try_lock(unsigned flags) {
	return acquire((struct lockd_lease_request){.wait_ms = LOCKD_TRY, .flags = flags});
}

static enum lockd_status update(struct lockd_lease_change change) {
	struct lockd_lease lease;

	change.size = change.size > 0 ? change.size : sizeof change;
	change.name = "lock";
	change.token = TOKEN;
	return lockd_lease_update(client, &change, TIMEOUT_MS, &lease);
}

static enum lockd_status change_with(uint64_t flags) {
	return update((struct lockd_lease_change){.ttl_version = VERSION, .flags = flags});
}

static bool was_undone(void) {
	virtual_run(client, 100);
	return sent[n_sent - 1].action == COMMAND__LEASE__ACTION__RELEASE;
}

static void test_lease_once__rejects_invalid_arguments(void **unused) {
	static const struct lockd_lease_request requests[] = {
		{.flags = LOCKD_LEASE_ONCE, .wait_ms = LOCKD_TRY, .request_id = "id"},
		{.flags = LOCKD_LEASE_ONCE, .wait_ms = 1},
		{.flags = LOCKD_LEASE_ONCE, .wait_ms = LOCKD_FOREVER},
		{.flags = ONCE_RELEASE, .wait_ms = LOCKD_TRY},
	};
	static const struct lockd_lease_change changes[] = {
		{.flags = LOCKD_LEASE_ONCE},
		{.flags = ONCE_RELEASE},
		{.flags = ONCE_RELEASE, .ttl_version = VERSION, .ttl_ms = TTL_MS},
		{.flags = ONCE_RELEASE, .ttl_version = VERSION, .value = ""},
		{.flags = LOCKD_LEASE_RELEASE, .ttl_version = VERSION},
		{.flags = LOCKD_LEASE_ONCE | UINT64_C(1) << 40, .ttl_version = VERSION},
		{.size = offsetof(struct lockd_lease_change, flags) - 1},
	};

	(void)unused;
	for (size_t i = 0; i < sizeof requests / sizeof *requests; i++)
		assert_int_equal(acquire(requests[i]), LOCKD_MISUSE);
	for (size_t i = 0; i < sizeof changes / sizeof *changes; i++)
		assert_int_equal(update(changes[i]), LOCKD_MISUSE);
	assert_int_equal(n_sent, 0);
}

/* The first transmission could still arrive, and find the lock free. */
static void test_lease_once__ordinary_acquire_is_undone_if_its_repetition_is_refused(void **unused) {
	(void)unused;
	script(LOCKD_HELD, LOCKD_OK);
	assert_int_equal(try_lock(0), LOCKD_HELD);
	assert_false(was_undone());
	script(LOCKD_LEADER_CHANGED, LOCKD_HELD);
	assert_int_equal(try_lock(LOCKD_LEASE_ONCE), LOCKD_HELD);
	assert_false(was_undone());
	script(LOCKD_LEADER_CHANGED, LOCKD_HELD);
	assert_int_equal(try_lock(0), LOCKD_HELD);
	assert_true(was_undone());
}

static void test_lease_once__nonce_identifies_the_call(void **unused) {
	(void)unused;
	script(LOCKD_LEADER_CHANGED, LOCKD_OK);
	assert_int_equal(change_with(LOCKD_LEASE_ONCE), LOCKD_OK);
	assert_int_equal(change_with(ONCE_RELEASE), LOCKD_OK);
	assert_int_equal(n_sent, 3);
	for (size_t i = 0; i < n_sent; i++) {
		assert_true(sent[i].once);
		assert_int_equal(sent[i].version, VERSION);
	}
	assert_memory_equal(sent[0].nonce, sent[1].nonce, LIMIT_NONCE_BYTES);
	assert_memory_not_equal(sent[1].nonce, sent[2].nonce, LIMIT_NONCE_BYTES);
	assert_int_equal(sent[2].action, COMMAND__LEASE__ACTION__RELEASE);
}

static void test_lease_once__refusal_is_definite_only_without_a_doubt(void **unused) {
	static const int refusals[] = {LOCKD_MISMATCH, LOCKD_NOT_HOLDER};

	(void)unused;
	for (size_t i = 0; i < 4; i++) {
		uint64_t flags = i < 2 ? LOCKD_LEASE_ONCE : ONCE_RELEASE;
		int refusal = refusals[i % 2];

		script(LOCKD_BUSY, refusal);
		assert_int_equal(change_with(flags), refusal);
		script(LOCKD_LEADER_CHANGED, refusal);
		assert_int_equal(change_with(flags), LOCKD_STALE);
	}
}

static void test_lease_once__acquire_is_not_undone_after_a_timeout(void **unused) {
	(void)unused;
	script(SILENCE, LOCKD_OK);
	assert_int_equal(try_lock(LOCKD_LEASE_ONCE), LOCKD_DEADLINE);
	assert_false(was_undone());
	script(SILENCE, LOCKD_OK);
	assert_int_equal(try_lock(0), LOCKD_DEADLINE);
	assert_true(was_undone());
}

/* The caller may have repeated the acquire through another handle, and rely on the grant. */
static void test_lease_once__acquire_with_an_id_is_only_abandoned(void **unused) {
	(void)unused;
	script(SILENCE, LOCKD_NOT_HOLDER);
	assert_int_equal(acquire((struct lockd_lease_request){.request_id = "id"}), LOCKD_DEADLINE);
	assert_false(was_undone());
	assert_int_equal(sent[n_sent - 1].action, COMMAND__LEASE__ACTION__ABANDON);
}

/* A revoked lease lasts for the rest of its TTL, on which another caller may rely. */
static void test_lease_once__acquire_is_not_undone_after_a_revocation(void **unused) {
	(void)unused;
	script(LOCKD_RECALLED, LOCKD_OK);
	assert_int_equal(try_lock(LOCKD_LEASE_ONCE), LOCKD_STALE);
	assert_false(was_undone());
	script(LOCKD_RECALLED, LOCKD_OK);
	assert_int_equal(try_lock(0), LOCKD_RECALLED);
	assert_true(was_undone());
}

static void test_lease_once__acquire_returns_no_recalled_grant(void **unused) {
	(void)unused;
	script(RECALLED_GRANT, LOCKD_OK);
	assert_int_equal(try_lock(LOCKD_LEASE_ONCE), LOCKD_STALE);
	assert_false(was_undone());
	script(RECALLED_GRANT, LOCKD_OK);
	assert_int_equal(try_lock(0), LOCKD_RECALLED);
	assert_true(was_undone());
	script(RECALLED_GRANT, LOCKD_OK);
	assert_int_equal(acquire((struct lockd_lease_request){.request_id = "id"}), LOCKD_RECALLED);
	assert_false(was_undone());
	assert_int_equal(sent[n_sent - 1].action, COMMAND__LEASE__ACTION__ABANDON);
	/* The recall arrives while the acquire changes the value. */
	script(LOCKD_OK, RECALLED_GRANT);
	assert_int_equal(acquire((struct lockd_lease_request){.request_id = "id", .value = "new"}), LOCKD_RECALLED);
	script(RECALLED_GRANT, LOCKD_OK);
	assert_int_equal(change_with(0), LOCKD_OK);
}

static void cancel_after_grant(unsigned flags) {
	static jmp_buf cancelled;

	virtual_cluster.cancelled = &cancelled;
	if (setjmp(cancelled) == 0)
		fail_msg("the acquire returned %s", lockd_status_name(try_lock(flags)));
	virtual_cluster.cancelled = NULL;
}

static void test_lease_once__acquire_is_not_undone_when_its_thread_is_cancelled(void **unused) {
	(void)unused;
	cancel_after_grant(LOCKD_LEASE_ONCE);
	assert_false(was_undone());
	cancel_after_grant(0);
	assert_true(was_undone());
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_lease_once__rejects_invalid_arguments, start, halt),
		cmocka_unit_test_setup_teardown(
			test_lease_once__ordinary_acquire_is_undone_if_its_repetition_is_refused, start, halt),
		cmocka_unit_test_setup_teardown(test_lease_once__nonce_identifies_the_call, start, halt),
		cmocka_unit_test_setup_teardown(test_lease_once__refusal_is_definite_only_without_a_doubt, start, halt),
		cmocka_unit_test_setup_teardown(test_lease_once__acquire_is_not_undone_after_a_timeout, start, halt),
		cmocka_unit_test_setup_teardown(test_lease_once__acquire_with_an_id_is_only_abandoned, start, halt),
		cmocka_unit_test_setup_teardown(test_lease_once__acquire_is_not_undone_after_a_revocation, start, halt),
		cmocka_unit_test_setup_teardown(test_lease_once__acquire_returns_no_recalled_grant, start, halt),
		cmocka_unit_test_setup_teardown(test_lease_once__acquire_is_not_undone_when_its_thread_is_cancelled,
						start, halt),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
