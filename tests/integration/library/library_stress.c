/* SPDX-License-Identifier: Apache-2.0 */
/* library_stress SECONDS SEED: threads share clients and sessions and make random calls, with timeouts and
 * cancellations. Some open further sessions and clients, and close them while other threads and callbacks use them.
 *
 * The program fails if two threads hold a lock in conflicting modes, a fencing token decreases, a call returns an
 * unexpected status or hangs, a callback runs after its handle was closed, or a lock is left over at the end. */
#include <lockd/lockd.h>

#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
	WORKERS = 24,
	CLIENTS = 3, /* the last one is polled */
	SESSIONS = 2 * CLIENTS,
	DISPATCHERS = 2,
	BLOCKED_CALLERS = 3,
	LOCKS = 8,
	PERMITS = 2,
	PATIENCE_S = 60, /* for one action */
	TTL_MS = 120000,
	FOREVER = LOCKD_FOREVER,
};

enum mode { EXCLUSIVE, SHARED, PERMIT };

static const char *const names[LOCKS + 1] = {"stress/0", "stress/1", "stress/2", "stress/3",        "stress/4",
					     "stress/5", "stress/6", "stress/7", "stress/semaphore"};

static struct lockd_client *clients[CLIENTS];
static struct lockd_session *sessions[SESSIONS];
static atomic_bool stopping, dispatching = true;
static atomic_ulong grants, timeouts, closes, callbacks;

/* Each lock has its own mutex, which adds few orderings that could hide a race from ThreadSanitizer. */
static struct lock {
	pthread_mutex_t mutex;
	unsigned holders[PERMIT + 1]; /* by mode */
	uint64_t token;
} locks[LOCKS + 1];

struct worker {
	pthread_t thread;
	const char *_Atomic action; /* NULL when the worker has ended */
	_Atomic time_t since;
	unsigned number;
	unsigned short random[3];
};

#define CHECK(condition) ((condition) ? (void)0 : die(__LINE__, #condition))

/* Checks that a call returns one of the listed statuses, and evaluates to that status. */
#define EXPECT(call, ...) expect(__LINE__, call, (const int[]){__VA_ARGS__, -1})
#define TIMED_OUT LOCKD_DEADLINE, LOCKD_UNREACHABLE
#define NOT_GRANTED LOCKD_HELD, LOCKD_WAIT_EXPIRED

static _Noreturn void die(int line, const char *what) {
	(void)fprintf(stderr, "library_stress.c:%d: %s\n", line, what);
	abort();
}

static enum lockd_status expect(int line, enum lockd_status status, const int *allowed) {
	if (status == LOCKD_DEADLINE)
		atomic_fetch_add_explicit(&timeouts, 1, memory_order_relaxed);
	for (; *allowed >= 0; allowed++)
		if (*allowed == (int)status)
			return status;
	die(line, lockd_status_name(status));
}

static void count(atomic_ulong *counter) {
	atomic_fetch_add_explicit(counter, 1, memory_order_relaxed);
}

static unsigned below(struct worker *worker, unsigned bound) {
	return (unsigned)nrand48(worker->random) % bound;
}

static int random_timeout(struct worker *worker) {
	return (const int[]){0, 1, 5, 50, FOREVER, FOREVER}[below(worker, 6)];
}

static int random_wait(struct worker *worker) {
	return (const int[]){LOCKD_TRY, 5, 100, FOREVER}[below(worker, 4)];
}

static void pause_briefly(struct worker *worker) {
	if (below(worker, 2))
		(void)usleep(below(worker, 2000));
}

/* ---- Exclusion -------------------------------------------------------------------------------------------------- */

static void enter(unsigned index, enum mode mode, uint64_t token) {
	struct lock *lock = &locks[index];

	pthread_mutex_lock(&lock->mutex);
	CHECK(lock->holders[EXCLUSIVE] == 0);
	CHECK(mode != EXCLUSIVE || (lock->holders[SHARED] == 0 && token > lock->token));
	CHECK(mode != SHARED || token >= lock->token);
	CHECK(mode != PERMIT || lock->holders[PERMIT] < PERMITS);
	lock->holders[mode]++;
	lock->token = token;
	pthread_mutex_unlock(&lock->mutex);
	count(&grants);
}

