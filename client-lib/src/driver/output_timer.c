/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/driver/output_timer.h"

#include <sys/timerfd.h>
#include <unistd.h>

/* A delay of 0 stops the timer. The delay is less than a second. */
static bool set(int fd, int64_t delay_us) {
	return timerfd_settime(fd, 0, &(struct itimerspec){.it_value.tv_nsec = delay_us * 1000}, NULL) == 0;
}

bool lockd__output_timer_start(struct lockd__output_timer *timer, struct lockd__poller *poller, int64_t delay_us) {
	if (timer->fd < 0) {
		timer->fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
		if (timer->fd >= 0 && !lockd__poller_add_event(poller, timer->fd))
			lockd__output_timer_deinit(timer);
	}
	if (timer->fd >= 0 && !timer->started)
		timer->started = set(timer->fd, delay_us);
	return timer->started;
}

void lockd__output_timer_stop(struct lockd__output_timer *timer) {
	if (timer->started)
		(void)set(timer->fd, 0); /* a needless expiry is harmless */
	timer->started = false;
}

void lockd__output_timer_deinit(struct lockd__output_timer *timer) {
	if (timer->fd >= 0)
		(void)close(timer->fd);
	timer->fd = -1;
}
