/* SPDX-License-Identifier: Apache-2.0 */
/* A waiter that resumes its session: it never relies on a lock that the cluster has passed on, and it gives up its place
 * only if the cluster has ended the session. The code is in client-lib/src/session/resumption.c and session.c.
 *
 * A session normally expires in the library when its lease ends. With LOCKD_KEEP_PLACE, one that holds nothing continues,
 * unless it has been reported as expired. The cluster may meanwhile grant the lock, expire the session and pass the lock
 * on, while the grant is still in the network. The library therefore discards a grant that arrives without a valid
 * lease, and repeats the acquire. Only a keep-alive that was sent within the last lease period makes the lease valid.
 *
 * The model has one session and one lock. The cluster's timer is a lower bound in the library's time, as lease.pml
 * checks. It can run out arbitrarily late, as in an outage. Messages can be lost, reordered or delayed for any time. The
 * library can be paused, so it notices the end of the lease only when it reads the clock. It can always give up for
 * other reasons, such as a rejected certificate, which is safe and is not modelled. */
#include "macros.inc"

mtype:rule = {
	RESUME_HOLDS_NOTHING, /* Only a session without a lock outlasts its lease. */
	RESUME_FROM_SEND,     /* A reply to a keep-alive from before the outage renews nothing. */
	RESUME_DEFER          /* A grant waits for the renewal. */
}

/* ---- Bounds ---- */

#ifndef TTL
#define TTL 3
#endif
#ifndef KEEP_ALIVES
#define KEEP_ALIVES 2 /* in flight */
#endif

/* ---- State ---- */

mtype = { WAITING, HOLDING, EXPIRED }
mtype = { SENT, RENEWED, REFUSED }

/* The cluster. */
mtype session = WAITING;
byte timer = TTL; /* the session lasts at least this long */

/* In flight. */
mtype keep_alive[KEEP_ALIVES]; /* 0: none */
byte age[KEEP_ALIVES];
bool grant;

/* The library. */
mtype state = WAITING;
byte lease = TTL;

byte k; /* lives for one step */

#define MAY_RESUME (state == WAITING || !HAS(RESUME_HOLDS_NOTHING))

/* lockd__session_update() */
inline update() { WHEN(lease == 0 && !MAY_RESUME) state = EXPIRED END }

inline forget() { keep_alive[k] = 0; age[k] = 0 }

inline advance_keep_alive() {
	if
	:: keep_alive[k] == 0 && state != EXPIRED -> keep_alive[k] = SENT
	:: keep_alive[k] == SENT && session != EXPIRED -> keep_alive[k] = RENEWED; timer = TTL
	:: keep_alive[k] == SENT && session == EXPIRED -> keep_alive[k] = REFUSED
	:: keep_alive[k] == RENEWED -> /* lockd__session_renew() */
		update();
		WHEN(state != EXPIRED) lease = MAX(lease, (HAS(RESUME_FROM_SEND) -> TTL - age[k] : TTL)) END;
		forget()
	:: keep_alive[k] == REFUSED -> state = EXPIRED; forget()
	:: forget()
	fi
}

/* handle_acquire(), lockd__acquire_report() */
inline receive_grant() {
	grant = false;
	WHEN(state == WAITING && (lease > 0 || !HAS(RESUME_DEFER)))
		state = HOLDING; update();
		assert(state == HOLDING || session == EXPIRED) /* the waiter has kept its place */
	END
}

active proctype lockd() {
	do
	/* The program relies on its lock unless the library reports that the session has expired. */
	:: d_step { update(); assert(state != HOLDING || session == HOLDING) }

	:: d_step {
		lease = LESS(lease, 1); timer = LESS(timer, 1);
		EACH(k, KEEP_ALIVES) { WHEN(keep_alive[k] != 0) age[k] = MIN(age[k] + 1, TTL) END }
		k = 0 }
	:: atomic { select(k : 0 .. KEEP_ALIVES - 1); advance_keep_alive(); k = 0 }

	/* The cluster grants the lock, or answers a repeated acquire. */
	:: d_step { session != EXPIRED -> session = HOLDING; grant = true }
	:: d_step { grant -> receive_grant() }
	:: d_step { grant -> grant = false }
	/* The lock passes to the next waiter. */
	:: d_step { timer == 0 -> session = EXPIRED }
	od
}
