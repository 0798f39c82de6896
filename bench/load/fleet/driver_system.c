/* SPDX-License-Identifier: Apache-2.0 */
/* The part of the driver that is independent of sockets: time, randomness, and the threads that it does not have. */
#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/driver.h"

#include <err.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/random.h>
#include <time.h>

static int64_t read_clock_us(clockid_t clock) {
	struct timespec now;

	(void)clock_gettime(clock, &now);
	return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

int64_t lockd__clock_us(void) {
	return read_clock_us(CLOCK_MONOTONIC);
}

uint64_t lockd__clock_wall_ms(void) {
	return (uint64_t)read_clock_us(CLOCK_REALTIME) / 1000;
}

void lockd__driver_random(void *bytes, size_t n) {
	if (getrandom(bytes, n, 0) != (ssize_t)n)
		err(1, "getrandom");
}

void lockd__driver_warn(const char *format, ...) {
	va_list arguments;

	va_start(arguments, format);
	vwarnx(format, arguments);
	va_end(arguments);
}

const void *lockd__driver_thread(void) {
	static const char only_thread;

	return &only_thread;
}

/* clang-format off */
/* NOLINTBEGIN(misc-unused-parameters) */
#pragma GCC diagnostic ignored "-Wunused-parameter"

bool lockd__driver_is_forked(const struct lockd_client *client) { return false; }
bool lockd__driver_prepare_callbacks(struct lockd_client *client) { return true; }
void lockd__driver_lock(struct lockd_client *client) {}
void lockd__driver_unlock(struct lockd_client *client) {}
void lockd__driver_signal(struct lockd__condition *condition) {}
int lockd__driver_defer_cancellation(void) { return 0; }
void lockd__driver_restore_cancellation(int state) {}
int64_t lockd__driver_relock_send_delay_us(void) { return 0; }

/* The fleet makes no call that needs these. */
void lockd__driver_wait(struct lockd_client *client, struct lockd__condition *condition, int64_t deadline_us) { abort(); }
void lockd__driver_wait_cancellable(struct lockd_client *client, struct lockd__condition *condition,
				    int64_t deadline_us, const struct lockd__cancellation *cancellation) { abort(); }
void lockd__driver_relock(void (*relock)(void *state), void *state) { abort(); }
bool lockd__driver_watch_cancellers(struct lockd_client *client) { abort(); }
int lockd__driver_poll_fd(struct lockd_client *client) { abort(); }
void lockd__driver_poll_reset(struct lockd_client *client) { abort(); }
int lockd__driver_event_open(void) { abort(); }
void lockd__driver_event_post(int fd) { abort(); }
void lockd__driver_event_close(int fd) { abort(); }
void lockd__driver_stop(struct lockd_client *client) { abort(); }

/* NOLINTEND(misc-unused-parameters) */
/* clang-format on */
