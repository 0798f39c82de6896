/* SPDX-License-Identifier: Apache-2.0 */
/* The replicated state machine of one group: sessions, locks with their grants, queues and rests, tokens, results.
 *
 * state_apply() is the only function that changes it, and it is a function of (state, entry) alone: no clock, no
 * randomness, no order that depends on addresses. Equal logs give equal state_get_hash() on every replica.
 *
 * Rows. Every session, lock, seat, result and slot counter is a row with a local id (state_row_id). Rows that changed
 * since the last cut are dirty; state_cut() freezes the dirty set between two entries, and state_copy() hands the
 * frozen rows out bit by bit while applying goes on (a frozen row is copied before it is changed or freed). Local ids
 * are reused and differ between replicas: they appear in no record and no hash.
 *
 * Running out of memory ends the process: a replica that skipped an effect would differ from the others for ever. */
#ifndef LOCKD_STATE_STATE_H
#define LOCKD_STATE_STATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct state;

struct state_hash {
	uint64_t low, high;
};

/* Session.opened of the wire: the revision of the OPEN, unique within the group. 0 is no session. */
typedef uint64_t state_session_id;
typedef uint64_t state_revision; /* log index << 16 | position in the entry */
typedef uint64_t state_row_id;   /* enum state_row_kind << 40 | local id */

enum state_row_kind {
	STATE_SLOT = 1,
	STATE_SESSION,
	STATE_LOCK,
	STATE_SEAT,
	STATE_RESULT,
	STATE_SHARE,
	STATE_REST,
	STATE_RULE,
	STATE_MOVES,
	STATE_PARCEL,
	STATE_ADDED,
	STATE_GROUP,
	STATE_STAGED_RULE,
	STATE_TERMINATION,
	STATE_RECOVERY,
};

enum {
	STATE_WAIT_FOREVER = 0xffffffffu,
	/* What this build can apply: 1 sessions and locks, 2 verdicts on state hashes, 3 members whose store is lost
	 * (in configurations), 4 grants with terms, rests, orders and heirs, 5 principals and rules, 6 rules that are asked
	 * again when a waiter's turn comes, 7 slots that move, 8 groups on some of the voters (in configurations). A state has
	 * one of these versions, raised by a Version command only; it stands in every checkpoint header. */
	STATE_MACHINE_VERSION_MAX = 15,
	STATE_MACHINE_VERSION_VERDICT = 2,
	STATE_MACHINE_VERSION_REPLACEMENT = 3,
	STATE_MACHINE_VERSION_TERMS = 4,
	STATE_MACHINE_VERSION_RULES = 5,
	STATE_MACHINE_VERSION_TURNS = 6,
	STATE_MACHINE_VERSION_MOVES = 7,
	STATE_MACHINE_VERSION_COPIES = 8,
	STATE_MACHINE_VERSION_PROVISIONAL_HANDOVER = 10,
	STATE_MACHINE_VERSION_CLOCK = 9, /* timers run on the group clock, and revocation overrides a handover */
	STATE_MACHINE_VERSION_SYNC = 9,  /* all groups follow the access rules and session terminations of group 1 */
	STATE_MACHINE_VERSION_RECOVERY = 9,
	STATE_MACHINE_VERSION_DENSE_ENTRIES = 9,
	STATE_MACHINE_VERSION_CONCURRENT_MOVES = 9,
	STATE_MACHINE_VERSION_PARKING = 10,
	STATE_MACHINE_VERSION_NAMED_LEASES = 10,
	STATE_MACHINE_VERSION_UPDATES = 11, /* a holder can change its value, and a lease its TTL */
	STATE_MACHINE_VERSION_LEASE_MODES = 12, /* a lease can be shared, or hold permits of a semaphore */
	STATE_MACHINE_VERSION_SWITCHOVER = 13,
	STATE_MACHINE_VERSION_RULE_TIMER = 14, /* a rule's max-hold also applies to an Acquire that is granted at once */
	STATE_MACHINE_VERSION_CLOSED = 15,     /* the bootstrap entry can have rules, and the last rule stays */
	/* In the terms of a grant: as many as anybody wants may stand beside it. */
	STATE_OF_MANY = 0xffffffffu,
	/* In so many parts the leader writes down how much of a rest is over. */
	STATE_REST_PARTS = 16,
	/* 63-bit tokens leave the epoch this much; of seconds/256 it lasts for 68 years. */
	STATE_EPOCH_MAX = (1 << 23) - 1,
};

