/* SPDX-License-Identifier: Apache-2.0 */
/* The lease of one holder: the holder never relies on a lease that the cluster has ended. After this comment,
 * read the steps at the end of the file. Each is a part of one node_step().
 *
 * A holder has a session with a TTL, and renews it with keep-alives. A keep-alive is not logged. The leader restarts a
 * timer in its memory, and its reply promises the holder one TTL. So that the next leader knows of a silent holder, the
 * leader logs a mark, LATE(q), after q quarters of the TTL. LATE(4) is the EXPIRE that ends the session. RENEWED clears
 * the marks. These switches add further features:
 *
 *   REVOKE   An operator revokes one of the holder's locks. The session is then not renewed until the lock is given up.
 *            A replicated timer ends it otherwise. Such timers run on the group clock, which TICK commands advance.
 *   MOVE     The locks move to another Raft group. The holder must then look its session up there, through the log.
 *   ESTIMATE With both: a lookup reports a revoked session's remaining time without waiting, as version 0.7.0 does.
 *   NAMED    The holder has a lease by name instead of a session. It renews with keep-alives or with logged commands.
 *   UPDATES  With NAMED: the holder also changes the TTL, and the network can delay such an update for any time.
 *   CLAIMS   With NAMED: the grant is at first unclaimed and has a short TTL, the claim period. An acquire claims it.
 *   MIXED    Leaders also have slow clocks, reboot, and answer after they were deposed. Otherwise all are fast.
 *   BOUND    Checks the opposite instead: a silent holder's session ends in time if commits and elections are instant.
 *
 * Raft is reduced to the leader's log, of which the next leader has any prefix. leader.pml checks that a leader knows
 * whether it still leads. Requests and replies arrive at once or never: the holder counts from when it sent the
 * request, so a delay would only weaken a promise. All times are ages or countdowns, so the search needs no limit on
 * time, leader changes or moves. */
#include "macros.inc"

mtype:rule = {
	DRIFT,            /* The holder shortens a promise by the greatest difference between clock rates. */
	PROOF,            /* The leader replies only after it has confirmed its leadership. */
	READY,            /* A new leader builds its timers only after it has applied its whole log. */
	WAIT_FOR_RENEWED, /* If the session has a mark, the reply waits until a RENEWED is applied. */
	JOIN_RENEWED,     /* It also waits for a RENEWED that another request has caused. */
	RECHECK,          /* After that wait, the leader checks that the session still exists. */
	ONLY_IF_HEARD,    /* That check never turns a refusal into a promise. */
	MARKS,            /* A new leader deducts the marks from the TTL (for BOUND). */

	BAR,              /* A revoked session is not renewed. */
	REVOKE_TIMER,     /* A revocation starts a replicated timer of one TTL (for BOUND). */
	PENDING_TIMER,    /* A replicated timer starts only with a TICK. */
	TICK_AFTER_TIMER, /* The leader must have read that TICK's clock after it applied the timer's command. */
	STOP_TIMER,       /* The timer stops before the session is renewed again. */

	MAP_FIRST,        /* After a move, the old group tells the holder of it before any other reply. */
	IMPORT_TIMER,     /* The new group starts a replicated timer with the rest of the lease (for BOUND). */
	TELL_BARRED,      /* The lookup of a revoked session promises only the remaining time. */
	BARRED_AGREES,    /* It does so even if the revocation ends before the reply. */
	LOOKUP_TICK,      /* That reply waits for a TICK, so that no later leader's group clock is further ahead. */
	LOOKUP_RENEWED,   /* It also waits for a RENEWED that is in the log. */
	LOOKUP_CAP,       /* It promises at most the time that remained before this wait. */
	KEEP_DEADLINE,    /* The library does not extend its deadline for that reply (for ESTIMATE). */

	KEEP_UNMARKED,    /* The keep-alive of a lease by name is answered from memory only without marks. */
	KEEP_NO_TIMER,    /* That also requires that no replicated timer runs. */
	LATER_MARKS,      /* A logged renewal clears the marks, but a mark behind it in the log needs a RENEWED. */
	VERSION,          /* An update needs the lease's version, which every logged renewal increments. */
	EXPECT_TTL,       /* The arrival of an update restarts the timer, because later marks count in the new TTL. */
	SAME_TTL,         /* A reply that has waited does not promise a TTL that has grown meanwhile. */
	LATER_RENEWED,    /* Nor one that has fallen and risen: it promises nothing while a later RENEWED is pending. */
	CALLER_SHORTENS,  /* The holder shortens its deadline before it sends an update that shortens the TTL. */
	CALLER_DOUBTS,    /* While that update may still take effect, the holder renews only through the log. */
	SOLE_CALL         /* Only the call that has claimed a grant, and no other, can make it unclaimed again. */
}

