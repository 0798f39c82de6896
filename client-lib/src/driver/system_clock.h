/* SPDX-License-Identifier: Apache-2.0 */
/* The system clocks behind base/clock.h, and timed waits on them. */
#ifndef CLIENT_LIB_DRIVER_SYSTEM_CLOCK_H
#define CLIENT_LIB_DRIVER_SYSTEM_CLOCK_H

#include "client-lib/src/base/clock.h"

#include <pthread.h>

/* 0 or a negative errno. For lockd__clock_wait() only. */
int lockd__clock_cond_init(pthread_cond_t *cond);

/* Waits for a signal, at most until `deadline_us`; wakes up spuriously. */
void lockd__clock_wait(pthread_cond_t *cond, pthread_mutex_t *mutex, int64_t deadline_us);

#endif
