/* SPDX-License-Identifier: Apache-2.0 */
/* The rows of the state machine and what hangs them together. Everything here is private to lockd/state; README.md says
 * which relations hold between the rows.
 *
 * A field that stands in the row's record may only be changed after row_change(); the rest (trees, counters, flags) is
 * derived and free to change. */
#ifndef LOCKD_STATE_MACHINE_H
#define LOCKD_STATE_MACHINE_H

#include "lockd/state/alloc/chunk.h"
#include "lockd/state/shard/move.h"
#include "lockd/state/alloc/pool.h"
#include "lockd/state/shard/recovery.h"
#include "lockd/state/sessions/roster.h"
#include "state.h"
#include "lockd/state/sessions/session_end_sync.h"
#include "lockd/state/locks/grant_record.h"
#include "lockd/state/locks/timer.h"
#include "lockd/state/locks/value.h"

#include "api/arena.h"
#include "api/command.pb-c.h"
#include "api/limits.h"
#include "api/slot.h"
#include "api/record.pb-c.h"

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>
#include <string.h>

enum {
	STATE_ROW_KINDS = STATE_RECOVERY + 1,
	ROW_KIND_SHIFT = 40,
	/* Locks with names of up to so many bytes are pooled, each length by itself. */
	STATE_POOLED_NAME_BYTES_MAX = 64,
	/* Digest of a result that answers any request: left by a CANCEL that came before its target. */
	RESULT_DIGEST_ANY = 0,
	HEIR_DIGEST_BYTES = 32,
	PARCELS_MAX = LIMIT_MOVE_BYTES_MAX / LIMIT_PARCEL_BYTES,
};

/* The `stay` of a lease by name. No slot reaches this generation. */
#define NAMED_LEASE_GENERATION UINT32_MAX

/* ---- Rows ---- */

/* First member of every kind of row. There are millions, so it is kept small. */
struct row {
	struct state_hash hash; /* its part of the state hash, once settled */
	state_row_id id;
};

/* What a local id stands for. */
struct row_cell {
	struct row *row; /* NULL: the id is free */
	/* 1 + position in state.lists[side]: of the dirty set for one side, of the cut for the other. A mark of the cut
	 * means that the row must be copied before it is touched. */
	uint32_t mark[2];
	uint32_t free_next; /* 1 + next free id */
	bool unsettled;     /* the id stands in state.unsettled, and its row, if any, has no part in the hash */
	uint16_t slot;      /* of a grant, rest or result: those of one slot are found without a look at the others */
};

struct row_table {
	struct row_cell *cells;
	uint32_t n_cells, cells_max;
	uint32_t n_rows;
	uint32_t free_first; /* 1 + first free id */
};

struct row_list {
	struct state_row *rows;
	size_t n, max;
};

/* Ids whose rows changed since the last settling, each once; one whose row has gone since is passed over. */
struct row_queue {
	state_row_id *ids;
	size_t n, max;
};

/* See timer.h. */
struct timer {
	union {
		TAILQ_ENTRY(timer) in_pending;
		RB_ENTRY(timer) by_due;
	};
	struct row *row; /* that contains the timer; NULL: the timer is not running */
	struct state_timer time;
	uint64_t since;
};
TAILQ_HEAD(timer_list, timer);
RB_HEAD(timer_tree, timer);

struct timers {
	struct timer_list pending, pending_waits;
	struct timer_tree deadlines; /* of cooldowns and max-hold */
	uint64_t n, n_started;
};

struct group_row {
	struct row row; /* id 0: the row does not exist */
	struct state_group values;
};

struct termination {
	struct row row;
	struct state_termination values;
};

struct counter {
	struct row row; /* exists once `last` is above 0 */
	uint32_t slot;
	uint64_t last; /* token of the last grant; 0: none */
	struct state_place place;
};

struct moves {
	struct row row; /* id 0: it does not exist */
	struct state_moves moves;
};

struct parcel {
	struct row row;
	struct state_parcel parcel; /* its data stand behind the struct */
};

struct added {
	struct row row;
	uint32_t group, n;
	uint8_t founding[];
};

struct recovery_row {
	struct row row; /* id 0: it does not exist */
	struct state_recovery values;
};

struct result {
	struct row row;
	RB_ENTRY(result) by_sequence;
	struct session *session;
	uint64_t sequence, digest;
	uint64_t token;
	state_revision revision;
	int status; /* QUEUED exactly while a seat of this session and sequence waits */
	uint16_t slot;
	bool parked; /* see parking.c */
};
RB_HEAD(result_tree, result);

