/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/write/lease.h"

#include "api/limits.h"
#include "lockd/node/replica.h"

#include <assert.h>

/* Where the session clock begins: no silence reaches back behind that, however young the machine's own clock is. */
static const raft_usec LEASES_CLOCK_BASE = (raft_usec)LIMIT_TTL_MS_MAX * 1000;

raft_usec leases_clock(const struct replica *replica) {
	return LEASES_CLOCK_BASE + replica->node->clocks.mono - replica->leases.paused;
}

/* ---- Which sessions there are -------------------------------------------------------------------------------------
 */

/* No caller relies on an unclaimed grant. It lasts just long enough for a caller to repeat its request, if necessary
 * through another gateway or after an election. */
static raft_usec lease_ttl_us(const struct replica *replica, const struct state_session *session) {
	const struct raft_timing *timing = &replica->node->config.timing;
	raft_usec claim_ms = 2 * (timing->election_max + timing->heartbeat) / 1000;

	if (claim_ms < LIMIT_LEASE_CLAIM_MS)
		claim_ms = LIMIT_LEASE_CLAIM_MS;
	return (session->unclaimed && claim_ms < session->ttl_ms ? claim_ms : session->ttl_ms) * 1000;
}

/* A slot move copies the handover secret to every migrated session, even to one that carries only stored results and
 * that its client therefore never closes. Such a session has nothing to reserve for a successor. */
static bool is_empty_reservation(const struct state_session *session) {
	return session->guest && session->detached && session->held == 0;
}

/* A session that was silent for some quarters under the leader before keeps only the rest of its TTL. */
static void lease_new(struct replica *replica, const struct state_session *session) {
	struct lease *lease = lease_table_add(&replica->leases.table, session->id);
	raft_usec silent;

	lease->observed.at = replica->node->clocks.boot;
	lease->observed.paused_ms = replica->node->expiries.paused_ms;
	lease->epoch = session->epoch;
	lease->group = session->group;
	lease->ttl_us = lease_ttl_us(replica, session);
	lease->quarters = (uint8_t)session->quarters;
	lease->barred = !session->renewable;
	lease->detached = session->detached;
	silent = lease->ttl_us * session->quarters / LEASE_QUARTERS;
	silent = lease->ttl_us - group_clock_left(replica, session->timer, lease->ttl_us - silent);
	if (is_empty_reservation(session))
		silent = lease->ttl_us;
	lease->heard = leases_clock(replica) - silent;
	lease_table_schedule(&replica->leases.table, lease);
}

void leases_take_over(struct replica *replica) {
	struct state_session session = {0};

	leases_clear(&replica->leases);
	while (state_next_session(replica->state, session.id, &session))
		lease_new(replica, &session);
}

/* The session clock goes on: keep-alives that arrived before the take-over carry its readings. */
void leases_clear(struct leases *leases) {
	lease_table_clear(&leases->table);
	*leases = (struct leases){.paused = leases->paused, .interrupted = leases->interrupted};
}

struct lease *lease_find(const struct leases *leases, state_session_id session) {
	return lease_table_find(&leases->table, session);
}

void lease_open(struct replica *replica, state_session_id session) {
	struct state_session found;

	/* An entry may open a session and end it again. */
	if (state_get_session(replica->state, session, &found) && !lease_find(&replica->leases, session))
		lease_new(replica, &found);
}

void lease_end(struct replica *replica, state_session_id session) {
	struct lease *lease = lease_find(&replica->leases, session);

	if (lease)
		lease_table_remove(&replica->leases.table, lease);
}

void lease_bar(struct replica *replica, state_session_id session) {
	struct lease *lease = lease_find(&replica->leases, session);
	struct state_session found;

	if (lease && state_get_session(replica->state, session, &found))
		lease->barred = !found.renewable;
}

void lease_detach(struct replica *replica, state_session_id session) {
	struct lease *lease = lease_find(&replica->leases, session);
	struct state_session found;

	if (!lease || !state_get_session(replica->state, session, &found))
		return;
	lease->detached = lease->barred = true;
	lease->ttl_us = (raft_usec)found.ttl_ms * 1000;
	lease->quarters = 0;
	lease->heard = leases_clock(replica) - (is_empty_reservation(&found) ? lease->ttl_us : 0);
	lease_table_schedule(&replica->leases.table, lease);
}

bool lease_connection_is_closed(const struct replica *replica, state_session_id session) {
	const struct lease *lease = lease_find(&replica->leases, session);

	return lease && lease->observed.renewed && !lease->observed.by_name && !lease->detached &&
	       !client_find(replica->node, lease->observed.connection);
}

uint32_t lease_left_ms(const struct replica *replica, state_session_id session) {
	const struct lease *lease = lease_find(&replica->leases, session);
	raft_usec now = leases_clock(replica);

	if (!lease || lease->heard + lease->ttl_us <= now)
		return 0;
	return (uint32_t)((lease->heard + lease->ttl_us - now) / 1000);
}

