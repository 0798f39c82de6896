/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/driver/process_exit.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/driver/socket.h"
#include "client-lib/src/driver/threads.h"

#include <stdlib.h>
#include <time.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards the list; locked before the mutex of a client */
static LIST_HEAD(, lockd__driver) drivers;

void lockd__exit_register(struct lockd_client *client) {
	client->driver->client = client;
	pthread_mutex_lock(&mutex);
	LIST_INSERT_HEAD(&drivers, client->driver, in_process);
	pthread_mutex_unlock(&mutex);
}

void lockd__exit_unregister(struct lockd_client *client) {
	pthread_mutex_lock(&mutex);
	LIST_REMOVE(client->driver, in_process);
	pthread_mutex_unlock(&mutex);
}

void lockd__exit_forget_all(void) {
	mutex = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
	LIST_INIT(&drivers);
}

/* A signal handler may have called exit() while its thread holds the mutex. */
static bool lock_until(pthread_mutex_t *wanted, int64_t deadline_us) {
	while (pthread_mutex_trylock(wanted) != 0) {
		if (lockd__clock_us() >= deadline_us)
			return false;
		(void)nanosleep(&(struct timespec){.tv_nsec = 100000}, NULL);
	}
	return true;
}

/* A destructor runs after the handlers of atexit(), which may release locks too. */
__attribute__((destructor)) static void drain_clients(void) {
	static int64_t left_us = LOCKD__NOWAIT_DRAIN_US; /* for both calls at an exit */
	int64_t deadline_us = lockd__clock_us() + left_us;
	int state = lockd__driver_defer_cancellation();
	struct lockd__driver *driver;

	if (lock_until(&mutex, deadline_us)) {
		LIST_FOREACH (driver, &drivers, in_process) {
			if (!atomic_load(&driver->client->nowait.used) || !lock_until(&driver->mutex, deadline_us))
				continue;
			lockd__sockets_write(driver->client); /* the driver delays the output of a callback */
			lockd__nowait_drain(driver->client, deadline_us);
			lockd__driver_unlock(driver->client);
		}
		pthread_mutex_unlock(&mutex);
	}
	left_us = deadline_us - lockd__clock_us();
	lockd__driver_restore_cancellation(state);
}

void lockd__exit_precede_openssl(void) {
	static atomic_flag registered = ATOMIC_FLAG_INIT;

	if (!atomic_flag_test_and_set(&registered))
		(void)atexit(drain_clients); /* after a failure, the destructor still tries */
}
