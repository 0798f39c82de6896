/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/cache/session_cache.h"
#include "common/system/clock.h"
#include "gateways/http/cache/lock_cache.h"

#include <lockd/admin.h>
#include <lockd/groups.h>
#include <stdlib.h>

enum { DECISION_MS = 1000, AGE_MS_MAX = 30000 };

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* for changes of the variables below */
static struct session_snapshot *_Atomic shared;
static int64_t due_ms, valid_from_ms; /* the time of the next read, and the earliest start of a usable one */

void session_snapshot_unref(struct session_snapshot *snapshot) {
	if (!snapshot || --snapshot->refs > 0)
		return;
	lockd_session_list_free(snapshot->list);
	free(snapshot);
}

/* Stores the result of a read, unless a later one has overtaken it. `snapshot` is NULL if there is nothing to share. */
static void store(struct session_snapshot *snapshot, int64_t began_ms) {
	(void)pthread_mutex_lock(&mutex);
	if (began_ms >= valid_from_ms) {
		session_snapshot_unref(shared);
		shared = snapshot;
		if (shared)
			shared->refs++;
		valid_from_ms = began_ms;
		due_ms = clock_ms() + lock_cache_interval_ms(clock_ms() - began_ms);
	}
	(void)pthread_mutex_unlock(&mutex);
}

void session_cache_clear(void) {
	store(NULL, clock_ms());
}

void session_cache_sweep(void) {
	(void)pthread_mutex_lock(&mutex);
	if (shared && clock_ms() - shared->began_ms > AGE_MS_MAX) {
		session_snapshot_unref(shared);
		shared = NULL;
	}
	(void)pthread_mutex_unlock(&mutex);
}

/* Returns NULL if the caller must read the list. The others use the previous list during that read. */
static struct session_snapshot *ref_shared(struct lockd_client *client, int timeout_ms) {
	struct session_snapshot *snapshot = NULL;
	struct lockd_decision *decision;

	if (!shared || lockd_get_decision(client, NULL, "", DECISION_MS, &decision) != LOCKD_OK)
		return NULL;
	(void)pthread_mutex_lock(&mutex);
	if (shared && decision->rights & LOCKD_MAY_SEE) {
		if (clock_ms() < due_ms) {
			snapshot = shared;
			snapshot->refs++;
		} else {
			due_ms = clock_ms() + timeout_ms;
		}
	}
	(void)pthread_mutex_unlock(&mutex);
	lockd_decision_free(decision);
	return snapshot;
}

enum lockd_status session_cache_get(struct lockd_client *client, int timeout_ms, struct session_snapshot **ret) {
	const struct lockd_read read = {.level = LOCKD_READ_SESSION};
	struct session_snapshot *snapshot = ref_shared(client, timeout_ms);
	enum lockd_status status;

	if (!snapshot) {
		snapshot = malloc(sizeof *snapshot);
		if (!snapshot)
			return LOCKD_NO_MEMORY;
		*snapshot = (struct session_snapshot){.refs = 1, .began_ms = clock_ms()};
		status = lockd_sessions_partial(client, &read, LOCKD_FOREVER, timeout_ms, &snapshot->list,
						&snapshot->missing);
		if (status) {
			free(snapshot);
			return status;
		}
		store(snapshot->list->n > SESSION_CACHE_FRESH_MAX && !snapshot->missing ? snapshot : NULL,
		      snapshot->began_ms);
	}
	*ret = snapshot;
	return LOCKD_OK;
}