static void leave(unsigned index, enum mode mode) {
	pthread_mutex_lock(&locks[index].mutex);
	locks[index].holders[mode]--;
	pthread_mutex_unlock(&locks[index].mutex);
}

static void become_reader(unsigned index) {
	pthread_mutex_lock(&locks[index].mutex);
	locks[index].holders[EXCLUSIVE]--;
	locks[index].holders[SHARED]++;
	pthread_mutex_unlock(&locks[index].mutex);
}

/* ---- Asynchronous results --------------------------------------------------------------------------------------- */

struct result {
	sem_t done;
	enum lockd_status status;
	uint64_t token;
	struct lockd_hold *hold;
	struct lockd_session *session;
};

static struct result *new_result(void) {
	struct result *result = calloc(1, sizeof *result);

	CHECK(result && sem_init(&result->done, 0, 0) == 0);
	return result;
}

static void complete(struct result *result, enum lockd_status status) {
	count(&callbacks);
	result->status = status;
	(void)sem_post(&result->done);
}

static void on_grant(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	((struct result *)user)->token = grant->token;
	complete(user, status);
}

static void on_hold(void *user, enum lockd_status status, struct lockd_hold *hold) {
	((struct result *)user)->hold = hold;
	complete(user, status);
}

static void on_session(void *user, enum lockd_status status, struct lockd_session *session) {
	((struct result *)user)->session = session;
	complete(user, status);
}

/* Frees the result, so that AddressSanitizer detects a second callback. */
static struct result await(struct result *result) {
	struct result copy;

	CHECK(sem_wait(&result->done) == 0);
	copy = (struct result){
		.status = result->status, .token = result->token, .hold = result->hold, .session = result->session};
	(void)sem_destroy(&result->done);
	free(result);
	return copy;
}

/* ---- Locks ------------------------------------------------------------------------------------------------------ */

static void use_grant(struct worker *worker, struct lockd_session *session, unsigned lock, uint64_t token) {
	struct result *result;
	uint64_t sequence;

	enter(lock, EXCLUSIVE, token);
	pause_briefly(worker);
	CHECK(lockd_grant_recall(session, names[lock], token) != LOCKD_TAKEN);
	leave(lock, EXCLUSIVE);
	if (below(worker, 2)) {
		EXPECT(lockd_release(session, names[lock], token, random_timeout(worker)), LOCKD_OK, LOCKD_DEADLINE);
		return;
	}
	result = new_result();
	EXPECT(lockd_release_async(session, names[lock], token, on_grant, result, &sequence), LOCKD_OK);
	EXPECT(lockd_resolve(session, sequence, random_timeout(worker), NULL), LOCKD_OK, LOCKD_DEADLINE, LOCKD_STALE);
	EXPECT(await(result).status, LOCKD_OK);
}

static void acquire(struct worker *worker, unsigned index) {
	struct lockd_session *session = sessions[index];
	unsigned lock = below(worker, LOCKS);
	struct lockd_grant grant;
	enum lockd_status status =
		EXPECT(lockd_acquire(session, names[lock], "v", random_wait(worker), random_timeout(worker), &grant),
		       LOCKD_OK, NOT_GRANTED, TIMED_OUT);

	if (status == LOCKD_OK)
		use_grant(worker, session, lock, grant.token);
	else if (status == LOCKD_DEADLINE && below(worker, 2))
		EXPECT(lockd_resolve(session, grant.sequence, FOREVER, NULL), LOCKD_CANCELLED, NOT_GRANTED,
		       LOCKD_STALE);
}

static void maybe_cancel(struct worker *worker, struct lockd_session *session, uint64_t sequence) {
	pause_briefly(worker);
	if (below(worker, 2))
		EXPECT(lockd_cancel(session, sequence), LOCKD_OK, LOCKD_STALE);
}

