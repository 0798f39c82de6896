/* SPDX-License-Identifier: Apache-2.0 */
/* Locks a mutex until the end of the enclosing block. */
#ifndef LOCKD_IO_SYSTEM_MUTEX_H
#define LOCKD_IO_SYSTEM_MUTEX_H

#include <pthread.h>

static inline void mutex_unlock_scoped(pthread_mutex_t *const *mutex) {
	(void)pthread_mutex_unlock(*mutex);
}

#define MUTEX_LOCK_SCOPED(mutex)                                                                                       \
	pthread_mutex_t *const scoped_mutex __attribute__((cleanup(mutex_unlock_scoped))) = (mutex);                   \
	(void)pthread_mutex_lock(scoped_mutex)

#endif
