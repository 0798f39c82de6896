/* SPDX-License-Identifier: Apache-2.0 */
/* The loop behind lockd_run(), lockd_lead() and their asynchronous forms (ADR 97), as a state machine that never waits.
 *
 *   BACKING_OFF → OPENING → ACQUIRING → GRANTED → HOLDING → STOPPED → RELEASING → CLOSING → ENDED
 *
 * An attempt that fails before HOLDING skips to CLOSING. From there, a call that tries or campaigns again returns to
 * BACKING_OFF. A session serves one attempt at a time. Closing it withdraws a waiter and releases a late grant, and an
 * operator who blocks its renewal affects no other lock. lockd_run() can keep it for the next call.
 *
 * A reply or a signal only wakes the call. Its steps run on the thread of a blocking call (driver/run.c), and otherwise
 * in the client's tick (run_async.h), so a step never frees a session that its caller is using. */
#ifndef CLIENT_LIB_SESSION_CAMPAIGN_H
#define CLIENT_LIB_SESSION_CAMPAIGN_H

#include "client-lib/src/session/session.h"

enum lockd__campaign_state {
	LOCKD__BACKING_OFF, /* also the first state */
	LOCKD__OPENING,
	LOCKD__ACQUIRING,
	LOCKD__GRANTED, /* the program has not been told */
	LOCKD__HOLDING,
	LOCKD__STOPPED, /* the program has said that its work has stopped */
	LOCKD__RELEASING,
	LOCKD__CLOSING,
	LOCKD__ENDED,
};

struct lockd_call {
	struct lockd_client *client;
	const char *name;
	struct lockd_run_options options; /* `more_names` and `value` are not used after `with` has been built */
	struct lockd_with with;
	const char *names[LIMIT_NAMES_MAX]; /* of `with`, sorted */
	bool leads, is_abandoned;
	int64_t wait_end_us; /* when the call leaves the queue */
	int64_t deadline_us; /* when it stops waiting for the cluster */

	enum lockd__campaign_state state;
	int64_t until_us;         /* when the state times out, or LOCKD__NEVER */
	enum lockd_status status; /* of the latest attempt, and finally of the call */
	enum lockd_status release_status;
	struct lockd__loss loss; /* of the latest attempt, until it is reported */
	int backoff_ms;
	int64_t open_us;                 /* the timeout for opening the next session */
	int64_t quota_end_us;            /* until when idle sessions can explain a LIMIT; 0: there has been none */
	bool is_retry_due;               /* LOCKD_RUN_RETRYING, or the warning in its place */
	struct lockd__condition changed; /* wakes a blocking call */

	struct lockd__attempt {
		struct lockd_session *session;  /* or NULL */
		struct lockd_hold *hold;        /* or NULL */
		struct lockd__waiter waiter;    /* for the OPEN, and then for the acquire */
		struct lockd__request *request; /* valid until the waiter is done */
		struct lockd__farewell farewell;
		int64_t queued_us;
		bool is_reused, had_idle_sessions, is_waiting_told;
		bool has_started;         /* the program has received the hold */
		enum lockd_signal signal; /* that the program was told, and from STOPPED on, the last one */
		enum lockd_session_state told_state;
		bool repeats, is_nowait;
		uint32_t cooldown_ms;
		unsigned n_releases; /* unconfirmed */
	} attempt;

	/* Of an asynchronous call; see run_async.h. */
	lockd_run_event_fn *fn; /* NULL: the call blocks */
	void *user;
	uint64_t order;
	int64_t wake_us; /* LOCKD__NEVER unless the call is in `timers` */
	bool is_due;
	LIST_ENTRY(lockd_call) link;
	RB_ENTRY(lockd_call) timer;
	TAILQ_ENTRY(lockd_call) due;
};

/* Prepares a zeroed call, which borrows the strings. Returns false if an argument is invalid. */
bool lockd__campaign_init(struct lockd_call *call, struct lockd_client *client, const char *name, int wait_ms,
			  const struct lockd_run_options *given);

/* All further functions require the client's mutex. */

/* Takes all steps that are possible. Call it again after lockd__campaign_wake(), and at `until_us`. */
void lockd__campaign_advance(struct lockd_call *call);
void lockd__campaign_wake(struct lockd_call *call);

bool lockd__campaign_has_event(const struct lockd_call *call);
/* Advances the call and returns its next event, if there is one. Releases the mutex if it writes a warning. */
bool lockd__campaign_take_event(struct lockd_call *call, struct lockd_run_event *ret);

void lockd__campaign_cancel(struct lockd_call *call, bool abandons);
/* Call in HOLDING, when the program's work has stopped. A `cooldown_ms` of 0 selects that of once_per_ms. */
void lockd__campaign_stop(struct lockd_call *call, bool repeats, uint32_t cooldown_ms);

#endif
