/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/top/poller.h"
#include "common/system/clock.h"

#include <errno.h>
#include <lockd/groups.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum {
	INTERVAL_MS = 1000,
	GROUP_WAIT_MS = 2000,
	/* A slow listing is repeated less often, so that it occupies the cluster for at most a tenth of the time. */
	REST_PER_WORK = 9,
};

void answer_free(struct answer *answer) {
	if (!answer)
		return;
	lockd_node_list_free(answer->nodes);
	lockd_views_free(answer->views);
	lock_list_deinit(&answer->locks);
	lockd_history_free(answer->history);
	free(answer);
}

/* A group that does not respond delays the other groups' locks by GROUP_WAIT_MS only. */
static enum lockd_status read_page(const struct poller *poller, struct lockd_cursor *cursor, struct lockd_views **ret) {
	int first_ms = poller->timeout_ms < GROUP_WAIT_MS ? poller->timeout_ms : GROUP_WAIT_MS;
	enum lockd_status status = lockd_look_next(poller->client, cursor, first_ms, ret);

	if ((status == LOCKD_DEADLINE || status == LOCKD_UNREACHABLE) && poller->timeout_ms > first_ms)
		return lockd_look_next(poller->client, cursor, poller->timeout_ms - first_ms, ret);
	return status;
}

static enum lockd_status list_locks(const struct poller *poller, struct answer *answer) {
	struct lockd_cursor cursor = {.size = sizeof cursor, .prefix = answer->name};
	enum lockd_status status = LOCKD_OK;

	while (status == LOCKD_OK && !cursor.done) {
		struct lockd_views *page;

		status = read_page(poller, &cursor, &page);
		if (status != LOCKD_OK)
			break;
		if (!lock_list_append(&answer->locks, page))
			status = LOCKD_NO_MEMORY;
		lockd_views_free(page);
	}
	answer->missing = cursor.missing;
	return status;
}

static void ask(const struct poller *poller, struct answer *answer) {
	switch (poller->kind) {
	case POLLER_NODES: answer->status = lockd_nodes(poller->client, poller->timeout_ms, &answer->nodes); return;
	case POLLER_LOCKS: answer->status = list_locks(poller, answer); return;
	case POLLER_LOCK:
		answer->status = lockd_look(poller->client, answer->name, NULL, poller->timeout_ms, &answer->views);
		if (answer->status == LOCKD_OK || answer->status == LOCKD_NOT_FOUND)
			(void)lockd_get_history(poller->client, answer->name, 0, poller->timeout_ms, &answer->history);
		return;
	}
}

/* Waits until `until_ms` or until the name changes. The caller holds the mutex. */
static void rest(struct poller *poller, const char *name, int64_t until_ms) {
	struct timespec at = {.tv_sec = until_ms / 1000, .tv_nsec = until_ms % 1000 * 1000000};

	while (!strcmp(poller->name, name))
		if (poller->kind == POLLER_LOCK && !*name)
			(void)pthread_cond_wait(&poller->asked, &poller->mutex);
		else if (pthread_cond_timedwait(&poller->asked, &poller->mutex, &at) == ETIMEDOUT)
			return;
}

static void *run(void *user) {
	struct poller *poller = user;

	(void)pthread_mutex_lock(&poller->mutex);
	for (;;) {
		struct answer *answer = calloc(1, sizeof *answer);
		int64_t began = clock_read_ms(CLOCK_MONOTONIC), took;
		char name[sizeof poller->name];
		bool answered = false;

		memcpy(name, poller->name, sizeof name);
		if (answer && (poller->kind != POLLER_LOCK || *name)) {
			memcpy(answer->name, name, sizeof name);
			(void)pthread_mutex_unlock(&poller->mutex);
			ask(poller, answer);
			answer->at_ms = clock_ms();
			answered = answer->status == LOCKD_OK && !answer->missing;
			(void)pthread_mutex_lock(&poller->mutex);
			answer_free(poller->latest);
			poller->latest = answer;
		} else {
			free(answer);
		}
		/* The duration of a failed or partial query does not reflect the cost of the listing. */
		took = poller->kind == POLLER_LOCKS && answered ? clock_read_ms(CLOCK_MONOTONIC) - began : 0;
		rest(poller, name,
		     clock_read_ms(CLOCK_MONOTONIC) +
			     (took * REST_PER_WORK > INTERVAL_MS ? took * REST_PER_WORK : INTERVAL_MS));
	}
	return NULL;
}

int poller_begin(struct poller *poller, enum poller_kind kind, struct lockd_client *client, int timeout_ms,
		 const char *name) {
	*poller = (struct poller){.kind = kind, .client = client, .timeout_ms = timeout_ms};
	if (name)
		strncpy(poller->name, name, sizeof poller->name - 1);
	(void)pthread_mutex_init(&poller->mutex, NULL);
	clock_cond_init(&poller->asked);
	return pthread_create(&poller->thread, NULL, run, poller);
}

void poller_turn_to(struct poller *poller, const char *name) {
	(void)pthread_mutex_lock(&poller->mutex);
	memset(poller->name, 0, sizeof poller->name);
	strncpy(poller->name, name, sizeof poller->name - 1);
	(void)pthread_cond_signal(&poller->asked);
	(void)pthread_mutex_unlock(&poller->mutex);
}

struct answer *poller_take(struct poller *poller) {
	struct answer *answer;

	(void)pthread_mutex_lock(&poller->mutex);
	answer = poller->latest;
	poller->latest = NULL;
	(void)pthread_mutex_unlock(&poller->mutex);
	return answer;
}
