/* SPDX-License-Identifier: Apache-2.0 */
/* Explains why a session's lease was not renewed. The cause is recorded when the lease ends or a renewal arrives late,
 * because the program may ask only after the outage. All functions require the client's mutex. */
#ifndef CLIENT_LIB_SESSION_LOSS_DIAGNOSIS_H
#define CLIENT_LIB_SESSION_LOSS_DIAGNOSIS_H

#include <stdint.h>

struct lockd_client;
struct lockd_session;

enum { LOCKD__PAUSES = 8 };

/* The latest periods in which a client's tick was overdue. */
struct lockd__pauses {
	int64_t tick_due_us; /* 0 before the first tick */
	int64_t end_us[LOCKD__PAUSES], length_us[LOCKD__PAUSES];
	unsigned count;
};

struct lockd__loss {
	const char *cause;  /* a static text; NULL: none, or only the pause */
	uint32_t paused_ds; /* in tenths of a second; 0 unless a pause explains the loss */
	bool is_final;      /* the session has expired */
	bool is_of_waiter;  /* the client has lost its place in the queue, and no lock */
};

#define LOCKD__ENDED_EARLY "the cluster ended the grant early: "
#define LOCKD__LOSS_REVOKED ((struct lockd__loss){.cause = LOCKD__ENDED_EARLY "the lock was revoked"})

void lockd__loss_note_pause(struct lockd__pauses *pauses, int64_t now_us);

/* Updates part->whole->loss if `part` has expired or its renewal is overdue. */
void lockd__loss_record(struct lockd_session *part, int64_t now_us);

struct lockd__loss lockd__loss_find(struct lockd_session *whole);
bool lockd__loss_is_early(struct lockd__loss loss);

/* Makes lockd_last_error() report the loss of the lock `name`. */
void lockd__loss_publish(struct lockd_client *client, const char *name, struct lockd__loss loss);

#endif
