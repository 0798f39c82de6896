/* SPDX-License-Identifier: Apache-2.0 */
/* The reference model: what the committed log means, written once more in the plainest way, from the schema's comments
 * and the promises in docs/GUARANTEES.md rather than from lockd/state. It forgets nothing: results and changes of the
 * past stay, so that what clients were told can be looked up. */
#ifndef TESTS_SIM_MODEL_H
#define TESTS_SIM_MODEL_H

#include "api/command.pb-c.h"
#include "api/limits.h"
#include "lockd/state/state.h"
#include "tests/sim/plan.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct sim;

/* Where a slot lies, and by which move. */
struct model_place {
	uint32_t group, stay;
};

/* With the nonce, the name of a guest. */
struct model_guest {
	bool is;
	uint32_t slot, stay;
};

/* What stood in a request. Two with the same sequence must be equal. */
struct model_request {
	int kind; /* command.Command's body case; 0: any, left by a CANCEL that came first */
	uint32_t lock, wait_ms;
	uint64_t argument; /* token or target */
	uint64_t content;  /* of a Take: all that it says, as one number */
	uint64_t value;    /* of an Acquire: model_value() */
};

struct model_answer {
	int status;
	uint64_t token, revision;
};

enum { MODEL_ANSWERS_MAX = 3 }; /* QUEUED, then granted, then cancelled */

struct model_result {
	bool known, abandoned; /* abandoned: a client was told that it never takes effect */
	bool taken;            /* by an operator, from who held it */
	bool parked;           /* stored even below the floor, until the client acknowledges it */
	uint32_t slot;         /* that it goes along with; no lock here lies in slot 0 */
	struct model_request request;
	struct model_answer answers[MODEL_ANSWERS_MAX]; /* in order; the last one stands */
	uint32_t n;
};

enum { MODEL_PRINCIPAL_BYTES = 16, MODEL_RULES_MAX = 64 };

struct model_rule {
	char prefix[MODEL_PRINCIPAL_BYTES], principal[MODEL_PRINCIPAL_BYTES];
	uint32_t rights, sessions, locks, waiters, hold_ms;
};

/* All that hold from that revision on. */
struct model_rules {
	sim_usec used_at; /* the last time at which they were current, or a lagging node served a client with them */
	uint64_t revision;
	uint64_t version; /* as group 1 counts */
	struct model_rule rules[MODEL_RULES_MAX];
	size_t n;
};

struct model_session {
	uint64_t id;
	char principal[MODEL_PRINCIPAL_BYTES];
	uint8_t nonce[LIMIT_NONCE_BYTES];
	struct model_guest guest;
	uint64_t parent;
	bool undelivered; /* a lease by name whose caller has not been told of a grant */
	bool abandoned;   /* of a lease by name: as in record.Session, like the next two */
	uint64_t ttl_version, call;
	sim_usec abandoned_at; /* most recently */
	bool updated;
	bool was_unclaimed; /* when checker_session last looked */
	bool found_twice;   /* two acquire calls may have reported the grant of a lease by name */
	bool split; /* a guest was made of it */
	uint32_t ttl_ms;
	bool live, expired;
	uint64_t floor;
	uint64_t parked_from;  /* no earlier result is parked; 0: none has been */
	uint32_t marks;        /* quarters of its TTL without a sign of life, as recorded by LATE */
	uint32_t silent_marks; /* marks when checker_session began to count … */
	sim_usec silent_since; /* … there, on its own clock */
	sim_usec heard_barred; /* heard there while it was not to be renewed; counts once it has given back */
	bool was_heard_barred; /* `heard_barred` is valid; it is 0 at the beginning of a term */
	uint64_t heard_in;     /* term of the leader that heard its client last */
	sim_usec keep_until;   /* a successor or the caller of a lease by name relies on it until then */
	sim_usec promised_until; /* by the replies of the nodes; no EXPIRE may be applied before either time */
	bool id_is_known;        /* it has had such a reply since its last move */
	sim_usec renewal_sent; /* of the latest acknowledged keep-alive */
	uint64_t expired_by;   /* the revision of its EXPIRE */
	sim_usec ended_at;
	bool detached, evicted, ended_by_order;
	bool was_barred; /* its keep-alives were to be refused once */
	sim_usec barred_since; /* they have been refused since then; 0: they are not */
	sim_usec timer_until;  /* the timer of the current revocation must not end sooner */
	bool awaits_lookup;    /* it was imported with a timer, and nothing has renewed it since */
	bool evict_ordered, end_ordered; /* in group 1: for its sub-sessions too */
	uint8_t heir[32];      /* digest of the secret of whom it is entrusted to … */
	uint32_t linger_ms;    /* … 0: nobody */
	uint64_t predecessor;  /* of a provisional successor: Inherit.from */
	uint64_t client_hash;
	struct model_result *results; /* by sequence */
	size_t results_size;
};

