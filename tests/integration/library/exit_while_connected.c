/* SPDX-License-Identifier: Apache-2.0 */
/* exit_while_connected AFTER_US: checks that exit() is safe while four threads lock and unlock and other clients are
 * still connecting. Many programs exit without closing anything, and OpenSSL's exit handler then frees state that other
 * threads still use. */
#include <lockd/lockd.h>

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { THREADS = 4, LATE_HANDLES = 6, PAIRS_BEFORE = 50 };

static struct lockd_client *client;
static atomic_int pairs;

static void *work(void *arg) {
	struct lockd_session *session;
	struct lockd_grant grant;
	char name[48], error[512];

	/* The name includes the PID because the locks of earlier runs stay held until their leases expire. */
	(void)snprintf(name, sizeof name, "leaving/%d/%p", (int)getpid(), arg);
	if (lockd_session_open(client, NULL, 10000, &session) != LOCKD_OK) {
		lockd_last_error(client, error, sizeof error);
		(void)fprintf(stderr, "leaving: %s\n", error);
		_exit(2);
	}
	for (;;) {
		if (lockd_acquire(session, name, NULL, LOCKD_FOREVER, 5000, &grant) != LOCKD_OK)
			continue;
		(void)lockd_release(session, name, grant.token, 5000);
		atomic_fetch_add(&pairs, 1);
	}
	return NULL;
}

int main(int argc, char **argv) {
	struct lockd_client *late[LATE_HANDLES];
	static char identities[THREADS];
	pthread_t thread;

	if (argc < 2 || lockd_open(NULL, &client) != LOCKD_OK)
		return 3;
	for (int i = 0; i < THREADS; i++)
		if (pthread_create(&thread, NULL, work, &identities[i]) != 0)
			return 3;
	while (atomic_load(&pairs) < PAIRS_BEFORE)
		(void)usleep(1000);
	for (int i = 0; i < LATE_HANDLES; i++)
		if (lockd_open(NULL, &late[i]) != LOCKD_OK)
			return 3;
	(void)usleep((useconds_t)strtoul(argv[1], NULL, 10));
	exit(0);
}
