/* SPDX-License-Identifier: Apache-2.0 */
#include "lookup.h"
#include "common/system/clock.h"

#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum state {
	QUEUED,  /* waiting for a thread */
	RUNNING, /* being resolved, even if all requests were cancelled */
	KEPT,    /* resolved, and no request has taken the result yet */
};

struct name {
	TAILQ_ENTRY(name) next;
	enum state state;
	char host[LOOKUP_HOST_BYTES_MAX];
	TAILQ_HEAD(, lookup) waiting;
	struct lookup_answer answer; /* valid in the state KEPT */
	time_t kept_to;
};

struct last_good {
	TAILQ_ENTRY(last_good) next;
	char host[LOOKUP_HOST_BYTES_MAX];
	struct lookup_answer answer;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* protects the variables below and the waiting lists */
static TAILQ_HEAD(, name) names = TAILQ_HEAD_INITIALIZER(names);
static unsigned n_threads;
static TAILQ_HEAD(, last_good) results = TAILQ_HEAD_INITIALIZER(results); /* oldest first */
static unsigned n_results;

static time_t now_s(void) {
	return (time_t)(clock_read_ms(CLOCK_MONOTONIC) / 1000);
}

static void take_address(const struct addrinfo *found, struct lookup_answer *answer) {
	struct lookup_address *address = &answer->addresses[answer->n];

	if (answer->n == LOOKUP_ADDRESSES_MAX || (found->ai_family != AF_INET && found->ai_family != AF_INET6))
		return;
	address->family = found->ai_family;
	if (getnameinfo(found->ai_addr, found->ai_addrlen, address->number, sizeof address->number, NULL, 0,
			NI_NUMERICHOST) == 0)
		answer->n++;
}

/* Does not use AI_ADDRCONFIG, because that flag ignores loopback addresses: a name may resolve to 127.0.0.1 on a
 * machine whose other addresses are all IPv6. Connecting to an unreachable address fails immediately anyway. */
static void ask(const char *host, int flags, struct lookup_answer *ret) {
	struct addrinfo hints = {.ai_flags = flags, .ai_socktype = SOCK_STREAM}, *found = NULL;

	*ret = (struct lookup_answer){.error = getaddrinfo(host, NULL, &hints, &found)};
	if (ret->error != 0)
		return;
	for (const struct addrinfo *one = found; one; one = one->ai_next)
		take_address(one, ret);
	freeaddrinfo(found);
	if (ret->n == 0)
		ret->error = EAI_NONAME;
}

static struct last_good *find_last_good(const char *host) {
	struct last_good *result;

	TAILQ_FOREACH (result, &results, next) {
		if (strcmp(result->host, host) == 0)
			break;
	}
	return result;
}

/* Requires the lock. Without memory, the name has no fallback until its next lookup. */
static void remember(const char *host, const struct lookup_answer *answer) {
	struct last_good *result = find_last_good(host);

	if (!result && n_results == LOOKUP_NAMES_MAX)
		result = TAILQ_FIRST(&results);
	if (result)
		TAILQ_REMOVE(&results, result, next);
	else if ((result = malloc(sizeof *result)))
		n_results++;
	else
		return;
	snprintf(result->host, sizeof result->host, "%s", host);
	result->answer = *answer;
	TAILQ_INSERT_TAIL(&results, result, next);
}

/* Calls the callback of each waiting request. Requires the lock, and releases it during each callback. */
static void tell(struct name *name, const struct lookup_answer *answer) {
	struct lookup *lookup;

	while ((lookup = TAILQ_FIRST(&name->waiting))) {
		lookup_fn *done = lookup->done;
		void *arg = lookup->arg;

		TAILQ_REMOVE(&name->waiting, lookup, next);
		lookup->name = NULL;
		pthread_mutex_unlock(&lock);
		done(arg, answer); /* may free *lookup */
		pthread_mutex_lock(&lock);
	}
}

static void drop(struct name *name) {
	TAILQ_REMOVE(&names, name, next);
	free(name);
}

static struct name *take_queued(void) {
	struct name *name;

	TAILQ_FOREACH (name, &names, next) {
		if (name->state == QUEUED)
			break;
	}
	if (name)
		name->state = RUNNING;
	return name;
}

static void *run(void *arg) {
	struct name *name = arg;
	struct lookup_answer answer;

	do {
		ask(name->host, 0, &answer);
		pthread_mutex_lock(&lock);
		if (answer.error == 0)
			remember(name->host, &answer);
		if (TAILQ_EMPTY(&name->waiting) && answer.error == 0) {
			name->state = KEPT;
			name->answer = answer;
			name->kept_to = now_s() + LOOKUP_KEPT_S;
		} else {
			/* A request that starts during the callbacks needs a new lookup, not this result. */
			TAILQ_REMOVE(&names, name, next);
			tell(name, &answer);
			free(name);
		}
		name = take_queued();
		if (!name)
			n_threads--;
		pthread_mutex_unlock(&lock);
	} while (name);
	return NULL;
}

/* The thread blocks all signals, so that they are delivered to the application's threads. */
static int start_thread(struct name *name) {
	pthread_attr_t attributes;
	sigset_t all, before;
	pthread_t thread;
	int r;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	pthread_attr_init(&attributes);
	pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
	r = pthread_create(&thread, &attributes, run, name);
	pthread_attr_destroy(&attributes);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return -r;
}

static struct name *find(const char *host) {
	struct name *name, *next;
	time_t now = now_s();

