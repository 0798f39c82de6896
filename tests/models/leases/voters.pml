/* SPDX-License-Identifier: Apache-2.0 */
/* The leader lease across a change of the voters: while a leader takes its leadership as confirmed, by its lease or by
 * a round of heartbeats, no successor has been elected. The code is in raft/src/replication.c, election.c and
 * configuration.c. lockd/node/members/membership.c and swap.c propose the changes.
 *
 * Every change passes through a joint configuration, and each node uses the last configuration in its log. The leader
 * keeps the answers that it has, so a promise that a node made as a learner counts as soon as it is a voter. A leader
 * that removes itself leads until that is committed, and then asks a voter to take over.
 *
 * leader.pml shows that a lease ends before the promise on which it rests, so this model needs no clocks. It has the
 * leader, which is node 0, NODES - 1 other nodes and one change. OLD and NEW select the voters, with one bit per node;
 * without them, the model tries each change in choose_change(). Any message can be delayed or lost. A new node may
 * become a voter before it has caught up, as in the groups other than group 1. The model omits other leadership
 * transfers, replaced data directories, and entries of earlier leaders that were never committed. */
#include "macros.inc"

mtype:rule = {
	VOTERS_BOTH_HALVES, /* In a joint configuration, a confirmation needs a majority of the old voters too. */
	VOTERS_LEARNER,     /* A node makes its promise even if its own log says that it is no voter. */
	VOTERS_STORED,      /* A node gives no lease until it has acknowledged an entry, and so has stored P. */
	VOTERS_SOLE,        /* A sole voter starts without a promise only if its configuration is committed. */
	VOTERS_STEP_DOWN    /* A leader steps down as soon as its removal is committed. */
}

/* ---- Bounds ---- */

#ifndef NODES
#define NODES 4
#endif
#ifndef OLD
#define OLD 0
#endif
#ifndef NEW
#define NEW 0
#endif

/* ---- State ---- */

/* A log is described by its last configuration. The leader has committed an entry of its term in OLD_LOG. */
#define EMPTY_LOG 0
#define OLD_LOG 1
#define JOINT_LOG 2
#define NEW_LOG 3

byte old, new;        /* the voters before and after the change. This and all other sets have one bit per node. */
byte last[NODES];     /* the log of each node */
byte matched[NODES];  /* the part of it that the leader knows of */
byte committed;       /* as far as the leader knows */
bool leading = true;
byte promised;        /* the nodes whose promise to the leader is running */
byte answered;        /* the nodes whose answer is in flight, and would still give a lease */
byte leased;          /* the nodes whose answer gives the leader a lease */
byte proved;          /* the nodes that have answered a round which began after a successor had been elected */
byte departed;        /* the nodes in a later term */
byte asked;           /* the node that the removed leader has asked to take over; 0: none */
byte candidate;       /* of the latest election; 0: none */
byte votes;           /* the nodes that have voted for it */
bool elected;         /* a successor exists */

#define BIT(x) (1 << (x))
#define IN(set, x) (((set) >> (x)) & 1)
#define ADD(set, x) set = set | BIT(x)
#define REMOVE(set, x) set = set & ~BIT(x)
#define COUNT(set) (IN(set, 0) + IN(set, 1) + IN(set, 2) + IN(set, 3) + IN(set, 4))
/* The set of the nodes other than the leader for which test(x) holds. */
#define WHERE(test) (test(1) << 1 | test(2) << 2 | test(3) << 3 | test(NODES - 1) << (NODES - 1))

#define VOTERS(log) ((log) == OLD_LOG -> old : ((log) == JOINT_LOG -> old | new : ((log) == NEW_LOG -> new : 0)))
#define MAJORITY(set, voters) (2 * COUNT((set) & (voters)) > COUNT(voters))
/* raft__quorum() */
#define QUORUM(set, log) (((log) == NEW_LOG || MAJORITY(set, old)) && ((log) == OLD_LOG || MAJORITY(set, new)))

/* raft__lease_end() and raft__proved_round(). The leader counts itself where it is a voter. */
#define CONFIRMS(set) QUORUM((set) | BIT(0), (last[0] == JOINT_LOG && !HAS(VOTERS_BOTH_HALVES) -> NEW_LOG : last[0]))
#define HAS_STORED(x) (matched[x] != EMPTY_LOG || !HAS(VOTERS_STORED))
#define HAS_ALL(x) (matched[x] == last[0])
#define IS_REMOVED (committed == NEW_LOG && !IN(new, 0))
#define FOLLOWS(x) IN((old | new) & ~departed, x)