/* A name that a request wants, and how much of it. */
struct part {
	struct state_text name;
	uint32_t permits, of;
};

/* What a Take asks for beyond an Acquire. The names behind the one that its seat waits for follow the struct. */
struct claim {
	struct state_terms terms; /* for the lock that the seat waits for */
	bool decline_rest, decline_circle;
	bool tries; /* waits only to hear whether a lock that is kept is in use */
	uint32_t next, n; /* parts before `next` are gone after a restore: nothing may depend on them */
	struct part parts[];
};

struct seat {
	struct row row;
	RB_ENTRY(seat) in_queue, in_state, in_session;
	struct lock *lock;
	struct session *session;
	uint64_t sequence;
	state_revision enqueued; /* unique: a command takes at most one seat */
	uint32_t wait_ms;
	bool preferred; /* the target of a switchover; at most one in a queue */
	struct value *value;
	struct claim *claim; /* NULL: that of an Acquire */
	struct timer timer;
};
RB_HEAD(seat_queue, seat);    /* of a lock: the preferred waiter, then by `enqueued` */
RB_HEAD(seat_all, seat);      /* of the state, by `enqueued` */
RB_HEAD(seat_sequence, seat); /* of a session, by `sequence` */

/* What a session holds of a lock. Its row is a LOCK if it holds it alone and without terms, else a SHARE. */
struct grant {
	struct row row;
	RB_ENTRY(grant) by_sequence;
	struct session *holder; /* NULL only in the middle of a hand-over */
	uint64_t sequence, token;
	state_revision granted;
	struct value *value;
};
RB_HEAD(grant_tree, grant); /* of a session, by the sequence of the request and the name of the lock */

struct share {
	struct grant grant;
	RB_ENTRY(share) in_lock;
	struct lock *lock;
	struct state_terms terms;
	struct timer timer;
};
RB_HEAD(share_tree, share); /* of a lock, by session and sequence */

struct rest {
	struct row row;
	struct lock *lock;
	state_revision began;
	uint32_t rest_ms, sixteenths;
	struct timer timer;
};

/* Of a lock that is not simply held by one session alone: who holds it, or that it rests. */
struct crowd {
	struct share_tree shares;
	struct rest *rest; /* NULL: it does not */
	uint64_t taken;    /* permits of all shares */
	uint32_t of, n;    /* `of` is that of every share */
	/* There is room for the first waiter, but the command had let in enough. */
	bool unsettled;
	uint8_t subtree_rank; /* lock_rank.h */
	TAILQ_ENTRY(lock) in_unsettled;
};

/* Almost every lock has one plain grant, so it stands in the lock itself: with `sole` a lock takes one block of memory,
 * and a search by name passes twenty of them that nothing else has touched for long: it reads what follows `queue` only.
 * Which of the two a lock has follows from its rows, and so is the same on all replicas. */
struct lock {
	union {
		struct grant sole;
		struct crowd crowd;
	};
	struct seat_queue queue;
	RB_ENTRY(lock) by_name;
	uint32_t n_waiting;
	uint16_t name_n;
	bool crowded;
	bool touched; /* stands in state.touched */
	uint8_t name[];
};
RB_HEAD(lock_names, lock);
TAILQ_HEAD(lock_list, lock);

/* A lock that a command changes, and who led it before: observers hear at the end whether that has changed, and a lock
 * that is left without rows goes only then. */
struct touched {
	struct lock *lock;
	state_session_id session;
	uint64_t sequence, token;
};

/* Whom a session's locks are entrusted to, and for how long they wait for that program. */
struct heir {
	uint32_t linger_ms;
	uint8_t digest[HEIR_DIGEST_BYTES]; /* SHA-256 of its secret */
	/* Set while the session is a provisional successor; see record.Session. */
	state_session_id predecessor;
	uint64_t client_hash;
	/* The index of handover_index.c, ordered by key, digest and session ID. */
	RB_ENTRY(heir) by_key;
	uint64_t key;
	struct session *session;
};
RB_HEAD(handover_index, heir);

/* Whom sessions belong to, and how much all of them have together. No row: it follows from them. */
struct principal {
	RB_ENTRY(principal) by_name;
	uint32_t n_known;    /* sessions that name it, with those that have ended and are remembered */
	uint32_t n_sessions; /* that live */
	uint32_t n_subsessions; /* of those */
	uint32_t n_names;    /* locks that they hold, or that their requests still want */
	uint32_t n_waiting;  /* seats */
	uint32_t n;
	uint8_t name[]; /* empty: anybody */
};
RB_HEAD(principals, principal);

