/* SPDX-License-Identifier: Apache-2.0 */
/* The leader lease: while a leader takes its leadership as confirmed, no successor has been elected. lease.pml
 * assumes this. The code is in raft/src/lease.c, election.c and transfer.c.
 *
 * A voter that hears the leader promises to support no other node for P. When a majority has answered a heartbeat, the
 * leader can therefore serve requests for almost P without asking again. A leadership transfer overrides the promise.
 *
 * The model has the leader and two other voters. The leader's clock is the slowest and theirs the fastest. Any message
 * can be delayed or lost. A vote by the leader ends its leadership, so the model omits it. */
#include "macros.inc"

mtype:rule = {
	LEADER_DRIFT,  /* The leader shortens P by the greatest difference between clock rates. */
	FROM_SEND,     /* The leader counts P from when it sent the heartbeat. */
	BOOT_CLOCK,    /* The leader counts on a clock that runs while its machine is suspended. */
	STICKY,        /* A voter grants no vote during its promise. */
	OWN_PROMISE,   /* A voter does not campaign during its promise. */
	BOOT_PROMISE,  /* After a restart, a voter assumes that it has just made a promise. */
	GIVE_UP,       /* The leader does not use its lease during a transfer. */
	FENCE,         /* After a failed transfer, the lease is valid only once a new entry, the fence, is committed. */
	SAME_LOG,      /* The target of a transfer campaigns only with the log that the leader had when it asked. */
	REJECT_IGNORED /* The refusal of a heartbeat does not count as an answer. */
}

/* ---- Bounds ---- */

#define SLOW 1 /* the units by which a clock advances in one step */
#define FAST 2
#ifndef P
#define P 4
#endif
#ifndef FENCES
#define FENCES 2 /* failed transfers */
#endif

/* ---- State. All times are countdowns, so the search needs no limit on time. ---- */

mtype = { SENT, ANSWERED }               /* a heartbeat */
mtype = { CANDIDATE, SUCCESSOR, VOTED }  /* a voter in a later term; the SUCCESSOR campaigns at the leader's request */

typedef Voter {
	mtype role;       /* 0: a follower in the leader's term */
	byte promise;     /* the rest of its promise, on its own clock */
	byte fences;      /* its log: the fence entries in it */
	mtype heartbeat;  /* the one heartbeat in flight; 0: none */
	byte worth;       /* the lease that an answer to it would still give */
	bool too_late;    /* it was sent after a successor had been elected */
	byte timeout_now; /* a transfer request in flight: 1 + the leader's log when it asked; 0: none */
	byte lease        /* the rest of the lease that this voter has given, on the leader's clock */
}
Voter v[2];
byte fences, committed; /* the leader's log, and how much of it is committed */
bool transferring;
bool elected; /* a successor exists */

#define LEASE_IS_VALID ((v[0].lease > 0 || v[1].lease > 0) && (!transferring || !HAS(GIVE_UP)) && \
			(committed == fences || !HAS(FENCE)))

inline pass_time(x, leader_rate) {
	v[x].promise = LESS(v[x].promise, FAST);
	v[x].lease = LESS(v[x].lease, leader_rate);
	WHEN(HAS(FROM_SEND)) v[x].worth = LESS(v[x].worth, leader_rate) END
}

inline forget_heartbeat(x) { v[x].heartbeat = 0; v[x].worth = 0; v[x].too_late = false }

/* The steps that concern voter x. The other voter is y. */
inline voter(x, y) {
	if
	/* The leader sends a heartbeat, and the voter answers it. */
	:: d_step { v[x].heartbeat == 0 ->
		v[x].heartbeat = SENT; v[x].too_late = elected; v[x].worth = (HAS(LEADER_DRIFT) -> P * SLOW / FAST : P) }
	:: d_step { v[x].heartbeat == SENT && v[x].role == 0 -> v[x].heartbeat = ANSWERED; v[x].promise = P }
	/* The voter has refused a heartbeat that the leader sent before a restart, with the same round number. */
	:: d_step { v[x].heartbeat == SENT && !HAS(REJECT_IGNORED) -> v[x].heartbeat = ANSWERED }
	/* The answer arrives. Even without a lease, it confirms that the leader still led when it sent the heartbeat. */
	:: d_step { v[x].heartbeat == ANSWERED ->
		assert(!v[x].too_late); v[x].lease = MAX(v[x].lease, v[x].worth); forget_heartbeat(x) }
	:: d_step { v[x].heartbeat != 0 -> forget_heartbeat(x) }

	/* The voter restarts. */
	:: d_step { v[x].promise = (HAS(BOOT_PROMISE) -> P : 0); WHEN(v[x].role != 0) v[x].role = VOTED END }

	/* The voter appends a fence, and the leader learns of that. */
	:: d_step { v[x].role == 0 && v[x].fences < fences -> v[x].fences++; v[x].promise = P }
	:: d_step { v[x].fences > committed -> committed = v[x].fences }

	/* The leader asks the voter to take over, and the voter obeys at any later time. */
	:: d_step { transferring && v[x].fences == fences -> v[x].timeout_now = 1 + fences }
	:: d_step { v[x].role == 0 && v[x].timeout_now > 0 && (v[x].timeout_now == 1 + v[x].fences || !HAS(SAME_LOG)) ->
		v[x].role = SUCCESSOR }

	/* The voter campaigns by itself. The other voter elects it if its log is complete. */
	:: d_step { v[x].promise == 0 || !HAS(OWN_PROMISE) -> v[x].role = CANDIDATE }
	:: d_step { v[x].fences >= v[y].fences &&
		    (v[x].role == SUCCESSOR || (v[x].role == CANDIDATE && (v[y].promise == 0 || !HAS(STICKY)))) ->
		v[y].role = VOTED; elected = true }
	fi
}

active proctype cluster() {
	do
	:: assert(!(elected && LEASE_IS_VALID))
	:: d_step { pass_time(0, SLOW); pass_time(1, SLOW) }
	:: d_step { !HAS(BOOT_CLOCK) -> pass_time(0, 0); pass_time(1, 0) } /* the leader's machine is suspended */
	:: d_step { !transferring && fences < FENCES -> transferring = true }
	:: d_step { transferring -> transferring = false; fences++ }       /* the transfer has failed */
	:: voter(0, 1)
	:: voter(1, 0)
	od
}
