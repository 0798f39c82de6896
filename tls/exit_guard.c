/* SPDX-License-Identifier: Apache-2.0 */
#include "exit_guard.h"
#include "rwlock.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <pthread.h>

/* The lock prefers writers. Otherwise a steady stream of readers could block exit() and fork() forever. */
static pthread_rwlock_t gate = RWLOCK_PREFERRING_WRITERS;
static bool shut; /* protected by `gate` */

#if OPENSSL_VERSION_MAJOR < 4
static void shut_gate(void) {
	pthread_rwlock_wrlock(&gate);
	shut = true;
	pthread_rwlock_unlock(&gate);
}
#endif

static void before_fork(void) {
	pthread_rwlock_wrlock(&gate);
}

static void after_fork(void) {
	pthread_rwlock_unlock(&gate);
}

static void in_child(void) {
	gate = (pthread_rwlock_t)RWLOCK_PREFERRING_WRITERS;
}

static void build(void) {
#if OPENSSL_VERSION_MAJOR < 4
	OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, NULL);
	shut = !OPENSSL_atexit(shut_gate);
#else
	shut = !OPENSSL_init_ssl(0, NULL);
#endif
	shut = shut || pthread_atfork(before_fork, after_fork, in_child) != 0;
}

/* ERR_clear_error() resets every slot of the queue, even if the queue is empty. */
static void clear_errors(void) {
	if (ERR_peek_error() != 0)
		ERR_clear_error();
}

bool exit_guard_enter(void) {
	static pthread_once_t built = PTHREAD_ONCE_INIT;

	pthread_once(&built, build);
	pthread_rwlock_rdlock(&gate);
	if (shut) {
		pthread_rwlock_unlock(&gate);
		return false;
	}
	clear_errors();
	return true;
}

void exit_guard_leave(void) {
	clear_errors();
	pthread_rwlock_unlock(&gate);
}