struct rule {
	struct row row;
	RB_ENTRY(rule) in_state;
	struct state_rule rule; /* its texts stand behind the struct */
	bool exact;             /* meant for one principal, rather than for all that match */
};
RB_HEAD(rules, rule); /* by prefix; of one prefix those that are exact come last */

struct session {
	struct row row;
	union {
		RB_ENTRY(session) by_id;
		TAILQ_ENTRY(session) in_past; /* once it has ended */
	};
	RB_ENTRY(session) by_nonce;
	state_session_id id;
	uint32_t epoch, group;
	uint8_t nonce[LIMIT_NONCE_BYTES];
	uint32_t guest, stay; /* as in record.Session; with the nonce they are its name */
	uint32_t ttl_ms, pid;
	struct state_text owner, host, label; /* stand behind the struct */
	uint64_t floor;                       /* > 0; never above a waiter that is not parked */
	uint32_t late_quarters;
	bool ending; /* its seats are gone, its locks follow within the same command */
	bool was_seized, terminated; /* when it began to end; only for the history */
	bool has_held;
	bool detached, evicted;
	bool undelivered, abandoned, updated; /* as in record.Session, like the next two */
	uint64_t ttl_version, call;
	uint32_t n_seized; /* of its grants: it is not renewed until it has given them back */
	uint32_t visit;    /* see deadlock.c */
	struct heir *heir; /* NULL: none */
	struct principal *principal;
	struct result_tree results;
	struct seat_sequence seats;
	struct grant_tree held;
	struct grant *newest; /* of those held, by sequence */
	uint32_t n_held, n_waiting, n_parked;
	state_session_id parent;
	RB_ENTRY(session) by_parent; /* if it has a parent */
	struct timer timer;
};
RB_HEAD(session_ids, session);
TAILQ_HEAD(session_list, session);
RB_HEAD(session_nonces, session);
RB_HEAD(session_parents, session);

RB_PROTOTYPE(result_tree, result, by_sequence, )
RB_PROTOTYPE(seat_queue, seat, in_queue, )
RB_PROTOTYPE(seat_all, seat, in_state, )
RB_PROTOTYPE(seat_sequence, seat, in_session, )
RB_PROTOTYPE(lock_names, lock, by_name, )
RB_PROTOTYPE(grant_tree, grant, by_sequence, )
RB_PROTOTYPE(share_tree, share, in_lock, )
RB_PROTOTYPE(session_ids, session, by_id, )
RB_PROTOTYPE(session_nonces, session, by_nonce, )
RB_PROTOTYPE(session_parents, session, by_parent, )
RB_PROTOTYPE(principals, principal, by_name, )
RB_PROTOTYPE(rules, rule, in_state, )

/* ---- History and outcomes ---- */

/* What happened to a lock. A hand-over is one change: it says who lost the lock and who got it. */
struct change {
	state_revision revision;
	uint64_t applied_us;
	union {
		uint64_t name_hash; /* skips strangers when one name's changes are looked for */
		struct state_event_move move; /* if name_n is 0 */
	};
	uint64_t token;     /* of whom it is about, or who leads the lock from here on; 0: nobody */
	state_session_id holder;
	uint64_t ended_token; /* of the grant that ended; 0: none did */
	state_session_id ended_holder;
	const uint8_t *text; /* name, then value; stands in one of the pages */
	uint16_t name_n, value_n;
	uint8_t ended; /* enum state_event_kind: how */
	uint8_t event; /* enum state_event_kind: what happened then; 0: nothing more */
	uint8_t cause; /* enum state_cause: of `ended` if there is one, otherwise of `event` */
	bool leads;    /* observers of the one lock see it: it has another leader or value */
};

struct history_page;

struct history {
	struct change *ring; /* LIMIT_HISTORY_CHANGES_MAX */
	size_t first, n;
	size_t bytes;                         /* of all texts */
	struct history_page *oldest, *newest; /* of texts; as many as needed */
	state_revision complete_from;         /* changes with a greater revision are all here */
	uint64_t dropped;                     /* changes before the first that is here */
};

struct outcome_list {
	struct state_outcome *outcomes;
	size_t n, max;
	struct chunk_list texts;
	state_revision *ended; /* the grants that are over, by the revision that granted them */
	size_t n_ended, ended_max;
	struct state_expiry *expiries;
	size_t n_expiries, expiries_max;
	const char *limit; /* the last one that the current command has reached, or NULL */
};

/* ---- State ---- */

