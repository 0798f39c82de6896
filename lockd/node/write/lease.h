/* SPDX-License-Identifier: Apache-2.0 */
/* The leader's timers of sessions. Time enters the state machine only as commands: LATE for every quarter of the TTL
 * that a session is silent, EXPIRE for all of it. A leader that takes over gives each session what those marks leave of
 * its TTL, so leader changes can neither shorten a lease nor extend it without end.
 *
 * All times are on the session clock: the monotonic clock less the pauses of this process, in which keep-alives may
 * have been waiting in the socket unread. */
#ifndef LOCKD_NODE_LEASE_H
#define LOCKD_NODE_LEASE_H

#include "lockd/node/write/lease_table.h"

struct asker;
struct replica;

enum {
	/* Silent sessions that are marked at once, and the rows with which no further one is ended along with them. The
	 * next ones follow when these are applied, so that requests pass between them. */
	LEASE_SESSIONS_AT_ONCE = 512,
	LEASE_ROWS_AT_ONCE = 2048,
};

struct leases {
	struct lease_table table;
	size_t looked;    /* the block at which the next look for silent ones begins */
	raft_usec paused; /* all pauses of this process so far */
	uint64_t marking; /* ticket of the last EXPIRE or LATE, 0: none */
	uint8_t batch;    /* counts the batches of marks, of which one is outstanding at most; wraps around */
	bool unproved;    /* after a pause: nobody expires before leadership is proved again, by its lease … */
	uint64_t round;   /* … or by this round; 0: not started yet */
	bool outlived;    /* the pause has ended some: they are marked before a late keep-alive of theirs is heard */
	raft_usec interrupted; /* a request that arrived before this time may have waited through a pause */
};

raft_usec leases_clock(const struct replica *replica);

/* The leader has applied its no-op: one lease for each session of the state. */
void leases_take_over(struct replica *replica);
void leases_clear(struct leases *leases);

struct lease *lease_find(const struct leases *leases, state_session_id session);
void lease_open(struct replica *replica, state_session_id session);
void lease_end(struct replica *replica, state_session_id session);
/* Whether it may be renewed has changed. */
void lease_bar(struct replica *replica, state_session_id session);
/* It is over: from here on its heir is awaited. */
void lease_detach(struct replica *replica, state_session_id session);
/* Until it expires, if it is not heard before; 0: no lease is known. */
uint32_t lease_left_ms(const struct replica *replica, state_session_id session);
/* Whether this leader has seen the connection of the session's last renewal close. */
bool lease_connection_is_closed(const struct replica *replica, state_session_id session);
/* A sign of life that arrived at that time restarts the timer. */
void lease_hear(struct lease *lease, raft_usec arrived);
struct lease_observation lease_observation_of(const struct replica *replica, const struct asker *asker, raft_usec arrived);
/* Records an accepted renewal for the expiry log. A keep-alive can overtake a renewal that goes through the log. */
static inline void lease_observe(struct lease *lease, struct lease_observation renewal) {
	if (!lease->observed.expiring && (renewal.at >= lease->observed.at || !lease->observed.renewed))
		lease->observed = renewal;
}
/* Whether a LATE or EXPIRE may still take effect on it, or a RENEWED is not applied yet: an acknowledgement must wait.
 */
bool lease_is_marked(const struct lease *lease, uint64_t applied);
/* A RENEWED with that ticket will stand behind the mark. */
void lease_renew(struct leases *leases, struct lease *lease, raft_usec arrived, uint64_t ticket);
/* Asserts the invariant of docs/internals/LEASES.md before a reply promises the session's TTL to a request. */
void lease_assert_promise(const struct replica *replica, state_session_id session, raft_usec arrived, bool by_name);

/* ---- Leases by name ---- */

/* A command has reset the marks in the state. Marks that follow it in the log still need a RENEWED. */
void lease_clear_marks(struct replica *replica, struct lease *lease);
/* Adopts the session's TTL, which may have changed, or the claim period if its grant is unclaimed. */
void lease_follow_ttl(struct replica *replica, struct lease *lease, const struct state_session *session);
/* A waiter was granted its lock. For a lease by name, this starts the claim period. */
void lease_granted(struct replica *replica, state_session_id session);
/* A claim was admitted, so the grant must not expire while the claim commits. */
void lease_expect_claim(struct replica *replica, state_session_id session);
/* A change of the TTL was admitted. */
void lease_expect_ttl(struct replica *replica, state_session_id session);

/* A command for the lease was admitted. Returns whether lease_settle_command() must follow. */
bool lease_expect_command(const struct replica *replica, state_session_id session);
void lease_settle_command(const struct replica *replica, state_session_id session);

/* A renewal was admitted. The lease does not expire while the renewal waits for a stalled disk. Returns whether
 * lease_settle_renewal() must follow. */
bool lease_expect_renewal(const struct replica *replica, state_session_id session);
void lease_settle_renewal(struct replica *replica, state_session_id session, raft_usec arrived);
/* A renewal by the lease's owner was admitted. If it is timely, it restarts the timer before it commits. */
void lease_hear_renewal(struct replica *replica, state_session_id session);

/* Proposes marks for the silent ones. */
void leases_mark(struct replica *replica);
/* Monotonic time before which no mark is due; false: none will be. */
bool leases_due(const struct replica *replica, raft_usec *ret);

/* This process did not run for that long. */
void leases_pause(struct leases *leases, raft_usec gap);
/* Behind it: those whose TTL has passed for all that, `away` included, in which the process or its machine stood still.
 * Their holders have given them up, and what they sent meanwhile does not change that. */
void leases_outlive(struct replica *replica, raft_usec away);
bool leases_want_round(const struct leases *leases);
void leases_assign_round(struct leases *leases, uint64_t round);
void leases_prove(struct leases *leases, uint64_t proved_round);
/* The lease of leadership is valid by a clock that was read after the pause. */
void leases_trust(struct leases *leases);

#endif