/* Text of a row: borrowed from the state until the next apply. */
struct state_text {
	const uint8_t *bytes;
	uint32_t n;
};

struct state_config {
	uint32_t group;
	uint32_t epoch; /* upper bits of every token: epoch << 40; up to STATE_EPOCH_MAX */
	/* 0: the value of api/limits.h. Part of the state machine, so equal on all replicas; tests set smaller ones to
	 * meet every bound. */
	uint32_t sessions_max, locks_max, seats_max, grants_per_command;
	/* The latest machine version that this replica applies; 0: STATE_MACHINE_VERSION_MAX. The one thing here that
	 * may differ between replicas: one that knows less stops where the others go on. */
	uint32_t machine_version_max;
	size_t *work; /* queries add what they examine to this counter; may be NULL */
	const uint64_t *clock_us; /* the node's clock, which only dates the history; may be NULL */
};

/* One unit takes about 10 ns. */
enum state_work { STATE_WORK_HASH = 1, STATE_WORK_ENTRY = 2, STATE_WORK_SEARCH = 30 };

/* NULL when out of memory. */
struct state *state_new(const struct state_config *config);
struct state *state_free(struct state *state);

/* ---- Applying ---- */

enum state_outcome_kind {
	/* The command at `position` has this result; QUEUED: its seat waits. Every command of a client (OPEN, CLOSE,
	 * ACQUIRE …) and of an operator is answered once; what leaders propose shows by its effects only. */
	STATE_ANSWERED,
	STATE_RESOLVED, /* a request that had been QUEUED has its result */
	STATE_OPENED,   /* `session` exists from now on */
	STATE_ENDED,    /* `session` is gone, with all it held and waited for */
	STATE_CHANGED,  /* the lock `name` has another holder or value: `session` with `sequence`; `token` 0: none */
	STATE_MARKED,   /* LATE or RENEWED named `session`, which lives: `quarters` of silence are on record */
	STATE_RAISED,   /* the machine version is another one from the next entry on */
	STATE_JUDGED,   /* a majority had the state hash `hash` behind entry `index` */
	STATE_WANTED,   /* what `session` holds by `sequence` is asked back */
	STATE_TAKEN,    /* an operator took from `session` what it held by `sequence` */
	STATE_BOUNDED,  /* what `session` holds by `sequence` is to be asked back after `wait_ms` */
	STATE_RESTS,    /* the lock `name` rests for `wait_ms`, since `revision`, less `sixteenths` */
	STATE_CROWDED,  /* the lock `name` has room for its next waiters: a SETTLE lets them in */
	STATE_DETACHED, /* `session` is over, and what it held waits for its heir, for `wait_ms` */
	STATE_BARRED,   /* whether `session` may be renewed has changed */
	STATE_RULED,    /* other rules hold from here on */
	STATE_SPLIT,    /* what `session` had in a slot has left with it */
	STATE_SEATED,   /* the seat of `session` and `sequence` has come with a slot, and wants to wait for `wait_ms` */
	STATE_STEPPED,  /* move `index` of `slot` has made the step `status` (command.Move.Step) */
	STATE_TERMINATED, /* the group has applied a further termination (session_end_sync.h) */
	STATE_WITHDRAWN,  /* the lease request whose nonce is in `value` was withdrawn, whether or not it existed */
	STATE_EXECUTED,   /* the acquire, update or release of a lease with the call key or nonce in `value` was executed */
	STATE_REFUSED,    /* the acquire of a lease with the call key in `value` found the lock unavailable */
	STATE_RETIRED,    /* `value` is the nonce of a released lease, or the state_lease_call_key() of an ABANDON */
};

