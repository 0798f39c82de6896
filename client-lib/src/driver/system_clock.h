/* SPDX-License-Identifier: Apache-2.0 */
/* The system clocks behind base/clock.h, and timed waits on them. */
#ifndef CLIENT_LIB_DRIVER_SYSTEM_CLOCK_H
#define CLIENT_LIB_DRIVER_SYSTEM_CLOCK_H

#include "client-lib/src/base/clock.h"

#include <pthread.h>

/* Initialises a condition variable for lockd__clock_wait(). Returns 0 or a negative errno value. */
int lockd__clock_cond_init(pthread_cond_t *cond);

/* Waits until `cond` is signalled or `deadline_us` passes. May return spuriously. */
void lockd__clock_wait(pthread_cond_t *cond, pthread_mutex_t *mutex, int64_t deadline_us);

#endif
