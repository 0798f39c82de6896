/* SPDX-License-Identifier: Apache-2.0 */
/* A session as its holder sees it: until when its lease runs by our own clock, which of its sequences are open, and
 * what came of its recent requests.
 *
 * The session that a program has is one of the cluster's first group. For locks of other groups it has *parts*: sessions of
 * those groups, which are opened when they are first needed, and which the program does not see. A lock is held for as long as
 * the lease of the part that has it, and by nothing else. Programs know of one session, and take all locks for lost when they
 * hear that it is: so it is when any part is lost in which something was granted or is asked for. Others may come and go. */
#ifndef CLIENT_SESSION_H
#define CLIENT_SESSION_H

#include "client-lib/src/session/recall_subscription.h"
#include "client-lib/src/session/grant_recall.h"
#include "client-lib/src/session/grants.h"
#include "client-lib/src/session/hold.h"
#include "client-lib/src/session/loss_diagnosis.h"
#include "client-lib/src/rpc/nowait.h"
#include "client-lib/src/rpc/request.h"
#include "client-lib/src/rpc/window.h"

enum {
	/* Outcomes remembered for lockd_resolve(); of older ones it says STALE. */
	LOCKD__OUTCOMES = 1024,
	LOCKD__OUTCOMES_FIRST = 4,
	/* Changes of state that wait for the user's callback. If it is that far behind, the newest replaces the one
	   before. */
	LOCKD__CHANGES = 16,
	LOCKD__TTL_MS_DEFAULT = 10000,
};

struct lockd__outcome {
	uint64_t number;
	enum lockd_status status;
	uint32_t name; /* hash of the lock that an acquire asked for; otherwise 0 */
	struct lockd_grant grant;
};

/* The request that closes a session, and who waits for its end. */
struct lockd__farewell {
	struct lockd__waiter waiter;
	struct lockd__request *request; /* NULL: there was nothing to ask for, or it could not be */
	enum lockd_status status;       /* then */
};

/* How the program uses a session. Except for the margin and `reads_remaining`, only lockd_run() and lockd_lead() set it. */
struct lockd__run_settings {
	struct lockd_call *call; /* that owns the session and its hold (campaign.h), or NULL */
	uint32_t margin_ms; /* 0: the default */
	bool reads_remaining; /* the program has asked how long the lease lasts */
	const void *thread; /* runs the function of a blocking call; otherwise NULL */
	int64_t reuse_end_us; /* no further call may begin in the session from this time on (idle_sessions.h) */
};

TAILQ_HEAD(lockd__parts, lockd_session);

struct lockd_session {
	/* What keep-alives see of it stands together: a handle may have very many sessions. */
	struct lockd_client *client;
	enum lockd_session_state state;
	bool closing; /* lockd_session_close() is at work: no keep-alives, no callbacks */
	bool detaching; /* of the whole: the program has called lockd_session_detach() (detach.h) */
	bool ended;   /* the cluster has said so; otherwise an EXPIRED one may still stand there */
	bool awaited; /* the program does not have it yet: no callbacks before that of the OPEN */
	bool default_ttl; /* the program chose no TTL, so OPEN raises it to the leader's minimum */
	bool abandoned;   /* of the whole: it expires before its lease ends (lockd__session_abandon()) */
	uint32_t ttl_ms;
	uint32_t place;           /* on the roll */
	struct lockd__roll *roll; /* once it is in client->sessions */
	int64_t good_us;          /* when the last keep-alive was sent that was answered */
	int64_t lease_us;         /* the lease runs until then */

	struct lockd_session *whole;      /* what the program has; itself, if it is that */
	struct lockd__parts parts;        /* of the whole, behind it; also those that are over */
	TAILQ_ENTRY(lockd_session) part;
	struct lockd__farewell *farewell; /* of a part: memory to close it with */
	struct lockd__command entrust;    /* of the whole: what each part that comes later says, too; or none */
	struct lockd__request *entrusting; /* of a sub-session: its outstanding copy of that command, or NULL */
	uint64_t client_hash;             /* of a successor: as in Reply.client_hash */
	uint64_t released_frame_id;       /* client->handle.next_frame_id when the latest release was confirmed */
	bool renewal_blocked;             /* the cluster has refused the latest keep-alive */
	bool granted;                     /* the program may hold something there */
	struct lockd__grants grants;