struct state {
	struct state_config config; /* limits filled in */
	uint64_t index, term;       /* applied */
	uint32_t version;           /* what the next entry may hold */
	uint32_t refused;           /* as in struct state_version */
	state_revision revision;    /* of the command that is being applied */
	uint32_t position;
	bool grants_suspended; /* during the waiting period; a free lock may then have waiters */

	struct state_hash hash; /* sum over the settled rows; of all of them after row_settle() */
	struct row_table tables[STATE_ROW_KINDS];
	struct row_queue unsettled;
	struct row_list lists[2];
	int side; /* lists[side] is the dirty set, lists[!side] the cut */
	bool cutting;
	size_t copied; /* rows of the cut that state_copy() has passed */
	struct chunk_list cut_records;

	struct counter counters[LIMIT_SLOTS];
	struct moves moves;
	struct parcel **parcels;                    /* PARCELS_MAX, by number; NULL while there are none */
	struct added *added[LIMIT_GROUPS_MAX + 1]; /* by group */
	bool arriving;                              /* rows that are restored are those of a slot, and new here */
	struct session_ids sessions;
	struct roster roster; /* the same */
	struct roster past;   /* ended ones that held locks: names for the history */
	struct session_list past_list; /* the same, the oldest first */
	uint32_t n_past;
	struct session_nonces nonces;
	struct principals principals;
	struct principal *anybody; /* one of them */
	struct rules rules;
	struct rules staged_rules;
	struct session_parents subsessions;
	uint32_t n_parented; /* the size of `subsessions` */
	struct handover_index handovers;
	struct termination *terminations; /* a ring of LIMIT_TERMINATIONS_KEPT; NULL until the first one */
	struct group_row group;
	struct timers timers;
	struct lock_names locks;
	struct seat_all seats;
	struct lock_list unsettled_locks;
	uint32_t n_parked; /* results of all sessions */
	uint32_t visits;  /* of deadlock.c */
	uint32_t n_ahead; /* seats that want further names: what one command frees may come back within it */

	/* Of the command that is being applied. */
	struct touched *touched;
	size_t n_touched, touched_max;
	uint32_t budget;              /* waiters that it may still let in beside others */
	struct lock **restless;       /* locks whose next waiters may fit */
	size_t n_restless, restless_max;
	bool settling;
	state_session_id *ending_leases; /* leases by name whose request may be over */
	size_t n_ending_leases, ending_leases_max;
	enum state_event_kind ending; /* how what ends by it ends */
	bool downgrading;
	const struct result *asked;  /* of the request itself: answered at its end, not resolved */
	struct pool results_pool, locks_pools[STATE_POOLED_NAME_BYTES_MAX + 1];

	struct history history;
	struct grant_records grant_records;
	struct outcome_list outcomes;
	struct arena arena;
	struct recovery_row recoveries[LIMIT_GROUPS_MAX + 1]; /* by group */
};

static inline void state_count_work(const struct state *state, size_t work) {
	if (state->config.work)
		*state->config.work += work;
}

/* row.c */
void row_add(struct state *state, enum state_row_kind kind, struct row *row);
int row_restore(struct state *state, enum state_row_kind kind, state_row_id id, struct row *row);
void row_restored(struct state *state);
void row_rehash(struct state *state, struct row *row);
void row_change(struct state *state, struct row *row);
void row_remove(struct state *state, struct row *row);
void row_settle(struct state *state);
void row_settle_many(struct state *state);
void row_dirty(struct state *state, state_row_id id);
struct row_cell *row_cell(const struct state *state, state_row_id id);
enum state_row_kind row_kind(state_row_id id);
struct state_hash row_hash(const struct row *row);
struct state_hash hash_add(struct state_hash a, struct state_hash b);

/* checkpoint.c */
void checkpoint_copy(struct state *state, size_t position);

/* counter.c */
struct state_place *counter_change_place(struct state *state, uint32_t slot);
uint64_t counter_next(struct state *state, uint32_t slot);
uint64_t counter_draw(struct state *state, uint32_t slot, uint32_t n);

/* session.c */
struct session *session_find(const struct state *state, state_session_id id);
void session_open(struct state *state, struct state_text principal, const Command__Open *open);
void session_close(struct state *state, struct session *session, uint64_t sequence);
void session_detach(struct state *state, struct session *session, uint64_t sequence);
void session_end_now(struct state *state, struct session *session);
void session_cancel_waiters(struct state *state, struct session *session);
struct session *session_open_new(struct state *state, struct state_text principal, const Command__Open *open);
struct session *session_find_nonce(const struct state *state, const uint8_t *nonce);
void session_expire(struct state *state, const Command__Expire *expire);
void session_mark(struct state *state, state_session_id id, uint32_t quarters);
void session_raise_floor(struct state *state, struct session *session, uint64_t floor);
struct session *session_new(const uint8_t *nonce, struct state_text owner, struct state_text host,
			    struct state_text label);
