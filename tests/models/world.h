/* SPDX-License-Identifier: Apache-2.0 */
/* One slot with one lock, the groups that it moves through, and programs that each ask for the lock once.
 *
 * Move m ends stay m - 1 and begins stay m, in group m modulo their number. What has been sent once can come at any later time,
 * again and again, or never: so there are no queues of messages, only marks that say what was sent. Time is counted in ticks.
 *
 * A step returns false, and changes nothing, where it is not possible. */
#ifndef TESTS_MODELS_WORLD_H
#define TESTS_MODELS_WORLD_H

#include <stdbool.h>
#include <stdint.h>

enum { PROGRAMS_MAX = 3, GROUPS_MAX = 3, MOVES_MAX = 3 };

/* README.md says what each of them is. */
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
	unsigned ttl;   /* 0: time stands still, and leases last */
	bool closes;    /* programs close their sessions at any time */
	bool waits_end; /* by their deadline, at any time */
	bool declines;  /* the source may decline the last move */
};

extern struct search_for {
	struct bounds bounds;
	enum rule without; /* RULES: all hold */
} search_for;

static inline bool rule(enum rule which) {
	return search_for.without != which;
}

static inline unsigned group_of(unsigned stay) {
	return stay % search_for.bounds.groups;
}

/* What one program's session, or its guest, has in the slot. RELEASED: only the result of its request. */
enum { NOTHING, ENDED, EMPTY, RELEASED, WAITS, HOLDS };
struct stake {
	uint8_t state : 3;
	uint8_t born : 2;  /* the stay in a guest's name; the present one: it is no guest */
	uint8_t place : 2; /* in the queue, from 0 on */
	uint8_t left : 2;  /* ticks until the leader may end it */
};

struct rows {
	struct stake stakes[PROGRAMS_MAX];
	uint8_t counter;
};

struct group {
	struct rows rows;
	uint8_t serves : 1;
	uint8_t stay : 2;     /* the greatest that it knows */
	uint8_t done : 2;     /* the last move in which it has sent, declined or taken the slot */
	uint8_t behind : 1;   /* DEPART is committed, and its leader has not applied it */
	uint8_t outgoing : 2; /* the move whose parcels it keeps; 0: none */
	uint8_t incoming : 2; /* bit per parcel that it has taken */
};

enum { IDLE, ASKS, HAS, RELEASES, CLOSES, OVER };
enum { SILENCE, ALIVE, FOUND, GRANTED, FINISHED, GONE, MOVED };
struct program {
	uint8_t phase : 3;
	uint8_t stay : 2;  /* the greatest that it has heard of */
	uint8_t born : 2;  /* the one in which it asked first */
	uint8_t seeks : 1; /* it does not know the id of its guest */
	uint8_t lease : 2; /* ticks for which it still believes what it was told */
	/* Its latest message. */
	uint8_t calls : 1;
	uint8_t worth : 2; /* of the lease that an answer gives */
	uint8_t answer : 3;
	uint8_t told : 2; /* the stay that the answering node knew */
	/* Older ones, of `stay`. */
	uint8_t sent_have : 1, sent_request : 1;
	uint8_t stale : 1; /* the id that it was given is that of a guest that has ended */
};

/* What has really happened. Only the checks read it. */
enum { SOUND, TOKEN_NOT_GREATER, OVERTAKEN, DONE_TWICE, DISOWNED, LEFT_BEHIND };
struct truth {
	uint8_t line[PROGRAMS_MAX]; /* 1: holds; 2, 3: waits; 0: neither */
	uint8_t done;               /* bit per program whose request was done, in a session that lasts */
	uint8_t token;
	uint8_t fault;
};

struct world {
	uint8_t begun : 2, ended : 2; /* the controller's */
	uint8_t departed : 2, declined : 1;
	struct group groups[GROUPS_MAX];
	struct rows parcels[MOVES_MAX]; /* of move 1, 2, … */
	struct program programs[PROGRAMS_MAX];
	struct truth truth;
};

/* lock.c: what a group does with the rows of a slot that it serves. */
void lock_acquire(struct world *world, struct group *group, unsigned who);
void lock_leave(struct world *world, struct group *group, unsigned who, unsigned state);
bool lock_end_wait(struct world *world, unsigned who);
bool lock_expire(struct world *world, unsigned who);
/* NULL: the slot is between two groups. */
struct group *lock_server(struct world *world);

/* move.c: the steps of move `number`. */
bool move_begin(struct world *world, unsigned number);
bool move_depart(struct world *world, unsigned number);
bool move_decline(struct world *world, unsigned number);
bool move_first_parcel(struct world *world, unsigned number);
bool move_last_parcel(struct world *world, unsigned number);
bool move_discard(struct world *world, unsigned number);
bool move_end(struct world *world, unsigned number);
/* Steps that the move under way still needs. */
unsigned move_distance(const struct world *world);

/* node.c: a message of program `who` reaches a leader. */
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