static void acquire_async(struct worker *worker, unsigned index) {
	struct result *pending = new_result(), result;
	unsigned lock = below(worker, LOCKS);
	uint64_t sequence;

	EXPECT(lockd_acquire_async(sessions[index], names[lock], NULL, random_wait(worker), on_grant, pending,
				   &sequence),
	       LOCKD_OK);
	maybe_cancel(worker, sessions[index], sequence);
	result = await(pending);
	if (EXPECT(result.status, LOCKD_OK, NOT_GRANTED, LOCKD_CANCELLED, TIMED_OUT) == LOCKD_OK)
		use_grant(worker, sessions[index], lock, result.token);
}

/* Returns NULL if the request was not granted. */
static struct lockd_hold *get_hold(struct worker *worker, struct lockd_session *session,
				   const struct lockd_with *with) {
	struct lockd_hold *hold = NULL;
	struct result *pending, result;
	uint64_t sequence;

	if (below(worker, 2)) {
		EXPECT(lockd_acquire_with(session, with, random_timeout(worker), &hold), LOCKD_OK, NOT_GRANTED,
		       TIMED_OUT);
		return hold;
	}
	pending = new_result();
	EXPECT(lockd_acquire_with_async(session, with, on_hold, pending, &sequence), LOCKD_OK);
	maybe_cancel(worker, session, sequence);
	result = await(pending);
	EXPECT(result.status, LOCKD_OK, NOT_GRANTED, LOCKD_CANCELLED, TIMED_OUT);
	return result.hold;
}

static void release_hold(struct worker *worker, struct lockd_hold *hold) {
	struct result *result;

	switch (below(worker, 3)) {
	case 0: EXPECT(lockd_hold_release(hold, 0, random_timeout(worker)), LOCKD_OK, LOCKD_DEADLINE); break;
	case 1: EXPECT(lockd_hold_release_async(hold, 0), LOCKD_OK); break;
	default:
		result = new_result();
		EXPECT(lockd_hold_release_async_with(hold, 0, on_grant, result), LOCKD_OK);
		EXPECT(await(result).status, LOCKD_OK);
	}
}

static void on_recall(void *user, struct lockd_hold *hold, enum lockd_recall recall) {
	(void)user;
	(void)hold; /* its owner may be releasing it */
	CHECK(recall == LOCKD_WANTED);
	count(&callbacks);
}

static void acquire_with(struct worker *worker, unsigned index) {
	struct lockd_with with = {.size = sizeof with, .n_names = 1, .on_recall = on_recall};
	unsigned lock = below(worker, LOCKS);
	enum mode mode = EXCLUSIVE;
	struct lockd_hold *hold;

	switch (below(worker, 6)) {
	case 0:
		with.flags = LOCKD_SHARED;
		mode = SHARED;
		break;
	case 1:
		with.permits = 1;
		with.of = PERMITS;
		mode = PERMIT;
		lock = LOCKS;
		break;
	case 2: with.n_names = 1 + below(worker, LOCKS - lock < 3 ? LOCKS - lock : 3); break;
	case 3: with.hold_ms = 1; break;
	default: with.flags = LOCKD_CACHE;
	}
	with.names = &names[lock];
	with.wait_ms = random_wait(worker);
	hold = get_hold(worker, sessions[index], &with);
	if (!hold)
		return;

	for (unsigned i = lock; i < lock + with.n_names; i++)
		enter(i, mode, lockd_hold_token(hold, names[i]));
	if (mode == EXCLUSIVE && with.n_names == 1 && below(worker, 4) == 0) {
		become_reader(lock);
		mode = SHARED;
		EXPECT(lockd_hold_share(hold, random_timeout(worker)), LOCKD_OK, TIMED_OUT);
	}
	pause_briefly(worker);
	CHECK(lockd_hold_recall(hold) != LOCKD_TAKEN);
	for (unsigned i = lock; i < lock + with.n_names; i++)
		leave(i, mode);
	release_hold(worker, hold);
}

/* ---- Reads and subscriptions ------------------------------------------------------------------------------------ */

