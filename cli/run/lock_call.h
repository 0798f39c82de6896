/* SPDX-License-Identifier: Apache-2.0 */
/* Requests the locks of a command line with lockd_run_async() or lockd_lead_async(), and passes the events to the main
 * thread. One call is outstanding at a time. The struct must outlive the client, whose close ends the call. */
#ifndef CLI_RUN_LOCK_CALL_H
#define CLI_RUN_LOCK_CALL_H

#include "cli/args/arguments.h"

#include <pthread.h>

struct lock_progress {
	char session_id[64]; /* empty unless the request is queued or granted */
	int ttl_ms;          /* of the latest session; 0: there has been none */
	bool has_lapsed;     /* the lease has run out, but the library keeps the place in the queue */
	/* Set by the grant, and valid until lock_call_end(). */
	struct lockd_hold *hold;
	struct lockd_session *session;
	enum lockd_status failure; /* of an attempt that has failed since the last poll, or OK */
	char lost_place[512];      /* the cause, if such an attempt was queued; otherwise empty */
	bool was_evicted;          /* an operator has ended a session */
	bool has_ended;
	enum lockd_status status, release_status; /* once the call has ended */
};

struct lock_call {
	const struct arguments *arguments;
	const char *value;
	int wake_fd;               /* an eventfd that becomes readable at each event */
	pthread_mutex_t mutex;     /* protects the following members */
	struct lockd_call *handle; /* NULL once the call has ended */
	struct lock_progress progress;
};

/* `flags` are those of struct lockd_run_options. A failure to start counts as the end of the call. */
void lock_call_start(struct lock_call *call, struct lockd_client *client, unsigned flags, int wait_ms);
struct lock_progress lock_call_poll(struct lock_call *call);
/* Leaves the queue or releases the locks, without waiting. It may be repeated. */
void lock_call_end(struct lock_call *call, uint32_t cooldown_ms);
/* Stops waiting for the cluster, so that lockd_close() is not delayed. A lock that is still held stays held. */
void lock_call_abandon(struct lock_call *call);
/* Wakes the main thread. `user` is the struct lock_call. */
void lock_call_wake(void *user);

#endif
