/* SPDX-License-Identifier: Apache-2.0 */
/* Holds: the locks that one request with options has acquired. A hold belongs to its request until the result is
 * reported, then to the program, and after its release possibly to the cache (lock_cache.h). The member `first` is the
 * only record of whether the program has it. */
#ifndef CLIENT_LIB_SESSION_HOLD_H
#define CLIENT_LIB_SESSION_HOLD_H

#include "client-lib/src/rpc/request.h"
#include "client-lib/src/session/hold_signal.h"

#include <lockd/hold.h>

enum {
	LOCKD__KEPT_MAX = 1024,                /* cached locks per session; the least recently used is released first */
	LOCKD__KEPT_US_MAX = 60 * 1000 * 1000, /* a cached lock is released after this idle time */
	LOCKD__TOKEN_RANGES_MAX = 16,          /* token ranges requested in advance for a cached lock */
};

struct lockd__held {
	const char *name; /* stored in the hold's allocation */
	uint64_t token;
	bool released; /* by lockd_release(), while the program keeps the hold */
};

struct lockd_hold {
	/* In session->holds, in sequence order; while idle, in session->kept, least recently used first. */
	TAILQ_ENTRY(lockd_hold) link;
	RB_ENTRY(lockd_hold) by_name;     /* session->kept_names, while it is idle */
	RB_ENTRY(lockd_hold) by_sequence; /* session->by_sequence, once it is granted */
	struct lockd_client *client;
	struct lockd_session *whole;   /* the program's session */
	struct lockd_session *session; /* the owning sub-session; changes when the slot moves */
	uint32_t slot;                 /* of all its unreleased locks, or LOCKD__NO_SLOT */
	/* A multi-lock request has one hold per stage, linked by `next_stage`. The program gets the first one. */
	struct lockd_hold *first, *next_stage; /* first: the program's hold; NULL unless it has this one */
	struct lockd__request *request;        /* the multi-lock request that is acquiring further stages, or NULL */
	struct lockd__request *downgrade;      /* the unfinished downgrade, or NULL */
	uint64_t unreported_from;              /* the token before a downgrade that succeeded after its timeout, or 0 */
	uint64_t listing;                      /* the latest listing that included it (recall_subscription.h) */
	uint64_t sequence;                     /* the request's sequence on the wire; 0: not granted yet */
	uint64_t revision;                     /* of the grant */
	int64_t granted_us, idle_us;
	const char *value;
	const char *default_name; /* the argument of lockd_run() or lockd_lead(), or NULL */
	bool keep, shared;
	bool idle;
	bool nowait;                /* LOCKD_RELEASE_NOWAIT, in every stage */
	bool no_cooldown;           /* LOCKD_RELEASE_NO_COOLDOWN */
	bool in_doubt;              /* a request may have changed the grant, so the lock must not be cached again */
	bool staged;                /* the cluster starts max-hold when it is told that all stages are held */
	bool wanted, taken, seized; /* seized: of the first stage; a recall has blocked the renewal */
	bool use_reported;          /* the cluster has been told that the cached lock is in use */
	uint64_t last;              /* cached lock: last token of the current range */
	uint64_t token_ranges[LOCKD__TOKEN_RANGES_MAX]; /* first tokens of the following ranges, ascending */
	unsigned n_token_ranges, ranges_requested;
	unsigned ranges_target; /* for the sum of those two */
	lockd_recall_fn *on_recall;
	void *user;
	unsigned recalls;            /* enum lockd_recall flags not yet passed to the callback */
	TAILQ_ENTRY(lockd_hold) due; /* client->recalled, while `recalls` is nonzero */
	struct lockd__signal signal;
	size_t n;
	struct lockd__held locks[];
};

TAILQ_HEAD(lockd__holds, lockd_hold);
RB_HEAD(lockd__kept, lockd_hold);
RB_HEAD(lockd__holds_by_sequence, lockd_hold);

/* Copies and validates the caller's struct, which may be of another version, and sorts the names into `names`. Returns
 * false if it is invalid. */
bool lockd__hold_read_with(const struct lockd_with *given, struct lockd_with *ret, const char *names[LIMIT_NAMES_MAX]);

/* All further functions require the client's mutex. */

/* Creates a hold that is not granted yet, with copies of the texts. Returns NULL if out of memory. */
struct lockd_hold *lockd__hold_new(struct lockd_session *session, const char *const *names, size_t n,
				   const char *value);
/* Call when the hold's request has succeeded. Stores the tokens and adds the hold to its session. */
void lockd__hold_begin(struct lockd_hold *hold, const struct lockd__request *request, const Client__Reply *reply);
/* The reply to a retried request lacks the token of a lock that was revoked in the meantime. */
bool lockd__hold_has_tokens(const struct lockd_hold *hold);
/* Creates holds for the locks that the session has inherited. Returns false if out of memory. */
bool lockd__holds_inherit(struct lockd_session *session, const Client__Reply *reply);
void lockd__hold_free(struct lockd_hold *hold);
/* Frees the hold and releases its locks in the background. */
void lockd__hold_release_in_background(struct lockd_hold *hold);

