/* SPDX-License-Identifier: Apache-2.0 */
/* Limits the delay of output that may wait for the next request (`output_delayable` and `batch_delay_us` in
 * struct lockd_client). The timer is a timerfd, so starting and stopping it does not wake the I/O thread. All functions
 * require the client's mutex. */
#ifndef CLIENT_LIB_DRIVER_OUTPUT_TIMER_H
#define CLIENT_LIB_DRIVER_OUTPUT_TIMER_H

#include "client-lib/src/driver/poller.h"

struct lockd__output_timer {
	int fd; /* -1 until the first start; the poller reports its expiry to the I/O thread */
	bool started;
};

/* A timer that has been started is not extended. Returns false if no descriptor is available. */
bool lockd__output_timer_start(struct lockd__output_timer *timer, struct lockd__poller *poller, int64_t delay_us);
void lockd__output_timer_stop(struct lockd__output_timer *timer);
void lockd__output_timer_deinit(struct lockd__output_timer *timer);

#endif