/* ---- Bounds ---- */

/* In one step of real time, the holder's clock advances by SLOW units, and a leader's by SLOW or FAST. */
#ifndef SLOW
#define SLOW 1
#endif
#ifndef FAST
#define FAST 2
#endif
#ifndef TTL
#define TTL 8
#endif
#ifndef LOG
#define LOG 3 /* commands that are proposed and not applied; at most 4 */
#endif
#ifndef REQUESTS
#define REQUESTS 2 /* in the leader at one time; 1 or 2 */
#endif
#ifndef DELAY
#define DELAY 1 /* steps of time for which a request can stay in the leader */
#endif

#if !defined(NAMED) && (defined(UPDATES) || defined(CLAIMS))
#error UPDATES and CLAIMS need NAMED
#endif

#define CLAIM_PERIOD (TTL / 2)
#ifdef NAMED
#define LONG_TTL (2 * TTL)
#else
#define LONG_TTL TTL
#endif
#ifdef BOUND
#define FASTEST_MAX (TTL * FAST / SLOW)
#else
#define FASTEST_MAX LONG_TTL
#endif
#if defined(MIXED) || defined(BOUND)
#define LEADERS_VARY true
#else
#define LEADERS_VARY false
#endif
#ifdef ESTIMATE
#define ESTIMATES true
#else
#define ESTIMATES false
#endif

/* ---- State ---- */

mtype = { LATE, RENEWED, OTHER, REVOCATION, REVOCATION_END, TICK, EXPORT, CALL } /* commands; CALL logs a request */
mtype = { KEEP_ALIVE, LOOKUP, RENEW, UPDATE, ACQUIRE, ABANDON }                  /* requests */
mtype = { PROVING, DEPOSED, BACKLOG, LOGGED, WAITING }                           /* stages of a request */

/* The replicated state. */
bool alive = true, revoked, unclaimed;
bool abandonable; /* only a call that has given up has claimed the grant */
byte ttl = TTL, marks;
bool timer;       /* the replicated timer runs */
byte due;         /* it ends this long after the last applied TICK, */
byte pending;     /* or this long after the next one */

/* The leader's log after the applied commands. A position counts from 1, and 0 means none. */
typedef Command {
	mtype op;
	byte argument;    /* LATE: quarters; TICK: the time since the previous one; CALL: the request */
	byte age;         /* TICK: steps since it was proposed */
	bool starts_timer /* TICK: it was proposed after the pending timer's command was applied */
}
Command log[LOG];
byte n_log;
byte mark_at, renewed_at, tick_at; /* the positions of the last LATE, RENEWED and TICK */
bool exporting;                    /* the log has an EXPORT */
bool revoking;                     /* `revoked` at the end of the log */

/* The leader's memory (struct lease and struct group_clock). */
byte rate = FAST;
byte silence;      /* since the last renewal */
byte period = TTL; /* the TTL or the claim period */
byte quarters;     /* the last mark that it has proposed or found */
bool barred;       /* `revoked`, as far as the leader has processed the applied commands */
byte clock;        /* its group clock, since the last applied TICK */
byte fastest;      /* the most that any replica's group clock can show instead */

typedef Request {
	mtype kind, stage;
	byte age;        /* in steps */
	byte waits_for;  /* a position in the log */
	byte ttl_limit;  /* the TTL that it asks for; later, the most that the reply may promise */
	bool ok;         /* it has taken effect */
	bool awaited;    /* the holder has not given it up */
	bool has_version /* an update names the lease's current version */
}
Request request[2];
byte delayed_update; /* the TTL of an update with the current version that is still in the network */
byte stale_ttl;      /* without PROOF or MAP_FIRST: the TTL that a former leader would still promise */

/* The holder. */
byte trust = TTL * SLOW / FAST; /* it relies on the lease for this long */
bool found = true;              /* it knows the session's ID, or the token of the lease by name */
bool in_doubt;                  /* an update that shortens the TTL may still take effect */

