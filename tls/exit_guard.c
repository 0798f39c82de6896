/* SPDX-License-Identifier: Apache-2.0 */
#include "exit_guard.h"
#include "rwlock.h"
#include "tls.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <pthread.h>

/* The lock prefers writers. Otherwise a steady stream of readers could block exit() and fork() forever. */
static pthread_rwlock_t gate = RWLOCK_PREFERRING_WRITERS;
static bool shut;          /* protected by `gate` */
static pthread_key_t user; /* has a value in each thread that has entered */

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

void tls_end_thread(void *) {
	pthread_rwlock_rdlock(&gate);
	if (!shut)
		OPENSSL_thread_stop();
	pthread_rwlock_unlock(&gate);
}

static void build(void) {
	/* Destructors run in the order of their keys, so this one must be created before OpenSSL's. */
	int r = pthread_key_create(&user, tls_end_thread);

#if OPENSSL_VERSION_MAJOR < 4
	OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, NULL);
	shut = !OPENSSL_atexit(shut_gate);
#else
	shut = !OPENSSL_init_ssl(0, NULL);
#endif
	shut = shut || r != 0 || pthread_atfork(before_fork, after_fork, in_child) != 0;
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
	(void)pthread_setspecific(user, &user); /* fails only if out of memory */
	clear_errors();
	return true;
}

void exit_guard_leave(void) {
	clear_errors();
	pthread_rwlock_unlock(&gate);
}