struct state_outcome {
	enum state_outcome_kind kind;
	uint32_t position; /* ANSWERED */
	int status;        /* ANSWERED, RESOLVED: enum lockd_status */
	state_session_id session;
	uint64_t sequence; /* ANSWERED, RESOLVED */
	uint64_t token;
	state_revision revision;       /* of the effect; for a replayed result that of the original effect */
	uint32_t wait_ms;              /* ANSWERED with QUEUED: how long the seat wants to wait; also as above */
	uint32_t quarters;             /* MARKED */
	bool detailed;                 /* ANSWERED, RESOLVED with OK: state_next_held() may say more than the token */
	uint8_t sixteenths;            /* RESTS */
	uint16_t slot;                 /* STEPPED */
	bool parked;                   /* ANSWERED with QUEUED: the command asked to be parked, and it is */
	bool recalled;                 /* ANSWERED with HELD: only cached locks were in the way, and they are recalled */
	bool seized;                   /* WANTED: the grant blocks the renewal of its session */
	struct state_text name, value; /* CHANGED, RESTS, CROWDED; borrowed until the next apply */
	const char *limit;             /* with LIMIT: a static text; NULL for a replayed result */
	uint64_t index;                /* JUDGED */
	struct state_hash hash;        /* JUDGED */
};

/* Applies one COMMANDS entry. 0: *ret_outcomes (borrowed until the next call) in the order of their effects.
 * Negative errno, nothing changed: -EBADMSG when the bytes are no Batch, -ENOTSUP when a command or field is unknown to
 * the machine version of the state, or raises it above what this replica knows: the process must stop. An index that is
 * not applied + 1 is our own mistake and asserts. */
int state_apply(struct state *state, uint64_t index, uint64_t term, const void *bytes, size_t n,
		const struct state_outcome **ret_outcomes, size_t *ret_n);

/* The grants that the latest entry with commands has ended, by the revisions that granted them; borrowed until the next one. */
const state_revision *state_get_ended(const struct state *state, size_t *ret_n);

/* An entry without commands (NOOP, CONFIGURATION) moves the applied index only. */
void state_skip(struct state *state, uint64_t index, uint64_t term);

/* A new incarnation begins with a greater epoch: every token and session id from here on is of that epoch, what was
 * granted and opened before keeps its own. All rows count as dirty, so that the next cut is a whole checkpoint. */
void state_raise_epoch(struct state *state, uint32_t epoch);
/* The next token of every slot is larger than this one. Not while a cut is being copied. */
void state_raise_tokens(struct state *state, uint64_t token);

uint64_t state_applied(const struct state *state);
uint64_t state_applied_term(const struct state *state);
struct state_hash state_get_hash(const struct state *state);

struct state_version {
	uint32_t current; /* 1 in a new cluster */
	uint32_t max;     /* that this replica knows */
	uint32_t refused; /* that a Version command raises to, for which the last state_apply() gave -ENOTSUP; 0: other
			     cause */
};
struct state_version state_get_version(const struct state *state);

/* ---- Queries: text is borrowed until the next apply ---- */

/* See timer.h. Both fields are 0 if the timer is not running. */
struct state_timer {
	uint64_t due_us, pending_us;
};

struct state_session {
	state_session_id id;
	uint32_t epoch, group; /* of the OPEN: with the id they are the SessionId of the wire */
	uint32_t ttl_ms, pid;  /* a detached one lives for its linger_ms instead */
	uint32_t quarters; /* of silence on record */
	struct state_text owner, host, label;
	uint64_t floor;
	uint32_t held, waiting;
	uint32_t linger_ms;
	bool guest;     /* it came with a slot */
	bool entrusted; /* somebody may go on with what it holds */
	bool detached;  /* it is over, and that is what is awaited */
	bool renewable; /* false: an operator wants it to end, or something that it has not given back */
	bool evicted;   /* an operator has ended it, so it is never renewed again */
	struct state_text principal; /* whose it is; empty: anybody's */
	state_session_id parent;     /* of a sub-session: its session in group 1; otherwise 0 */
	uint64_t client_hash;        /* of a provisional successor: identifies the client of its predecessor */
	struct state_timer timer;    /* runs while the session is not renewable */
	/* Of a lease by name; see record.Session. */
	uint64_t ttl_version, call;
	uint32_t of;    /* as in struct state_terms */
	bool unclaimed; /* it has the lock, but no caller has been told */
	bool abandoned;
};