	for (name = TAILQ_FIRST(&names); name; name = next) {
		next = TAILQ_NEXT(name, next);
		if (name->state == KEPT && name->kept_to <= now)
			drop(name);
		else if (strcmp(name->host, host) == 0)
			return name;
	}
	return NULL;
}

/* Adds a name and starts a thread for it. If none can be started, an existing thread resolves the name later. */
static int add(const char *host, struct name **ret) {
	struct name *name = calloc(1, sizeof *name);
	int r = 0;

	if (!name)
		return -ENOMEM;
	snprintf(name->host, sizeof name->host, "%s", host);
	TAILQ_INIT(&name->waiting);
	if (n_threads < LOOKUP_THREADS_MAX) {
		name->state = RUNNING;
		r = start_thread(name);
		if (r == 0)
			n_threads++;
		else
			name->state = QUEUED;
	}
	if (n_threads == 0) {
		free(name);
		return r;
	}
	TAILQ_INSERT_TAIL(&names, name, next);
	*ret = name;
	return 0;
}

/* The child of a fork has none of the lookup threads, and may have inherited the mutex locked. */
static void reset_in_child(void) {
	lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
	TAILQ_INIT(&names);
	TAILQ_INIT(&results);
	n_threads = n_results = 0;
}

static void register_fork_handler(void) {
	(void)pthread_atfork(NULL, NULL, reset_in_child); /* fails only if out of memory */
}

static void lock_fork_safely(void) {
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	(void)pthread_once(&once, register_fork_handler);
	pthread_mutex_lock(&lock);
}

void lookup_last_good(const char *host, struct lookup_answer *ret) {
	const struct last_good *result;

	lock_fork_safely();
	result = find_last_good(host);
	*ret = result ? result->answer : (struct lookup_answer){0};
	pthread_mutex_unlock(&lock);
}

int lookup_begin(struct lookup *lookup, const char *host, lookup_fn *done, void *arg, struct lookup_answer *ret) {
	struct name *name;
	int r = 0;

	*lookup = (struct lookup){.done = done, .arg = arg};
	ask(host, AI_NUMERICHOST, ret);
	if (ret->error == 0)
		return 1;

	lock_fork_safely();
	name = find(host);
	if (name && name->state == KEPT) {
		*ret = name->answer;
		drop(name);
		r = 1;
	} else if (name || (r = add(host, &name)) == 0) {
		lookup->name = name;
		TAILQ_INSERT_TAIL(&name->waiting, lookup, next);
	}
	pthread_mutex_unlock(&lock);
	return r;
}

bool lookup_cancel(struct lookup *lookup) {
	bool waited;

	pthread_mutex_lock(&lock);
	waited = lookup->name != NULL;
	if (waited)
		TAILQ_REMOVE(&lookup->name->waiting, lookup, next);
	lookup->name = NULL;
	pthread_mutex_unlock(&lock);
	return waited;
}

struct patience {
	pthread_mutex_t lock;
	pthread_cond_t wake;
	bool answered;
	struct lookup_answer *answer;
};

static void on_answer(void *arg, const struct lookup_answer *answer) {
	struct patience *patience = arg;

	pthread_mutex_lock(&patience->lock);
	*patience->answer = *answer;
	patience->answered = true;
	pthread_cond_signal(&patience->wake);
	pthread_mutex_unlock(&patience->lock);
}

void lookup_wait(const char *host, unsigned s_max, struct lookup_answer *ret) {
	struct patience patience = {.lock = PTHREAD_MUTEX_INITIALIZER, .answer = ret};
	const struct timespec end = clock_deadline(s_max * INT64_C(1000));
	struct lookup lookup;
	int r;

	clock_cond_init(&patience.wake);
	r = lookup_begin(&lookup, host, on_answer, &patience, ret);
	if (r < 0)
		*ret = (struct lookup_answer){.error = EAI_MEMORY};
	pthread_mutex_lock(&patience.lock);
	while (r == 0 && !patience.answered) {
		if (pthread_cond_timedwait(&patience.wake, &patience.lock, &end) == 0 || !lookup_cancel(&lookup))
			continue;
		*ret = (struct lookup_answer){.error = EAI_AGAIN};
		break;
	}
	pthread_mutex_unlock(&patience.lock);
	pthread_cond_destroy(&patience.wake);
	pthread_mutex_destroy(&patience.lock);
}

const char *lookup_error_text(int error) {
	switch (error) {
	case EAI_AGAIN: return "the host name cannot be resolved: no DNS server responded";
	case EAI_FAIL: return "the host name cannot be resolved: the DNS server reported a failure";
	case EAI_MEMORY: return "the host name cannot be resolved: out of memory or threads";
	case EAI_SYSTEM: return "the host name cannot be resolved: system error during the lookup";
	default: return "the host name cannot be resolved: no such host";
	}
}
