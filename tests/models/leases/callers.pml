/* SPDX-License-Identifier: Apache-2.0 */
/* Several callers of one lease by name: no caller relies on a lease that has ended, and their requests never end the
 * lease of a rival (P3, P4). The code is in lockd/state/locks/named_lease.c, lockd/node/serve/named_lease.c and
 * client-lib/src/session/named_lease.c.
 *
 * A lease by name has no connection. Any process can find it by repeating the acquire with the same request ID, for
 * example through another gateway, and can renew or release it with its fencing token. A grant is unclaimed, and can
 * end at any time, until a call claims it. The leader defers an acquire with a long TTL that arrives before the grant:
 * such an acquire claims nothing. When a call gives up, its library sends an ABANDON, which makes the grant unclaimed
 * again. An acquire with LOCKD_LEASE_ONCE has no ID, and other callers find its grant by reading the lock.
 *
 * The callers share the lease, so they must cooperate. All stop relying on it when one sends a release. When one sends
 * a shorter TTL, all adopt the earlier deadline, disregard the calls in progress, and use no keep-alive until a renewal
 * has succeeded. A caller can read the token and the version from the lock. With a request ID, it uses a keep-alive
 * only after some call has returned the grant. READ_TOKEN drops this condition, and an ABANDON can then end the lease
 * early.
 *
 * lease.pml covers the leader's timer, so a command here restarts an exact timer when it is applied. A request can be
 * applied any number of times, in any order and after its call has ended, and any reply can be lost. This includes all
 * effects of a leader change. It also means that safety does not depend on the nonces that nodes remember.
 *
 * LATE adds that memory, without its bounds, and two properties that do depend on it. A copy of an acquire does not bring
 * back a released lease, unless a new call has reused the ID. A call with LOCKD_LEASE_ONCE takes effect at most once.
 * LATE assumes that no copy stays in the leader's backlog from before its lease exists until after the release.
 *
 * The lock is exclusive. CALLS, 2 or 3, bounds the calls with messages in flight. Time and grants are unlimited. */
#include "macros.inc"

mtype:rule = {
	CALLERS_NO_WITHDRAWAL, /* A failed acquire with the caller's ID is only abandoned, and not withdrawn. */
	CALLERS_SECOND_CALL,   /* Once a second call has found a claimed grant, no call can abandon it. */
	CALLERS_DEFERRED,      /* The reply to a deferred acquire promises nothing, even if another call has claimed. */
	CALLERS_ONCE_STAYS,    /* The library does not undo a failed acquire with LOCKD_LEASE_ONCE. */
	CALLERS_RETIRED,       /* The leader refuses the acquire of a call that found a lease, once that is released. */
	CALLERS_RELEASE_LAST,  /* An acquire that was admitted before a release does not follow it into the log. */
	CALLERS_ONCE_KNOWN,    /* The leader answers a copy of an acquire with LOCKD_LEASE_ONCE from its memory. */
	CALLERS_TOKEN          /* A renewal or release affects only the lease with its fencing token. */
}

/* ---- Bounds ---- */

#ifndef CALLS
#define CALLS 2
#endif
#define SHORT 1 /* the TTLs; a waiter has the short one */
#ifndef LONG
#define LONG 2
#endif

/* ---- State. Tokens and versions only grow, so a request just records whether its own are still current. ---- */

mtype = { ACQUIRE, RENEW, UPDATE, RELEASE }  /* calls */
mtype = { SENT, APPLIED, RETURNED, GAVE_UP } /* their stages; APPLIED: the leader is about to reply */
mtype = { WAITING, UNCLAIMED, CLAIMED }      /* the callers' lease */

typedef Call {
	mtype action, stage;
	byte ttl;            /* that it asks for */
	bool token, version; /* it has the current one */
	bool deferred;       /* the leader has admitted a copy as deferred, and not applied it yet */
	bool executed;       /* LATE: the nodes remember that they have applied a copy */
	bool spent           /* LATE: no further copy may take effect; only the assertions read this */
}
Call call[CALLS];

/* The cluster. */
mtype lease;    /* 0: there is none */
byte ttl, left; /* `left`: the time before which a claimed lease cannot expire */
byte claimant;  /* 1 + the call that may abandon the lease; 0: none */
bool abandoned, updated;
bool rival_holds;
bool retired; /* LATE: the nodes remember a release of a lease with this nonce */

