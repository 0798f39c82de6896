/* SPDX-License-Identifier: Apache-2.0 */
/* Shared leases and permits: the clients that rely on a lock are always compatible. An exclusive holder is alone, and
 * the holders of a semaphore have no more permits than its size. The code is in lockd/state/locks/shared_lock.c and
 * named_lease.c, and in lockd/node/serve/named_lease.c.
 *
 * A request asks for some permits of a size. A shared lock is a semaphore of unlimited size whose overlapping grants
 * have the same fencing token. The caller of a lease by name therefore also sends the nonce of its acquire. If its
 * lease expires while other holders remain, a delayed acquire creates a second lease with the same token and nonce. The
 * caller cannot tell them apart, so delayed requests for the first lease must not shorten the second. Two requests can
 * shorten a lease: an update of the TTL, and the abandonment that follows a failed acquire call.
 *
 * The model has one such caller. Each of its requests can arrive at any time and any number of times, and a reply
 * arrives at once or never. The other holders rely on their grants exactly while they have them. The model assumes what
 * lease.pml checks: a lease lasts as long as promised, across leader changes and slot moves, which only delay its
 * expiry. All clocks therefore run at one rate. A waiter is a request that arrives later. The caller does not reuse its
 * nonce after a release. Immediate revocation is exempt from the guarantee, and omitted. */
#include "macros.inc"

mtype:rule = {
	SHARED_SAME_SIZE,    /* Permits are granted only beside permits of the same size. */
	SHARED_NONCE,        /* A release finds a shared lease by its nonce, and not by the token alone. */
	SHARED_FIRST_LOGGED, /* The first keep-alive of a shared lease is logged, so that no call can abandon it. */
	SHARED_VERSIONS      /* The versions of a shared lease differ from those of earlier leases with its nonce. */
}

/* ---- Bounds ---- */

#ifndef OTHERS
#define OTHERS 2 /* holders at a time, besides the caller; at most 2 */
#endif
#ifndef TOKENS
#define TOKENS 3
#endif
#ifndef LEASES
#define LEASES 2 /* with the caller's nonce */
#endif
#define VERSIONS 3 /* commands that renew one lease */
#define CALLS 2    /* acquire calls; each but the last fails */
#define SHORT 1    /* TTLs; an abandoned lease has the short one */
#define LONG 2
#define MANY 100 /* the size of a shared lock; an exclusive lock has size 1 */

/* ---- State ---- */

typedef Grant { byte permits, size, token } /* all 0: none */
Grant grant[1 + OTHERS];                    /* grant[0] belongs to the caller's lease */
byte tokens, leases;                        /* issued so far */

/* The caller's lease in the cluster. */
byte ttl, left;    /* it may expire when `left` is 0 */
byte first, count; /* its version is their sum */
byte claimant;     /* the call that may abandon it; 0: none */
bool abandoned;    /* that call has done so, and no other request has claimed the lease since */
bool updated;      /* an update has set its TTL, so an acquire no longer raises it */
bool revoked;      /* it is no longer renewed */

/* The caller. */
byte size;           /* it asks for one permit of this size */
byte calls;          /* acquire calls so far */
byte token, version; /* from the latest reply; 0: it has had none */
byte trust;          /* it relies on the lock for this long */
byte update;         /* the version in its update to the short TTL; 0: it has sent none */
bool doubt;          /* that update may still take effect */

byte i, n, taken, held_size, held_token; /* these live for one step */

inline done() { i = 0; n = 0; taken = 0; held_size = 0; held_token = 0 }

/* ---- The cluster ---- */

/* lock_fits(), lock_grant_to() */
inline try_grant(x, wanted, of_size) {
	EACH(i, 1 + OTHERS) {
		WHEN(grant[i].size > 0)
			taken = taken + grant[i].permits; held_size = grant[i].size; held_token = grant[i].token
		END
	}
	n = (of_size == MANY && held_size == MANY -> held_token : tokens + 1);
	WHEN(n <= TOKENS && taken + wanted <= of_size &&
	     (taken == 0 || of_size == held_size || (held_size > 1 && !HAS(SHARED_SAME_SIZE))))
		grant[x].permits = wanted; grant[x].size = of_size; grant[x].token = n; tokens = MAX(tokens, n)
	END
}

inline end_grant(x) { grant[x].permits = 0; grant[x].size = 0; grant[x].token = 0 }

inline end_lease() {
	end_grant(0); ttl = 0; left = 0; first = 0; count = 0; claimant = 0;
	abandoned = false; updated = false; revoked = false
}

