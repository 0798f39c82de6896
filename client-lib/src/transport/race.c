/* SPDX-License-Identifier: Apache-2.0 */
/* Starts further attempts, the *racers*, for a node that the client needs, or for any node while none answers (ADR 98).
 * The race for a node lasts until its connection is in use and no longer on probation. */
#include "client-lib/src/transport/internal.h"

enum {
	/* For one race. This bounds the handshakes that a client adds to the queue of an overloaded node. */
	RACERS_MAX = 4,
	/* After this time and the spread, a further racer replaces the newest one. The others keep their places. */
	REPLACE_US = 1000 * 1000,
	/* On a lossy link, late replies keep a connection from counting as silent. */
	LATE_US = 1000 * 1000,
};

/* A load balancer hides the advertised addresses, so an attempt there is nearly always in progress. */
static bool may_reach_any(const struct lockd__path *path) {
	return path->is_given || (path->is_reached && path->kind != LOCKD__PATH_LOCAL);
}

static struct lockd__attempts find_attempts(struct lockd__transport *transport, const struct lockd__node *node,
					    const struct lockd__race *race) {
	struct lockd__attempts attempts = {};

	LOCKD__EACH_CONNECTION (attempt, transport) {
		if (attempt->race == race) {
			attempts.newest = attempt;
			attempts.n_racers++;
		} else if (!attempt->race && attempt->state == LOCKD__DIALLING &&
			   (node ? attempt->path->node == node->id : may_reach_any(attempt->path))) {
			attempts.own = attempt;
		} else {
			continue;
		}
		attempts.is_established |= attempt->phase > LOCKD__CONNECTING;
	}
	return attempts;
}

/* Whether an attempt at one of the node's own addresses deserves some time before the first proxy is asked. A node that
 * was reachable and now refuses has probably crashed, and the others name it until the election ends. */
static bool has_promising_path(struct lockd__transport *transport, const struct lockd__node *node) {
	const bool has_failed = node->race.n_failed > 0;

	LOCKD__EACH_PATH (path, transport)
		if (path->node == node->id && path->kind != LOCKD__PATH_HIDDEN &&
		    (path->is_reached ? !has_failed || node->n_pinned == 0
				      : !has_failed && path->failure != LOCKD__FAILURE_SLOW))
			return true;
	return false;
}

static uint64_t bit_of(const struct lockd__transport *transport, const struct lockd__path *path) {
	return UINT64_C(1) << (path - transport->paths);
}

/* Whether a pause would gain nothing: no racer is in progress, and for a leader, each path gets its first turn at once. */
static bool is_hopeless(struct lockd__transport *transport, const struct lockd__node *node,
			const struct lockd__path *path, const struct lockd__attempts *attempts) {
	if (!node || node->connection || attempts->n_racers > 0)
		return false;
	if (node->race.n_started == 0)
		return !has_promising_path(transport, node);
	return lockd__node_is_in(transport, node, transport->demand.needed) && !node->race.is_repeating &&
	       !(node->race.tried & bit_of(transport, path));
}

/* A shared path would lead to the node only by chance, so the racer names it. */
static void start_racer(struct lockd__transport *transport, struct lockd__node *node, struct lockd__race *race,
			struct lockd__path *path) {
	const bool is_direct = !node || (path->node == node->id && !lockd__path_is_shared(transport, path));
	const bool is_new_round = race->tried & bit_of(transport, path);

	race->last_us = lockd__clock_us();
	race->n_started++;
	race->is_repeating |= is_new_round;
	race->tried = (is_new_round ? 0 : race->tried) | bit_of(transport, path);
	if (node)
		node->raced_us = race->last_us;
	lockd__connection_dial(transport, path, is_direct ? 0 : node->id, race);
	lockd__client_kick(transport->client);
}

/* The path's error then names the cause at the node's own address. */
static void end_pinned_requests(struct lockd__transport *transport, struct lockd__node *node,
				struct lockd__connection *own) {
	if (own && own->phase == LOCKD__CONNECTING && node->race.n_started > 0 &&
	    lockd__clock_us() - own->phase_us >= LOCKD__REACH_US)
		lockd__attempt_expire(own);
	else if (!own && (node->race.n_failed > 0 || !has_promising_path(transport, node)))
		lockd__on_node_unreachable(transport->client, node);
}