bool session_insert(struct state *state, struct session *session);
void session_seize(struct state *state, struct session *session, int more);
void session_free_all(struct state *state);

/* expiry.c */
void expiry_note_session(struct state *state, struct session *session);
void expiry_note_max_hold(struct state *state, struct grant *first);

/* session_grants.c */
struct lock *grant_lock(const struct grant *grant);
struct state_terms grant_terms(const struct grant *grant);
struct grant *grant_find(const struct session *session, uint64_t sequence);
struct grant *grant_next(struct grant *grant);
bool grant_join(struct session *session, struct grant *grant);
void grant_part(struct session *session, struct grant *grant);
void grant_set_value(struct state *state, struct grant *grant, struct state_text value);
void value_set(struct state *state, struct session *session, uint64_t sequence, uint64_t digest,
	       const Command__SetValue *command);
void grant_describe(const struct grant *grant, struct state_grant *ret);

/* lock.c */
struct lock *lock_find(const struct state *state, struct state_text name);
struct lock *lock_have(struct state *state, struct state_text name);
struct lock *lock_find_from(const struct state *state, struct state_text name);
struct lock *lock_find_beyond(const struct state *state, struct state_text prefix);
void lock_remove(struct state *state, struct lock *lock);
void lock_free_all(struct state *state);
void lock_hold(struct state *state, struct lock *lock, struct session *session, uint64_t sequence,
	       struct value *value);
void lock_let_go(struct state *state, struct grant *grant, uint32_t rest_ms);
void lock_abandon(struct state *state, struct session *session, uint64_t sequence);
void lock_let_go_all(struct state *state, struct session *session, uint64_t sequence, uint32_t rest_ms);
void lock_acquire(struct state *state, struct session *session, uint64_t sequence, uint64_t digest,
		  const Command__Acquire *acquire);
void lock_release(struct state *state, struct session *session, uint64_t sequence, uint64_t digest,
		  const Command__Release *release);

/* shared_lock.c: how a lock is held … */
struct grant *lock_leader(const struct lock *lock);
struct grant *lock_next_grant(const struct lock *lock, state_session_id session, uint64_t sequence);
struct grant *crowd_find(const struct lock *lock, const struct session *session, uint64_t token);
bool lock_fits(const struct lock *lock, uint32_t permits, uint32_t of);
bool lock_is_held_alone(const struct lock *lock);
bool lock_is_kept(const struct lock *lock);
bool lock_has_room_for(const struct state *state, uint32_t n);
bool crowd_insert(struct state *state, struct lock *lock, struct share *share);
void crowd_free(struct lock *lock);
void crowd_describe(const struct lock *lock, struct state_lock *ret);
/* … how that changes … */
struct share *lock_bind(struct state *state, struct grant *grant);
struct grant *lock_grant_to(struct state *state, struct lock *lock, struct session *session, uint64_t sequence,
			    const struct state_terms *terms, struct value *value);
void lock_end(struct state *state, struct grant *grant);
void lock_vanish(struct state *state, struct lock *lock);
void grant_move(struct state *state, struct grant *grant, struct session *to);
void lock_want(struct state *state, const struct lock *lock);
/* … and what follows within the command. */
void lock_disturb(struct state *state, struct lock *lock);
void lock_settle_rest(struct state *state);
void lock_settle(struct state *state, struct lock *lock);
void lock_settle_all(struct state *state, const Command__Settle *settle);
void lock_find_unsettled(struct state *state);
void lock_note_room(struct state *state, struct lock *lock);
void lock_touch(struct state *state, struct lock *lock);
void lock_review(struct state *state);

/* multi_lock.c */
struct claim *claim_to_try(void);
struct claim *claim_of_parts(const struct part *parts, size_t n);
bool claim_is_done(const struct claim *claim);
uint32_t claim_wants(const struct claim *claim);
void claim_advance(struct claim *claim);
void take_serve(struct state *state, struct seat *waiter);
void take_fail(struct state *state, struct seat *waiter, int status);
void take_run(struct state *state, struct session *session, uint64_t sequence, uint64_t digest,
	      const Command__Take *take);
void take_give(struct state *state, struct session *session, uint64_t sequence, uint64_t digest,
	       const Command__Give *give);
