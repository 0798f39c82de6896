/* SPDX-License-Identifier: Apache-2.0 */
/* Creates the sessions, held locks, waiters and elections for the data directories of make_fixture.sh.
 *
 *   leave PREFIX      connects to LOCKD_ENDPOINTS; prints "left" and waits to be killed
 *
 * Opens three sessions with the maximum TTL. "holder" holds PREFIX/one and PREFIX/two, and leads PREFIX/leader.
 * "second" and "third" wait for PREFIX/one in this order, and "third" also campaigns for PREFIX/leader. */
#include <lockd/lockd.h>

#include <stdio.h>
#include <unistd.h>

enum { ANSWER_MS = 20000, TTL_MS = 24 * 3600 * 1000 };

static struct lockd_client *client;

static void ignore(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	(void)user;
	(void)status;
	(void)grant;
}

static int take(struct lockd_session *session, const char *prefix, const char *name, const char *value) {
	struct lockd_grant grant;
	char path[128];

	snprintf(path, sizeof path, "%s/%s", prefix, name);
	return lockd_acquire(session, path, value, LOCKD_TRY, ANSWER_MS, &grant) == LOCKD_OK ? 0 : -1;
}

/* Returns when the session is in the queue at position `place`. */
static int queue(struct lockd_session *session, const char *prefix, const char *name, const char *value,
		 uint32_t place) {
	struct lockd_lock_list *list;
	uint64_t sequence;
	uint32_t waiting;
	char path[128];

	snprintf(path, sizeof path, "%s/%s", prefix, name);
	if (lockd_acquire_async(session, path, value, LOCKD_FOREVER, ignore, NULL, &sequence) != LOCKD_OK)
		return -1;
	do {
		if (lockd_show(client, path, NULL, ANSWER_MS, &list) != LOCKD_OK)
			return -1;
		waiting = list->locks[0].waiting;
		lockd_lock_list_free(list);
	} while (waiting < place);
	return 0;
}

int main(int argc, char **argv) {
	const struct lockd_options options = {.owner = "somebody", .host = "somewhere"};
	const char *const labels[] = {"holder", "second", "third"};
	struct lockd_session *sessions[3];
	const char *prefix = argv[1];

	if (argc != 2 || lockd_open(&options, &client) != LOCKD_OK)
		return 2;
	for (int i = 0; i < 3; i++) {
		const struct lockd_session_options session_options = {.ttl_ms = TTL_MS, .label = labels[i]};

		if (lockd_session_open(client, &session_options, ANSWER_MS, &sessions[i]) != LOCKD_OK)
			return 1;
	}
	if (take(sessions[0], prefix, "one", NULL) < 0 || take(sessions[0], prefix, "two", "a value") < 0 ||
	    take(sessions[0], prefix, "leader", "10.0.0.1:80") < 0 || queue(sessions[1], prefix, "one", NULL, 1) < 0 ||
	    queue(sessions[2], prefix, "one", NULL, 2) < 0 ||
	    queue(sessions[2], prefix, "leader", "10.0.0.3:80", 1) < 0)
		return 1;
	puts("left");
	fflush(stdout);
	pause();
	return 0;
}