inline choose_change() {
#if OLD > 0 && NEW > 0
	old = OLD; new = NEW
#else
	if
	:: old = 7; new = 11 /* {0, 1, 2} to {0, 1, 3}: a spare takes the place of a voter */
	:: old = 7; new = 14 /* {0, 1, 2} to {1, 2, 3}: a spare takes the place of the leader */
	:: old = 1; new = 7  /* {0} to {0, 1, 2}: growth from a sole voter */
	:: old = 7; new = 1  /* {0, 1, 2} to {0}: the leader becomes the sole voter */
	:: old = 3; new = 2  /* {0, 1} to {1}: another node becomes the sole voter */
	fi
#endif
}

/* raft__hear() */
inline hear(x) { WHEN(IN(VOTERS(last[x]), x) || HAS(VOTERS_LEARNER)) ADD(promised, x) END }

/* The steps that concern node x, which is not the leader. */
inline node(x) {
	if
	/* The node answers a heartbeat, and the answer arrives. */
	:: d_step { FOLLOWS(x) -> hear(x); ADD(answered, x); WHEN(elected) ADD(proved, x) END }
	:: d_step { IN(answered, x) -> REMOVE(answered, x); ADD(leased, x) }
	/* The promise ends. The lease that it has given has ended before. */
	:: d_step { REMOVE(promised, x); REMOVE(answered, x); REMOVE(leased, x) }

	/* The node appends an entry, and the leader learns of that. */
	:: d_step { FOLLOWS(x) && last[x] < last[0] -> hear(x); last[x]++ }
	:: d_step { last[x] > OLD_LOG && matched[x] < last[x] -> matched[x] = last[x] }
	:: d_step { FOLLOWS(x) && last[x] == OLD_LOG && matched[x] == EMPTY_LOG -> hear(x); matched[x] = OLD_LOG }
	/* An empty node gets the bootstrap entry from any peer, and may then vote: found(). */
	:: d_step { FOLLOWS(x) && last[x] == EMPTY_LOG -> last[x] = OLD_LOG }

	/* The node restarts, and assumes no promise: raft_start(). With a promise, a restart only delays the node. */
	:: d_step { last[x] == EMPTY_LOG ||
		    (VOTERS(last[x]) == BIT(x) && (last[x] <= committed || !HAS(VOTERS_SOLE))) -> REMOVE(promised, x) }

	/* The node campaigns if its last or its previous configuration has it as a voter: raft__promotable(). */
	:: d_step { IN(VOTERS(last[x]) | VOTERS(last[x] - 1), x) && (!IN(promised, x) || asked == x) && !elected ->
		candidate = x; votes = BIT(x); ADD(departed, x) }
	/* It votes whatever its own configuration says: raft__recv_vote(). */
	:: d_step { candidate != 0 && last[x] != EMPTY_LOG && last[x] <= last[candidate] &&
		    (!IN(promised, x) || asked == candidate) -> ADD(votes, x); ADD(departed, x) }

	/* The removed leader has asked the node to take over: raft__transfer_leave(). */
	:: d_step { IS_REMOVED && IN(new, x) && HAS_ALL(x) && asked == 0 -> asked = x }
	fi
}

active proctype cluster() {
	byte i;

	atomic {
		choose_change(); committed = OLD_LOG; last[0] = OLD_LOG;
		EACH(i, NODES) { WHEN(IN(old, i)) last[i] = OLD_LOG; matched[i] = OLD_LOG END }
	}
	do
	:: d_step { leading && (CONFIRMS(leased & WHERE(HAS_STORED)) || CONFIRMS(proved)) -> assert(!elected) }
	/* The leader appends the next configuration once the last one is committed: may_change(). */
	:: d_step { committed == last[0] && last[0] < NEW_LOG -> last[0]++ }
	/* raft__advance_commit() */
	:: d_step { QUORUM(WHERE(HAS_ALL) | BIT(0), last[0]) ->
		committed = last[0]; leading = !(IS_REMOVED && HAS(VOTERS_STEP_DOWN)) }
	/* The candidate wins. A vote by the leader would end its leadership, so the model omits it. */
	:: d_step { candidate != 0 && QUORUM(votes, last[candidate]) -> elected = true; candidate = 0; votes = 0 }
	:: node(1)
	:: node(2)
	:: node(3)
#if NODES > 4
	:: node(4)
#endif
	od
}
