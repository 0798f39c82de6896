/* SPDX-License-Identifier: Apache-2.0 */
/* The calls of lockd_run_async() and lockd_lead_async(). The client's tick advances them (campaign.h), so they need a
 * callback only for their events. A call does not advance during its own callback, which keeps the pointers in the
 * event valid. All functions require the client's mutex. */
#ifndef CLIENT_LIB_SESSION_RUN_ASYNC_H
#define CLIENT_LIB_SESSION_RUN_ASYNC_H

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>
#include <lockd/lockd.h>

/* Per client. */
struct lockd__calls {
	LIST_HEAD(, lockd_call) all;
	RB_HEAD(lockd__call_timers, lockd_call) timers; /* those that have been woken or have a timeout */
	int64_t check_us;                               /* the client ticks by this time */
	TAILQ_HEAD(, lockd_call) due;                   /* those that have an event */
	struct lockd_call *running;                     /* whose callback is running, or NULL */
	bool is_draining;                               /* lockd_close() has begun */
	char error[512];                                /* of the running call's event */
};

void lockd__calls_wake(struct lockd_call *call);
/* Wakes the calls that lockd_run_cancel() or lockd_close() has interrupted. */
void lockd__calls_interrupt(struct lockd_client *client);
/* Returns the time of the next check. */
int64_t lockd__calls_tick(struct lockd_client *client, int64_t now_us);
/* Ends all waits, and waits until the cluster has confirmed that and the releases, or until the deadline. */
void lockd__calls_drain(struct lockd_client *client, int64_t deadline_us);

/* These two enclose a callback. The first returns false if no event is due. The second frees a call that has ended. */
bool lockd__calls_begin_event(struct lockd_client *client, struct lockd_run_event *ret);
void lockd__calls_end_event(const struct lockd_run_event *event);

#endif
