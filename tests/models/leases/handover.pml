/* SPDX-License-Identifier: Apache-2.0 */
/* Session handover: a client relies on a lock only while its own session holds it (P3, P4), and the lock stays reserved
 * for a successor for as long as requested (P14). The code is in lockd/state/sessions/handover.c and session.c,
 * lockd/node/write/lease.c, lockd/node/serve/keepalive.c and client-lib/src/session/handover.c.
 *
 * The leader logs a session's silence in LATE marks, and finally an EXPIRE. With handover enabled, an EXPIRE or the
 * client's DETACH does not end the session, but detaches it. Its locks are then reserved, and LINGER marks count down
 * the reservation. An INHERIT moves the locks to a new session and ends the old one. A repeated INHERIT finds the new
 * session by its nonce. That session can be detached and inherited in turn, even before its client has had a reply.
 *
 * The model has one lock and one Raft group, and every session has handover enabled. A revocation concerns another lock
 * of the session. lease.pml covers clock drift, deposed leaders and the group clock, so all clocks and replicated
 * timers are exact here. A client counts from when it sent a request, so a delay only weakens a promise: messages take
 * no time, are lost, or arrive as copies whose reply is ignored. Unlike the library, a client also accepts a keep-alive
 * reply after its deadline.
 *
 * The bounds are CLIENTS and LOG, each 2 or 3, and TTL. Time, handovers and leader changes are unlimited. */
#include "macros.inc"

mtype:rule = {
	HANDOVER_WAITS,         /* An INHERIT takes the locks only from a detached session. */
	HANDOVER_NO_KEEP_ALIVE, /* The leader refuses a keep-alive for a detached session. */
	HANDOVER_RETRY_RENEWS,  /* A repeated INHERIT renews the session, because the client counts from it. */
	HANDOVER_RETRY_REFUSED, /* The reply to an INHERIT is a refusal if the new session is detached by then. */
	HANDOVER_OWN_MARKS      /* A LATE that follows the DETACH in the log does not shorten the reservation. */
}

/* ---- Bounds ---- */

#ifndef CLIENTS
#define CLIENTS 2 /* a client that has given up its session can become a successor again */
#endif
#ifndef TTL
#define TTL 2 /* also the length of a reservation; there is a mark for each unit of time */
#endif
#ifndef LOG
#define LOG 2 /* commands that are proposed and not applied */
#endif
#define NO_CLIENT CLIENTS /* in place of a client: the nonce of an attempt that was given up */

/* ---- State ---- */

mtype = { LATE, LINGER, RENEWED, DETACH, INHERIT, REVOKE } /* commands; LATE(TTL) is EXPIRE */
mtype = { OPENED, FOUND, DETACHED }                        /* outcomes, which replace a command when it is applied */
mtype = { LOGGED, KEEP_ALIVE, LOOKUP, REMAINDER }          /* an INHERIT in the log, and three kinds of waiting reply */

/* The replicated state: the session that holds the lock. */
bool held = true, detached, revoked;
byte owner; /* the client that has its nonce */
byte marks; /* the silence on record */
byte timer; /* while revoked or detached: the rest of the TTL or of the reservation */

/* The leader's log after the last applied entry. A position counts from 1; 0: none. */
typedef Command { mtype kind; byte argument } /* a mark's silence, or the client of an INHERIT */
Command log[LOG];
byte length, mark_at, renewed_at;

/* The leader's timer for the session (struct lease). */
byte silence, marked;   /* `marked`: the last mark that it has proposed */
bool barred, lingering; /* it refuses renewals; it has seen the session become detached */

typedef Client {
	byte trust;     /* for how long it relies on the lock */
	mtype request;  /* the one for whose reply it waits */
	byte age, at;   /* the time since it sent that, and the position in the log for which the request waits */
	byte remainder  /* the most that a REMAINDER reply reports */
}
Client c[CLIENTS];
bool known = true; /* the owner has learned the session's ID */
byte i, j, k, x;   /* temporary; done() clears them, so that they add no states */

