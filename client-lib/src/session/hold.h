/* SPDX-License-Identifier: Apache-2.0 */
/* Holds: the locks that one request with options has acquired. A hold belongs to its request until the cluster replies,
 * then to the program, and after its release possibly to the cache (lock_cache.h). */
#ifndef CLIENT_LIB_SESSION_HOLD_H
#define CLIENT_LIB_SESSION_HOLD_H

#include "client-lib/src/rpc/request.h"

#include <lockd/hold.h>

enum {
	LOCKD__KEPT_MAX = 1024, /* idle ones of a session; beyond it the one that was used first goes back */
	LOCKD__KEPT_US_MAX = 60 * 1000 * 1000, /* idle for so long: it goes back */
	LOCKD__SPANS_MAX = 16,                 /* of tokens that are drawn ahead for a kept one */
};

struct lockd__held {
	const char *name; /* stands behind the hold */
	uint64_t token;
	bool released; /* by lockd_release(), while the program keeps the hold */
};

struct lockd_hold {
	TAILQ_ENTRY(lockd_hold)
	link; /* session->holds, in order of sequence; once it is idle session->kept, in order of use */
	RB_ENTRY(lockd_hold) by_name;     /* session->kept_names, while it is idle */
	RB_ENTRY(lockd_hold) by_sequence; /* session->by_sequence, once it is granted */
	struct lockd_client *client;
	struct lockd_session *whole;   /* the program's session */
	struct lockd_session *session; /* the part that has it: another one when its slot moves */
	uint32_t slot;                 /* of all its locks, or LOCKD__NO_SLOT */
	/* Of locks taken in stages each stage has a hold. The program gets the first one, which leads to the others. */
	struct lockd_hold *first, *further; /* first: what the program has; NULL: none of them yet */
	struct lockd__request *request;     /* the multi-lock request that is acquiring further stages, or NULL */
	struct lockd__request *downgrade;   /* the unfinished downgrade, or NULL */
	uint64_t unreported_from;           /* the token before a downgrade that succeeded after its timeout, or 0 */
	uint64_t listing;                   /* the latest listing of grants that did not omit it (recall.h) */
	uint64_t sequence;                  /* of the request, on the wire; 0: not granted yet */
	uint64_t revision;                  /* of the grant */
	int64_t granted_us, idle_us;
	const char *value;
	bool keep, alone;
	bool idle;
	bool in_doubt; /* a request may have changed the grant, so the lock must not be cached again */
	bool staged;   /* the cluster starts max-hold when it is told that all stages are held */
	bool wanted, taken;
	bool told_used;                   /* the cluster knows that it is in use although it is kept */
	uint64_t last;                    /* of a kept one: last token of the span in use */
	uint64_t spans[LOCKD__SPANS_MAX]; /* first tokens of the next ones, in order: … */
	unsigned n_spans, drawing, ahead; /* … how many there are, are on their way, and shall be both together */
	lockd_recall_fn *on_recall;
	void *user;
	unsigned recalls;            /* flags of enum lockd_recall, for the callback */
	TAILQ_ENTRY(lockd_hold) due; /* client->recalled, while there are some */
	size_t n;
	struct lockd__held locks[];
};

TAILQ_HEAD(lockd__holds, lockd_hold);
RB_HEAD(lockd__kept, lockd_hold);
RB_HEAD(lockd__holds_by_sequence, lockd_hold);

/* All with the client's mutex held. */

/* The request of the hold was answered OK: the hold knows its tokens, and belongs to the session from here on. */
void lockd__hold_begin(struct lockd_hold *hold, const struct lockd__request *request, const Client__Reply *reply);
/* The reply to a retried request lacks the token of a lock that was revoked in the meantime. */
bool lockd__hold_has_tokens(const struct lockd_hold *hold);
/* What the session has taken over from another one. false: out of memory. */
bool lockd__holds_inherit(struct lockd_session *session, const Client__Reply *reply);
void lockd__hold_free(struct lockd_hold *hold);
/* Frees the hold and releases its locks in the background. */
void lockd__hold_give_back(struct lockd_hold *hold);

/* What the request asks for in that part of its session. false: out of memory. */
bool lockd__hold_ask(struct lockd__request *request, struct lockd_session *part, const struct lockd_with *with);
/* Holds of several stages, which lead from one to the next, become one for the program. Returns the first one. */
struct lockd_hold *lockd__hold_join(struct lockd_hold *first);
/* They go back to the cluster: the program has not got all that it asked for. */
void lockd__hold_give_up(struct lockd_hold *first);

/* Returns the hold of the request with this sequence, or NULL. */
struct lockd_hold *lockd__hold_of(struct lockd_session *session, uint64_t sequence);
/* Returns the program's hold that has this lock and fencing token, or NULL. */
struct lockd_hold *lockd__hold_find(struct lockd_session *session, const char *name, uint64_t token);
/* Call before submitting the request of lockd_release(), whose lock may belong to a hold. */
void lockd__hold_release_by_name(struct lockd__request *release);

/* Records a recall or revocation. Returns false if no hold has this sequence. */
bool lockd__hold_notify(struct lockd_session *session, uint64_t sequence, enum lockd_recall kind);
/* Returns 0, LOCKD_WANTED or LOCKD_TAKEN, for all stages together. */
int lockd__hold_get_recall(const struct lockd_hold *hold);
/* The two steps of a listing (recall.h): for each page, and after the last one. */
void lockd__holds_confirm(struct lockd_session *session, const Client__Reply *page);
void lockd__holds_revoke_unlisted(struct lockd_session *session);

/* Whether the cluster should know of any. */
bool lockd__holds_any(const struct lockd_session *session);
/* Those of the guest's slot. */
void lockd__holds_hand_over(struct lockd_session *from, struct lockd_session *guest);
/* Slots have other stays than those. None leaves under a whole hold of several slots, so such a hold was broken, and is taken. */
void lockd__holds_tear(struct lockd_session *session, const uint32_t *stays);
/* The cluster gets back all that is kept; the program has released it. */
void lockd__holds_give_back(struct lockd_session *session);
/* The session ends, or has ended at the cluster: nothing is kept any more. */
void lockd__holds_expire(struct lockd_session *session);
/* Gives back what nobody has used for long. Returns when to come again. */
int64_t lockd__holds_tick(struct lockd_session *session, int64_t now_us);
void lockd__holds_free(struct lockd_session *session);

/* Takes the next one whose callback is due; NULL: none. */
struct lockd_hold *lockd__hold_take_recall(struct lockd_client *client, enum lockd_recall *ret_recall);

#endif