/* For BOUND: steps until the session must have ended, and 1 + the same for a replicated timer. */
byte budget = TTL / SLOW, timer_budget;

/* These variables last for one step. */
byte i, j, r, n_taken, amount, op_argument;
mtype op_taken;
bool moved, next_is_slow, next_rebooted;

#define TIMER_LEFT MAX(LESS(due, clock), pending)
#define IS_MARKED (quarters > 0 || renewed_at > 0)
#define MARK_IS_DUE (quarters < 4 && silence * 4 >= period * (quarters + 1))
#define CAN_PROPOSE (alive && n_log < LOG && !exporting) /* no command after an EXPORT has an effect */
#define FREE_REQUEST (request[0].stage == 0 -> 0 : 1)
#define CAN_SEND (alive && request[(REQUESTS > 1 -> FREE_REQUEST : 0)].stage == 0)
#define CAN_WAIT(r) (request[r].stage == 0 || request[r].age < DELAY)
#ifdef NAMED /* find_renewable() */
#define RENEWS_IN_MEMORY (alive && !revoked && !unclaimed && (!IS_MARKED || !HAS(KEEP_UNMARKED)) && \
			  (!timer || !HAS(KEEP_NO_TIMER)))
#else
#define RENEWS_IN_MEMORY (alive && !barred && !IS_MARKED)
#endif

/* Checks the invariant, and clears what cannot affect later steps. */
inline end_step() {
	assert(alive || trust == 0);
	WHEN(HAS(PENDING_TIMER)) clock = MIN(clock, due); fastest = MIN(fastest, due * FASTEST_MAX / LONG_TTL) END;
#ifdef BOUND
	trust = 0;
#endif
	i = 0; j = 0; r = 0; n_taken = 0; amount = 0; op_taken = 0; op_argument = 0;
	moved = false; next_is_slow = false; next_rebooted = false
}

inline drop(x) {
	request[x].kind = 0; request[x].stage = 0; request[x].age = 0; request[x].waits_for = 0;
	request[x].ttl_limit = 0; request[x].ok = false; request[x].awaited = false; request[x].has_version = false
}

inline clear_command(x) { log[x].op = 0; log[x].argument = 0; log[x].age = 0; log[x].starts_timer = false }

inline propose(command, value) {
	log[n_log].op = command; log[n_log].argument = value;
	printf("The leader proposes %e(%d).\n", log[n_log].op, log[n_log].argument);
	n_log++
}

inline take_first_command() {
	op_taken = log[0].op; op_argument = log[0].argument; n_log--;
	EACH(i, LOG - 1) {
		log[i].op = log[i + 1].op; log[i].argument = log[i + 1].argument;
		log[i].age = log[i + 1].age; log[i].starts_timer = log[i + 1].starts_timer
	}
	clear_command(LOG - 1);
	mark_at = LESS(mark_at, 1); renewed_at = LESS(renewed_at, 1); tick_at = LESS(tick_at, 1);
	EACH(i, 2) { request[i].waits_for = LESS(request[i].waits_for, 1) }
}

/* ---- The holder ---- */

inline promise(x, time) { /* lockd__clock_lease_us() */
	WHEN(request[x].awaited)
		amount = time;
		printf("The reply to request %d promises %d.\n", x, amount);
		WHEN(HAS(DRIFT)) amount = amount * SLOW / FAST END;
		trust = MAX(trust, LESS(amount, request[x].age * SLOW));
		WHEN(request[x].kind == LOOKUP || request[x].kind == ACQUIRE) found = true END;
		WHEN(request[x].kind == RENEW || request[x].kind == UPDATE) in_doubt = false END
	END
}

inline give_up_calls() { request[0].awaited = false; request[1].awaited = false }

/* `r` becomes the request. */
inline arrive(what, first_stage) {
	r = FREE_REQUEST; request[r].kind = what; request[r].stage = first_stage;
	printf("Request %d arrives: %e.\n", r, request[r].kind)
}

/* The holder of a lease by name makes one call at a time. callers.pml has concurrent calls. */
inline send(what, first_stage) {
#ifdef NAMED
	give_up_calls();
#endif
	arrive(what, first_stage); request[r].awaited = true
}

