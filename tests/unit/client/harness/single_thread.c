/* SPDX-License-Identifier: Apache-2.0 */
/* The part of a driver that is trivial with one thread, which also runs the callbacks. */
#include "client-lib/src/base/driver.h"

const void *lockd__driver_thread(void) {
	static const char thread;

	return &thread;
}

bool lockd__driver_is_forked(const struct lockd_client *client) {
	(void)client;
	return false;
}

void lockd__driver_lock(struct lockd_client *client) {
	(void)client;
}

void lockd__driver_unlock(struct lockd_client *client) {
	(void)client;
}

bool lockd__driver_prepare_callbacks(struct lockd_client *client) {
	(void)client;
	return true;
}

bool lockd__driver_watch_cancellers(struct lockd_client *client) {
	(void)client;
	return true;
}

/* A test can define its own. */
__attribute__((weak)) void lockd__driver_warn(const char *format, ...) {
	(void)format;
}

int lockd__driver_poll_fd(struct lockd_client *client) {
	(void)client;
	return -1;
}

void lockd__driver_poll_reset(struct lockd_client *client) {
	(void)client;
}

int lockd__driver_defer_cancellation(void) {
	return 0;
}

void lockd__driver_restore_cancellation(int state) {
	(void)state;
}

void lockd__driver_relock(void (*relock)(void *state), void *state) {
	relock(state);
}

int64_t lockd__driver_relock_send_delay_us(void) {
	return 0;
}

/* There are no descriptors. */

int lockd__driver_event_open(void) {
	return -1;
}

void lockd__driver_event_post(int fd) {
	(void)fd;
}

void lockd__driver_event_close(int fd) {
	(void)fd;
}