/* named_lease_note_call(), named_lease_deliver(). A renewal has no call. */
inline renew(call) {
	claimant = (abandoned || claimant == call -> call : 0); abandoned = false; count++; left = ttl
}

inline reply() { token = grant[0].token; version = first + count; trust = ttl }

#define MAY_RENEW (grant[0].size > 0 && !revoked && count < VERSIONS)
#define IS_ADDRESSED (token > 0 && grant[0].token == token)

/* named_lease_open(), named_lease_repeat() */
inline acquire(call, answered) {
	WHEN(grant[0].size == 0 && leases < LEASES)
		try_grant(0, 1, size);
		WHEN(grant[0].size > 0)
			first = (size == MANY && HAS(SHARED_VERSIONS) -> leases * VERSIONS : 0);
			leases++; claimant = call
		END
	END;
	WHEN(MAY_RENEW && !(abandoned && claimant == call))
		WHEN(abandoned || !updated) ttl = LONG END;
		renew(call);
		WHEN(answered) reply() END
	END;
	done()
}

/* The steps of another holder. */
inline other(x) {
	if
	:: d_step { grant[x].size == 0 -> try_grant(x, 1, 1); done() }
	:: d_step { grant[x].size == 0 -> try_grant(x, 1, MANY); done() }
	:: d_step { grant[x].size == 0 -> try_grant(x, 1, 2); done() }
	:: d_step { grant[x].size == 0 -> try_grant(x, 2, 2); done() }
	:: d_step { grant[x].size == 0 -> try_grant(x, 2, 3); done() }
	/* grant_downgrade(). There is no upgrade. */
	:: d_step { grant[x].size == 1 && tokens < TOKENS -> tokens++; grant[x].size = MANY; grant[x].token = tokens }
	/* It releases its lease: named_lease_find(). */
	:: d_step { grant[x].size > 0 ->
		if
		:: grant[x].token == grant[0].token && !HAS(SHARED_NONCE) -> end_lease()
		:: else -> end_grant(x)
		fi }
	fi
}

/* Together, the holders that rely on the lock have no more permits than any of them allows. */
inline check() {
	taken = (trust > 0 -> 1 : 0); held_size = (trust > 0 -> size : MANY);
	for (i : 1 .. OTHERS) {
		WHEN(grant[i].size > 0) taken = taken + grant[i].permits; held_size = MIN(held_size, grant[i].size) END
	}
	assert(taken <= held_size);
	done()
}

active proctype cluster() {
	if :: size = 1 :: size = 2 :: size = MANY fi;
	do
	:: d_step { check() }
	:: d_step { trust = LESS(trust, 1); left = LESS(left, 1) }
	:: d_step { grant[0].size > 0 && left == 0 -> end_lease() }
	/* An operator revokes the lease, alone or with all holders of its token: order_grants(). */
	:: d_step { grant[0].size > 0 -> revoked = true }

	/* The caller begins an acquire call. It has abandoned the previous one. */
	:: d_step { token == 0 && calls < CALLS -> calls++ }
	:: d_step { token == 0 && calls > 0 -> acquire(calls, true) }
	:: d_step { calls > 0 -> acquire(1, false) }
	:: d_step { calls > 1 -> acquire(2, false) }
	/* named_lease_abandon() */
	:: d_step { claimant > 0 && claimant < calls && !abandoned && !revoked ->
		abandoned = true; ttl = SHORT; left = SHORT }

	/* A keep-alive is answered without the log: find_renewable(). */
	:: d_step { IS_ADDRESSED && !doubt && !revoked && !abandoned &&
		    (size != MANY || claimant == 0 || !HAS(SHARED_FIRST_LOGGED)) -> left = ttl; reply() }
	/* A renewal, or any other keep-alive, is logged: named_lease_renew(). */
	:: d_step { IS_ADDRESSED && MAY_RENEW -> renew(0); reply(); doubt = false }
	:: d_step { IS_ADDRESSED && MAY_RENEW -> renew(0) }
	/* The caller sends an update, and adopts the earlier deadline at once. The update arrives later. */
	:: d_step { token > 0 && update == 0 -> update = version; doubt = true; trust = MIN(trust, SHORT) }
	:: d_step { IS_ADDRESSED && MAY_RENEW && update > 0 && (update == first + count || ttl == SHORT) ->
		ttl = SHORT; updated = true; renew(0) }

	:: other(1)
#if OTHERS > 1
	:: other(OTHERS)
#endif
	od
}
