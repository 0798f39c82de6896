/* SPDX-License-Identifier: Apache-2.0 */
#include "notify.h"
#include "common/system/clock.h"

#if LOCKD_HAVE_SYSTEMD
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <systemd/sd-daemon.h>
#include <time.h>

static bool started;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* protects the variables below */
static pthread_cond_t changed;
static unsigned pending; /* a bit for each enum notify_message, so that repeated messages do not accumulate */
static bool sending;

/* A manager that cannot be told is no reason to stop serving: the results are ignored. */
static void *run(void *arg) {
	static const char *const texts[] = {
		[NOTIFY_READY] = "READY=1", [NOTIFY_STOPPING] = "STOPPING=1", [NOTIFY_ALIVE] = "WATCHDOG=1"};

	for (;;) {
		unsigned taken;

		pthread_mutex_lock(&lock);
		sending = false;
		pthread_cond_broadcast(&changed);
		while (pending == 0)
			pthread_cond_wait(&changed, &lock);
		taken = pending;
		pending = 0;
		sending = true;
		pthread_mutex_unlock(&lock);
		for (int message = 0; message < NOTIFY_MESSAGES; message++)
			if (taken & 1u << message)
				(void)sd_notify(0, texts[message]);
	}
	return arg;
}

int notify_start(void) {
	pthread_t thread;
	int r;

	if (!getenv("NOTIFY_SOCKET"))
		return 0;
	clock_cond_init(&changed);
	r = pthread_create(&thread, NULL, run, NULL);
	if (r != 0)
		return -r;
	(void)pthread_detach(thread);
	started = true;
	return 0;
}

void notify_send(enum notify_message message) {
	if (!started)
		return;
	pthread_mutex_lock(&lock);
	pending |= 1u << message;
	pthread_cond_broadcast(&changed);
	pthread_mutex_unlock(&lock);
}

void notify_flush(void) {
	const struct timespec end = clock_deadline(1000);

	pthread_mutex_lock(&lock);
	while (pending != 0 || sending)
		if (pthread_cond_timedwait(&changed, &lock, &end) != 0)
			break;
	pthread_mutex_unlock(&lock);
}

raft_usec notify_watchdog(void) {
	uint64_t allowed;

	return sd_watchdog_enabled(0, &allowed) > 0 ? allowed : 0;
}
#else
int notify_start(void) {
	return 0;
}

void notify_send(enum notify_message message) {
	(void)message;
}

void notify_flush(void) {
}

raft_usec notify_watchdog(void) {
	return 0;
}
#endif