/* Submits the release of every stage. Increments *n_pending for each request, whose end calls `on_end`, which may be
 * NULL. `completion` is stored in the requests. Returns the first failure of a stage that has no request. */
enum lockd_status lockd__hold_submit_releases(struct lockd_hold *hold, uint32_t cooldown_ms,
					      void (*on_end)(struct lockd__request *, enum lockd_status),
					      struct lockd__request *completion, unsigned *n_pending);

/* Creates an unsubmitted acquire from a result of lockd__hold_read_with(). It does not use the cache. */
enum lockd_status lockd__hold_new_request(struct lockd_session *whole, const struct lockd_with *with,
					  struct lockd__request **ret);
/* Prepares `request` to acquire `with` in the sub-session `part`. Returns false if out of memory. */
bool lockd__hold_prepare_request(struct lockd__request *request, struct lockd_session *part,
				 const struct lockd_with *with);
/* Call when the last stage has been granted. Returns `first`. */
struct lockd_hold *lockd__hold_join(struct lockd_hold *first);
/* Gives the holds of all stages to the program, and queues the recalls that they have had so far. */
void lockd__hold_deliver(struct lockd_hold *first);
/* Releases the holds of all stages, which the program will not get. */
void lockd__hold_give_up(struct lockd_hold *first);

/* Returns the hold of the request with this sequence, or NULL. */
struct lockd_hold *lockd__hold_of(struct lockd_session *session, uint64_t sequence);
/* Returns the hold with the lowest sequence that is at least `sequence`, or NULL. */
struct lockd_hold *lockd__hold_at_or_after(struct lockd_session *session, uint64_t sequence);
/* Returns the number of the hold's locks that lockd_release() has not released. */
size_t lockd__hold_count_unreleased(const struct lockd_hold *hold);
/* Returns the program's hold that has this lock and fencing token, or NULL. */
struct lockd_hold *lockd__hold_find(struct lockd_session *session, const char *name, uint64_t token);
/* Stores the token and the revision with which the program holds the lock, if one of its latest holds has it. */
void lockd__hold_find_grant(struct lockd_session *whole, const char *name, struct lockd_grant *ret);
/* Whether a lock of any stage has been released by name. */
bool lockd__hold_is_incomplete(const struct lockd_hold *first);
/* Call before submitting a release that must not be reordered with the other releases of its sub-session. */
void lockd__hold_order_release(struct lockd__request *release);
/* Call before submitting the request of lockd_release(), whose lock may belong to a hold. */
void lockd__hold_release_by_name(struct lockd__request *release);

/* Records a recall or revocation. This frees an idle cached hold. */
void lockd__hold_record_recall(struct lockd_hold *hold, enum lockd_recall recall);
/* The same for the hold with this sequence. Returns false if there is none. */
bool lockd__hold_notify(struct lockd_session *session, uint64_t sequence, enum lockd_recall kind);
/* Abandons the session if the program has a revoked hold that it does not watch. */
void lockd__holds_report_unwatched(struct lockd_session *whole);
uint64_t lockd__hold_token(struct lockd_hold *hold, const char *name);
/* Returns 0, LOCKD_WANTED or LOCKD_TAKEN, for all stages together. */
int lockd__hold_get_recall(const struct lockd_hold *hold);
/* The two steps of a listing (recall_subscription.h): for each page, and after the last one. */
void lockd__holds_confirm(struct lockd_session *session, const Client__Reply *page);
void lockd__holds_revoke_unlisted(struct lockd_session *session);

/* Whether the session should still hold any lock, in use or cached, on the cluster. */
bool lockd__holds_any(const struct lockd_session *session);
/* Moves the holds in the slot of the migrated session `guest` to that session. */
void lockd__holds_hand_over(struct lockd_session *from, struct lockd_session *guest);
/* Marks a multi-slot hold as revoked if one of its slots has moved: a slot cannot move while such a hold is intact.
 * `stays` holds the previous slot generations. */
void lockd__holds_revoke_moved(struct lockd_session *session, const uint32_t *stays);
/* Releases all cached locks. */
void lockd__holds_give_back(struct lockd_session *session);
/* Discards all cached locks without releasing them, because the session is ending or has ended. */
void lockd__holds_expire(struct lockd_session *session);
/* Releases cached locks that have been idle for too long. Returns the time of the next check. */
int64_t lockd__holds_tick(struct lockd_session *session, int64_t now_us);
void lockd__holds_free(struct lockd_session *session);

/* Drops the recalls that have not been passed to the callback. */
void lockd__hold_discard_recalls(struct lockd_hold *hold);
/* Dequeues the next hold whose recall callback is due, or returns NULL. */
struct lockd_hold *lockd__hold_take_recall(struct lockd_client *client, enum lockd_recall *ret_recall);

#endif
