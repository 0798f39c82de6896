/* SPDX-License-Identifier: Apache-2.0 */
/* Acquires and inspects single locks for the tests of lockd_run() and of thread cancellation. */
#ifndef TESTS_INTEGRATION_LOCK_PROBE_H
#define TESTS_INTEGRATION_LOCK_PROBE_H

#include "tests/integration/harness/expect.h"

enum { LONG_TTL_MS = 600000 }; /* a lock or a waiter that is left behind outlasts the test */

static inline struct lockd_session *open_session(struct lockd_client *client) {
	struct lockd_session *session;

	OK(lockd_session_open(client, &(struct lockd_session_options){.ttl_ms = LONG_TTL_MS}, PATIENCE_MS, &session));
	return session;
}

static inline struct lockd_hold *acquire(struct lockd_session *session, const char *name, unsigned flags) {
	const struct lockd_with with = {
		.size = sizeof with, .names = &name, .n_names = 1, .wait_ms = LOCKD_FOREVER, .flags = flags};
	struct lockd_hold *hold;

	OK(lockd_acquire_with(session, &with, PATIENCE_MS, &hold));
	return hold;
}

/* Returns -1 if the lock is free. */
static inline int count_waiters(struct lockd_client *client, const char *name) {
	struct lockd_views *views;
	enum lockd_status status = lockd_look(client, name, NULL, PATIENCE_MS, &views);
	int n;

	if (status == LOCKD_NOT_FOUND)
		return -1;
	OK(status);
	n = (int)views->views[0]->waiting;
	lockd_views_free(views);
	return n;
}

#endif