/* ---- Signs of life ------------------------------------------------------------------------------------------------
 */

void lease_hear(struct lease *lease, raft_usec arrived) {
	if (arrived > lease->heard)
		lease->heard = arrived;
}

struct lease_observation lease_observation_of(const struct replica *replica, const struct asker *asker, raft_usec arrived) {
	return (struct lease_observation){.at = replica->node->clocks.boot - (leases_clock(replica) - arrived),
					  .connection = asker->connection,
					  .paused_ms = replica->node->expiries.paused_ms,
					  .renewed = true,
					  .once = asker->once};
}

bool lease_is_marked(const struct lease *lease, uint64_t applied) {
	return lease->quarters > 0 || lease->renewal > applied;
}

void lease_renew(struct leases *leases, struct lease *lease, raft_usec arrived, uint64_t ticket) {
	lease->quarters = 0;
	lease->renewal = ticket;
	lease_hear(lease, arrived);
	lease_table_schedule(&leases->table, lease);
}

void lease_assert_promise(const struct replica *replica, state_session_id session, raft_usec arrived, bool by_name) {
	const struct lease *lease = lease_find(&replica->leases, session);
	struct state_session found;
	bool live = state_get_session(replica->state, session, &found);

	assert(live && lease && found.renewable);
	/* The pause may have used up the promise, but the session clock does not show that. */
	if (arrived <= replica->leases.interrupted)
		return;
	assert(lease->heard >= arrived);
	/* A client can put the ID of a lease by name into a keep-alive, which is promised no particular TTL. */
	if (found.guest && !by_name)
		return;
	raft_usec ttl_us = (raft_usec)found.ttl_ms * 1000;
	assert(lease->ttl_us >= ttl_us);
	assert(arrived + ttl_us * found.quarters / LEASE_QUARTERS <= leases_clock(replica));
}

/* ---- Leases by name -----------------------------------------------------------------------------------------------
 */

void lease_clear_marks(struct replica *replica, struct lease *lease) {
	const struct leases *leases = &replica->leases;

	if (leases->marking <= replica->pendings.applied || lease->batch != leases->batch)
		lease->quarters = 0;
}

void lease_follow_ttl(struct replica *replica, struct lease *lease, const struct state_session *session) {
	raft_usec now = leases_clock(replica), end = lease->heard + lease->ttl_us;

	lease->ttl_us = lease_ttl_us(replica, session);
	/* The claim period of an abandoned request began when its caller left, so that several such requests in one queue
	 * do not each block it for a whole period. Otherwise the period begins now, but does not outlast the waiter. */
	if (session->unclaimed && !session->abandoned)
		lease_hear(lease, end < now + lease->ttl_us ? end - lease->ttl_us : now);
	lease_table_schedule(&replica->leases.table, lease);
}

void lease_granted(struct replica *replica, state_session_id session) {
	struct state_session found;
	struct lease *lease;

	if (state_get_session(replica->state, session, &found) && found.unclaimed &&
	    (lease = lease_find(&replica->leases, session)))
		lease_follow_ttl(replica, lease, &found);
}

void lease_expect_claim(struct replica *replica, state_session_id session) {
	struct lease *lease = lease_find(&replica->leases, session);
	struct state_session found;

	if (lease && !lease->barred && state_get_session(replica->state, session, &found) && found.unclaimed)
		lease->ttl_us = (raft_usec)found.ttl_ms * 1000;
}

/* A mark that follows the change in the log counts in quarters of the new TTL. If it described the silence before the
 * change arrived, the next leader would end a shortened lease early. */
void lease_expect_ttl(struct replica *replica, state_session_id session) {
	struct lease *lease = lease_find(&replica->leases, session);

	if (lease && !lease->barred)
		lease_hear(lease, leases_clock(replica));
}

bool lease_expect_command(const struct replica *replica, state_session_id session) {
	struct lease *lease = lease_find(&replica->leases, session);

	if (!lease || lease->commands == LEASE_COMMANDS_MAX)
		return false;
	lease->commands++;
	return true;
}

void lease_settle_command(const struct replica *replica, state_session_id session) {
	struct lease *lease = lease_find(&replica->leases, session);

	if (lease && lease->commands > 0)
		lease->commands--;
}

bool lease_expect_renewal(const struct replica *replica, state_session_id session) {
	struct lease *lease = lease_find(&replica->leases, session);

	if (!lease || lease->waiting == UINT8_MAX)
		return false;
	lease->waiting++;
	return true;
}

/* A mark that followed the renewal in the log would cost a LATE and a RENEWED. A lease that is marked or due for a mark
 * keeps its timer until the renewal is applied, because a pause of this process may have outlived it. */