/* What a grant is bound to. All zero: that of an Acquire. */
struct state_terms {
	uint32_t permits, of; /* so many of so many; both 0: the lock alone */
	uint32_t delay_ms;    /* how long the lock rests if the session is lost */
	uint32_t hold_ms;     /* after so long it is asked back; 0: never */
	bool keep;            /* the session keeps it between uses */
	bool used;            /* … and said, when somebody wanted it, that it is in use */
	bool recalled;        /* it is asked back */
	bool seized;          /* … and its session is not renewed until then */
	bool staged;          /* max-hold has not started, because the request continues in other slots */
	bool overdue;         /* max-hold has expired */
};

/* One session's part in a lock. */
struct state_grant {
	struct state_text name, value;
	state_session_id session;
	uint64_t sequence, token;
	state_revision granted;
	struct state_terms terms; /* `recalled` also while somebody waits for a lock that is kept */
};

struct state_rest {
	struct state_text name;
	state_revision began;
	uint32_t rest_ms, sixteenths; /* so much of it is known to be over */
	struct state_timer timer;
};

struct state_lock {
	struct state_text name, value;
	/* Of several grants the one whose session was opened first; 0: the lock only rests. */
	state_session_id holder;
	uint64_t sequence, token;
	state_revision granted;
	state_revision value_changed; /* 0: the value is that of the grant */
	struct state_terms terms;
	uint32_t waiting, grants;
	uint64_t taken;         /* permits */
	struct state_rest rest; /* rest_ms 0: it does not */
};

struct state_seat {
	struct state_text name, value;
	state_session_id session;
	uint64_t sequence;
	state_revision enqueued;
	uint32_t wait_ms;
	struct state_timer timer;
};

struct state_counts {
	uint64_t sessions, locks, seats, results; /* of locks: grants */
	uint64_t rests;
	uint64_t root_sessions; /* those without a parent, including leases by name */
};

struct state_counts state_get_counts(const struct state *state);

/* Of the session with that id; false: none. */
bool state_get_session(const struct state *state, state_session_id id, struct state_session *ret);
/* Of one that has ended lately and held a lock; what it held or waited for is not said. */
bool state_get_past_session(const struct state *state, state_session_id id, struct state_session *ret);
/* First session with an id > after, in order of id; false: no more. */
bool state_next_session(const struct state *state, state_session_id after, struct state_session *ret);

bool state_get_lock(const struct state *state, const void *name, size_t n, struct state_lock *ret);

/* First grant of the lock behind that of (session, sequence); false: no more. */
bool state_next_grant(const struct state *state, const void *name, size_t n, state_session_id session,
		      uint64_t sequence, struct state_grant *ret);
/* First grant that the session holds behind (sequence, name), in that order; false: no more. */
bool state_next_held(const struct state *state, state_session_id session, uint64_t sequence, struct state_text name,
		     struct state_grant *ret);

/* What a new leader has to attend to, in no order: *at is NULL for the first, and only good until the next apply. */
bool state_next_crowded(const struct state *state, const void **at, struct state_text *ret);

/* Returns the waiter that follows the one enqueued at `after` in the lock's queue, or the first if `after` is 0.
 * false: no more. */
bool state_next_waiter(const struct state *state, const void *name, size_t n, state_revision after,
		       struct state_seat *ret);
/* First seat of the session with a sequence > after; false: no more. */
bool state_next_seat_of(const struct state *state, state_session_id session, uint64_t after, struct state_seat *ret);
/* First seat of the group with a revision > after, in order of revision: a new leader starts the waits from here. */
bool state_next_seat(const struct state *state, state_revision after, struct state_seat *ret);

/* ---- Rules ---- */

