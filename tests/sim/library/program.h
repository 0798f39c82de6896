/* SPDX-License-Identifier: Apache-2.0 */
/* The simulated programs and their records of what the library has told them.
 *
 * A program has one or two sessions, each kept open by a thread of its own (sessions.c), worker threads that share these
 * sessions (locks.c), a thread that reads and watches (reads.c), and one in lockd_run() (runs.c). One more program is the operator (operator.c).
 * Covered runs also have quiet programs, with one thread each. All records stay allocated until the simulation ends. */
#ifndef TESTS_SIM_LIBRARY_PROGRAM_H
#define TESTS_SIM_LIBRARY_PROGRAM_H

#include "tests/sim/library/process.h"
#include "tests/sim/plan.h"

#include <bsd/sys/queue.h>

enum { PROGRAM_SESSIONS_MAX = 2, PROGRAM_NAME_BYTES = 16 };

/* The steps of a run. Each one after WORKING begins when all programs have completed the one before. */
enum phase {
	PHASE_WORKING,   /* random calls, under faults */
	PHASE_PROBING,   /* no lock is released, and waiters must not block other requests */
	PHASE_COMPARING, /* all waits are cancelled, and the cluster must hold exactly what the programs believe */
	PHASE_TRYING,    /* the programs cache locks, and the operator's try-locks must get all that nobody holds */
	PHASE_RELEASING, /* all locks are released, and the operator must be able to acquire each one */
	PHASE_CLOSING,
};

struct program_session {
	struct program *program;
	struct lockd_session *handle; /* NULL until it is open, and once a thread has begun to close it */
	uint32_t ttl_ms, margin_ms;
	uint32_t number;      /* in its label */
	uint64_t client_hash; /* identifies its sub-sessions in the model */
	char id[48];
	sim_usec begun;       /* before the first attempt to open it */
	sim_usec valid_until; /* according to the last lockd_session_remaining_ms() */
	bool told_expired, closed;
	bool open_at_exit; /* it was open when its program began to exit */
	bool tracks_recalls;
	bool disturbed;                  /* an operator has acted on it or on one of its locks, so it may expire */
	bool established;                /* it has had half its TTL left outside a disturbance, so P17 applies to it */
	bool ended_by_order;             /* it may have lost all its locks at once */
	bool evicted;                    /* an operator has tried to block its renewal */
	uint64_t overdue[SIM_LOCKS_MAX]; /* the token of its latest grant that has reached a max-hold period */
	uint32_t linger_ms;              /* lockd_session_entrust() has returned OK or DEADLINE; otherwise 0 */
	bool entrust_in_doubt;           /* it has returned DEADLINE, so only a confirmed detach reserves the locks */
	bool of_run;                     /* it stands for all sessions of a thread in lockd_run(), and has no handle */
	uint32_t n_delayed;              /* its releases whose call may not have reached the library's records yet */
	bool detaches, detached;         /* lockd_session_detach() has been called; it has returned OK */
	uint64_t taken[SIM_LOCKS_MAX];   /* the token of the latest cached lock that it released after LOCKD_TAKEN */
	/* The latest step that released the lock by name from a shared hold of several locks. */
	uint64_t ambiguous_release[SIM_LOCKS_MAX];
	uint64_t call_value;       /* of_run: the model_value() of a call that must keep its place; otherwise 0 */
	bool has_left_queue;       /* the library has withdrawn that call's waiter without need */
	LIST_HEAD(, claim) claims; /* the latest first */
	LIST_HEAD(, claim) nowait; /* its claims that have a `nowait_number` */
	LIST_ENTRY(program_session) link;
};

enum claim_state { CLAIM_REQUESTED, CLAIM_HELD, CLAIM_RELEASING, CLAIM_ENDED };