void take_downgrade(struct state *state, struct session *session, uint64_t sequence, uint64_t digest, uint64_t target);
void take_draw(struct state *state, struct session *session, uint64_t sequence, uint64_t digest, uint64_t target);
void take_use(struct state *state, struct session *session, uint64_t sequence, uint64_t digest, uint64_t target);
void max_hold_start(struct state *state, struct grant *grant);

/* deadlock.c */
bool circle_closes(struct state *state, const struct lock *lock, const struct session *session);

/* cooldown.c */
void rest_begin(struct state *state, struct lock *lock, uint32_t rest_ms);
void rest_end(struct state *state, struct lock *lock);
void rest_remove(struct state *state, struct lock *lock);
void rest_pass(struct state *state, const Command__Rested *rested);
void rest_insert(struct lock *lock, struct rest *cooldown);
void rest_describe(const struct rest *cooldown, struct state_rest *ret);

/* recall_revoke.c */
void order_run(struct state *state, const Command__Order *order);
void order_overdue(struct state *state, const Command__Overdue *overdue);

/* handover.c */
struct heir *heir_new(struct state_text digest, uint32_t linger_ms);
void heir_entrust(struct state *state, struct session *session, uint64_t sequence, uint64_t digest,
		  const Command__Entrust *entrust);
/* Their time passes, or is over. */
void heir_linger(struct state *state, const Command__Linger *linger);
void heir_inherit(struct state *state, struct state_text principal, const Command__Inherit *inherit);
void handover_review(struct state *state, struct grant *grant);
void handover_reserve(struct state *state, struct session *session);

/* principal.c */
struct principal *principal_have(struct state *state, struct state_text name);
struct principal *principal_find(const struct state *state, struct state_text name);
void principal_join(struct principal *principal, struct session *session);
void principal_part(struct state *state, struct session *session);
void principal_claim(struct state *state, struct state_text name, const Command__Claim *claim);
void principals_deinit(struct state *state);

/* rule.c */
struct rule *rule_insert(struct rules *rules, const struct state_rule *from);
bool rules_have_administrator(const struct rules *rules);
struct state_rule rule_limits(const struct state *state, struct state_text principal);
struct lock *rule_skip(const struct state *state, struct state_text name, struct state_text prefix);
bool rule_is_valid(const Record__Rule *rule);
struct state_rule rule_of(const Record__Rule *rule);
void rule_set(struct state *state, struct state_text principal, const Command__SetRule *set);
bool rule_bars(const struct state *state, const struct seat *seat);
uint32_t rule_hold_ms(const struct state *state, const struct session *session, struct state_text name);
bool rule_gives_anywhere(const struct state *state, struct state_text principal, enum state_right right);
void rules_free_all(struct rules *rules);

/* rule_sync.c */
void rules_sync(struct state *state, const Command__SyncRules *sync);
void rules_count_change(struct state *state);
void rules_upgrade(struct state *state);

/* session_end_sync.c */
void termination_block_renewal(struct state *state, struct session *session);
void termination_end_session(struct state *state, struct session *session, bool immediate);
void termination_record(struct state *state, state_session_id session, bool immediate);
void termination_apply(struct state *state, const Record__Termination *termination);
struct termination *termination_place(struct state *state, uint64_t number);

/* timer.c */
struct state_group *group_change(struct state *state);
struct timer *timer_of(struct row *row);
void timer_update(struct state *state, struct row *row);
void timer_extend(struct state *state, struct row *row, uint32_t ms);
void timer_stop(struct state *state, struct timer *timer);
struct state_timer timer_export(const struct state *state, const struct timer *timer);
bool timer_restore(struct state *state, struct row *row, const Record__Timer *record);
void timers_tick(struct state *state, const Command__Tick *tick);
void timers_upgrade(struct state *state);

/* seat.c */
struct seat *seat_find(const struct session *session, uint64_t sequence);
struct seat *seat_first(const struct lock *lock);
struct seat *seat_append(struct state *state, struct lock *lock, struct session *session, uint64_t sequence,
			 uint32_t wait_ms, struct value *value, struct claim *claim);
bool seat_insert(struct state *state, struct seat *seat);
void seat_move(struct state *state, struct seat *seat, struct lock *lock);
bool seat_may_be_preferred(const struct seat *seat);
void seat_prefer(struct state *state, struct seat *seat);
struct value *seat_leave(struct state *state, struct seat *seat);
void seat_end(struct state *state, struct seat *seat, int status);
void seat_free(struct seat *seat);
void seat_cancel(struct state *state, struct session *session, uint64_t sequence, uint64_t digest, uint64_t target);
void seat_expire(struct state *state, const Command__Timer *timer);