inline prepare_update(new_ttl) {
	WHEN(new_ttl < LONG_TTL)
		in_doubt = true;
		WHEN(HAS(CALLER_SHORTENS)) trust = MIN(trust, new_ttl * SLOW / FAST) END
	END
}

/* ---- The state machine (lockd/state) ---- */

inline update_timer() { /* timer_update() */
	if
	:: !revoked && HAS(STOP_TIMER) -> timer = false; due = 0; pending = 0
	:: revoked && !timer && HAS(REVOKE_TIMER) ->
		timer = true;
		if :: HAS(PENDING_TIMER) -> pending = ttl :: else -> due = ttl fi;
		WHEN(HAS(TICK_AFTER_TIMER)) EACH(i, LOG) { log[i].starts_timer = false } END
	:: else
	fi;
#ifdef BOUND
	timer_budget = (revoked -> (timer_budget > 0 -> timer_budget : TTL / SLOW + 1) : 0)
#endif
}

inline execute_call(x) { /* session_open(), named_lease_apply() */
	if
	:: request[x].kind == UPDATE ->
		request[x].ok = revoked || request[x].ttl_limit == ttl || request[x].has_version || !HAS(VERSION)
	:: request[x].kind == ABANDON -> request[x].ok = !revoked && (abandonable || !HAS(SOLE_CALL))
	:: else -> request[x].ok = true
	fi;
	WHEN(request[x].ok && request[x].kind != LOOKUP && !revoked)
		abandonable = request[x].kind == ACQUIRE && !request[x].awaited && (unclaimed || abandonable);
		unclaimed = request[x].kind == ABANDON;
		if
		:: request[x].kind == ABANDON -> ttl = TTL
		:: request[x].kind == UPDATE || request[x].ttl_limit > ttl -> ttl = request[x].ttl_limit
		:: else
		fi;
		marks = 0;
		request[0].has_version = false; request[1].has_version = false;
		WHEN(HAS(VERSION)) delayed_update = 0 END
	END;
	WHEN(request[x].ok) update_timer() END
}

inline execute(x) {
	op_taken = log[x].op; op_argument = log[x].argument;
	printf("%e(%d) is applied.\n", op_taken, op_argument);
	if
	:: op_taken == LATE && op_argument == 4 -> alive = false
	:: op_taken == LATE && op_argument < 4 -> marks = MAX(marks, op_argument)
	:: op_taken == RENEWED -> marks = 0
	:: op_taken == REVOCATION || op_taken == REVOCATION_END -> revoked = !revoked; update_timer()
	:: op_taken == TICK -> /* timers_tick(); a replica's group clock continues from when it received the TICK */
		due = LESS(due, op_argument);
		clock = MIN(log[x].age * rate, LONG_TTL); fastest = MIN(log[x].age * FAST, FASTEST_MAX);
		WHEN(log[x].starts_timer) due = MAX(due, pending); pending = 0 END
	:: op_taken == EXPORT -> moved = true; revoked = revoked && op_argument /* the revoked lock may stay behind */
	:: op_taken == CALL -> execute_call(op_argument)
	:: else
	fi
}

inline execute_first(count) {
	EACH(j, count) {
		if
		:: alive && !moved -> execute(j)
		:: else -> WHEN(log[j].op == CALL) request[log[j].argument].ok = false END
		fi
	}
}

/* ---- The leader (lockd/node) ---- */

inline take_over() { /* lease_new() */
	period = (unclaimed -> CLAIM_PERIOD : ttl); quarters = (HAS(MARKS) -> marks : 0); barred = revoked;
	silence = period * quarters / 4;
	WHEN(timer && TIMER_LEFT < period - silence) silence = period - TIMER_LEFT END
}

inline propose_tick() { /* group_clock_tick() */
	amount = (tick_at > 0 -> MIN(log[tick_at - 1].age * rate, LONG_TTL) : clock);
	log[n_log].starts_timer = true; propose(TICK, amount); tick_at = n_log
}

inline hear(x) { /* keepalive_hear(): the timer restarts from the request's arrival */
	silence = MIN(silence, rate * request[x].age); budget = TTL / SLOW;
	request[x].waits_for = (HAS(JOIN_RENEWED) -> renewed_at : 0);
	WHEN(quarters > 0)
		quarters = 0; propose(RENEWED, 0); renewed_at = n_log;
		request[x].waits_for = (HAS(WAIT_FOR_RENEWED) -> n_log : 0)
	END
}