/* An acquire, and then the locks that the program believes it holds. */
struct claim {
	struct program_session *session;
	enum claim_state state;
	uint32_t locks;       /* bit mask */
	uint32_t released;    /* of them, those that the program has released by name while it keeps the hold */
	uint32_t permits, of; /* 0 of 0: exclusive */
	bool plain, cached, asynchronous, max_hold, inherited;
	bool lost;        /* the signal has reported that the release of another hold has ended this one */
	bool in_callback; /* its recall callback is running, and a release waits for that */
	bool passed_on;   /* it was held when its session was closed */
	/* Values of library->steps: when the acquire began, and when the program had given each lock up (0: not yet). */
	uint64_t first_step, last_steps[SIM_LOCKS_MAX];
	int wait_ms;
	uint64_t sequence; /* of an asynchronous acquire */
	bool cancelled;
	sim_usec cancelled_at;
	sim_usec paused_before;         /* process.paused_total when the acquire began */
	char value[PROGRAM_NAME_BYTES]; /* identifies an asynchronous acquire in the model, unless it is cached */
	bool downgrade_in_doubt;
	/* Value changes are numbered from 1 in the order of the calls (values.c). */
	uint32_t value_lock, last_change, confirmed_change;
	uint64_t value_prefix;
	bool busy; /* a thread is using it */
	struct lockd_hold *hold;
	uint64_t tokens[SIM_LOCKS_MAX];
	uint64_t tokens_before[SIM_LOCKS_MAX]; /* the greatest that any program had received when the call began */
	unsigned recalls;                      /* of enum lockd_recall, as callbacks have reported them */
	/* For nowait_checker.h. Releases without waiting are numbered from 1. */
	uint64_t nowait_number, n_nowait_before;
	uint64_t n_grants;    /* of its first lock, at that release */
	bool was_only_holder; /* of its first lock, at that release */
	LIST_ENTRY(claim) nowait, in_session;
	sim_usec begun, release_at;
	sim_usec valid_until;    /* of its session, when the release began */
	TAILQ_ENTRY(claim) live; /* library->live, while it is requested or held */
	LIST_ENTRY(claim) link;
};

/* A session that has ended and awaits a successor, with the locks that its program held at that moment. */
struct handover {
	struct program_session *predecessor;
	sim_usec reserved_until;
	uint64_t tokens[SIM_LOCKS_MAX];
	bool taken; /* a program has begun to inherit it */
	LIST_ENTRY(handover) link;
};

/* The caller of a lease by name: its attempt to acquire the lock, and then the lease. */
struct named_lease {
	char label[PROGRAM_NAME_BYTES]; /* also its request ID */
	uint64_t client_hash;           /* identifies it in the model */
	uint32_t lock, ttl_ms, delay_ms, hold_ms;
	uint32_t permits, of;  /* as in the model */
	uint64_t token_before; /* the greatest that any program had received for the lock when the attempt began */
	int wait_ms;
	unsigned flags;
	bool has_id, was_queued;
	uint32_t n_acquires;    /* calls so far */
	uint32_t n_acquiring;   /* of them, those that are running */
	sim_usec left_at;       /* when the last of them ended */
	sim_usec doubt_at;      /* when one last ended with a request in flight; 0: never */
	uint64_t token;         /* 0: the caller knows of no grant */
	uint64_t ignored_token; /* of a grant that a blocking call reported when the caller no longer wanted it */
	sim_usec valid_until, next_at;
	sim_usec retained_until;  /* a renewal has waited for stalled disks, so the cluster must keep the grant */
	uint64_t ttl_versions[2]; /* the latest that the caller has seen, and the one before; 0: none */
	sim_usec renewed_at;      /* when its last successful call began */
	bool may_shorten;         /* an update of the TTL may still take effect, so a keep-alive would be unsafe */
	uint32_t n_updates;
	uint32_t renewals; /* that remain before its release */
	bool steady;       /* it renews many times and never updates */
	bool giving_up;    /* it withdraws its request next */
	bool releasing, ended;
	bool unanswered; /* an acquire has ended without a grant or a place in the queue */
	bool removed;    /* a confirmed release or withdrawal has ended it, and no late request may bring it back */
	/* The latest update, if it was confirmed. */
	struct {
		uint64_t session; /* in the model; 0: none */
		uint64_t value;   /* model_value(); 0: unchanged */
		uint32_t ttl_ms;  /* 0: unchanged */
	} update;
	uint64_t nonce_losses; /* lease_checker_nonce_losses() before the first acquire */
	/* With LOCKD_LEASE_ONCE. */
	bool refused;           /* the caller was told that the lock is not available */
	uint64_t claimed_token; /* of the first claimed grant that the checker has seen */
	uint64_t spent_version; /* no change may succeed with this version or an earlier one */
	uint64_t refused_value; /* model_value() of the latest update that had no effect; 0: none */
	bool busy;              /* a call other than an acquire is running */
	/* Its current grant, as lease_checker.c has sampled it. */
	uint64_t sampled_token;
	sim_usec granted_at;
	uint32_t declared_ms; /* library->longest_lease_ms at the grant */
	LIST_ENTRY(named_lease) link;
};