	uint8_t nonce[LIMIT_NONCE_BYTES];        /* once it is open; of a guest that of the part it came from */
	uint32_t slot, stay;                     /* of a guest, the rest of its name (migration.h); others have LOCKD__NO_SLOT */
	TAILQ_ENTRY(lockd_session) among_guests; /* client->guests */
	struct lockd__leavings *leavings;        /* from its stop until its CLOSE is made */
	struct lockd__cooldown_releases *cooldowns; /* likewise; NULL: none */
	bool closes_nowait;                         /* its CLOSE replaces unconfirmed releases (rpc/nowait.h) */
	uint32_t nowait_slot;                       /* then, the slot of the last one, or LOCKD__NO_SLOT */
	bool reserves;                              /* it ends with a DETACH instead of a CLOSE */

	RB_ENTRY(lockd_session) node;       /* client->sessions, by `group` and `opened`, from OPEN's answer on */
	LIST_ENTRY(lockd_session) detach;   /* client->detaches, if `le_prev` is set */
	TAILQ_ENTRY(lockd_session) changed; /* client->changed, while n_changes > 0 */
	uint32_t epoch, group;
	uint64_t opened;
	char id[48];
	char *label;
	char *host; /* of a session that is opened for another host; otherwise NULL. Sub-sessions use that of `whole` */
	lockd_session_fn *on_state;
	void *user;

	struct lockd__window window;
	uint64_t next_number; /* of the whole, like all that belongs to outcomes */
	struct lockd__requests requests;   /* all, in order of making */
	struct lockd__requests blocked[2]; /* those that the window has no room for, in order of making: acquires, and
					      all others, which need less room */
	struct lockd__nowait_session nowait; /* of the whole */
	struct lockd__outcome *outcomes;   /* n_outcomes of them, by number modulo that: a power of 2 */
	uint32_t n_outcomes;
	struct lockd__condition resolved; /* signalled whenever a request ends */
	unsigned resolving;      /* threads that wait there; of the whole, too */
	unsigned callers;        /* of the whole: blocking calls and recall callbacks that closing must wait for */
	unsigned callbacks;      /* of its requests, that are due or run */

	struct lockd__holds holds;      /* of lockd_acquire_with(), in the program's hands … */
	struct lockd__holds kept;       /* … and in ours */
	struct lockd__kept kept_names; /* the same */
	uint32_t n_kept;
	struct lockd__holds_by_sequence by_sequence; /* both kinds */
	struct lockd__attention attention;
	bool left_to_expire; /* of the whole: a migrated session may have locks whose release was never confirmed */
	bool tracks_recalls; /* of the whole: the program asks about recalls of locks from lockd_acquire() */
	bool has_had_revocation; /* of the whole: of an unwatched hold, since lockd__holds_report_unwatched() */
	bool has_had_holds;   /* of the whole: a token may identify more than one use of a lock */
	bool orders_releases; /* of the whole: there has been an ordered release */
	lockd_grant_recall_fn *on_recall;
	void *recall_user;
	struct lockd__run_settings run; /* of the whole */
	struct lockd__loss loss;        /* of the whole */

	enum lockd_session_state told; /* what the program knows, or will with the last of `changes` */
	enum lockd_session_state changes[LOCKD__CHANGES];
	unsigned n_changes;
};

TAILQ_HEAD(lockd__changed, lockd_session);
RB_HEAD(lockd__sessions, lockd_session);
RB_PROTOTYPE(lockd__sessions, lockd_session, node, lockd__session_compare)

/* Begins a blocking call in a session, like lockd__client_enter_blocking(). If another thread closes the session, it
 * and its holds stay allocated until lockd__session_leave(). */
enum lockd_status lockd__session_enter(struct lockd_session *whole);
void lockd__session_leave(struct lockd_session *whole);

bool lockd__session_is_label(const char *label);
/* A blocking call that opens a session, or inherits one if `command` is an Inherit. It frees the command. A successor
 * gets no callbacks before lockd__session_handed_over(). `host` may be NULL. The wait is a cancellation
 * point, except for a successor. */
enum lockd_status lockd__session_open(struct lockd_client *client, const struct lockd_session_options *options,
				      const char *host, struct lockd__command command, int64_t deadline_us,
				      struct lockd_session **ret);

/* All with the client's mutex held. */

/* Whether the program has closed or detached the session. */
static inline bool lockd__session_is_closed(const struct lockd_session *session) {
	return session->whole->closing || session->whole->detaching;
}

/* Whether the cluster must hear of a release although the call fails with this result of lockd__session_status(). */
static inline bool lockd__session_takes_releases(const struct lockd_session *session, enum lockd_status status) {
	return status == LOCKD_SESSION_EXPIRED || (status == LOCKD_CLOSED && !session->closing);
}