void lease_hear_renewal(struct replica *replica, state_session_id session) {
	struct lease *lease = lease_find(&replica->leases, session);
	raft_usec now = leases_clock(replica);

	if (lease && !lease->barred && lease->quarters == 0 && now < lease_due(lease))
		lease_hear(lease, now);
}

/* After a long wait, the reply promises the caller little or nothing. The caller gets a full TTL to renew again. */
void lease_settle_renewal(struct replica *replica, state_session_id session, raft_usec arrived) {
	struct lease *lease = lease_find(&replica->leases, session);
	raft_usec now = leases_clock(replica);

	/* The slot may have left and returned, which gives the session a new timer. */
	if (!lease || lease->waiting == 0)
		return;
	lease->waiting--;
	if (!lease->barred && now - arrived >= lease->ttl_us / LEASE_QUARTERS)
		lease_hear(lease, now);
}

/* ---- Silence ------------------------------------------------------------------------------------------------------
 */

_Static_assert((int)LEASE_SESSIONS_AT_ONCE <= (int)LIMIT_SESSIONS_PER_COMMAND, "one command names them all");

struct lease_marks {
	uint64_t expired[LEASE_SESSIONS_AT_ONCE], late[LEASE_SESSIONS_AT_ONCE], lingering[LEASE_SESSIONS_AT_ONCE];
	uint32_t quarters[LEASE_SESSIONS_AT_ONCE], lingering_quarters[LEASE_SESSIONS_AT_ONCE];
	size_t n_expired, n_late, n_lingering;
	uint64_t rows; /* that go with the expired ones */
};

static void lease_propose_expire(struct replica *replica, struct lease_marks *marks) {
	Command__Expire expire = COMMAND__EXPIRE__INIT;

	if (marks->n_expired == 0)
		return;
	expire.term = replica->status.term;
	expire.n_opened = marks->n_expired;
	expire.opened = marks->expired;
	replica->leases.marking = pending_push_own(replica, OWN_COMMAND(EXPIRE, .expire = &expire));
}

static void lease_propose_late(struct replica *replica, struct lease_marks *marks) {
	Command__Late late = COMMAND__LATE__INIT;

	if (marks->n_late == 0)
		return;
	late.term = replica->status.term;
	late.n_opened = late.n_quarters = marks->n_late;
	late.opened = marks->late;
	late.quarters = marks->quarters;
	replica->leases.marking = pending_push_own(replica, OWN_COMMAND(LATE, .late = &late));
}

/* Of sessions that are over. What was said of their last silence may still be on its way, so they have words of their own. */
static void lease_propose_linger(struct replica *replica, struct lease_marks *marks) {
	Command__Linger linger = COMMAND__LINGER__INIT;

	if (marks->n_lingering == 0)
		return;
	linger.term = replica->status.term;
	linger.n_opened = linger.n_quarters = marks->n_lingering;
	linger.opened = marks->lingering;
	linger.quarters = marks->lingering_quarters;
	replica->leases.marking = pending_push_own(replica, OWN_COMMAND(LINGER, .linger = &linger));
}

static bool lease_marks_are_full(const struct lease_marks *marks) {
	return marks->n_expired + marks->n_late + marks->n_lingering == LEASE_SESSIONS_AT_ONCE || marks->rows >= LEASE_ROWS_AT_ONCE;
}

static uint64_t lease_count_rows(const struct replica *replica, state_session_id id) {
	struct state_session session;

	return state_get_session(replica->state, id, &session) ? (uint64_t)1 + session.held + session.waiting : 0;
}

/* It is due. */
static void lease_mark(const struct replica *replica, struct lease *lease, raft_usec now, struct lease_marks *marks) {
	/* A TTL is a whole number of milliseconds, so quarters are exact. */
	raft_usec quarters = (now - lease->heard) * LEASE_QUARTERS / lease->ttl_us;

	assert(quarters > lease->quarters);
	lease->quarters = quarters < LEASE_QUARTERS ? (uint8_t)quarters : LEASE_QUARTERS;
	lease->batch = replica->leases.batch;
	if (lease->quarters == LEASE_QUARTERS)
		marks->rows += lease_count_rows(replica, lease->session);
	if (lease->detached) {
		marks->lingering[marks->n_lingering] = lease->session;
		marks->lingering_quarters[marks->n_lingering++] = lease->quarters;
	} else if (lease->quarters == LEASE_QUARTERS) {
		marks->expired[marks->n_expired++] = lease->session;
		lease->observed.expiring = true;
	} else {
		marks->late[marks->n_late] = lease->session;
		marks->quarters[marks->n_late++] = lease->quarters;
	}
}

