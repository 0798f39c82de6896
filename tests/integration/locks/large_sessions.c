/* SPDX-License-Identifier: Apache-2.0 */
/* Checks sessions with thousands of waiters or locks against a real cluster, and that the holder of an election is
 * notified of a recall and a revocation. */
#include "tests/integration/harness/expect.h"

#include <lockd/admin.h>
#include <stdatomic.h>
#include <string.h>

enum { WAITERS = 4096, STEP = 128, HANDOFFS = 50, LOCKS = 2500, TTL_MS = 20000 };

static const char SECRET[] = "the secret of this test";
static struct lockd_client *client;
static atomic_uint granted, refused, revoked;

static struct lockd_session *open_session(struct lockd_client *of) {
	struct lockd_session *session;

	OK(lockd_session_open(of, &(struct lockd_session_options){.ttl_ms = TTL_MS}, PATIENCE_MS, &session));
	return session;
}

static uint64_t count_waiters(const char *name) {
	struct lockd_views *views;
	uint64_t n;

	OK(lockd_look(client, name, NULL, PATIENCE_MS, &views));
	n = views->views[0]->waiting;
	lockd_views_free(views);
	return n;
}

static void change_leader(void) {
	AWAIT(lockd_transfer_leader(client, 0, PATIENCE_MS) == LOCKD_OK);
}

static void on_released(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	(void)user;
	(void)grant;
	OK(status);
}

static void pass_on(void *session, enum lockd_status status, const struct lockd_grant *grant) {
	if (status == LOCKD_CANCELLED) {
		refused++;
		return;
	}
	OK(status);
	if (++granted < HANDOFFS)
		OK(lockd_release_async(session, "large/queue", grant->token, on_released, NULL, NULL));
}

static void test_waiters_delay_no_other_request(void) {
	struct lockd_session *session = open_session(client);
	static uint64_t sequences[WAITERS];
	struct lockd_grant first, other;

	OK(lockd_acquire(session, "large/queue", NULL, LOCKD_TRY, PATIENCE_MS, &first));
	for (int i = 0; i < WAITERS; i++)
		OK(lockd_acquire_async(session, "large/queue", NULL, LOCKD_FOREVER, pass_on, session, &sequences[i]));
	/* Each move of the slot carries all waiters, so with TEST_SETUP=moving only the progress has a time limit. */
	for (unsigned n = STEP; n <= WAITERS; n += STEP)
		AWAIT(count_waiters("large/queue") >= n);
	EXPECT(lockd_acquire(session, "large/queue", NULL, LOCKD_FOREVER, PATIENCE_MS, &other), LOCKD_LIMIT);
	change_leader();
	for (int i = 0; i < 40; i++) {
		OK(lockd_acquire(session, "large/other", NULL, LOCKD_TRY, PATIENCE_MS, &other));
		OK(lockd_release(session, "large/other", other.token, PATIENCE_MS));
	}
	OK(lockd_release(session, "large/queue", first.token, PATIENCE_MS));
	AWAIT(granted == HANDOFFS);
	for (int i = 0; i < WAITERS; i++)
		OK(lockd_cancel(session, sequences[i]));
	for (unsigned n = STEP; n < WAITERS - HANDOFFS; n += STEP)
		AWAIT(refused >= n);
	AWAIT(refused == WAITERS - HANDOFFS);
	CHECK(count_waiters("large/queue") == 0);
	OK(lockd_session_close(session, PATIENCE_MS));
}

static void count_refusal(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	(void)user;
	(void)grant;
	EXPECT(status, LOCKD_CLOSED);
	refused++;
}

/* The session outlives the test, so only the cancellations can empty the queue. */
static void close_with_waiters(const char *name, unsigned waiters) {
	struct lockd_session *holder = open_session(client), *session;
	struct lockd_client *closing;
	struct lockd_grant grant;

	refused = 0;
	OK(lockd_open(NULL, &closing));
	OK(lockd_session_open(closing, &(struct lockd_session_options){.ttl_ms = 600000}, PATIENCE_MS, &session));
	OK(lockd_acquire(holder, name, NULL, LOCKD_TRY, PATIENCE_MS, &grant));
	for (unsigned i = 0; i < waiters; i++)
		OK(lockd_acquire_async(session, name, NULL, LOCKD_FOREVER, count_refusal, NULL, NULL));
	AWAIT(count_waiters(name) == waiters);
	lockd_close(closing);
	CHECK(refused == waiters);
	AWAIT(count_waiters(name) == 0);
	OK(lockd_session_close(holder, PATIENCE_MS));
}