/* What somebody may do with locks, or with the cluster. */
enum state_right {
	STATE_MAY_SEE = 1,
	STATE_MAY_LOCK = 2,
	STATE_MAY_BREAK = 4, /* recall, take back, wake */
	STATE_MAY_ADMINISTER = 8, /* rules below the prefix; where that is empty members, backups and the sessions of others */
	STATE_MAY_ALL = 15,
	STATE_RECURSIVE = 16, /* no permission: the rule also applies where a longer prefix has rules. Version 15 */
	STATE_LOGGED = 32,    /* no permission: all grants under the prefix are logged. Version 15 */
	STATE_RULE_FLAGS = STATE_RECURSIVE | STATE_LOGGED,
};

/* One row: see record.Rule. */
struct state_rule {
	struct state_text prefix, principal;
	uint32_t rights;
	uint32_t sessions, locks, waiters, hold_ms; /* 0: says nothing */
};

/* What the rules that decide about a name give to a principal. */
struct state_access {
	uint32_t rights;
	uint32_t hold_ms;         /* 0: for ever */
	bool ruled;               /* false: there are no rules, and anybody may do anything */
	struct state_text prefix; /* whose rules decide */
};

/* The decision about everything that happens here or is told: by rows alone, and so the same on all replicas that have
 * applied the same entries. Principals are texts; the empty one is anybody. */
void state_get_access(const struct state *state, struct state_text principal, struct state_text name,
		      struct state_access *ret);
bool state_may(const struct state *state, struct state_text principal, enum state_right right, struct state_text name);
/* Whether it may change the rules of the prefix: that takes MAY_ADMINISTER there, or of any shorter one. */
bool state_may_rule(const struct state *state, struct state_text principal, struct state_text prefix);
bool state_has_rules(const struct state *state);
/* Applies a rule of the bootstrap entry. It replaces an earlier one with the same prefix and principal. */
struct Record__Rule;
void state_add_first_rule(struct state *state, const struct Record__Rule *rule);
/* Whether a log entry has a command for the access rules. Like state_apply(), it invalidates the last outcomes. */
bool state_may_change_rules(struct state *state, const void *bytes, size_t n);
/* Whether the state has a rule that equals this one in every field. */
bool state_has_rule(const struct state *state, const struct state_rule *rule);
/* In order of prefix; the first one behind `after`, which may be NULL. Texts are borrowed until the next apply. false: no
 * more. */
bool state_next_rule(const struct state *state, const struct state_rule *after, struct state_rule *ret);
bool state_rule_is_meant_for(const struct state_rule *rule, struct state_text principal);
/* The length of the shortest prefix of `name` below which all names have the same rules; above name.n: there is none. */
uint32_t state_uniform_prefix(const struct state *state, struct state_text name);
/* The first lock with a greater name that the principal may see, and that is held or, with `cooldowns`, in a cooldown.
 * The cost does not depend on the number of locks in between. */
bool state_next_seen_lock(const struct state *state, struct state_text principal, bool cooldowns, const void *after,
			  size_t after_n, struct state_lock *ret);

/* ---- History ---- */
/* Local, bounded (LIMIT_HISTORY_*), begins empty after a restore. An observer of one lock sees who leads it; what
 * happens to all locks is told event by event. */

struct state_change {
	state_revision revision;
	struct state_text name, value;
	uint64_t token; /* 0: the lock is vacant from here on */
	state_session_id holder;
};

/* First change of the lock with a revision > after; 0: *ret is filled, borrowed until the next apply. 1: none. 2:
 * changes after `after` may be lost, it is older than the history reaches; *ret_complete_from, if not NULL, gets the
 * least revision that can be asked for without a gap. */
int state_next_change(const struct state *state, const void *name, size_t n, state_revision after,
		      struct state_change *ret, state_revision *ret_complete_from);

enum state_event_kind {
	STATE_GRANTED = 1,
	STATE_RELEASED, /* given back, or its session was closed */
	STATE_LOST,     /* its session was silent for its TTL */
	STATE_BROKEN,   /* an operator took it */
	STATE_RECALLED,
	STATE_RESTING,
	STATE_WOKEN, /* the rest is over */
	STATE_EXPORTED, /* a slot has left this group; this kind and the next have no name */
	STATE_IMPORTED,
};

