/* SPDX-License-Identifier: Apache-2.0 */
/* Cached locks: when the library returns a lock from its cache, and while the program then relies on it, no other
 * session holds that lock. The code is in client-lib/src/session/lock_cache.c, hold_recall.c and recall_subscription.c,
 * and in lockd/node/serve/recall.c.
 *
 * When the program releases a cached lock, the library keeps the grant, and serves the next acquire without a request.
 * If another session wants the lock, the leader sends a recall on the session's subscription. The lock passes on only
 * when the library releases it or the session expires, so a lost recall causes only a delay. The exception is immediate
 * revocation by an operator. The library must then stop once it has a subscription and has received its events. Each
 * subscription begins with a listing of the session's grants.
 *
 * The model has one session, one lock and a rival. Each request takes effect once, but requests and replies can be
 * delayed and reordered. A lost connection, a leader change and a slot move all end the subscription and lose its
 * events. The model assumes what lease.pml checks: the session expires only after its lease has ended on the library's
 * clock. An ordinary revocation is then a recall, after which the lease ends. Fencing tokens are not checked. */
#include "macros.inc"

mtype:rule = {
	CACHE_READ_CLOCK, /* An acquire checks the lease against the clock before it uses the cache. */
	CACHE_FORGET,     /* A recalled lock leaves the cache before its release is sent. */
	CACHE_DOWNGRADE,  /* A lock is not cached again once its downgrade has been sent. */
	CACHE_LISTING,    /* A lock that a listing omits counts as revoked. */
	CACHE_STALE_TOKEN /* The library does not send a release with the token of an earlier use. */
}

/* ---- Bounds ---- */

#ifndef GRANTS
#define GRANTS 3 /* acquires that the library sends; at most 7 */
#endif

/* ---- State. A grant is identified by the sequence number of its acquire, and a set of them is a bit set. ---- */

mtype = { SHARED, EXCLUSIVE }
mtype = { ACQUIRING, GRANTED, IN_USE, CACHED } /* GRANTED: the reply is in flight */

/* The cluster. */
byte held;         /* the session's grant; 0: none */
mtype mode, rival; /* of that grant, and of the rival's; 0: none */
bool expired;
byte broken;       /* the latest grant that was revoked immediately */

/* In flight. */
byte releases, downgrades; /* sets of grants */
byte recalls, revocations; /* events: sets of grants */

/* The library. */
mtype state;          /* of its latest hold; 0: it has none */
byte sequence;        /* of that hold */
bool wanted, taken;   /* it has been recalled, or revoked */
bool in_doubt;        /* it must not be cached again */
bool reused;          /* it has come from the cache, so the program has an earlier token of this grant */
bool listed;          /* a listing has overtaken the reply to its acquire */
bool subscribed;
bool lease_over;      /* on the library's clock */
mtype use;            /* how the program uses the hold */

byte s; /* lives for one step */

#define BIT(x) (1 << (x))
#define MAY_BE_UNAWARE (broken == sequence && (!subscribed || revocations & BIT(sequence)))
#define RIVAL_IS_COMPATIBLE (rival == 0 || (rival == SHARED && use == SHARED) || MAY_BE_UNAWARE)

inline free_hold() {
	state = 0; use = 0; wanted = false; taken = false; in_doubt = false; reused = false; listed = false
}

/* lockd__hold_release_in_background() */
inline release() { releases = releases | BIT(sequence); free_hold() }

inline unsubscribe() { subscribed = false; recalls = 0; revocations = 0 }

/* lockd__hold_record_recall(), lockd__attend_event() */
inline note_revocation() { if :: state == CACHED -> free_hold() :: else -> taken = state != 0 fi }

inline note_recall() {
	if
	:: state == CACHED && HAS(CACHE_FORGET) -> release()
	:: state == CACHED && !HAS(CACHE_FORGET) -> releases = releases | BIT(sequence)
	:: else -> wanted = state != 0
	fi
}

inline notify(events) { WHEN(subscribed) events = events | BIT(held) END }

