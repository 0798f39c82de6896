/* SPDX-License-Identifier: Apache-2.0 */
/* soak_options_workload ROUNDS: the soak test's workload for lock options and admin operations. Each round uses every
 * option on names that never recur. Timers are set to an hour and ended early, and the main sessions stay open, so
 * anything that the server retains per name, timer or request accumulates.
 *
 * For each empty line on standard input, every thread runs ROUNDS rounds; then the program prints a line. The cluster must
 * have an access rule with max-hold for the prefix "ruled/". */
#include "tests/integration/harness/expect.h"

#include <lockd/admin.h>

#include <pthread.h>
#include <stdlib.h>

enum { THREADS = 32, HOUR_MS = 3600000, NAMES = 3, TEXT_BYTES = 128 };

struct worker {
	pthread_t thread;
	int number;
	long rounds, names_used;
	struct lockd_client *client;
	struct lockd_session *first, *second;
	char text[NAMES][TEXT_BYTES];
	const char *names[NAMES];
};

static const struct lockd_session_options session_options = {.ttl_ms = HOUR_MS};

/* Replaces the worker's names and returns a request for the first one, with a value and a wait timeout. */
static struct lockd_with new_request(struct worker *w, const char *prefix) {
	for (int i = 0; i < NAMES; i++) {
		(void)snprintf(w->text[i], TEXT_BYTES, "%s/%02d/%09ld", prefix, w->number, w->names_used++);
		w->names[i] = w->text[i];
	}
	return (struct lockd_with){
		.size = sizeof(struct lockd_with),
		.names = w->names,
		.n_names = 1,
		.value = w->names[1],
		.wait_ms = HOUR_MS,
	};
}

static struct lockd_hold *acquire(struct lockd_session *session, const struct lockd_with *with) {
	struct lockd_hold *hold;

	OK(lockd_acquire_with(session, with, PATIENCE_MS, &hold));
	return hold;
}

static void release(struct lockd_hold *hold) {
	OK(lockd_hold_release(hold, 0, PATIENCE_MS));
}

static void administer(struct worker *w, enum lockd_order_kind kind, uint64_t token) {
	const struct lockd_order order = {.size = sizeof order, .kind = kind, .name = w->names[0], .token = token};

	OK(lockd_give_order(w->client, &order, PATIENCE_MS));
}

static void shared_and_permits(struct worker *w) {
	struct lockd_with with = new_request(w, "shared");
	struct lockd_hold *hold = acquire(w->first, &with);

	OK(lockd_hold_share(hold, PATIENCE_MS));
	with.flags = LOCKD_SHARED;
	with.delay_ms = with.hold_ms = HOUR_MS;
	release(acquire(w->second, &with));
	release(hold);

	with = new_request(w, "ruled");
	with.permits = 2;
	with.of = 4;
	hold = acquire(w->first, &with);
	release(acquire(w->second, &with));
	release(hold);
}

static void max_hold(struct worker *w) {
	struct lockd_with with = new_request(w, "multi");
	struct lockd_grant grant;

	with.n_names = NAMES;
	with.hold_ms = HOUR_MS;
	release(acquire(w->first, &with));

	with = new_request(w, "ruled");
	OK(lockd_acquire(w->first, with.names[0], with.value, LOCKD_TRY, PATIENCE_MS, &grant));
	OK(lockd_release(w->first, with.names[0], grant.token, PATIENCE_MS));
}

/* The second session queues, which recalls the cached lock, and is granted the lock before its wait timeout. */
static void cached(struct worker *w) {
	struct lockd_with with = new_request(w, "cached");

	with.flags = LOCKD_CACHE;
	with.value = NULL;
	release(acquire(w->first, &with));
	release(acquire(w->first, &with));
	with.flags = LOCKD_UNLESS_DEADLOCK;
	release(acquire(w->second, &with));
}

static void expect_cancellation(void *user, enum lockd_status status, struct lockd_hold *hold) {
	(void)user;
	(void)hold;
	EXPECT(status, LOCKD_CANCELLED);
}

static void waiters_and_cooldown(struct worker *w) {
	struct lockd_with with = new_request(w, "cooldown");
	struct lockd_hold *hold = acquire(w->first, &with), *refused;
	uint64_t sequence;

	OK(lockd_acquire_with_async(w->second, &with, expect_cancellation, NULL, &sequence));
	with.wait_ms = 1;
	EXPECT(lockd_acquire_with(w->second, &with, PATIENCE_MS, &refused), LOCKD_WAIT_EXPIRED);
	OK(lockd_cancel(w->second, sequence));
	EXPECT(lockd_resolve(w->second, sequence, PATIENCE_MS, NULL), LOCKD_CANCELLED);
	OK(lockd_hold_release(hold, HOUR_MS, PATIENCE_MS));
	with.flags = LOCKD_UNLESS_COOLDOWN;
	EXPECT(lockd_acquire_with(w->second, &with, PATIENCE_MS, &refused), LOCKD_RESTING);
	administer(w, LOCKD_ORDER_WAKE, 0);
}

