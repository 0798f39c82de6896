/* SPDX-License-Identifier: Apache-2.0 */
/* The model's state: one slot with one lock, the groups that the slot moves through, and clients that each request the
 * lock once.
 *
 * Move m ends slot generation (`stay`) m - 1 and starts generation m, in group m modulo the number of groups. A message
 * that has been sent can arrive at any later time, repeatedly or never. The model therefore has no message queues, only
 * flags that record what was sent. Time is counted in ticks.
 *
 * A step that is not enabled returns false and changes nothing. */
#ifndef TESTS_MODELS_WORLD_H
#define TESTS_MODELS_WORLD_H

#include <stdint.h>

enum { PROGRAMS_MAX = 3, GROUPS_MAX = 3, MOVES_MAX = 3 };

/* README.md describes each rule. */
enum rule {
	RULE_AT_ONCE,
	RULE_SEQUENCE,
	RULE_WHOLE,
	RULE_KEPT,
	RULE_CLEAN,
	RULE_NUMBER,
	RULE_DECLINED,
	RULE_COUNTER,
	RULE_RESULTS,
	RULE_ORDER,
	RULE_FULL_TTL,
	RULE_NAME,
	RULE_EMPTY,
	RULE_APPLIED,
	RULE_TELL,
	RULE_FORGET,
	RULE_SAME_LEASE,
	RULE_FIND,
	RULE_ARRIVED,
	RULE_STAY,
	RULE_CLOSE,
	RULES,
};

struct bounds {
	unsigned programs, groups, moves;
	unsigned ttl;   /* 0: time does not pass, and leases never expire */
	bool closes;    /* clients may close their sessions at any time */
	bool waits_end; /* waits may time out at any time */
	bool declines;  /* the source may decline the last move */
};

extern struct search_for {
	struct bounds bounds;
	enum rule without; /* the omitted rule; RULES: none */
} search_for;

static inline bool rule(enum rule which) {
	return search_for.without != which;
}

static inline unsigned group_of(unsigned stay) {
	return stay % search_for.bounds.groups;
}

/* The state in the slot of one client's original or migrated session. RELEASED: only the request's result remains. */
enum { NOTHING, ENDED, EMPTY, RELEASED, WAITS, HOLDS };
struct stake {
	uint8_t state : 3;
	uint8_t born : 2;  /* generation in a migrated session's identity; the current one if not migrated */
	uint8_t place : 2; /* position in the queue, from 0 */
	uint8_t left : 2;  /* ticks until the leader may expire the session */
};

struct rows {
	struct stake stakes[PROGRAMS_MAX];
	uint8_t counter;
};

struct group {
	struct rows rows;
	uint8_t serves : 1;
	uint8_t stay : 2;     /* the highest slot generation that the group knows */
	uint8_t done : 2;     /* the last move in which it exported, declined or imported the slot */
	uint8_t behind : 1;   /* DEPART is committed, but the leader has not applied it */
	uint8_t outgoing : 2; /* the move whose exported chunks it stores; 0: none */
	uint8_t incoming : 2; /* one bit per chunk received */
};

enum { IDLE, ASKS, HAS, RELEASES, CLOSES, OVER };
enum { SILENCE, ALIVE, FOUND, GRANTED, FINISHED, GONE, MOVED };
struct program {
	uint8_t phase : 3;
	uint8_t stay : 2;  /* the highest slot generation that the client knows */
	uint8_t born : 2;  /* the generation of its first request */
	uint8_t seeks : 1; /* it does not know the ID of its migrated session yet */
	uint8_t lease : 2; /* ticks for which it still considers its lease valid */
	/* The client's latest message. */
	uint8_t calls : 1;
	uint8_t worth : 2; /* ticks of lease that a reply would give */
	uint8_t answer : 3;
	uint8_t told : 2; /* the generation that the replying node knew */
	/* Earlier messages that were sent in generation `stay`. */
	uint8_t sent_have : 1, sent_request : 1;
	uint8_t stale : 1; /* its session ID refers to a migrated session that has ended */
};

/* The ground truth. Only the checks read it. */
enum { SOUND, TOKEN_NOT_GREATER, OVERTAKEN, DONE_TWICE, DISOWNED, LEFT_BEHIND };
struct truth {
	uint8_t line[PROGRAMS_MAX]; /* 1: holds; 2, 3: waits; 0: neither */
	uint8_t done;               /* one bit per client whose request took effect in a session that is still open */
	uint8_t token;
	uint8_t fault;
};

struct world {
	uint8_t begun : 2, ended : 2; /* the last moves that the controller has begun and ended */
	uint8_t departed : 2, declined : 1;
	struct group groups[GROUPS_MAX];
	struct rows parcels[MOVES_MAX]; /* the chunks of move 1, 2, … */
	struct program programs[PROGRAMS_MAX];
	struct truth truth;
};

/* lock.c: what a group does with the rows of a slot that it serves. */
void lock_acquire(struct world *world, struct group *group, unsigned who);
void lock_leave(struct world *world, struct group *group, unsigned who, unsigned state);
bool lock_end_wait(struct world *world, unsigned who);
bool lock_expire(struct world *world, unsigned who);
/* Returns the group that serves the slot, or NULL while the slot is in transit. */
struct group *lock_server(struct world *world);

/* move_commands.c: the steps of move `number`. */
bool move_begin(struct world *world, unsigned number);
bool move_depart(struct world *world, unsigned number);
bool move_decline(struct world *world, unsigned number);
bool move_first_parcel(struct world *world, unsigned number);
bool move_last_parcel(struct world *world, unsigned number);
bool move_discard(struct world *world, unsigned number);
bool move_end(struct world *world, unsigned number);
/* Returns the number of steps that the current move still needs. */
unsigned move_distance(const struct world *world);

/* node.c: a message of client `who` reaches a leader. */
bool node_answer(struct world *world, unsigned who);
bool node_late_first_request(struct world *world, unsigned who);
bool node_late_request(struct world *world, unsigned who);
bool node_late_have(struct world *world, unsigned who);

/* client.c: the library. */
bool program_call(struct world *world, unsigned who);
bool program_hear_answer(struct world *world, unsigned who);
bool program_hear_of_move(struct world *world, unsigned who);
bool program_release(struct world *world, unsigned who);
bool program_close(struct world *world, unsigned who);

#endif