/* A mark is overdue only if commits have stalled, and then a renewal that still waits may have arrived long ago. */
static bool lease_is_held_up(const struct replica *replica, const struct lease *lease, raft_usec now) {
	return lease->waiting > 0 && !lease->barred && lease_due(lease) < now &&
	       now - lease_due(lease) > 2 * replica->node->config.timing.heartbeat;
}

/* Marks those of a block that are due, as many as there is room for, and learns when the next one is. */
static void leases_mark_block(const struct replica *replica, struct lease_block *block, raft_usec now,
			      struct lease_marks *marks) {
	raft_usec next = LEASE_NEVER;

	for (size_t i = 0; i < LEASE_BLOCK_LEASES; i++) {
		struct lease *lease = &block->leases[i];

		if (lease->session == 0)
			continue;
		if (lease_is_held_up(replica, lease, now))
			lease_hear(lease, now);
		if (lease_due(lease) <= now && !lease_marks_are_full(marks))
			lease_mark(replica, lease, now, marks);
		if (lease_due(lease) < next)
			next = lease_due(lease);
	}
	block->due = next;
}

/* Goes on where there was no more room the last time: the first blocks must not keep the last ones from their turn. */
static void leases_collect(struct replica *replica, raft_usec now, struct lease_marks *marks) {
	struct leases *leases = &replica->leases;
	struct lease_table *table = &leases->table;

	for (size_t n = table->n_blocks; n > 0 && !lease_marks_are_full(marks); n--) {
		size_t at = leases->looked++ % table->n_blocks;

		if (table->blocks[at].due <= now)
			leases_mark_block(replica, &table->blocks[at], now, marks);
	}
	lease_table_settle(table);
}

void leases_mark(struct replica *replica) {
	struct lease_marks *marks;
	raft_usec due;

	if (!leases_due(replica, &due) || due > replica->node->clocks.mono)
		return;

	marks = turn_alloc(&replica->node->turn, sizeof *marks);
	marks->n_expired = marks->n_late = marks->n_lingering = marks->rows = 0;
	replica->leases.batch++;
	leases_collect(replica, leases_clock(replica), marks);
	replica->leases.outlived = false;
	lease_propose_expire(replica, marks);
	replica->node->tally.expired += marks->n_expired;
	lease_propose_late(replica, marks);
	lease_propose_linger(replica, marks);
}

bool leases_due(const struct replica *replica, raft_usec *ret) {
	const struct leases *leases = &replica->leases;
	const struct lease_table *table = &leases->table;
	raft_usec due;

	/* While the disk holds up what is applied, keep-alives wait unread as well. */
	if (table->n == 0 || table->due == LEASE_NEVER || !replica->ready || leases->unproved ||
	    leases->marking > replica->pendings.applied || leadership_disk_is_late(replica))
		return false;
	/* A postponed command may renew a lease by name. */
	if (!TAILQ_EMPTY(&replica->queries.commands))
		return false;
	/* What a pause has outlived may have been due before this machine started. */
	due = table->due + leases->paused;
	*ret = due > LEASES_CLOCK_BASE ? due - LEASES_CLOCK_BASE : 0;
	return true;
}

/* ---- Pauses of this process ---------------------------------------------------------------------------------------
 */

void leases_pause(struct leases *leases, raft_usec gap) {
	leases->paused += gap;
	leases->unproved = true;
	leases->round = 0;
}

static void leases_outlive_block(struct leases *leases, const struct lease_block *block, raft_usec now, raft_usec away) {
	for (size_t i = 0; i < LEASE_BLOCK_LEASES; i++) {
		struct lease *lease = &block->leases[i];

		if (lease->session == 0 || now + away < lease->heard + lease->ttl_us)
			continue;
		if (lease->heard > now - lease->ttl_us)
			lease->heard = now - lease->ttl_us;
		lease_table_schedule(&leases->table, lease);
		leases->outlived = true;
	}
}

void leases_outlive(struct replica *replica, raft_usec away) {
	const struct lease_table *table = &replica->leases.table;
	raft_usec now = leases_clock(replica);

	replica->leases.interrupted = now + away;
	/* Where not even a quarter of a TTL has passed nobody is over. */
	for (size_t i = 0; i < table->n_blocks; i++)
		if (table->blocks[i].n > 0 && table->blocks[i].due <= now + away)
			leases_outlive_block(&replica->leases, &table->blocks[i], now, away);
}

bool leases_want_round(const struct leases *leases) {
	return leases->unproved && leases->round == 0;
}

void leases_assign_round(struct leases *leases, uint64_t round) {
	if (leases_want_round(leases))
		leases->round = round;
}

void leases_prove(struct leases *leases, uint64_t proved_round) {
	if (leases->unproved && leases->round > 0 && leases->round <= proved_round)
		leases->unproved = false;
}

void leases_trust(struct leases *leases) {
	leases->unproved = false;
}
