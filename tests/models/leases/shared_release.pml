/* SPDX-License-Identifier: Apache-2.0 */
/* Releases by token: while a program relies on a shared hold, no other session can acquire the lock exclusively, and
 * once all requests have ended, the cluster has exactly the grants of the program's holds. The code is
 * lockd__hold_release_by_name() in client-lib/src/session/hold.c, and crowd_find() in the state machine.
 *
 * A session can hold a shared lock several times. Each acquire has a sequence number, and gives the program a handle,
 * the hold. The library normally releases a hold by that number. lockd_release() instead takes a name and a fencing
 * token, which overlapping shared grants have in common. The library applies it to its oldest hold with that token. If
 * that hold has further locks, it must send the token, and the cluster ends the session's oldest grant with it.
 *
 * The model has one session and one lock, whose token never changes. Each request takes effect once, but requests and
 * replies can be delayed and reordered, as by retries after a leader change. The session's lease is valid. */
#include "macros.inc"

mtype:rule = {
	SHARED_STALE_TOKEN,   /* The library does not send a token that none of its holds has. */
	SHARED_RELEASE_ORDER, /* No later release overtakes a release by token. */
	SHARED_OLDER_GRANTS,  /* The library first gives up older grants whose token the program does not know. */
	SHARED_EARLIER_FIRST  /* A release by token waits for earlier releases and cancellations. */
}

/* ---- Bounds ---- */

#ifndef HOLDS
#define HOLDS 3 /* acquires; at most 4 */
#endif

/* ---- State ---- */

/* The program relies on a hold that is HELD or DOWNGRADING. In the second case, the library lacks the shared token. */
mtype = { ACQUIRING, DOWNGRADING, HELD, RELEASED, FREED }

typedef Hold {
	mtype state;   /* in the library; 0: not requested yet */
	bool applied;  /* the cluster has applied the acquire, or its cancellation */
	bool granted;  /* the cluster has the grant */
	bool giving;   /* a release by sequence number or a cancellation is in flight */
	byte after;    /* the releases by token that must precede it, as a bit set */
	byte awaits    /* the holds whose `giving` must precede this hold's release by token */
}
Hold hold[HOLDS]; /* by sequence number */
byte by_token;    /* the releases by token in flight: a bit for each hold, and STALE */
byte i, oldest;   /* these live for one step */

#define STALE (1 << HOLDS)
#define FIND_OLDEST(condition) oldest = 0; do :: oldest < HOLDS && !(condition) -> oldest++ :: else -> break od; skip

inline done() { i = 0; oldest = 0 }

/* awaits_release() */
inline give(x) { hold[x].giving = true; hold[x].after = (HAS(SHARED_RELEASE_ORDER) -> by_token & ~STALE : 0) }

/* lockd_release(). `partial`: the hold has further locks. */
inline release_by_name(partial) {
	FIND_OLDEST(hold[oldest].state == HELD);
	if
	:: oldest == HOLDS -> WHEN(!HAS(SHARED_STALE_TOKEN)) by_token = by_token | STALE END /* release_nothing() */
	:: oldest < HOLDS && !partial -> hold[oldest].state = FREED; give(oldest)
	:: else ->
		hold[oldest].state = RELEASED; by_token = by_token | 1 << oldest;
		EACH(i, oldest) { /* give_up_older_grants() */
			WHEN((hold[i].state == ACQUIRING || hold[i].state == DOWNGRADING) && HAS(SHARED_OLDER_GRANTS))
				hold[i].state = FREED; hold[i].giving = true
			END
		}
		EACH(i, HOLDS) { /* awaits_release() */
			WHEN(hold[i].giving && HAS(SHARED_EARLIER_FIRST))
				hold[oldest].awaits = hold[oldest].awaits | 1 << i
			END
		}
	fi;
	done()
}

/* lock_release() */
inline apply_release(bit_of_request) {
	FIND_OLDEST(hold[oldest].granted);
	WHEN(oldest < HOLDS) hold[oldest].granted = false END;
	by_token = by_token & ~bit_of_request;
	EACH(i, HOLDS) { hold[i].after = hold[i].after & by_token }
	done()
}

/* The steps that concern hold x. */
inline steps(x) {
	if
	:: d_step { hold[x].state == 0 && (x == 0 || hold[LESS(x, 1)].state != 0) -> hold[x].state = ACQUIRING }
	:: d_step { hold[x].state != 0 && !hold[x].applied -> hold[x].applied = true; hold[x].granted = true }
	/* The reply repeats the stored result, even if the grant has ended since. */
	:: d_step { (hold[x].state == ACQUIRING || hold[x].state == DOWNGRADING) && hold[x].applied ->
		hold[x].state = HELD }
	/* lockd_hold_release(), take_give() */
	:: d_step { hold[x].state == HELD || hold[x].state == DOWNGRADING || hold[x].state == RELEASED ->
		hold[x].state = FREED; give(x) }
	:: d_step { hold[x].giving && hold[x].after == 0 ->
		hold[x].giving = false; hold[x].applied = true; hold[x].granted = false;
		EACH(i, HOLDS) { hold[i].awaits = hold[i].awaits & ~(1 << x) }
		done() }
	:: d_step { by_token & 1 << x && hold[x].awaits == 0 -> apply_release((1 << x)) }
	fi
}

active proctype session() {
	if
	:: skip
	:: d_step { hold[0].state = DOWNGRADING; hold[0].applied = true; hold[0].granted = true }
	fi;
	do
	/* Without a grant of this session, the cluster can grant the lock exclusively to another one. */
	:: d_step {
		FIND_OLDEST(hold[oldest].granted);
		EACH(i, HOLDS) { assert(oldest < HOLDS || (hold[i].state != HELD && hold[i].state != DOWNGRADING)) }
		done() }
	:: d_step { by_token == 0 ->
		FIND_OLDEST(hold[oldest].giving || hold[oldest].state == ACQUIRING);
		EACH(i, HOLDS) {
			assert(oldest < HOLDS || hold[i].granted == (hold[i].state == HELD || hold[i].state == DOWNGRADING))
		}
		done() }
	:: d_step { release_by_name(false) }
	:: d_step { release_by_name(true) }
	:: d_step { by_token & STALE -> apply_release(STALE) }
	:: steps(0)
	:: steps(1)
#if HOLDS > 2
	:: steps(2)
#endif
#if HOLDS > 3
	:: steps(3)
#endif
	od
}