inline end_grant() { held = 0; mode = 0 }

/* A message that concerns grant s arrives. */
inline deliver() {
	if
	/* take_give(), take_downgrade() */
	:: d_step { releases & BIT(s) -> releases = releases & ~BIT(s); WHEN(held == s) end_grant() END }
	:: d_step { downgrades & BIT(s) -> downgrades = downgrades & ~BIT(s); WHEN(held == s) mode = SHARED END }
	:: d_step { recalls & BIT(s) -> recalls = recalls & ~BIT(s); WHEN(sequence == s) note_recall() END }
	:: d_step { revocations & BIT(s) ->
		revocations = revocations & ~BIT(s); WHEN(sequence == s) note_revocation() END }
	:: else
	fi
}

active proctype cluster() {
	do
	/* The program relies on a hold until lockd_hold_signal() reports a revocation or the end of the lease. */
	:: assert(state != IN_USE || taken || lease_over || RIVAL_IS_COMPATIBLE)

	/* The program acquires the lock: lockd_acquire_with(), lockd__cache_take(). */
	:: d_step { state == CACHED && (!lease_over || !HAS(CACHE_READ_CLOCK)) ->
		state = IN_USE; use = EXCLUSIVE; reused = true; assert(RIVAL_IS_COMPATIBLE) }
	:: d_step { state == 0 && !lease_over && sequence < GRANTS -> sequence++; state = ACQUIRING }
	:: d_step { state == ACQUIRING && held == 0 && rival == 0 && !expired ->
		state = GRANTED; held = sequence; mode = EXCLUSIVE }
	/* A grant that is older than the listing may have been revoked before it: lockd__recall_check_grant(). */
	:: d_step { state == GRANTED && !lease_over ->
		state = IN_USE; use = EXCLUSIVE; WHEN(listed) unsubscribe() END; listed = false }

	/* The program releases the hold: lockd__cache_accepts(). The library can release a cached lock at any time. */
	:: d_step { state == IN_USE && !(wanted || taken || in_doubt || lease_over) -> state = CACHED; use = 0 }
	:: d_step { state == IN_USE || state == CACHED -> release() }
	/* lockd_hold_share() can time out. Its reply also prevents caching. */
	:: d_step { state == IN_USE && use == EXCLUSIVE ->
		use = SHARED; downgrades = downgrades | BIT(sequence); in_doubt = in_doubt || HAS(CACHE_DOWNGRADE) }
	:: d_step { state == IN_USE && held == sequence && mode == SHARED -> in_doubt = true }
	/* lockd_release() with the token of the first use, by which the cluster knows the grant: release_nothing(). */
	:: d_step { state == IN_USE && reused ->
		in_doubt = true; WHEN(!HAS(CACHE_STALE_TOKEN)) releases = releases | BIT(sequence) END }

	/* The rival waits, or an operator recalls or revokes the lock: lock_want(), order_recall(), order_break(). */
	:: d_step { held > 0 -> notify(recalls) }
	:: d_step { held > 0 -> notify(revocations); broken = held; end_grant() }
	:: d_step { rival == 0 && held == 0 -> rival = EXCLUSIVE }
	:: d_step { rival == 0 && mode != EXCLUSIVE -> rival = SHARED }
	:: d_step { rival != 0 -> rival = 0 }
	:: atomic { select(s : 1 .. GRANTS); deliver(); s = 0 }

	/* The subscription ends, and the library subscribes again: attend_begin(), lockd__holds_revoke_unlisted(). */
	:: d_step { unsubscribe() }
	:: d_step { !subscribed && !expired ->
		subscribed = true; listed = state == GRANTED;
		WHEN((state == IN_USE || state == CACHED) && held != sequence && HAS(CACHE_LISTING))
			note_revocation()
		END }

	/* The lease ends. A paused library notices that later: lapse(). */
	:: d_step { lease_over = true }
	:: d_step { lease_over && state == CACHED -> release() }
	:: d_step { lease_over -> expired = true; end_grant() }
	od
}
