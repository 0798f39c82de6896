/* SPDX-License-Identifier: Apache-2.0 */
/* The socket through which a command changes the value of the lock that lockctl holds for it.
 *
 * It is a datagram socket in the abstract namespace, which every local user can reach. LOCKD_CONTROL consists of the
 * socket's name and a secret, so that a command keeps its access when it drops privileges. A request is the secret
 * followed by the value. The reply is an int32_t with an enum lockd_status. */
#ifndef CLI_RUN_CONTROL_H
#define CLI_RUN_CONTROL_H

#include <lockd/lockd.h>
#include <pthread.h>
#include <stdatomic.h>

enum { CONTROL_NAME_CHARS = 16, CONTROL_SECRET_CHARS = 32 };

struct control {
	/* Set by the caller. */
	struct lockd_session *session;
	struct lockd_hold *held;

	char key[CONTROL_NAME_CHARS + CONTROL_SECRET_CHARS + 1]; /* for LOCKD_CONTROL; empty: not started */
	int fd;
	pthread_t thread;
	atomic_bool stopping;
};

/* Serves requests in a thread. On failure `key` stays empty, and the command can run without the socket. */
void control_start(struct control *control);
void control_stop(struct control *control);

/* Asks the lockctl with this key to change its value. Returns 0 and the result in *ret_status, or an errno value. */
int control_set_value(const char *key, const char *value, int timeout_ms, enum lockd_status *ret_status);

#endif