/* result.c */
struct result *result_find(const struct session *session, uint64_t sequence);
struct result *result_add(struct state *state, struct session *session, uint64_t sequence, uint64_t digest, int status,
			  uint64_t token, uint32_t slot);
bool result_insert(struct result *result);
void result_set(struct state *state, struct result *result, int status, uint64_t token);
void result_remove(struct state *state, struct result *result);
bool result_admit(struct state *state, struct session *session, uint64_t sequence, uint64_t floor, uint64_t digest);

/* outcome.c */
/* These store the text of a refusal, which is not replicated, and evaluate to LOCKD_LIMIT. */
#define REFUSE_AT(text, ret) (*(ret) = (text), LOCKD_LIMIT)
#define QUOTA_LIMIT(what, ret) REFUSE_AT("the user's quota of " what "; use fewer, or see 'lockctl rule ls'", ret)
#define GROUP_LIMIT(state, what) \
	REFUSE_AT("the cluster's limit on " what " per Raft group; use fewer, or add groups", &(state)->outcomes.limit)

void outcome_reset(struct outcome_list *list);
void outcome_deinit(struct outcome_list *list);
void outcome_answer(struct state *state, state_session_id session, uint64_t sequence, int status,
		    state_revision revision);
void outcome_answer_result(struct state *state, const struct result *result);
void outcome_park(struct state *state);
void outcome_detail(struct state *state);
void outcome_recall(struct state *state);
void outcome_answer_heir(struct state *state, const struct session *heir, int status);
void outcome_resolve(struct state *state, const struct result *result);
void outcome_session(struct state *state, enum state_outcome_kind kind, const struct session *session);
void outcome_change(struct state *state, const struct lock *lock);
void outcome_grant(struct state *state, enum state_outcome_kind kind, const struct grant *grant, uint32_t ms);
void outcome_lock(struct state *state, enum state_outcome_kind kind, const struct lock *lock, uint32_t ms);
struct state_text outcome_text(struct state *state, struct state_text text);
/* A grant is over. */
void outcome_end(struct state *state, const struct grant *grant);
void outcome_seat(struct state *state, const struct seat *seat);
void outcome_step(struct state *state, Command__Move__Step step, uint32_t move, uint32_t slot);
void outcome_note(struct state *state, enum state_outcome_kind kind);
void outcome_nonce(struct state *state, enum state_outcome_kind kind, struct state_text nonce);
void outcome_judge(struct state *state, uint64_t index, struct state_hash hash);

/* restore.c */
int restore_record(struct state *state, state_row_id id, const Record__Record *record, struct row **ret_row);
bool restore_is_whole(const struct state *state);

/* move_session.c */
struct session *guest_find(const struct state *state, const uint8_t *nonce, const Command__Guest *migrated);
struct session *guest_next(const struct state *state, uint32_t slot, struct session *migrated);
void guest_open(struct state *state, struct state_text principal, const Command__Open *open);

/* named_lease.c */
struct session *named_lease_find(const struct state *state, const Command__Lease *lease);
struct state_terms named_lease_terms(const struct session *session);
bool named_lease_is_whole(const struct session *session);
void named_lease_apply(struct state *state, struct state_text principal, const Command__Lease *lease);
void named_lease_note_end(struct state *state, const struct session *session);
void named_leases_end(struct state *state);
void named_leases_revoke(struct state *state);

/* parking.c */
void parking_mark(struct state *state, struct result *result, bool parked);
void parking_park(struct state *state, struct session *session, uint64_t sequence, bool is_retry);
void parking_acknowledge(struct state *state, struct session *session, uint64_t below, uint64_t sequence);
void parking_raise_floor(struct state *state, struct session *session, uint64_t floor);

/* slot_owner.c */
bool place_is_empty(const struct state *state, uint32_t slot);
bool place_is_left(const struct state *state, const struct session *session, const Command__Command *command);
bool place_is_scattered(const struct state *state, const Command__Command *command);

/* move.c */
struct state_moves *moves_change(struct state *state);
bool moves_restore_earlier(struct state *state, const Record__OpenMove *record);
struct added *added_insert(struct state *state, uint32_t group, struct state_text founding);
void move_apply(struct state *state, const Command__Move *move);

/* move_chunk.c */
struct state_parcel parcel_of(const Record__Parcel *record);
struct parcel *parcel_insert(struct state *state, const struct state_parcel *from);
void parcels_wrap(struct state *state, const Command__Move *move, struct state_text payload);
uint8_t *parcels_join(const struct state *state, size_t *ret_n);
bool parcels_are_whole(const struct state *state);
void parcels_remove(struct state *state);
void parcels_free(struct state *state);

