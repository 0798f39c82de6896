/* SPDX-License-Identifier: Apache-2.0 */
/* mode-calls FUNCTION REQUEST...: tries to acquire locks with a function that driver.c does not use for its calls.
 * ../mode_scenarios.py describes the requests and the output. The program releases nothing. */
#include <lockd/direct.h>
#include <lockd/lease.h>
#include <lockd/lockd.h>
#include <lockd/watch.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { TIMEOUT_MS = 60000, TTL_MS = 600000, POLL_NS = 1000000 };

struct attempt {
	const char *names[2];
	struct lockd_with with;
	char id[16];
	sem_t finished;
	int status;
};

static struct lockd_client *client;

static void finish(struct attempt *attempt, int status) {
	attempt->status = status;
	if (sem_post(&attempt->finished) != 0)
		_exit(1);
}

static void on_hold(void *user, enum lockd_status status, struct lockd_hold *hold) {
	(void)hold;
	finish(user, status);
}

static void on_lease(void *user, enum lockd_status status, const struct lockd_lease *lease) {
	(void)lease;
	finish(user, status);
}

/* `started` is the result of an asynchronous call. */
static int await_result(struct attempt *attempt, enum lockd_status started) {
	if (started != LOCKD_OK)
		return started;
	if (sem_wait(&attempt->finished) != 0)
		_exit(1);
	return attempt->status;
}

static int acquire_in_session(const char *function, struct attempt *attempt) {
	struct lockd_direct call = {
		.size = sizeof call, .timeout_ms = TIMEOUT_MS, .hold_done = on_hold, .user = attempt};
	struct lockd_session *session;
	struct lockd_hold *hold;

	if (lockd_session_open(client, &(struct lockd_session_options){.ttl_ms = TTL_MS}, TIMEOUT_MS, &session) !=
	    LOCKD_OK)
		_exit(1);
	if (strcmp(function, "lockd_acquire_with") == 0)
		return lockd_acquire_with(session, &attempt->with, TIMEOUT_MS, &hold);
	if (strcmp(function, "lockd_acquire_with_async") == 0)
		return await_result(attempt, lockd_acquire_with_async(session, &attempt->with, on_hold, attempt, NULL));
	if (!lockd_direct_acquire_with(session, &attempt->with, NULL, &call) || call.state != LOCKD_DIRECT_FINISHED)
		_exit(1);
	return call.status;
}

static int acquire_lease(const char *function, struct attempt *attempt) {
	const struct lockd_with *with = &attempt->with;
	const struct lockd_lease_request request = {
		.size = sizeof request,
		.name = with->names[0],
		.request_id = attempt->id,
		.ttl_ms = TTL_MS,
		.flags = with->flags | (with->of > 0 ? LOCKD_LEASE_SEMAPHORE : 0),
		.permits = with->permits,
		.of = with->of,
	};
	struct lockd_lease lease;

	if (strcmp(function, "lockd_lease_acquire") == 0)
		return lockd_lease_acquire(client, &request, TIMEOUT_MS, &lease);
	return await_result(attempt, lockd_lease_acquire_async(client, &request, TIMEOUT_MS, on_lease, attempt, NULL));
}

static int lead_forever(void *user, struct lockd_hold *hold) {
	finish(user, LOCKD_OK);
	(void)lockd_hold_wait(hold, LOCKD_FOREVER);
	_exit(1);
}

static void *campaign(void *user) {
	struct attempt *attempt = user;
	const struct lockd_run_options options = {
		.size = sizeof options,
		.ttl_ms = TTL_MS,
		.more_names = attempt->names + 1,
		.n_more_names = attempt->with.n_names - 1,
		.flags = attempt->with.flags,
		.permits = attempt->with.permits,
		.of = attempt->with.of,
	};

	finish(attempt, lockd_lead(client, attempt->names[0], &options, lead_forever, attempt));
	return NULL;
}

static bool has_waiter(const char *name) {
	struct lockd_views *views;
	bool found;

	if (lockd_look(client, name, NULL, TIMEOUT_MS, &views) != LOCKD_OK)
		return false;
	found = views->n > 0 && views->views[0]->waiting > 0;
	lockd_views_free(views);
	return found;
}

/* A campaign cannot be a try-lock, so a queue counts as HELD. */
static int lead(struct attempt *attempt) {
	pthread_t thread;

	if (pthread_create(&thread, NULL, campaign, attempt) != 0 || pthread_detach(thread) != 0)
		_exit(1);
	while (sem_trywait(&attempt->finished) != 0) {
		if (has_waiter(attempt->names[0]))
			return LOCKD_HELD;
		(void)nanosleep(&(struct timespec){.tv_nsec = POLL_NS}, NULL);
	}
	return attempt->status;
}

static uint32_t next_number(char **text) {
	return (uint32_t)strtoul(strsep(text, ","), NULL, 10);
}

static void parse(char *text, struct attempt *attempt) {
	struct lockd_with *with = &attempt->with;

	attempt->names[0] = strsep(&text, ",");
	attempt->names[1] = strsep(&text, ",");
	*with = (struct lockd_with){
		.size = sizeof *with, .names = attempt->names, .n_names = *attempt->names[1] ? 2 : 1};
	with->flags = next_number(&text) ? LOCKD_SHARED : 0;
	with->permits = next_number(&text);
	with->of = next_number(&text);
	with->flags |= next_number(&text) ? LOCKD_CACHE : 0;
}

static int try_acquire(const char *function, struct attempt *attempt) {
	if (strcmp(function, "lockd_lead") == 0)
		return lead(attempt);
	return strstr(function, "lease") ? acquire_lease(function, attempt) : acquire_in_session(function, attempt);
}

int main(int argc, char **argv) {
	struct attempt *attempts = calloc((size_t)argc, sizeof *attempts);

	if (!attempts || lockd_open(NULL, &client) != LOCKD_OK)
		_exit(1);
	for (int i = 2; i < argc; i++) {
		struct attempt *attempt = &attempts[i];
		int status;

		parse(argv[i], attempt);
		(void)snprintf(attempt->id, sizeof attempt->id, "%d", i);
		if (sem_init(&attempt->finished, 0, 0) != 0)
			_exit(1);
		switch (status = try_acquire(argv[1], attempt)) {
		case LOCKD_OK: printf("started\n"); break;
		case LOCKD_HELD: printf("timeout\n"); break;
		case LOCKD_MISUSE: printf("invalid\n"); break;
		default: printf("error %s\n", lockd_status_text(status));
		}
	}
	_exit(fflush(stdout) != 0);
}
