/* SPDX-License-Identifier: Apache-2.0 */
/* The recovery of one Raft group: a lock never has holders in two generations of the group. The code is in
 * lockd/node/members/cluster_lease.c and generation.c, and in lockd/node/shard/group_recovery.c and group_rebuild.c.
 *
 * With a reduced replication factor, a group runs on a few nodes, while group 1 runs on all. If the group loses its
 * quorum, an operator has it rebuilt without its sessions and locks, as a new generation. The lost nodes may only be
 * disconnected, and may still have a quorum and clients. A node therefore leads the group only under the cluster lease,
 * which lasts for D from a linearizable read of group 1. A group that runs on all voters needs no cluster lease
 * (ALL_VOTERS), because it cannot work without a majority of them. A recovery has three steps:
 *
 *   1. Group 1 commits a record with the new generation. A node that has applied it does not lead an earlier one.
 *      It also stores a Raft term of the new generation, and so refuses the leaders of the earlier ones.
 *   2. The leader of group 1 waits until a majority has done so and all earlier cluster leases have ended. It then has
 *      the group rebuilt.
 *   3. The new generation grants nothing during the waiting period, which is the longest TTL in group 1 after step 2.
 *      Every client has a session in group 1, and relies on no lock without it.
 *
 * The model has NODES nodes and one client per generation. A recovery can begin at any time, up to RECOVERIES times.
 * Any node that may lead a generation can serve it at any time, which covers all elections and partitions in the group.
 * The clocks of these nodes and of the clients are the slowest, and the clocks that measure a wait are the fastest. Any
 * message can be delayed or lost. The model assumes that reads of group 1 are linearizable (leader.pml), and that a
 * session lasts as long as its client relies on it (lease.pml). It omits slot moves, fencing tokens, leases by name,
 * `lockctl cluster resume`, and changes of the voters. */
#include "macros.inc"

mtype:rule = {
	RECOVERY_LEASE,    /* A node leads the group only under the cluster lease. */
	RECOVERY_FROM_ASK, /* The cluster lease counts from when the node asked for the read index. */
	RECOVERY_APPLIED,  /* The cluster lease begins only when the node has applied group 1 up to the read index. */
	RECOVERY_DRIFT,    /* The leader of group 1 lengthens D by the greatest difference between clock rates. */
	RECOVERY_MAJORITY, /* The group is rebuilt only when a majority has stored a term of the new generation. */
	RECOVERY_WAIT      /* The new generation grants nothing for the longest TTL in group 1. */
}

/* ---- Bounds ---- */

#define SLOW 1 /* the units by which a clock advances in one step */
#define FAST 2
#ifndef D
#define D 2
#endif
#ifndef TTL
#define TTL 4 /* a client chooses this or half of it */
#endif
#ifndef NODES
#define NODES 2 /* 1 or 2 */
#endif
#ifndef RECOVERIES
#define RECOVERIES 1 /* 1 or 2 */
#endif
#define GENERATIONS (RECOVERIES + 1)

/* ---- State. All times are countdowns, so the search needs no limit on time. ---- */

mtype = { ASKED, ANSWERED } /* a read of group 1 */

typedef Node {
	byte applied; /* the generation in the last record of group 1 that it has applied */
	byte lease;   /* the rest of its cluster lease */
	mtype read;   /* the one read in progress; 0: none */
	byte index;   /* the answer: the generation in the last record that was committed */
	byte worth    /* the lease that the read would still give */
}
Node n[NODES];

typedef Generation {
	byte logged;  /* the rest of the waiting period in its log */
	byte waiting; /* the rest of the waiting period on the clock of its leader */
	byte ttl;     /* of its client's session in group 1; 0: none */
	byte reply;   /* the time for which a reply in flight would still let the client rely on the lock */
	byte relies   /* the time for which the client still relies on the lock */
}
Generation g[GENERATIONS];

byte recorded; /* the generation in the last record that group 1 has committed */
byte built;    /* the last generation that exists */
byte stored;   /* the last generation of which a majority of all voters has stored a term */
byte fencing;  /* the rest of the wait for the cluster leases, on the clock of the leader of group 1 */
byte i;        /* a loop counter, which is 0 between steps */

/* cluster_lease_expiry_time() */
#define LEASES_END (HAS(RECOVERY_DRIFT) -> D * FAST / SLOW : D)
/* generation_forbids_leading() */
#ifdef ALL_VOTERS
#define MAY_LEAD(x, y) (n[x].applied <= y && stored == y)
#else
#define MAY_LEAD(x, y) (n[x].applied <= y && stored >= y && (n[x].lease > 0 || !HAS(RECOVERY_LEASE)))
#endif
#define HOLDS(y) (g[y].relies > 0)

