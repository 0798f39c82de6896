/* SPDX-License-Identifier: Apache-2.0 */
/* Renews a lease by name while a command runs. The library does that only for sessions. The main thread drives the
 * keeper, and the struct must outlive the client, because a renewal may be in flight. */
#ifndef CLI_RUN_LEASE_KEEPER_H
#define CLI_RUN_LEASE_KEEPER_H

#include <lockd/lease.h>
#include <stdatomic.h>

struct lease_keeper {
	/* Set by the caller. */
	struct lockd_client *client;
	const char *name;
	uint64_t token;
	const char *request_id; /* may be NULL unless the lease is shared */
	int wake_fd;            /* an eventfd that becomes readable when a renewal completes */

	/* The library's thread writes the reply, and then sets `has_reply`. */
	enum lockd_status reply_status;
	struct lockd_lease reply;
	atomic_bool has_reply;

	bool in_flight;
	int64_t sent_ms;          /* when the latest renewal started, on clock_ms() */
	enum lockd_status status; /* of the latest renewal that has completed */
	int64_t end_ms;           /* the lease is valid until then; 0: not known to be valid */
	int64_t step_due_ms;      /* when lease_keeper_step() should be called next; 0: not known */
	int64_t paused_ms;        /* by how much the latest call was late */
	uint32_t ttl_ms;
	bool recalled; /* the holder is asked to release the lock */
	bool revoked;  /* the cluster refuses further renewals */
};

/* Starts a renewal. None may be in flight. */
void lease_keeper_start(struct lease_keeper *keeper, int timeout_ms);

/* Takes the result of the renewal in flight. Returns false while that renewal has not completed. */
bool lease_keeper_collect(struct lease_keeper *keeper);

/* Collects a result, and starts the next renewal if it is due. Call again when wake_fd is readable, and after the
 * returned number of milliseconds. */
int64_t lease_keeper_step(struct lease_keeper *keeper);

/* Like lockd_session_remaining_ms() and lockd_session_get_state(). */
int64_t lease_keeper_remaining_ms(const struct lease_keeper *keeper);
enum lockd_session_state lease_keeper_state(const struct lease_keeper *keeper);

#endif
