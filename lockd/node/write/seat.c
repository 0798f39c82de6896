/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/write/seat.h"

#include "lockd/node/write/grant_reply.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/replica.h"
#include "lockd/node/base/tally.h"

#include <lockd/status.h>

static int seat_compare_key(const struct seat *a, const struct seat *b) {
	if (a->session != b->session)
		return a->session < b->session ? -1 : 1;
	return a->sequence < b->sequence ? -1 : a->sequence > b->sequence;
}

static int seat_compare_due(const struct seat *a, const struct seat *b) {
	if (a->due != b->due)
		return a->due < b->due ? -1 : 1;
	return seat_compare_key(a, b);
}

RB_GENERATE_INTERNAL(seats_by_key, seat, by_key, seat_compare_key, __attribute__((unused)) static)
RB_GENERATE_INTERNAL(seats_by_due, seat, by_due, seat_compare_due, __attribute__((unused)) static)

/* ---- Which seats there are ----------------------------------------------------------------------------------------
 */

static void seat_unschedule(struct seats *seats, struct seat *seat) {
	if (seat->due > 0)
		RB_REMOVE(seats_by_due, &seats->by_due, seat);
	seat->due = 0;
}

static struct seat *seat_find(struct seats *seats, state_session_id session, uint64_t sequence) {
	struct seat key = {.session = session, .sequence = sequence};

	return RB_FIND(seats_by_key, &seats->by_key, &key);
}

/* Finds it or makes it, with its full wait ahead. */
static struct seat *seat_have(struct replica *replica, state_session_id session, uint64_t sequence, uint32_t wait_ms) {
	struct seats *seats = &replica->seats;
	struct seat *seat = seat_find(seats, session, sequence);

	if (seat)
		return seat;
	seat = memory_new(sizeof *seat);
	seat->session = session;
	seat->sequence = sequence;
	seat->seats = seats;
	seat->since = replica->node->clocks.mono;
	RB_INSERT(seats_by_key, &seats->by_key, seat);
	if (wait_ms != STATE_WAIT_FOREVER) {
		seat->due = replica->node->clocks.mono + (raft_usec)wait_ms * 1000;
		RB_INSERT(seats_by_due, &seats->by_due, seat);
	}
	return seat;
}

static void seat_leave_client(struct seat *seat) {
	if (!seat->client)
		return;
	LIST_REMOVE(seat, of_client);
	seat->client = NULL;
	seat->seats->asked--;
}

static void seat_free(struct seats *seats, struct seat *seat) {
	seat_leave_client(seat);
	seat_unschedule(seats, seat);
	RB_REMOVE(seats_by_key, &seats->by_key, seat);
	free(seat);
}

/* The wait began under another leader, so part of it has elapsed. */
static void seat_resume(struct replica *replica, const struct state_seat *seat) {
	raft_usec left_us = group_clock_left(replica, seat->timer, (raft_usec)seat->wait_ms * 1000);

	(void)seat_have(replica, seat->session, seat->sequence, (uint32_t)((left_us + 999) / 1000));
}

void seats_take_over(struct replica *replica) {
	struct state_seat seat = {0};

	while (state_next_seat(replica->state, seat.enqueued, &seat))
		seat_resume(replica, &seat);
}

void seat_arrive(struct replica *replica, const struct state_outcome *outcome) {
	struct state_seat seat;

	/* A later command of the same entry may have served the waiter. */
	if (replica->ready && state_next_seat_of(replica->state, outcome->session, outcome->sequence - 1, &seat) &&
	    seat.sequence == outcome->sequence)
		seat_resume(replica, &seat);
}

void seats_clear(struct seats *seats) {
	while (!RB_EMPTY(&seats->by_key))
		seat_free(seats, RB_ROOT(&seats->by_key));
}

void seats_resign(struct replica *replica) {
	struct seat *seat;

	RB_FOREACH (seat, seats_by_key, &replica->seats.by_key) {
		if (seat->client)
			client_reply_status(replica->node, seat->client->connection, seat->id, LOCKD_LEADER_CHANGED,
					    NULL);
	}
	seats_clear(&replica->seats);
}

/* ---- Who asks -----------------------------------------------------------------------------------------------------
 */