/* Returns the end of the shortest lease among the sub-sessions that have been granted a lock. */
int64_t lockd__session_lease_us(const struct lockd_session *whole);

/* One that is not open yet. NULL: out of memory. */
struct lockd_session *lockd__session_new(struct lockd_client *client, const struct lockd_session_options *options);

struct lockd__group *lockd__session_group(const struct lockd_session *session);

/* Its id means nothing any more: it is as if it were not open yet. */
void lockd__session_withdraw(struct lockd_session *session);
/* Whether any session lies in the group. */
bool lockd__session_any(const struct lockd__group *group);

/* Why no request can be made in this session; OK: it can. */
enum lockd_status lockd__session_status(struct lockd_session *session);

/* Something is granted there. From here on the program hears of the lease: what it has given back is not counted, since to
 * count wrong would hide a loss. */
void lockd__session_granted(struct lockd_session *session);

/* Of the id "epoch.group.opened" the last part; 0: it is none. */
uint64_t lockd__session_read_id(const char *id);

/* And its group; 0: it names none. */
uint32_t lockd__session_read_group(const char *id);

/* A number for another request, and the place for its outcome. Sessions that ask for little stay small: a program may
 * have tens of thousands of them. 0: out of memory. */
uint64_t lockd__session_number(struct lockd_session *session);

/* Where the outcome of the request with that number stands. */
struct lockd__outcome *lockd__session_outcome(const struct lockd_session *session, uint64_t number);

/* Notes the outcome of a request that is over. */
void lockd__session_note(struct lockd_session *session, const struct lockd__request *request);

/* Replaces the outcome of an acquire whose grant was released before the program received it. */
void lockd__session_amend(struct lockd_session *whole, const struct lockd_grant *grant, enum lockd_status status);

/* Stores the token and the revision of a grant that the program has of the lock, if it is from a recent request. */
void lockd__session_find_grant(struct lockd_session *whole, const char *name, struct lockd_grant *ret);

/* OPEN was answered: the session lives, with a lease that counts from `sent_us`. false: that lease is over already. */
bool lockd__session_begin(struct lockd_session *session, const Client__Reply *reply, int64_t sent_us,
			  uint32_t drift_ppm);

/* A keep-alive that was sent at `sent_us` was answered; it gives a lease until `lease_us`. */
void lockd__session_renew(struct lockd_session *session, int64_t sent_us, int64_t lease_us, int64_t now_us);

/* The cluster has ended the session: outstanding requests end with SESSION_EXPIRED. */
void lockd__session_expire(struct lockd_session *session);

/* As if its lease had run out. */
void lockd__session_give_up(struct lockd_session *session);
/* Makes the next update report the session as expired, which ends its renewal. The cluster keeps its locks until they
 * are released or their leases end, even if the program closes the session. */
void lockd__session_abandon(struct lockd_session *whole);
/* Frees a part that has nothing; the program hears if the others are safe. */
void lockd__session_forget_part(struct lockd_session *part);
/* The callback of its OPEN has returned. Frees the session if that has failed. */
void lockd__session_handed_over(struct lockd_session *session, enum lockd_status status);

/* Brings the state up to date. Returns when to look again. */
int64_t lockd__session_update(struct lockd_session *session, int64_t now_us);

/* Updates all sessions that may need it. Returns when to come again. */
int64_t lockd__session_tick(struct lockd_client *client, int64_t now_us);

/* Whether a thread is inside a call or a callback of the session, or a callback is due. */
bool lockd__session_is_in_use(struct lockd_session *whole);

/* The steps of lockd_session_close(). The replies wake `run.call`. The last step waits for them until the deadline, and
 * may be repeated. */
void lockd__session_begin_close(struct lockd_session *whole, struct lockd__farewell *farewell);
bool lockd__session_awaits_close(struct lockd_session *whole, const struct lockd__farewell *farewell);
enum lockd_status lockd__session_end_close(struct lockd_session *whole, struct lockd__farewell *farewell,
					   int64_t deadline_us);

/* Waits until no other thread is inside a call or a callback of a session that the program has closed. */
void lockd__session_await_callers(struct lockd_session *whole);

/* Closes or detaches, and frees, a session that has no callers or callbacks, without waiting for the cluster.
 * lockd__nowait_drain() waits for its CLOSE requests. */
void lockd__session_discard(struct lockd_session *whole);

void lockd__session_free(struct lockd_session *session);

#endif