/* The callers. */
bool once;     /* they use LOCKD_LEASE_ONCE in place of a request ID */
bool acquired; /* with `once`: the one acquire with this nonce has begun */
byte trust;    /* the longest time for which any of them relies on the lease */
bool told;     /* a call has returned this grant */
bool released; /* one has sent a release for this grant */
bool in_doubt; /* one has sent a shorter TTL, and no renewal has succeeded since */
bool rival_relies;
byte i = CALLS; /* a loop counter */

#define GRANTED (lease == UNCLAIMED || lease == CLAIMED)
#ifdef READ_TOKEN
#define MAY_KEEP_ALIVE (!in_doubt)
#else
#define MAY_KEEP_ALIVE (!in_doubt && (told || once))
#endif

/* ---- The nodes' memory of nonces ---- */

#ifdef LATE
#define REMEMBERS true
#else
#define REMEMBERS false
#endif

/* is_late_acquire(), and answers_once(), which also makes a copy wait for a pending one. */
#define IS_COPY(x) \
	(lease == 0 && call[x].executed && (once -> HAS(CALLERS_ONCE_KNOWN) : retired && HAS(CALLERS_RETIRED)))
#define ADMITS(x) (call[x].action == ACQUIRE && !IS_COPY(x) && !(REMEMBERS && once && call[x].deferred))

inline note_release() { /* named_lease_release(), pending_follows_release() */
	retired = REMEMBERS;
	EACH(i, CALLS) {
		call[i].spent = call[i].spent || call[i].executed;
		WHEN(REMEMBERS && HAS(CALLERS_RELEASE_LAST)) call[i].deferred = false END
	}
	skip
}

/* ---- The state machine ---- */

inline lose_replies() { EACH(i, CALLS) { WHEN(call[i].stage == APPLIED) call[i].stage = SENT END }; skip }
inline next_version() { EACH(i, CALLS) { call[i].version = false }; skip }

inline end_lease() {
	lease = 0; ttl = 0; left = 0; claimant = 0; abandoned = false; updated = false;
	told = false; released = false; in_doubt = false;
	EACH(i, CALLS) { call[i].token = false }
	next_version(); lose_replies()
}

inline end_rival() { rival_holds = false; WHEN(lease == WAITING) lease = UNCLAIMED END }

inline note_call(id) { /* named_lease_note_call() */
	claimant = (!once && (lease != CLAIMED || claimant == id || !HAS(CALLERS_SECOND_CALL)) -> id : 0);
	abandoned = false
}

inline deliver(x) { /* named_lease_deliver() */
	left = ttl; lease = CLAIMED; next_version();
	WHEN(call[x].stage == SENT) call[x].stage = APPLIED END
}

inline acquire(x, is_deferred) { /* named_lease_open(), named_lease_repeat() */
	WHEN(lease == 0 && !(once && rival_holds))
		assert(!call[x].spent);
		EACH(i, CALLS) { call[i].spent = call[i].spent && once }
		lease = (rival_holds -> WAITING : UNCLAIMED); ttl = SHORT
	END;
	call[x].executed = REMEMBERS; call[x].spent = REMEMBERS && once;
	if
	:: lease == 0 || (abandoned && claimant == x + 1)
	:: else ->
		WHEN(!is_deferred || lease != CLAIMED) note_call(x + 1) END;
		if
		:: GRANTED && !is_deferred ->
			WHEN(lease != CLAIMED || !updated) ttl = MAX(ttl, call[x].ttl) END; deliver(x)
		:: GRANTED && is_deferred && !HAS(CALLERS_DEFERRED) && call[x].stage == SENT ->
			left = ttl; call[x].stage = APPLIED
		:: else
		fi
	fi
}

inline change(x) { /* named_lease_renew(), named_lease_release() */
	if
	:: call[x].action == RENEW -> note_call(0); deliver(x)
	:: call[x].action == UPDATE && (call[x].version || call[x].ttl == ttl) ->
		assert(!call[x].spent || call[x].ttl == ttl); call[x].spent = REMEMBERS && once;
		note_call(0); ttl = call[x].ttl; deliver(x); updated = true
	:: call[x].action == RELEASE -> note_release(); end_lease()
	:: else
	fi
}