static void query(struct worker *worker, unsigned index) {
	const struct lockd_read read = {.level = below(worker, 3), .node = below(worker, 2) * below(worker, 4)};
	struct lockd_client *client = clients[index % CLIENTS];
	int timeout_ms = random_timeout(worker);
	struct lockd_session_list *session_list = NULL;
	struct lockd_lock_list *lock_list = NULL;
	struct lockd_node_list *nodes = NULL;
	struct lockd_history *history = NULL;
	struct lockd_views *views = NULL;
	enum lockd_status status;
	char text[256];

	switch (below(worker, 5)) {
	case 0: status = lockd_list(client, "stress/", &read, timeout_ms, &lock_list); break;
	case 1: status = lockd_sessions(client, &read, timeout_ms, &session_list); break;
	case 2: status = lockd_nodes(client, timeout_ms, &nodes); break;
	case 3: status = lockd_get_history(client, names[0], 10, timeout_ms, &history); break;
	default: status = lockd_look(client, names[below(worker, LOCKS)], &read, timeout_ms, &views);
	}
	EXPECT(status, LOCKD_OK, LOCKD_NOT_FOUND, TIMED_OUT);
	lockd_last_error(client, text, sizeof text);
	lockd_session_list_free(session_list);
	lockd_lock_list_free(lock_list);
	lockd_node_list_free(nodes);
	lockd_history_free(history);
	lockd_views_free(views);
}

/* The callbacks below get a flag that is cleared without synchronisation, and then freed, when they must have ended. */
static bool *new_flag(void) {
	bool *flag = malloc(sizeof *flag);

	CHECK(flag);
	*flag = true;
	return flag;
}

static void free_flag(bool *flag) {
	*(volatile bool *)flag = false;
	free(flag);
}

static void check_flag(const bool *flag) {
	count(&callbacks);
	CHECK(*flag);
}

static void on_news(void *user, const struct lockd_news *news) {
	CHECK(news->kind == LOCKD_NEWS_GAP || strncmp(news->name, "stress/", 7) == 0);
	check_flag(user);
}

static void on_event(void *user, const struct lockd_event *event) {
	(void)event;
	check_flag(user);
}

static void subscribe(struct worker *worker, unsigned index) {
	struct lockd_client *client = clients[index % CLIENTS];
	bool *watching = new_flag(), *observing = new_flag();
	struct lockd_observation *observation;
	struct lockd_watcher *watch;

	EXPECT(lockd_watch(client, "stress/", NULL, on_news, watching, &watch), LOCKD_OK);
	EXPECT(lockd_observe(client, names[below(worker, LOCKS)], 0, on_event, observing, &observation), LOCKD_OK);
	(void)usleep(below(worker, 20000));
	lockd_watch_stop(watch);
	free_flag(watching);
	lockd_observe_stop(observation);
	free_flag(observing);
}

/* ---- Closing ---------------------------------------------------------------------------------------------------- */

struct caller {
	pthread_t thread;
	struct lockd_session *session;
	const struct lockd_with *with;
	bool plain;
};

static void *wait_for_lock(void *arg) {
	const struct caller *caller = arg;
	struct lockd_grant grant;
	struct lockd_hold *hold;

	EXPECT(caller->plain ? lockd_acquire(caller->session, caller->with->names[0], NULL, FOREVER, FOREVER, &grant)
			     : lockd_acquire_with(caller->session, caller->with, FOREVER, &hold),
	       LOCKD_OK, LOCKD_CLOSED);
	return NULL;
}

struct recall {
	bool *open;
	atomic_bool started;
};

static void release_on_recall(void *user, struct lockd_hold *hold, enum lockd_recall kind) {
	struct recall *recall = user;
	const bool *open = recall->open;

	(void)kind;
	recall->started = true;
	(void)usleep(3000);
	check_flag(open);
	CHECK(strncmp(lockd_hold_name(hold, 0), "closing/", 8) == 0);
	EXPECT(lockd_hold_release_async(hold, 0), LOCKD_OK, LOCKD_CLOSED);
}

static struct lockd_session *open_session(struct worker *worker, struct lockd_client *client) {
	const struct lockd_session_options options = {.ttl_ms = TTL_MS};
	struct result *pending, result;

	if (below(worker, 2)) {
		EXPECT(lockd_session_open(client, &options, FOREVER, &result.session), LOCKD_OK);
		return result.session;
	}
	pending = new_result();
	EXPECT(lockd_session_open_async(client, &options, on_session, pending), LOCKD_OK);
	result = await(pending);
	EXPECT(result.status, LOCKD_OK);
	return result.session;
}