/* The leadership of a lock's group, as lease_checker.c has sampled it. */
struct lease_sample {
	uint64_t leadership; /* changes with every election and every move of the lock */
	sim_usec leadership_at;
};

struct revocation {
	uint64_t client_hash;
	uint32_t lock;
	uint64_t token_max; /* a cached lock covers a range of tokens */
	bool immediate;
	sim_usec at;
};

struct program {
	struct process process;
	struct library *library;
	void (*only_thread)(void *argument); /* of a quiet program; otherwise NULL */
	struct program_session *sessions[PROGRAM_SESSIONS_MAX];
	uint32_t n_sessions;
	uint32_t n_calling; /* threads that are changing what the program holds */
	bool exiting;       /* no thread may begin another call */
	/* The spread that the library knew before the current disturbance, whose racers raise it. */
	sim_usec calm_spread_us;
	int async_timeout_ms; /* of lockd_set_async_timeout() */
	bool probed;
	bool has_cached; /* in PHASE_TRYING */
	struct lockd_canceller canceller;
	struct subscriber *subscriber; /* reads.c */
};

/* The kind of request that the programs of a run prefer, so that such requests often meet. */
enum style { STYLE_MIXED, STYLE_CACHED, STYLE_SHARED, STYLES };

struct library {
	struct sim *sim;
	struct prng prng;
	enum phase phase;
	enum style style;
	sim_usec spread_max_us; /* that a program has known after the faults */
	uint64_t steps;         /* orders the programs' calls */
	char names[SIM_LOCKS_MAX][PROGRAM_NAME_BYTES];
	struct program **programs; /* by process ID - 1; the first is the operator */
	size_t n_programs, programs_size;
	uint32_t n_sessions;
	uint64_t n_value_prefixes;
	LIST_HEAD(, program_session) sessions;
	LIST_HEAD(, claim) claims;
	TAILQ_HEAD(, claim) live;
	LIST_HEAD(, handover) handovers;
	LIST_HEAD(, named_lease) leases;
	struct lease_sample lease_samples[SIM_LOCKS_MAX];
	uint32_t longest_lease_ms; /* of those granted, so group 1 has recorded it */
	struct revocation *revocations;
	size_t n_revocations, revocations_size;
	uint64_t tokens[SIM_LOCKS_MAX];       /* the greatest that any program has received */
	uint64_t n_grants[SIM_LOCKS_MAX];     /* in the model */
	uint64_t rival_tokens[SIM_LOCKS_MAX]; /* the greatest that a protocol client has tried to revoke */
	uint64_t n_nowait;                    /* releases without waiting */
	uint32_t breaks_in_doubt;             /* locks for which a revocation has timed out */
	bool all_tried;                       /* by the operator, in PHASE_TRYING */
	bool all_acquired;                    /* by the operator, in PHASE_RELEASING */
	char missing[160];
};

#define FOR_EACH_LOCK(lock, mask)                                                                                      \
	for (uint32_t lock = 0; (lock) < SIM_LOCKS_MAX; (lock)++)                                                      \
		if ((mask) >> (lock) & 1)

