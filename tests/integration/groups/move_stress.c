/* SPDX-License-Identifier: Apache-2.0 */
/* move_stress MOVES: threads use a few locks through plain, cached and multi-lock requests while the cluster grows to
 * three groups and makes MOVES moves of their slots. The test fails on two concurrent holders, a fencing token that
 * does not increase, or a lost session. Leases are long, so a leaked lock blocks the threads and fails the test too. */
#include <lockd/groups.h>
#include <lockd/hold.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { LOCKS = 6, CLIENTS = 3, THREADS = 6, GROUPS = 3, PATIENCE_MS = 60000, TTL_MS = 600000 };

static const char *const names[LOCKS] = {"a", "b", "c", "d", "{e}1", "{e}2"};
static atomic_bool inside[LOCKS], over;
static _Atomic uint64_t tokens[LOCKS], uses;

struct worker {
	pthread_t thread;
	struct lockd_client *client;
	struct lockd_session *session;
	unsigned seed;
};

static void demand(bool holds, const char *what, const char *detail) {
	if (holds)
		return;
	fprintf(stderr, "restless: %s: %s\n", what, detail);
	_exit(1);
}

static void succeed(enum lockd_status status, const char *what) {
	demand(status == LOCKD_OK, what, lockd_status_name(status));
}

static void use(int lock, uint64_t token) {
	demand(!atomic_exchange(&inside[lock], true), "two holders", names[lock]);
	demand(atomic_exchange(&tokens[lock], token) < token, "a token that is not greater", names[lock]);
	usleep(1000);
	inside[lock] = false;
	uses++;
}

/* Some calls time out almost at once, and some close the session instead of releasing the lock. */
static void take_plainly(struct worker *worker, int lock) {
	int die = rand_r(&worker->seed) % 8;
	struct lockd_grant grant;
	enum lockd_status status =
		lockd_acquire(worker->session, names[lock], NULL, LOCKD_FOREVER, die < 3 ? die : PATIENCE_MS, &grant);

	if (die < 3 && (status == LOCKD_DEADLINE || status == LOCKD_UNREACHABLE))
		return;
	succeed(status, "acquire");
	use(lock, grant.token);
	if (die < 7) {
		succeed(lockd_release(worker->session, names[lock], grant.token, PATIENCE_MS), "release");
		return;
	}
	succeed(lockd_session_close(worker->session, PATIENCE_MS), "close");
	worker->session = NULL;
}

/* Acquires one cached lock, or several locks in one request. */
static void take_with(struct worker *worker, int first) {
	int n = 1 + rand_r(&worker->seed) % (LOCKS - first);
	const struct lockd_with with = {.size = sizeof with,
					.names = &names[first],
					.n_names = (size_t)n,
					.wait_ms = LOCKD_FOREVER,
					.flags = n == 1 ? LOCKD_CACHE : 0};
	struct lockd_hold *hold;

	succeed(lockd_acquire_with(worker->session, &with, PATIENCE_MS, &hold), "acquire with");
	for (int lock = first; lock < first + n; lock++)
		use(lock, lockd_hold_token(hold, names[lock]));
	demand(lockd_hold_recall(hold) != LOCKD_TAKEN, "taken", names[first]);
	succeed(lockd_hold_release(hold, 0, PATIENCE_MS), "release of a hold");
}

static void *work(void *arg) {
	const struct lockd_session_options options = {.ttl_ms = TTL_MS};
	struct worker *worker = arg;

	while (!over) {
		int lock = rand_r(&worker->seed) % LOCKS;

		if (!worker->session)
			succeed(lockd_session_open(worker->client, &options, PATIENCE_MS, &worker->session), "open");
		if (rand_r(&worker->seed) % 2)
			take_plainly(worker, lock);
		else
			take_with(worker, lock);
	}
	succeed(lockd_session_close(worker->session, PATIENCE_MS), "last close");
	return NULL;
}

/* Moves random slots, and checks that a lock which is held throughout appears exactly once in every list. */
static void stir(struct lockd_client *client, uint32_t moves) {
	struct lockd_lock_list *list;
	struct lockd_layout *layout;
	unsigned seed = 0;

	succeed(lockd_grow(client, GROUPS, PATIENCE_MS), "grow");
	for (uint32_t made = 0; made < moves; lockd_layout_free(layout)) {
		uint32_t slot = lockd_slot_of(names[rand_r(&seed) % LOCKS]);

		succeed(lockd_move(client, &slot, 1, 1 + (uint32_t)rand_r(&seed) % GROUPS, PATIENCE_MS), "move");
		succeed(lockd_list(client, "{a}", NULL, PATIENCE_MS, &list), "list");
		demand(list->n == 1, "list", "a held lock does not show once");
		lockd_lock_list_free(list);
		succeed(lockd_get_layout(client, PATIENCE_MS, &layout), "layout");
		made = layout->moves;
	}
}

int main(int argc, char **argv) {
	const struct lockd_session_options options = {.ttl_ms = TTL_MS};
	struct lockd_client *clients[CLIENTS];
	struct worker workers[THREADS];
	struct lockd_session *steady;
	struct lockd_grant grant;

	demand(argc == 2, "usage", "restless MOVES");
	for (int i = 0; i < CLIENTS; i++)
		succeed(lockd_open(NULL, &clients[i]), "connect");
	succeed(lockd_session_open(clients[0], &options, PATIENCE_MS, &steady), "open");
	succeed(lockd_acquire(steady, "{a}steady", NULL, LOCKD_TRY, PATIENCE_MS, &grant), "acquire");
	for (unsigned i = 0; i < THREADS; i++) {
		workers[i] = (struct worker){.client = clients[i % CLIENTS], .seed = i};
		demand(pthread_create(&workers[i].thread, NULL, work, &workers[i]) == 0, "thread", "cannot be started");
	}
	stir(clients[1], (uint32_t)strtoul(argv[1], NULL, 10));
	over = true;
	for (int i = 0; i < THREADS; i++)
		pthread_join(workers[i].thread, NULL);

	succeed(lockd_release(steady, "{a}steady", grant.token, PATIENCE_MS), "release behind all moves");
	for (int lock = 0; lock < LOCKS; lock++)
		succeed(lockd_acquire(steady, names[lock], NULL, LOCKD_FOREVER, PATIENCE_MS, &grant), "last acquire");
	succeed(lockd_session_close(steady, PATIENCE_MS), "last close");
	for (int i = 0; i < CLIENTS; i++)
		lockd_close(clients[i]);
	printf("%s moves, %llu uses\n", argv[1], (unsigned long long)uses);
	return 0;
}