/* What a grant is bound to (command.Take). All zero: the lock alone. */
struct model_terms {
	uint32_t permits, of, delay_ms, hold_ms;
	bool keep, used, recalled, seized, staged, overdue;
};

struct model_grant {
	struct model_session *session; /* stable: sessions are allocated one by one */
	uint64_t sequence, token, granted;
	uint64_t value; /* model_value() */
	struct model_terms terms;
	sim_usec complete_at; /* since when the request has held all its names; 0: it does not */
	bool to_evicted;      /* an operator had ended the session before this grant */
};

struct model_want {
	uint32_t lock, permits, of;
};

struct model_seat {
	struct model_session *session;
	uint64_t sequence, enqueued;
	uint64_t value; /* model_value() */
	struct model_want wants[SIM_LOCKS_MAX]; /* in order of name; it waits for wants[at] */
	uint32_t n_wants, at;
	struct model_terms terms;
	bool decline_rest, decline_circle, tries;
	bool preferred; /* the target of a switchover */
};

struct model_change {
	uint64_t revision, token; /* token 0: vacant from here on */
	uint64_t session;
	bool away; /* the lock is in another group from here on */
	uint64_t value; /* model_value() */
};

struct model_lock {
	struct model_place place; /* as of its last departure from this group, or arrival */
	struct model_grant *grants;
	size_t n_grants, grants_size;
	struct model_session *holder; /* who leads the lock: of several the one that was opened first; NULL: nobody … */
	uint64_t sequence, token, granted; /* … and by which grant */
	uint64_t value;                    /* of that grant */
	uint64_t rest_began;               /* 0: it does not rest */
	uint32_t rest_ms, sixteenths;
	sim_usec rest_until; /* not over before that, unless an operator says so */
	struct model_seat *queue;
	size_t n_queue, queue_size;
	struct model_change *changes;
	size_t n_changes, changes_size;
};

/* A grant under a logged prefix, or its end. */
struct model_record {
	uint64_t revision, token, session;
	uint32_t lock;
	bool ends;
	uint64_t number; /* of the line that shows it; 0: none yet */
	bool covered;    /* some log has a line or a gap record whose number is this record's position, from 1 */
};

struct model {
	struct model_record *records;
	size_t n_records, records_size;
	uint64_t applied;
	uint64_t configured; /* the latest entry that names members */
	uint32_t copies;     /* as that says */
	uint32_t epoch;
	uint32_t version; /* of the state machine; 0 until the first raise */
	struct model_session **sessions; /* in order of id */
	size_t n_sessions, sessions_size;
	struct model_lock *locks; /* SIM_LOCKS_MAX of them */
	struct model_rules *rules; /* in order of revision; the last ones hold */
	size_t n_rules, rules_size;
	uint64_t *counters; /* by slot */
	uint64_t revision; /* of the command being applied */
	uint32_t *disturbed;      /* locks whose next waiters may fit, in the order in which that came about … */
	size_t n_disturbed;       /* … within this command */
	size_t disturbed_size;
	bool settling;
};

void model_init(struct model *model, uint32_t epoch);
void model_deinit(struct model *model);

void model_apply(struct sim *sim, uint64_t index, uint64_t term, const void *bytes, size_t n);
/* An entry without commands. */
void model_skip(struct sim *sim, uint64_t index);

/* Takes it over, at its place by id. */
void model_add_session(struct model *model, struct model_session *session);
/* Adds a session with the revision of the current command. */
struct model_session *model_new_session(struct model *model, const char *principal, const Command__Open *open);
/* NULL: never existed. */
struct model_session *model_find(const struct model *model, uint64_t id);
/* `locks` is a bit mask. */
bool model_holds_or_waits(const struct model *model, uint32_t locks, const struct model_session *session);
/* Room for that sequence. */
struct model_result *model_result(struct model_session *session, uint64_t sequence);
/* Whether a replica must still have the result, and the first sequence for which that can be true. */
bool model_stores(const struct model_session *session, uint64_t sequence);
uint64_t model_first_stored(const struct model_session *session);
/* The last change of a lock not later than `revision`; NULL: none. */
const struct model_change *model_change_at(const struct model *model, uint32_t lock, uint64_t revision);

/* The model stores a hash in place of each value. That of the empty value is 0. */
uint64_t model_value(const void *bytes, size_t n);

/* Where slots move, names have tags ("lock-3{b}"), so that some lie in one slot. Holds until the next call. */
void model_name_by(const struct plan *plan);
uint32_t model_slot_of(uint32_t lock);
/* As a mask. */
uint32_t model_locks_in(uint32_t slot);
/* The lock behind a name of the simulation ("lock-3"); asserts on any other. */
uint32_t model_lock_of(const void *name, size_t n);
size_t model_name_of(uint32_t lock, char *ret, size_t size);

#endif