#define HAS_SESSION(y) (held && owner == y && known)
#define RENEWABLE (!barred || (lingering && !HAS(HANDOVER_NO_KEEP_ALIVE)))

inline done() { i = 0; j = 0; k = 0; x = 0 }
inline propose(what, value) { log[length].kind = what; log[length].argument = value; length++ }
inline forget(y) { c[y].request = 0; c[y].age = 0; c[y].at = 0; c[y].remainder = 0 }

/* ---- The state machine ---- */

inline detach() { /* session_wait_for_heir(); the revoked lock is not reserved */
	detached = true; revoked = false; marks = 0; timer = TTL; log[j].kind = DETACHED
}

inline take_over() { /* handover_take_over(); commands and replies that name the old session find none */
	EACH(i, length) { WHEN(i < j || log[i].kind != INHERIT) log[i].kind = 0; log[i].argument = 0 END }
	EACH(i, CLIENTS) { WHEN(c[i].request != LOGGED || c[i].at <= j) forget(i) END }
	owner = x; known = false; detached = false; revoked = false; marks = 0; timer = 0; log[j].kind = OPENED
}

inline execute(count) {
	EACH(j, count) {
		k = (held -> log[j].kind : 0); x = log[j].argument; log[j].kind = 0;
		if
		:: k == LATE && x < TTL && (!detached || !HAS(HANDOVER_OWN_MARKS)) -> marks = MAX(marks, x)
		:: k == RENEWED && !detached -> marks = 0
		:: (k == DETACH || (k == LATE && x == TTL)) && !detached -> detach()
		:: k == LINGER && detached -> marks = MAX(marks, x); held = x < TTL; assert(held || timer == 0)
		:: k == REVOKE && !detached && !revoked -> revoked = true; timer = TTL; log[j].kind = REVOKE
		:: k == INHERIT -> /* heir_inherit() */
			if
			:: x == owner && x != NO_CLIENT -> log[j].kind = FOUND
			:: else -> WHEN(detached || !HAS(HANDOVER_WAITS)) take_over() END
			fi
		:: else
		fi
	}
}

/* ---- The leader ---- */

inline start_timer() { /* lease_new() */
	marked = marks; lingering = detached; barred = detached || revoked; renewed_at = 0;
	silence = MAX(marks, (barred -> TTL - timer : 0))
}

inline hear(since) { /* keepalive_hear(); the reply must then wait for renewed_at */
	silence = MIN(silence, since);
	WHEN(marked > 0) marked = 0; propose(RENEWED, 0); renewed_at = length END
}

inline route() { /* replica_route(), for the first command in the log */
	k = log[0].kind; x = log[0].argument; length--;
	EACH(i, length) { log[i].kind = log[i + 1].kind; log[i].argument = log[i + 1].argument }
	log[length].kind = 0; log[length].argument = 0; mark_at = LESS(mark_at, 1); renewed_at = LESS(renewed_at, 1);
	EACH(i, CLIENTS) { c[i].at = LESS(c[i].at, 1) }
	if
	:: k == DETACHED -> barred = true; lingering = true; marked = 0; silence = 0 /* lease_detach() */
	:: k == REVOKE -> barred = true
	:: k == OPENED -> start_timer()
	:: else
	fi;
	EACH(i, CLIENTS) {
		WHEN(c[i].request == LOGGED && c[i].at == 0) /* keepalive_opened() */
			if
			:: k != OPENED && k != FOUND -> forget(i)
			:: else ->
				WHEN(!barred && HAS(HANDOVER_RETRY_RENEWS)) hear(c[i].age) END;
				c[i].request = (barred -> REMAINDER : LOOKUP); c[i].at = renewed_at;
				c[i].remainder = (barred -> TTL - silence : 0)
			fi
		END
	}
	WHEN(k == FOUND && !barred && HAS(HANDOVER_RETRY_RENEWS)) hear(TTL) END /* a copy, which can be of any age */
}