void seat_wait(struct replica *replica, const struct asker *asker, const struct state_outcome *outcome,
	       int retry_status) {
	struct client *client = client_find(replica->node, asker->connection);
	struct seats *seats = &replica->seats;
	struct seat *seat = seat_have(replica, outcome->session, outcome->sequence, outcome->wait_ms);

	/* The outcome goes to the latest requester, and the earlier one gets QUEUED, because the waiter stays.
	 * A lower frame ID suggests a late copy from a connection that the library has left, so the earlier requester
	 * must ask again. */
	if (client && seat->client)
		client_reply_status(replica->node, seat->client->connection, seat->id,
				    client != seat->client && asker->id < seat->id ? retry_status : LOCKD_QUEUED, NULL);
	if (!client)
		return;
	seat_leave_client(seat);
	seat->client = client;
	seat->id = asker->id;
	LIST_INSERT_HEAD(&client->seats, seat, of_client);
	seats->asked++;
	seat->may_claim = asker->may_claim;
	if (outcome->parked) {
		Client__Reply reply = CLIENT__REPLY__INIT;

		reply.status = LOCKD_QUEUED;
		reply.parking = true;
		client_reply(replica->node, asker->connection, asker->id, &reply);
	}
}

bool seat_request_claim(struct replica *replica, const struct state_seat *waiter) {
	struct seat *seat = seat_find(&replica->seats, waiter->session, waiter->sequence);
	Client__Reply reply = CLIENT__REPLY__INIT;

	if (!seat || !seat->client || !seat->may_claim)
		return false;
	reply.revision = replica_revision(replica);
	client_reply(replica->node, seat->client->connection, seat->id, &reply);
	seat_leave_client(seat);
	return true;
}

void seat_resolve(struct replica *replica, const struct state_outcome *outcome) {
	struct seat *seat = seat_find(&replica->seats, outcome->session, outcome->sequence);

	if (!seat)
		return;
	if (outcome->status == LOCKD_OK)
		tally_latency(replica->node, NODE_WAIT, replica->node->clocks.mono - seat->since);
	if (seat->client) {
		struct asker asker = {.connection = seat->client->connection, .id = seat->id};

		if (outcome->status == LOCKD_DENIED)
			denial_log_write(replica, asker.connection, "wait", (struct node_bytes){0});
		held_reply(replica, &asker, outcome);
	}
	seat_free(&replica->seats, seat);
}

void seats_end_session(struct replica *replica, state_session_id session) {
	struct seat key = {.session = session}, *seat;

	while ((seat = RB_NFIND(seats_by_key, &replica->seats.by_key, &key)) && seat->session == session) {
		if (seat->client)
			client_reply_status(replica->node, seat->client->connection, seat->id, LOCKD_SESSION_EXPIRED,
					    NULL);
		seat_free(&replica->seats, seat);
	}
}

void seats_forget_client(struct client *client) {
	while (!LIST_EMPTY(&client->seats))
		seat_leave_client(LIST_FIRST(&client->seats));
}

/* ---- Until when ---------------------------------------------------------------------------------------------------
 */

static uint64_t seat_propose_timer(struct replica *replica, const struct seat *seat) {
	Command__Timer timer = COMMAND__TIMER__INIT;

	timer.term = replica->status.term;
	timer.opened = seat->session;
	timer.sequence = seat->sequence;
	return pending_push_own(replica, OWN_COMMAND(TIMER, .timer = &timer));
}

void seats_expire(struct replica *replica) {
	struct seats *seats = &replica->seats;
	uint64_t ticket = seats->timing;
	raft_usec due;

	for (int i = 0; i < SEAT_TIMERS_PER_TURN && seats_due(replica, &due) && due <= replica->node->clocks.mono;
	     i++) {
		struct seat *seat = RB_MIN(seats_by_due, &seats->by_due);

		ticket = seat_propose_timer(replica, seat);
		seat_unschedule(seats, seat);
	}
	seats->timing = ticket;
}

bool seats_due(const struct replica *replica, raft_usec *ret) {
	const struct seat *first = RB_MIN(seats_by_due, (struct seats_by_due *)&replica->seats.by_due);

	if (!first || replica->seats.timing > replica->pendings.applied)
		return false;
	*ret = first->due;
	return true;
}