/* A call must not start on a handle that is being closed. The queue shows that all callers have entered the library. */
static void await_waiters(struct lockd_client *client, const char *name, uint64_t n) {
	for (uint64_t waiting = 0; waiting < n;) {
		struct lockd_views *views;

		EXPECT(lockd_look(client, name, NULL, FOREVER, &views), LOCKD_OK);
		waiting = views->views[0]->waiting;
		lockd_views_free(views);
	}
}

/* Closes a session or a whole client while its blocked callers are being granted a lock and a recall is due. */
static void close_under_calls(struct worker *worker, unsigned index) {
	static atomic_uint serial;
	char name[32], recalled_name[32];
	struct recall recall = {.open = new_flag()};
	const struct lockd_with shared = {.size = sizeof shared,
					  .names = (const char *[]){name},
					  .n_names = 1,
					  .wait_ms = FOREVER,
					  .flags = LOCKD_SHARED};
	const struct lockd_with recalled = {.size = sizeof recalled,
					    .names = (const char *[]){recalled_name},
					    .n_names = 1,
					    .hold_ms = 1,
					    .on_recall = release_on_recall,
					    .user = &recall};
	struct lockd_client *client = clients[index % CLIENTS], *own_client = NULL;
	struct result *pending = below(worker, 2) ? new_result() : NULL;
	struct caller callers[BLOCKED_CALLERS];
	struct lockd_hold *gate, *hold;
	struct lockd_session *session;
	struct lockd_watcher *watch;

	(void)snprintf(name, sizeof name, "closing/%u", serial++);
	(void)snprintf(recalled_name, sizeof recalled_name, "closing/%u", serial++);
	if (below(worker, 2)) {
		EXPECT(lockd_open(NULL, &own_client), LOCKD_OK);
		EXPECT(lockd_watch(own_client, "stress/", NULL, on_news, recall.open, &watch), LOCKD_OK);
	}
	session = open_session(worker, own_client ? own_client : client);
	EXPECT(lockd_acquire_with(sessions[index],
				  &(struct lockd_with){.size = sizeof shared, .names = shared.names, .n_names = 1},
				  FOREVER, &gate),
	       LOCKD_OK);
	for (unsigned i = 0; i < BLOCKED_CALLERS; i++) {
		callers[i] = (struct caller){.session = session, .with = &shared, .plain = below(worker, 2)};
		CHECK(pthread_create(&callers[i].thread, NULL, wait_for_lock, &callers[i]) == 0);
	}
	await_waiters(client, name, BLOCKED_CALLERS);

	EXPECT(lockd_acquire_with(session, &recalled, FOREVER, &hold), LOCKD_OK);
	if (pending)
		EXPECT(lockd_acquire_async(session, name, NULL, FOREVER, on_grant, pending, NULL), LOCKD_OK);
	for (bool waits = below(worker, 4) == 0; waits && !recall.started;)
		(void)usleep(500);
	EXPECT(lockd_hold_release_async(gate, 0), LOCKD_OK);
	(void)usleep(below(worker, 2) * below(worker, 20000));
	if (!own_client || below(worker, 2))
		EXPECT(lockd_session_close(session, random_timeout(worker)), LOCKD_OK, TIMED_OUT);
	lockd_close(own_client);
	free_flag(recall.open);
	count(&closes);

	if (pending)
		EXPECT(await(pending).status, LOCKD_OK, LOCKD_CLOSED);
	for (unsigned i = 0; i < BLOCKED_CALLERS; i++)
		pthread_join(callers[i].thread, NULL);
}

/* ---- The run ---------------------------------------------------------------------------------------------------- */