/* ---- The calls ---- */

inline begin(x, what, new_ttl) {
	call[x].action = what; call[x].stage = SENT; call[x].ttl = new_ttl;
	call[x].token = what != ACQUIRE; call[x].version = what == UPDATE
}

inline promise() { WHEN(!released) trust = MAX(trust, ttl) END }

#define IS_FREE(x) (call[x].action == 0)
#define GAVE_UP_ACQUIRE(x) (call[x].action == ACQUIRE && call[x].stage == GAVE_UP)

inline steps(x) {
	if
	/* A caller begins a call. */
	:: d_step { IS_FREE(x) && !acquired -> begin(x, ACQUIRE, SHORT); acquired = once }
	:: d_step { IS_FREE(x) && !acquired -> begin(x, ACQUIRE, LONG); acquired = once }
	:: d_step { IS_FREE(x) && GRANTED -> begin(x, RENEW, 0) }
	:: d_step { IS_FREE(x) && GRANTED -> begin(x, UPDATE, LONG) }
	:: d_step { IS_FREE(x) && GRANTED ->
		begin(x, UPDATE, SHORT); trust = MIN(trust, SHORT); in_doubt = true; lose_replies() }
	:: d_step { IS_FREE(x) && GRANTED -> begin(x, RELEASE, 0); trust = 0; released = true }

	/* The leader admits a copy of an acquire as deferred (named_lease_complete()), and applies it later. */
	:: d_step { ADMITS(x) && !GRANTED -> call[x].deferred = true }
	:: d_step { call[x].deferred -> call[x].deferred = false; acquire(x, true) }
	/* Any other copy of a request is applied. */
	:: d_step { ADMITS(x) -> acquire(x, false) }
	:: d_step { GRANTED && (call[x].token || !HAS(CALLERS_TOKEN)) -> change(x) }
	:: d_step { rival_holds && call[x].action == RELEASE && !HAS(CALLERS_TOKEN) -> end_rival() }

	/* named_lease_reply() reports the state after any further commands. */
	:: d_step { call[x].stage == APPLIED && lease == CLAIMED ->
		call[x].stage = RETURNED; promise(); told = true; in_doubt = false }

	/* The call times out, or its gateway loses the caller. The library's notice (leave()) arrives at any time. */
	:: d_step { call[x].action == ACQUIRE && call[x].stage != RETURNED -> call[x].stage = GAVE_UP }
	:: d_step { GAVE_UP_ACQUIRE(x) && claimant == x + 1 && !abandoned -> /* named_lease_abandon() */
		WHEN(lease == CLAIMED) lease = UNCLAIMED; next_version() END; abandoned = true; ttl = SHORT; left = 0 }
	:: d_step { GAVE_UP_ACQUIRE(x) && (once -> !HAS(CALLERS_ONCE_STAYS) : !HAS(CALLERS_NO_WITHDRAWAL)) ->
		end_lease() }

	/* The call's last message has arrived or is lost. */
	:: d_step { !IS_FREE(x) ->
		begin(x, 0, 0); call[x].stage = 0; call[x].token = false; call[x].deferred = false;
		call[x].executed = false; call[x].spent = false;
		WHEN(claimant == x + 1) claimant = 0 END }
	fi
}

active proctype cluster() {
	if :: once = false :: once = true fi;
	do
	:: assert((trust == 0 || GRANTED) && (!rival_relies || rival_holds))
	:: d_step { trust = LESS(trust, 1); left = LESS(left, 1); lose_replies() } /* time passes */
	:: d_step { lose_replies() }                                               /* the leader changes */
	:: d_step { lease != 0 && (lease != CLAIMED || left == 0) -> end_lease() } /* the lease expires */
	/* named_lease_serve_keep_alive() answers from memory, so it does not note the call. */
	:: d_step { lease == CLAIMED && MAY_KEEP_ALIVE -> left = ttl; promise() }
	/* The rival acquires the lock, and relies on it until it releases it. */
	:: d_step { lease == 0 && !rival_holds -> rival_holds = true; rival_relies = true }
	:: d_step { rival_holds -> rival_relies = false; end_rival() }
	:: steps(0)
	:: steps(1)
#if CALLS > 2
	:: steps(2)
#endif
	od
}