/* The leader applies a whole entry before it looks at the outcomes. */
inline apply(count) { execute(count); EACH(j, count) { route() }; done() }

/* The next leader has the first `count` commands of the log. */
inline change_leader(count) {
	execute(count); length = 0; mark_at = 0; start_timer();
	EACH(i, LOG) { log[i].kind = 0; log[i].argument = 0 }
	EACH(i, CLIENTS) { forget(i) }
	done()
}

/* ---- The clients ---- */

inline promise(y, time) { WHEN(time > c[y].age) known = true; c[y].trust = MAX(c[y].trust, time - c[y].age) END }

inline client(y) {
	if
	/* keepalive_serve() and keepalive_reply_renewed() */
	:: d_step { HAS_SESSION(y) && c[y].request == 0 && RENEWABLE && length < LOG ->
		hear(0); c[y].request = KEEP_ALIVE; c[y].at = renewed_at }
	:: d_step { c[y].request == KEEP_ALIVE && c[y].at == 0 -> WHEN(RENEWABLE) promise(y, TTL) END; forget(y) }

	/* The client sends an INHERIT, or a delayed copy of one arrives. */
	:: d_step { !HAS_SESSION(y) && c[y].request == 0 && length < LOG ->
		propose(INHERIT, y); c[y].request = LOGGED; c[y].at = length }
	:: d_step { length < LOG -> propose(INHERIT, y) }
	/* keepalive_reply_opened(): a session that cannot be renewed gets only the rest of its time. */
	:: d_step { (c[y].request == LOOKUP || c[y].request == REMAINDER) && c[y].at == 0 ->
		k = MIN(TTL - silence, (c[y].request == REMAINDER -> c[y].remainder : TTL));
		k = (revoked || detached -> MIN(k, timer) : (c[y].request == LOOKUP -> TTL : k));
		WHEN(!detached || !HAS(HANDOVER_RETRY_REFUSED)) promise(y, k) END;
		forget(y); done() }
	:: d_step { c[y].request != 0 -> forget(y) } /* the reply is lost */

	/* The client stops relying on the lock, and takes a new nonce. From now on, its DETACH can arrive. */
	:: d_step { c[y].trust = 0; forget(y); WHEN(owner == y) owner = NO_CLIENT; known = false END;
		EACH(i, length) {
			WHEN(log[i].kind == INHERIT && log[i].argument == y) log[i].argument = NO_CLIENT END
		}
		done() }
	fi
}

inline check() { EACH(i, CLIENTS) { assert(c[i].trust == 0 || HAS_SESSION(i)) }; done() }

active proctype cluster() {
	c[0].trust = TTL;
	do
	:: d_step { check() }
	:: d_step { silence = MIN(silence + 1, TTL); timer = LESS(timer, 1); /* time passes */
		EACH(i, CLIENTS) {
			c[i].trust = LESS(c[i].trust, 1);
			c[i].age = (c[i].request == 0 -> 0 : MIN(c[i].age + 1, TTL))
		}
		done() }
	:: d_step { silence > marked && mark_at == 0 && length < LOG -> /* leases_mark() */
		marked = silence; k = (lingering -> LINGER : LATE); propose(k, marked); mark_at = length; done() }
	:: d_step { owner == NO_CLIENT && length < LOG -> propose(DETACH, 0) }
	:: d_step { length < LOG -> propose(REVOKE, 0) }
	:: d_step { length >= 1 -> apply(1) }
	:: d_step { length >= 2 -> apply(2) }
	:: d_step { length >= 3 -> apply(3) }
	:: d_step { change_leader(0) }
	:: d_step { length >= 1 -> change_leader(1) }
	:: d_step { length >= 2 -> change_leader(2) }
	:: d_step { length >= 3 -> change_leader(3) }
	:: client(0)
	:: client(1)
#if CLIENTS > 2
	:: client(2)
#endif
	:: !held -> break
	od;
	check()
}