static void test_closing_a_client_cancels_all_waiters(void) {
	/* More cancellations than a node reads at once. */
	close_with_waiters("{pinned}/closed", WAITERS);
	/* With TEST_SETUP=moving, some of these clients close while the slot moves. */
	for (int i = 0; i < 10; i++)
		close_with_waiters("large/closed", 100);
}

static void count_grant(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	(void)user;
	(void)grant;
	OK(status);
	granted++;
}

static void test_successor_lists_all_locks(void) {
	struct lockd_session *predecessor = open_session(client), *successor;
	enum lockd_status status;
	char id[64], name[32];
	int n = 0;

	granted = 0;
	OK(lockd_session_entrust(predecessor, SECRET, 600000, PATIENCE_MS));
	for (int i = 0; i < LOCKS; i++) {
		(void)snprintf(name, sizeof name, "large/{%d}/%d", i % 5 ? 0 : i % 3, i);
		OK(lockd_acquire_async(predecessor, name, NULL, LOCKD_TRY, count_grant, NULL, NULL));
	}
	AWAIT(granted == LOCKS);
	(void)snprintf(id, sizeof id, "%s", lockd_session_id(predecessor));
	OK(lockd_session_detach(predecessor, PATIENCE_MS));

	/* The first attempts time out at different steps. An attempt whose reply is lost delays the next by one TTL. */
	for (int timeout_ms = 4;; timeout_ms *= 4) {
		status = lockd_session_inherit(client, &(struct lockd_session_options){.ttl_ms = 3000}, id, SECRET,
					       timeout_ms, &successor);
		if (status != LOCKD_DEADLINE && status != LOCKD_UNREACHABLE)
			break;
		CHECK(timeout_ms < PATIENCE_MS);
	}
	OK(status);
	for (struct lockd_hold *hold = NULL; (hold = lockd_session_next_hold(successor, hold));)
		n++;
	CHECK(n == LOCKS);
	OK(lockd_session_close(successor, PATIENCE_MS));
}

static void on_recall(void *user, const char *name, uint64_t token, enum lockd_recall recall) {
	CHECK(strcmp(name, "large/office") == 0 && token == ((struct lockd_grant *)user)->token);
	revoked += recall == LOCKD_TAKEN;
}

static void test_leader_learns_of_a_revocation(void) {
	struct lockd_order order = {.size = sizeof order, .kind = LOCKD_ORDER_RECALL, .name = "large/office"};
	struct lockd_session *session = open_session(client);
	struct lockd_grant grant;

	OK(lockd_session_on_recall(session, on_recall, &grant));
	EXPECT(lockd_session_on_recall(session, on_recall, &grant), LOCKD_MISUSE);
	OK(lockd_campaign(session, order.name, "address", LOCKD_TRY, PATIENCE_MS, &grant));
	CHECK(lockd_grant_recall(session, order.name, grant.token) == 0);
	CHECK(lockd_grant_recall(session, order.name, grant.token + 1) == LOCKD_TAKEN);
	order.token = grant.token;
	OK(lockd_give_order(client, &order, PATIENCE_MS));
	AWAIT(lockd_grant_recall(session, order.name, grant.token) == LOCKD_WANTED);
	order.kind = LOCKD_ORDER_REVOKE_NOW;
	OK(lockd_give_order(client, &order, PATIENCE_MS));
	AWAIT(revoked == 1);
	CHECK(lockd_grant_recall(session, order.name, grant.token) == LOCKD_TAKEN);
	(void)lockd_session_close(session, PATIENCE_MS);
}

int main(void) {
	OK(lockd_open(NULL, &client));
	test_waiters_delay_no_other_request();
	test_closing_a_client_cancels_all_waiters();
	test_successor_lists_all_locks();
	test_leader_learns_of_a_revocation();
	lockd_close(client);
	return 0;
}