static int64_t run(struct lockd__transport *transport, struct lockd__node *node, struct lockd__race *race,
		   int64_t now_us) {
	const struct lockd__attempts attempts = find_attempts(transport, node, race);
	struct lockd__path *path = lockd__route_choose(transport, node);
	int64_t due_us = LOCKD__NEVER;

	assert(race->is_on);
	if (path && is_hopeless(transport, node, path, &attempts))
		due_us = node->raced_us + LOCKD__BACKOFF_US_MIN;
	else if (node && node->n_pinned > 0 && !node->connection && attempts.n_racers == 0)
		end_pinned_requests(transport, node, attempts.own);
	if (path && due_us == LOCKD__NEVER)
		due_us = lockd__pacing_race_us(transport, node, path, &attempts);
	if (attempts.n_racers == RACERS_MAX)
		due_us = MAX(due_us, race->last_us + (attempts.is_established ? REPLACE_US + transport->spread_us
									      : LOCKD__REACH_US));
	if (!path || due_us > now_us)
		return due_us;
	if (attempts.n_racers == RACERS_MAX)
		lockd__connection_fail_as(attempts.newest, LOCKD__FAILURE_REPLACED, "");
	start_racer(transport, node, race, path);
	return LOCKD__NEVER;
}

/* A slow link that is busy with a large reply is left only for the sake of a lease. A lossy link passes some replies, so
 * the status reply alone does not end the probation of a direct connection. */
static void review_probation(struct lockd__transport *transport, struct lockd__node *node, int64_t now_us) {
	const struct lockd__demand *demand = &transport->demand;
	struct lockd__connection *connection = node->connection;
	const bool is_needed = lockd__node_is_in(transport, node, demand->needed);
	const bool is_asked = connection->question_us > 0;

	if (connection->state == LOCKD__IN_USE) {
		if (is_needed && demand->has_lease_at_stake && is_asked &&
		    now_us - connection->question_us >= LATE_US && connection->heard_us > connection->question_us)
			connection->state = LOCKD__ON_PROBATION;
	} else if (!is_needed ||
		   (!is_asked && (connection->toward || !lockd__node_is_in(transport, node, demand->overdue)))) {
		connection->state = LOCKD__IN_USE;
		node->is_suspect &= connection->toward || is_asked;
	}
}

/* The only connected node may be cut off from the majority, and then cannot name the leader. */
static bool is_wanted(struct lockd__transport *transport, const struct lockd__node *node) {
	if (node->connection)
		return node->connection->state == LOCKD__ON_PROBATION;
	return node->n_pinned > 0 || lockd__node_is_in(transport, node, transport->demand.needed) ||
	       (node->id != 0 && transport->demand.is_searching && lockd__nodes_any_connected(transport) &&
		!lockd__node_is_reached(transport, node->id));
}

/* Any node that is away may be needed as a proxy for a leader. */
static void begin(struct lockd__transport *transport, struct lockd__node *node, int64_t now_us) {
	const struct lockd__connection *own = find_attempts(transport, node, &node->race).own;

	node->race.is_on = true;
	node->race.last_us = node->connection ? node->connection->heard_us : own ? own->dialled_us : now_us;
	if (node->path && node->path->kind == LOCKD__PATH_TUNNEL)
		node->race.tried = bit_of(transport, node->path);
	lockd__paths_hurry(transport, lockd__node_is_in(transport, node, transport->demand.needed) ? 0 : node->id);
}

static int64_t tick_node(struct lockd__transport *transport, struct lockd__node *node, int64_t now_us) {
	if (node->connection)
		review_probation(transport, node, now_us);
	if (!is_wanted(transport, node)) {
		node->race = (struct lockd__race){};
		return LOCKD__NEVER;
	}
	if (!node->race.is_on) {
		const int64_t due_us = lockd__pacing_wait_end_us(transport, node->id, NULL);

		if (due_us > now_us)
			return due_us;
		/* An idle client leaves the first attempt to the path, which delays it in a crowd. */
		if (transport->demand.is_idle && !find_attempts(transport, node, &node->race).own)
			return LOCKD__NEVER;
		begin(transport, node, now_us);
	}
	return run(transport, node, &node->race, now_us);
}

/* This race runs only beside another attempt, so it never shortens a back-off. */
static int64_t tick_any(struct lockd__transport *transport, int64_t now_us) {
	struct lockd__race *race = &transport->race;
	const struct lockd__connection *own = NULL;

	if (!transport->demand.is_idle && !lockd__nodes_any_serves(transport))
		own = find_attempts(transport, NULL, race).own;
	if (!own) {
		*race = (struct lockd__race){};
		return LOCKD__NEVER;
	}
	if (!race->is_on)
		*race = (struct lockd__race){.is_on = true, .last_us = own->dialled_us};
	return run(transport, NULL, race, now_us);
}

int64_t lockd__races_tick(struct lockd__transport *transport, int64_t now_us) {
	int64_t next_us = tick_any(transport, now_us);

	LOCKD__EACH_NODE (node, transport) {
		const int64_t due_us = tick_node(transport, node, now_us);

		next_us = MIN(next_us, due_us);
	}
	return next_us;
}