inline reply_to_lookup(x) { /* keepalive_reply_opened() */
	if
	:: (revoked || (!request[x].ok && HAS(BARRED_AGREES))) && HAS(TELL_BARRED) ->
		amount = LESS(period, silence);
		WHEN(timer) amount = MIN(amount, TIMER_LEFT) END;
		WHEN(HAS(LOOKUP_CAP)) amount = MIN(amount, request[x].ttl_limit) END;
		/* Libraries before 0.7.1 rely on this time, so only ESTIMATE assumes the newer one. */
		WHEN(ESTIMATES && HAS(KEEP_DEADLINE)) amount = 0 END;
		promise(x, amount)
	:: else -> promise(x, ttl)
	fi
}

/* The holder does not rely on a call that it has given up, but another caller with the same token may have made it.
 * No mark may then stand for more of the promised TTL than has passed since the arrival (lease_assert_promise()). */
inline check_marks(x) {
	amount = marks;
	EACH(i, LOG) { WHEN(log[i].op == LATE) amount = MAX(amount, log[i].argument) END }
	assert(request[x].awaited || request[x].kind == ABANDON || ttl * amount / 4 <= request[x].age * rate)
}

#define TTL_IS_COVERED(x) (ttl <= request[x].ttl_limit && (renewed_at == 0 || !HAS(LATER_RENEWED)))

inline reply(x) {
	WHEN(alive || !HAS(RECHECK))
		if
		:: request[x].kind == KEEP_ALIVE -> /* keepalive_reply_renewed() */
			WHEN((!barred || !HAS(BAR)) && (request[x].ok || !HAS(ONLY_IF_HEARD))) promise(x, ttl) END
		:: request[x].kind == LOOKUP -> reply_to_lookup(x)
		:: else -> /* keepalive_reply_lease(), named_lease_reply() */
			WHEN(!revoked && !unclaimed && (TTL_IS_COVERED(x) || !HAS(SAME_TTL)))
				check_marks(x); promise(x, ttl)
			END
		fi
	END;
	drop(x)
}

inline reply_or_wait(x) { if :: request[x].waits_for == 0 -> reply(x) :: else -> request[x].stage = WAITING fi }

/* `with_other`: the keep-alive also names another session, which needs a RENEWED. */
inline serve_keep_alive(x, with_other) {
#ifdef NAMED /* named_lease_serve_keep_alive(); otherwise the holder repeats the renewal through the log */
	WHEN(RENEWS_IN_MEMORY) silence = MIN(silence, rate * request[x].age); promise(x, ttl) END;
	drop(x)
#else /* keepalive_serve() */
	request[x].ok = !barred || !HAS(BAR); j = n_log;
	printf("The leader serves request %d; renewed: %d.\n", x, request[x].ok);
	WHEN(request[x].ok) hear(x) END;
	WHEN(with_other && n_log == j) propose(OTHER, 0); request[x].waits_for = n_log END;
	reply_or_wait(x)
#endif
}

inline await_remaining_time(x) { /* keepalive_opened(), for a revoked session */
	request[x].ok = false; request[x].ttl_limit = LESS(period, silence);
	WHEN(HAS(LOOKUP_TICK) && !ESTIMATES) /* group_clock_record() */
		WHEN(timer && (tick_at == 0 || log[tick_at - 1].age > 0)) propose_tick() END;
		request[x].waits_for = tick_at
	END;
	WHEN(HAS(LOOKUP_RENEWED) && !ESTIMATES) request[x].waits_for = MAX(request[x].waits_for, renewed_at) END
}

inline finish_call(x) { /* keepalive_opened(), keepalive_lease() */
	if
	:: request[x].ok && alive ->
		request[x].ttl_limit = ttl;
		if
		:: barred -> WHEN(request[x].kind == LOOKUP) await_remaining_time(x) END
		:: else ->
			WHEN(request[x].kind != LOOKUP && (mark_at == 0 || !HAS(LATER_MARKS))) quarters = 0 END;
			hear(x); period = (unclaimed -> CLAIM_PERIOD : ttl)
		fi;
		reply_or_wait(x)
	:: else -> drop(x)
	fi
}