static void revocation(struct worker *w) {
	const struct lockd_with with = new_request(w, "ruled");
	struct lockd_hold *hold = acquire(w->first, &with);
	const uint64_t token = lockd_hold_token(hold, NULL);

	administer(w, LOCKD_ORDER_RECALL, token);
	administer(w, LOCKD_ORDER_REVOKE, token);
	administer(w, LOCKD_ORDER_REVOKE_NOW, token);
	EXPECT(lockd_hold_release(hold, 0, PATIENCE_MS), LOCKD_NOT_HOLDER);
}

static void handover_and_termination(struct worker *w) {
	static const char secret[] = "a secret of 16 bytes or more";
	struct lockd_with with = new_request(w, "ruled");
	struct lockd_order order = {.size = sizeof order, .kind = LOCKD_ORDER_EVICT};
	struct lockd_session *session;
	char id[TEXT_BYTES];

	OK(lockd_session_open(w->client, &session_options, PATIENCE_MS, &session));
	(void)snprintf(id, sizeof id, "%s", lockd_session_id(session));
	with.delay_ms = HOUR_MS;
	(void)acquire(session, &with);
	OK(lockd_session_entrust(session, secret, HOUR_MS, PATIENCE_MS));
	OK(lockd_session_detach(session, PATIENCE_MS));
	OK(lockd_session_inherit(w->client, &session_options, id, secret, PATIENCE_MS, &session));

	order.session = lockd_session_id(session);
	OK(lockd_give_order(w->client, &order, PATIENCE_MS));
	order.kind = LOCKD_ORDER_END;
	OK(lockd_give_order(w->client, &order, PATIENCE_MS));
	(void)lockd_session_close(session, PATIENCE_MS); /* Only frees the handle of the ended session. */
}

/* Returns a session that has one lock with a lock-delay per round, and that expires while the rounds run. */
static struct lockd_session *begin_lock_delays(struct worker *w) {
	struct lockd_order order = {.size = sizeof order, .kind = LOCKD_ORDER_EVICT};
	struct lockd_session *session;

	OK(lockd_session_open(w->client, &(struct lockd_session_options){.ttl_ms = 3000}, PATIENCE_MS, &session));
	for (long i = 0; i < w->rounds; i++) {
		struct lockd_with with = new_request(w, "delayed");

		with.delay_ms = HOUR_MS;
		(void)acquire(session, &with);
	}
	order.session = lockd_session_id(session);
	OK(lockd_give_order(w->client, &order, PATIENCE_MS));
	return session;
}

static void end_lock_delays(struct worker *w, struct lockd_session *evicted, long first_name) {
	const long next_name = w->names_used;
	struct lockd_hold *refused;

	w->names_used = first_name;
	for (long i = 0; i < w->rounds; i++) {
		struct lockd_with with = new_request(w, "delayed");

		with.flags = LOCKD_UNLESS_COOLDOWN;
		EXPECT(lockd_acquire_with(w->first, &with, PATIENCE_MS, &refused), LOCKD_RESTING);
		administer(w, LOCKD_ORDER_WAKE, 0);
	}
	w->names_used = next_name;
	(void)lockd_session_close(evicted, PATIENCE_MS); /* Only frees the handle. */
}

static void *run_rounds(void *argument) {
	struct worker *w = argument;
	const long first_name = w->names_used;
	struct lockd_session *evicted = begin_lock_delays(w);

	for (long i = 0; i < w->rounds; i++) {
		shared_and_permits(w);
		max_hold(w);
		cached(w);
		waiters_and_cooldown(w);
		revocation(w);
		handover_and_termination(w);
	}
	end_lock_delays(w, evicted, first_name);
	return NULL;
}

int main(int argc, char **argv) {
	static struct worker workers[THREADS];
	struct lockd_client *client;

	CHECK(argc == 2);
	OK(lockd_open(NULL, &client));
	for (int i = 0; i < THREADS; i++) {
		workers[i] = (struct worker){.number = i, .rounds = strtol(argv[1], NULL, 10), .client = client};
		OK(lockd_session_open(client, &session_options, PATIENCE_MS, &workers[i].first));
		OK(lockd_session_open(client, &session_options, PATIENCE_MS, &workers[i].second));
	}
	while (getchar() == '\n') {
		for (int i = 0; i < THREADS; i++)
			CHECK(pthread_create(&workers[i].thread, NULL, run_rounds, &workers[i]) == 0);
		for (int i = 0; i < THREADS; i++)
			CHECK(pthread_join(workers[i].thread, NULL) == 0);
		printf("%ld\n", workers[0].rounds * THREADS);
		CHECK(fflush(stdout) == 0);
	}
	for (int i = 0; i < THREADS; i++) {
		OK(lockd_session_close(workers[i].first, PATIENCE_MS));
		OK(lockd_session_close(workers[i].second, PATIENCE_MS));
	}
	lockd_close(client);
	return 0;
}