/* move_export.c, move_import.c */
enum state_hindrance departure_run(struct state *state, const Command__Move *move);
bool arrival_run(struct state *state, const struct state *carrier);

/* recovery.c */
void recovery_store(struct state *state, struct state_recovery values);
struct row *recovery_restore(struct state *state, const Record__Recovery *record);
void recovery_apply(struct state *state, const Command__Recover *recover);

/* history.c */
void history_lead(struct state *state, const struct lock *lock, uint64_t ended_token, const struct session *ended_holder);
void history_note(struct state *state, enum state_event_kind kind, const struct lock *lock, const struct grant *grant);
void history_move(struct state *state, enum state_event_kind kind, struct state_event_move move);
void history_begin(struct history *history, state_revision complete_from);
void history_deinit(struct history *history);

/* command.c */
int command_decode(struct state *state, const void *bytes, size_t n, Command__Batch **ret_batch);
void command_raise(struct state *state, uint32_t version);
void command_apply(struct state *state, uint64_t term, const Command__Command *command);

static inline struct state_text principal_name(const struct principal *principal) {
	return (struct state_text){.bytes = principal->name, .n = principal->n};
}

static inline bool group_is_valid(uint32_t group) {
	return group > 0 && group <= LIMIT_GROUPS_MAX;
}

/* Most clusters have no rules, and ask no further. */
static inline bool state_is_ruled(const struct state *state) {
	return !RB_EMPTY(&state->rules);
}

/* Whether the other groups follow this one's access rules and session terminations. */
static inline bool state_is_sync_source(const struct state *state) {
	return state->config.group == 1 && state->version >= STATE_MACHINE_VERSION_SYNC;
}

static inline bool session_is_named_lease(const struct session *session) {
	return session->stay == NAMED_LEASE_GENERATION;
}

static inline bool session_is_subsession(const struct session *session) {
	return (session->guest > 0 && !session_is_named_lease(session)) || session->parent > 0;
}

/* A restore waits for the longest TTL of any holder, because the same programs may have held locks after the backup. */
static inline void session_note_holder(struct state *state, const struct session *session) {
	if (session->ttl_ms > state->group.values.longest_holder_ms && state->version >= STATE_MACHINE_VERSION_UPDATES &&
	    !session_is_named_lease(session))
		group_change(state)->longest_holder_ms = session->ttl_ms;
}

static inline struct state_text lock_name(const struct lock *lock) {
	return (struct state_text){.bytes = lock->name, .n = lock->name_n};
}

static inline uint32_t lock_slot(const struct lock *lock) {
	return slot_of_name(lock->name, lock->name_n);
}

/* For a row that is embedded in the state, and exists from its first change on. */
static inline void row_add_or_change(struct state *state, enum state_row_kind kind, struct row *row) {
	if (row->id)
		row_change(state, row);
	else
		row_add(state, kind, row);
}

/* Behind row_add() or row_restore() of a grant, a rest or a result. */
static inline void row_place(struct state *state, const struct row *row, uint32_t slot) {
	state->tables[row->id >> ROW_KIND_SHIFT].cells[(uint32_t)row->id].slot = (uint16_t)slot;
}

/* In byte order, a shorter one before what it begins. */
static inline int text_compare(struct state_text a, struct state_text b) {
	uint32_t n = a.n < b.n ? a.n : b.n;
	int order = n > 0 ? memcmp(a.bytes, b.bytes, n) : 0;

	return order != 0 ? order : (a.n > b.n) - (a.n < b.n);
}

/* Copies the text to *at, which advances. */
static inline struct state_text text_copy(uint8_t **at, struct state_text text) {
	struct state_text copy = {.bytes = *at, .n = text.n};

	if (text.n > 0)
		memcpy(*at, text.bytes, text.n);
	*at += text.n;
	return copy;
}

static inline uint64_t state_clock_us(const struct state *state) {
	return state->config.clock_us ? *state->config.clock_us : 0;
}

static inline void grant_record_note(struct state *state, enum state_event_kind kind, enum state_cause cause,
				     const struct lock *lock, uint64_t token, state_session_id holder) {
	if (state->grant_records.initials[lock->name[0]] && grant_records_cover(&state->grant_records, lock_name(lock)))
		grant_records_add(state, (struct state_event){.kind = kind, .cause = cause, .name = lock_name(lock),
							       .token = token, .session = holder});
}

/* Borrowed text of a decoded field. */
static inline struct state_text text_of(ProtobufCBinaryData data) {
	return (struct state_text){.bytes = data.data, .n = (uint32_t)data.len};
}

#endif