inline admit_update(new_ttl) { /* lease_expect_ttl() */
	request[r].ttl_limit = new_ttl; request[r].has_version = true;
	WHEN(HAS(EXPECT_TTL) && !barred) silence = 0 END
}

/* ---- Changes of the leader and of the group ---- */

/* The old leader can still answer the keep-alives that had reached it. */
inline resign(exported) {
	amount = ((!exported || !HAS(MAP_FIRST)) && RENEWS_IN_MEMORY -> ttl : 0);
	stale_ttl = (exported || !HAS(PROOF) -> amount : 0);
	EACH(i, 2) {
		WHEN(request[i].stage == PROVING && amount > 0 && LEADERS_VARY)
			request[i].stage = DEPOSED; request[i].ttl_limit = amount
		END
	}
}

inline import() { /* timer_export(), import_start_timer(); the new group has its own clock */
	if
	:: timer -> pending = MAX(due, pending); due = 0
	:: !timer && HAS(IMPORT_TIMER) -> timer = true; pending = ttl - ttl / 4 * marks
	:: else
	fi;
	clock = 0; fastest = 0;
#ifndef NAMED
	found = false
#endif
}

inline replace_leader() {
	EACH(i, 2) { WHEN(request[i].stage != DEPOSED) drop(i) END }
	EACH(i, LOG) { clear_command(i) }
	n_log = 0; mark_at = 0; renewed_at = 0; tick_at = 0; exporting = false; revoking = revoked;
	rate = (next_is_slow -> SLOW : FAST);
#ifdef BOUND /* No machine reboots. The change may add a quarter of the TTL, unless a replicated timer runs. */
	clock = fastest * SLOW / FAST;
	budget = MIN(budget + TTL / 4 / SLOW, TTL / SLOW);
	if
	:: timer_budget > 0 -> budget = MIN(budget, timer_budget - 1)
	:: timer_budget == 0 && moved -> timer_budget = budget + 1
	:: else
	fi;
#else /* A reboot or a snapshot loses the time since the last TICK. */
	clock = (next_rebooted -> 0 : fastest);
#endif
	WHEN(moved) import() END
}

/* replica_apply_commands(): the state machine executes a whole entry before the leader processes the outcomes. */
inline apply_entry(count) {
	execute_first(count);
	if
	:: moved -> resign(true); replace_leader(); take_over()
	:: else ->
		EACH(j, count) {
			take_first_command();
			WHEN(op_taken == REVOCATION || op_taken == REVOCATION_END) barred = revoked END;
			WHEN(op_taken == CALL) finish_call(op_argument) END
		}
	fi
}

inline change_leader(count) {
	printf("A new leader has %d of the %d commands.\n", count, n_log);
	resign(false);
	WHEN(!HAS(READY)) take_over() END;
	execute_first(count); replace_leader();
	WHEN(HAS(READY)) take_over() END
}

inline pass_time() {
	printf("Time passes.\n");
	trust = LESS(trust, SLOW); silence = MIN(silence + rate, LONG_TTL);
	clock = MIN(clock + rate, LONG_TTL); fastest = MIN(fastest + FAST, FASTEST_MAX);
	EACH(i, LOG) { WHEN(log[i].op == TICK && log[i].age * rate < LONG_TTL) log[i].age++ END }
	EACH(i, 2) { WHEN(request[i].stage != 0 && request[i].age < LONG_TTL / FAST) request[i].age++ END }
}

/* ---- Steps. Any step whose condition holds can be the next. ---- */

#define STEP(condition, statements) :: d_step { (condition) -> statements; end_step() }

/* The leader advances request x. */
inline advance(x) {
	if
	STEP(request[x].stage == PROVING && alive && n_log < LOG, serve_keep_alive(x, false))
#if defined(REVOKE) && !defined(NAMED) && !defined(MOVE) /* only a revocation makes another session matter */
	STEP(request[x].stage == PROVING && alive && n_log < LOG, serve_keep_alive(x, true))
#endif
	STEP(request[x].stage == BACKLOG && CAN_PROPOSE, request[x].stage = LOGGED; propose(CALL, x))
	STEP(request[x].stage == WAITING && request[x].waits_for == 0, reply(x))
	STEP(request[x].stage == DEPOSED, promise(x, request[x].ttl_limit); drop(x))
	fi
}