static void *work(void *arg) {
#define ACTION(function)                                                                                               \
	{ #function, function }
	static const struct {
		const char *name;
		void (*run)(struct worker *worker, unsigned session);
	} actions[] = {ACTION(acquire),      ACTION(acquire),      ACTION(acquire_async),    ACTION(acquire_async),
		       ACTION(acquire_with), ACTION(acquire_with), ACTION(acquire_with),     ACTION(acquire_with),
		       ACTION(query),        ACTION(subscribe),    ACTION(close_under_calls)};
	struct worker *worker = arg;

	while (!stopping) {
		unsigned i = below(worker, sizeof actions / sizeof *actions);

		worker->since = time(NULL);
		worker->action = actions[i].name;
		actions[i].run(worker, below(worker, SESSIONS));
	}
	worker->action = NULL;
	return NULL;
}

static void *dispatch(void *arg) {
	struct pollfd readable = {.fd = *(int *)arg, .events = POLLIN};

	while (dispatching)
		if (poll(&readable, 1, 100) > 0)
			EXPECT(lockd_dispatch(clients[CLIENTS - 1]), LOCKD_OK);
	return NULL;
}

/* Returns when all workers have ended. */
static void supervise(struct worker *workers, time_t end) {
	for (bool working = true; working;) {
		(void)usleep(50 * 1000);
		stopping = time(NULL) >= end;
		working = false;
		for (struct worker *worker = workers; worker < workers + WORKERS; worker++) {
			const char *action = worker->action;

			working = working || action;
			if (action && time(NULL) - worker->since > PATIENCE_S) {
				(void)fprintf(stderr, "worker %u hangs in %s\n", worker->number, action);
				abort();
			}
		}
	}
}

/* Releases and cancellations continue in the background. Only cached locks may remain. */
static void await_free_locks(void) {
	time_t end = time(NULL) + PATIENCE_S;

	for (bool held = true; held;) {
		struct lockd_views *views;

		EXPECT(lockd_look_below(clients[0], "stress/", NULL, PATIENCE_S * 1000, &views), LOCKD_OK);
		held = false;
		for (size_t i = 0; i < views->n; i++)
			held = held || !views->views[i]->kept || views->views[i]->waiting > 0;
		lockd_views_free(views);
		CHECK(!held || time(NULL) < end);
		(void)usleep(10 * 1000);
	}
}

int main(int argc, char **argv) {
	static struct worker workers[WORKERS];
	const struct lockd_session_options options = {.ttl_ms = TTL_MS};
	pthread_t dispatchers[DISPATCHERS];
	int fd;

	if (argc != 3) {
		(void)fputs("usage: library_stress SECONDS SEED\n", stderr);
		return 64;
	}
	for (unsigned i = 0; i <= LOCKS; i++)
		pthread_mutex_init(&locks[i].mutex, NULL);
	for (unsigned i = 0; i < CLIENTS; i++)
		EXPECT(lockd_open(NULL, &clients[i]), LOCKD_OK);
	EXPECT(lockd_poll_fd(clients[CLIENTS - 1], &fd), LOCKD_OK);
	for (unsigned i = 0; i < DISPATCHERS; i++)
		CHECK(pthread_create(&dispatchers[i], NULL, dispatch, &fd) == 0);
	for (unsigned i = 0; i < SESSIONS; i++)
		EXPECT(lockd_session_open(clients[i % CLIENTS], &options, PATIENCE_S * 1000, &sessions[i]), LOCKD_OK);

	for (unsigned i = 0; i < WORKERS; i++) {
		workers[i] =
			(struct worker){.number = i,
					.random = {1, (unsigned short)i, (unsigned short)strtoul(argv[2], NULL, 10)},
					.action = "start",
					.since = time(NULL)};
		CHECK(pthread_create(&workers[i].thread, NULL, work, &workers[i]) == 0);
	}
	supervise(workers, time(NULL) + strtol(argv[1], NULL, 10));
	for (unsigned i = 0; i < WORKERS; i++)
		pthread_join(workers[i].thread, NULL);
	await_free_locks();

	dispatching = false;
	for (unsigned i = 0; i < DISPATCHERS; i++)
		pthread_join(dispatchers[i], NULL);
	for (unsigned i = 0; i < SESSIONS; i++)
		EXPECT(lockd_session_close(sessions[i], PATIENCE_S * 1000), LOCKD_OK);
	for (unsigned i = 0; i < CLIENTS; i++)
		lockd_close(clients[i]);
	CHECK(grants > 0);
	(void)printf("%lu grants, %lu timeouts, %lu closes, %lu callbacks\n", grants, timeouts, closes, callbacks);
	return 0;
}