/* Why a grant was recalled or has ended, or began other than by a request. */
enum state_cause {
	STATE_CAUSE_NONE,
	STATE_CAUSE_SESSION_CLOSED,
	STATE_CAUSE_DOWNGRADE,
	STATE_CAUSE_HANDOVER,
	STATE_CAUSE_RECALLED,
	STATE_CAUSE_MAX_HOLD, /* of the request, which only recalls the lock */
	STATE_CAUSE_REVOKED,  /* this cause and the following ones are revocations */
	STATE_CAUSE_RULE_MAX_HOLD,
	STATE_CAUSE_SESSION_ENDED,
	STATE_CAUSE_RENEWAL_BLOCKED, /* by the revocation of another grant of the session */
};

/* Returns a static text, which is empty for STATE_CAUSE_NONE. */
const char *state_cause_name(enum state_cause cause);

struct state_event_move {
	uint32_t number;
	uint16_t slot;
	uint16_t group; /* the other group; 0 if the log does not record it */
};

struct state_event {
	struct state_event_move move; /* of EXPORTED and IMPORTED */
	enum state_event_kind kind;
	enum state_cause cause;
	uint64_t applied_us; /* by state_config.clock_us */
	state_revision revision;
	struct state_text name, value; /* value: of GRANTED */
	uint64_t token;                /* of the grant that it is about */
	state_session_id session;
};

/* Where an event stands among all that there were; the first ones may be forgotten. */
typedef uint64_t state_event_number;

/* First event of a revision > after; with the least revision that can be asked for without a gap. */
state_event_number state_find_event(const struct state *state, state_revision after,
				    state_revision *ret_complete_from);
/* The first that is remembered, and the one that comes next. */
state_event_number state_first_event(const struct state *state);
state_event_number state_end_event(const struct state *state);
/* The event with that number or, if it is forgotten, the first that is not; *at is that of the one behind it. false: none
 * yet. Text is borrowed until the next apply. */
bool state_next_event(const struct state *state, state_event_number *at, struct state_event *ret);
/* The last event before *at that concerns the lock or a slot move. *at becomes its number. */
bool state_previous_event(const struct state *state, struct state_text name, state_event_number *at,
			  struct state_event *ret);

/* ---- Checkpoints ---- */

struct state_row {
	state_row_id id;
	const uint8_t *record; /* packed record.Record; NULL: the row is gone */
	size_t n;
};

/* What the checkpoint header says about the state at the cut. */
struct state_cut {
	uint64_t index, term;
	uint64_t rows; /* existing rows, changed or not */
	struct state_hash hash;
	uint32_t machine_version;
};

/* Freezes the dirty set. Only one cut at a time. */
void state_cut(struct state *state, struct state_cut *ret);
/* Copies up to `rows_max` more frozen rows. false: some are left. */
bool state_copy(struct state *state, size_t rows_max);
/* After state_copy() returned true: all rows of the cut, each id once, borrowed until state_cut_done() or
 * state_cut_failed(). */
const struct state_row *state_cut_rows(const struct state *state, size_t *ret_n);
/* The checkpoint is durable: forget the cut. */
void state_cut_done(struct state *state);
/* It could not be written (full disk): its rows count as dirty again. */
void state_cut_failed(struct state *state);

/* Rebuilding a fresh state from a checkpoint (with the row's own id) or a snapshot (id 0: an id is chosen); never both
 * ways in one state. Records come in the order of their kinds. 0 and the id in *ret_id, or -EBADMSG for a record that
 * is malformed or contradicts the others; after that the state can only be freed. A restored row is clean.
 * state_restored() ends it: -EBADMSG when rows or hash differ from the header's. Whether its machine version is known
 * here was asked before. */
int state_restore(struct state *state, state_row_id id, const void *record, size_t n, state_row_id *ret_id);
int state_restored(struct state *state, const struct state_cut *cut);

#endif