inline choose_prefix(least) {
	if
	:: least == 0
	:: n_log >= 1 -> n_taken = 1
	:: n_log >= 2 -> n_taken = 2
	:: n_log >= 3 -> n_taken = 3
	:: n_log >= 4 -> n_taken = 4
	fi
}

inline export(with_revoked_lock) { /* a TICK brings a running timer up to date first */
	WHEN(timer && tick_at == 0) propose_tick() END;
	propose(EXPORT, with_revoked_lock); exporting = true
}
#define CAN_EXPORT (CAN_PROPOSE && n_log + (timer && tick_at == 0) < LOG)

inline acquire(new_ttl) { /* lease_expect_claim() */
	send(ACQUIRE, BACKLOG); request[r].ttl_limit = new_ttl;
	WHEN(unclaimed && !barred) period = ttl END
}

active proctype lockd() {
#ifdef CLAIMS
	d_step { unclaimed = true; period = CLAIM_PERIOD; found = false; trust = 0 }
#endif
end:	do
#ifdef BOUND /* Time passes only while nothing else is due. */
	STEP(alive && n_log == 0 && !MARK_IS_DUE && pending == 0 && request[0].stage == 0 && request[1].stage == 0,
	     assert(budget > 0); budget--; WHEN(timer_budget > 1) timer_budget-- END; pass_time())
#else
	STEP(alive && CAN_WAIT(0) && CAN_WAIT(1), pass_time())
#endif

	/* The leader proposes a mark (leases_mark()) or a TICK, advances a request, or applies an entry. */
	STEP(CAN_PROPOSE && MARK_IS_DUE && mark_at == 0,
	     quarters = MIN(silence * 4 / period, 4); propose(LATE, quarters); mark_at = n_log)
	STEP(CAN_PROPOSE && timer && tick_at == 0, propose_tick())
	:: advance(0)
	:: advance(1)
	:: atomic { alive && n_log > 0 -> choose_prefix(1); d_step { apply_entry(n_taken); end_step() } }

	:: atomic { alive ->
		choose_prefix(0);
		if :: next_is_slow = false :: LEADERS_VARY -> next_is_slow = true fi;
		if :: next_rebooted = false :: LEADERS_VARY && due > 0 -> next_rebooted = true fi;
		d_step { change_leader(n_taken); end_step() } }

	/* The holder renews, possibly at a former leader. */
	STEP(CAN_SEND && found && (!in_doubt || !HAS(CALLER_DOUBTS)), send(KEEP_ALIVE, PROVING))
	STEP(stale_ttl > 0 && request[FREE_REQUEST].stage == 0,
	     send(KEEP_ALIVE, DEPOSED); request[r].ttl_limit = stale_ttl)
#ifdef NAMED
	STEP(CAN_SEND && found, send(RENEW, BACKLOG))
#else
	STEP(CAN_SEND && !found, send(LOOKUP, BACKLOG))
#endif

#ifdef REVOKE
	STEP(CAN_PROPOSE && !revoking, revoking = true; propose(REVOCATION, 0))
#ifndef NAMED /* The revoked lock is released, moved, or taken away at once. The session still has other locks. */
	STEP(CAN_PROPOSE && revoking, revoking = false; propose(REVOCATION_END, 0))
#endif
#endif

#ifdef MOVE
	STEP(CAN_EXPORT, export(true))
#ifndef NAMED
	STEP(CAN_EXPORT && revoking, export(false))
#endif
#endif

#ifdef UPDATES
	STEP(CAN_SEND && found, prepare_update(TTL); send(UPDATE, BACKLOG); admit_update(TTL))
	STEP(CAN_SEND && found, prepare_update(LONG_TTL); send(UPDATE, BACKLOG); admit_update(LONG_TTL))
	/* The holder gives up an update, which arrives later. */
	STEP(alive && delayed_update == 0, prepare_update(TTL); give_up_calls(); delayed_update = TTL)
	STEP(CAN_SEND && delayed_update > 0, arrive(UPDATE, BACKLOG); admit_update(delayed_update); delayed_update = 0)
#endif

#ifdef CLAIMS
	STEP(CAN_SEND, acquire(TTL))
	STEP(CAN_SEND, acquire(LONG_TTL))
	STEP(request[0].awaited || request[1].awaited, give_up_calls())
	STEP(CAN_SEND, arrive(ABANDON, BACKLOG)) /* for a call that the holder has given up */
#endif
	od
}