inline pass_time() {
	fencing = LESS(fencing, FAST);
	EACH(i, NODES) {
		n[i].lease = LESS(n[i].lease, SLOW);
		WHEN(HAS(RECOVERY_FROM_ASK)) n[i].worth = LESS(n[i].worth, SLOW) END
	}
	EACH(i, GENERATIONS) {
		g[i].waiting = LESS(g[i].waiting, FAST);
		g[i].reply = LESS(g[i].reply, SLOW);
		g[i].relies = LESS(g[i].relies, SLOW)
	}
	i = 0
}

inline forget_read(x) { n[x].read = 0; n[x].index = 0; n[x].worth = 0 }

/* The steps of node x in group 1. */
inline node(x) {
	if
	/* The node asks for a read index, and the leader of group 1 answers: cluster_lease_ask(). */
	:: d_step { n[x].read == 0 -> n[x].read = ASKED; n[x].worth = D }
	:: d_step { n[x].read == ASKED -> n[x].read = ANSWERED; n[x].index = recorded }
	/* The answer has arrived: cluster_lease_advance(). */
	:: d_step { n[x].read == ANSWERED && (n[x].applied >= n[x].index || !HAS(RECOVERY_APPLIED)) ->
		n[x].lease = n[x].worth; forget_read(x) }
	/* The node learns of a new term in group 1, and gives up the read. */
	:: d_step { n[x].read != 0 -> forget_read(x) }
	:: d_step { n[x].applied < recorded -> n[x].applied++ }
	/* The node restarts from a checkpoint that lacks the records. */
	:: d_step { n[x].applied = 0; n[x].lease = 0; forget_read(x) }
	fi
}

/* The steps of generation y and of its client. */
inline generation(y) {
	if
	/* The client opens its session in group 1. The session can end when the client relies on nothing. */
	:: d_step { g[y].ttl == 0 && y <= built -> g[y].ttl = TTL }
	:: d_step { g[y].ttl == 0 && y <= built -> g[y].ttl = TTL / 2 }
	:: d_step { g[y].relies == 0 -> g[y].ttl = 0; g[y].reply = 0 }

	/* A leader grants the lock or renews the lease, and the reply arrives. The client allows for drift. */
	:: d_step { g[y].ttl > 0 && g[y].logged == 0 && (MAY_LEAD(0, y) || MAY_LEAD(NODES - 1, y)) ->
		g[y].reply = g[y].ttl * SLOW / FAST }
	:: d_step { g[y].reply > 0 -> g[y].relies = MAX(g[y].relies, g[y].reply); g[y].reply = 0 }

	/* The leader logs the rest of the waiting period, and a new leader starts there: recovery_count_down(). */
	:: d_step { g[y].waiting < g[y].logged && stored >= y -> g[y].logged = g[y].waiting }
	:: d_step { g[y].waiting < g[y].logged -> g[y].waiting = g[y].logged }
	fi
}

/* recovery_enter() and state_rebuild() */
inline rebuild() {
	built = recorded;
	EACH(i, built) { WHEN(HAS(RECOVERY_WAIT)) g[built].logged = MAX(g[built].logged, g[i].ttl) END }
	g[built].waiting = g[built].logged;
	i = 0
}

active proctype cluster() {
	do
	:: assert(HOLDS(0) + HOLDS(1) + (RECOVERIES > 1 && HOLDS(RECOVERIES)) <= 1)
	:: d_step { pass_time() }
	/* An operator starts a recovery, or an attempt has failed and the next one begins. */
	:: d_step { recorded < RECOVERIES && recorded == built -> recorded++; fencing = LEASES_END }
	/* A new leader of group 1 waits from the start: recovery_control(). */
	:: d_step { built < recorded -> fencing = LEASES_END }
	/* A majority stores the term: group_rebuild_advance(). At the latest, it does so to elect the first leader. */
	:: d_step { stored < (HAS(RECOVERY_MAJORITY) -> recorded : built) ->
		stored++; g[stored].waiting = g[stored].logged }
	/* recovery_finish_fencing() */
	:: d_step { built < recorded && fencing == 0 && (stored == recorded || !HAS(RECOVERY_MAJORITY)) -> rebuild() }
	:: node(0)
#if NODES > 1
	:: node(1)
#endif
	:: generation(0)
	:: generation(1)
#if RECOVERIES > 1
	:: generation(2)
#endif
	od
}