static inline bool program_chance(struct program *program, uint32_t percent) {
	return prng_chance(&program->process.prng, percent * 10000);
}

static inline uint32_t program_draw(struct program *program, uint32_t low, uint32_t high) {
	return (uint32_t)prng_range(&program->process.prng, low, high);
}

/* Whether the program continues to make random calls. */
static inline bool program_is_working(const struct program *program) {
	return !program->exiting && program->library->phase == PHASE_WORKING;
}

/* The locks of the claim that the program has not released by name. */
static inline uint32_t claim_locks(const struct claim *claim) {
	return claim->locks & ~claim->released;
}

/* library.c */

/* From 0 to a few seconds, often about as long as a commit. */
int program_draw_timeout_ms(struct program *program);
/* Call at the start of a callback. It sometimes sleeps. */
void program_delay_callback(struct program *program);

/* The threads. The argument of each is its program. */
void sessions_run(void *argument);
void locks_run(void *argument);
void leases_run(void *argument);
void gateway_holder_run(void *argument);
void quiet_holder_run(void *argument);
void quiet_caller_run(void *argument);
void reads_run(void *argument);
void runs_run(void *argument);
void operator_run(void *argument);

/* sessions.c */

struct program_session *program_session_new(struct program *program);
/* Returns false, and leaves `handle` NULL, if the call fails. */
bool program_session_open(struct program_session *session, int timeout_ms);
void program_session_close(struct program_session *session, bool detach, int timeout_ms);
/* The program stops believing in the session's locks, and offers them to a successor if `hands_over`. */
void program_session_abandon(struct program_session *session, bool hands_over);

/* locks.c */

struct claim *claim_new(struct program_session *session, uint32_t locks);
void claim_set_state(struct claim *claim, enum claim_state state);
lockd_grant_recall_fn locks_on_grant_recall;

/* releases.c */

/* Releases all locks of the claim, or only one of its hold. `may_block` is false in a callback. */
void releases_release(struct claim *claim, bool may_block);
void releases_release_all(struct claim *claim, bool may_block);
/* Repeats the release of a claim that has ended. That must not affect the next use of the lock. */
void releases_repeat(const struct claim *released);

/* direct.c. These call like the asynchronous functions, or sometimes through <lockd/direct.h>. */

enum lockd_status direct_acquire(struct claim *claim, const char *name, lockd_grant_fn *done, lockd_grant_fn *finished);
enum lockd_status direct_acquire_with(struct claim *claim, const struct lockd_with *with, lockd_hold_fn *done,
				      lockd_hold_fn *finished);
/* Releases the claim's hold, or its plain lock. Returns false if it has made no call. */
bool direct_release(struct claim *claim, lockd_grant_fn *done, lockd_grant_fn *finished);

/* rival.c */

/* Returns true once try-locks have got every lock that no program holds. */
bool rival_try_all(struct program *program);

/* leases.c */

/* Adds a caller with random options. */
struct named_lease *named_lease_new(struct program *program);

/* values.c */

/* Changes the value of one of the claim's locks once or several times. */
void values_change(struct claim *claim);
/* Fails unless `value`, as from model_value(), is that of the claim's change number `at_least` or a later one. */
void values_check(const struct claim *claim, uint32_t at_least, uint64_t value, const char *source);

/* slowdown.c */

/* Lets the leader refuse a burst of requests of one kind, and checks that their retries widen the window again. */
void slowdown_overload(struct program *program);
/* Drops the input of a follower's connection, and checks that lockd_nodes() alone makes the library close it. */
void slowdown_silence_follower(struct program *program);
/* Returns what still slows the program's client down, or NULL. */
const char *slowdown_look(const struct program *program);

/* reads.c */

/* Returns what the program's watch or observation has not received yet, or NULL. */
const char *reads_look(const struct program *program);
void reads_free(struct subscriber *subscriber);

#endif
