/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/transport/race.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/transport/pacing.h"
#include "client-lib/src/transport/proxy.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>

enum {
	/* For one endpoint. This bounds the handshakes that a client adds to the queue of an overloaded node. */
	RACERS_MAX = 4,
	/* A new racer costs no more than TCP's first repetition of a SYN, and does not back off. */
	CONNECT_US = 1000 * 1000,
	/* On a lossy link, late replies keep a connection from counting as silent. */
	LATE_US = 1000 * 1000,
};

struct racers {
	unsigned n;
	bool established; /* one of them, or the endpoint's own attempt, may be in a node's queue of handshakes */
	struct lockd__connection *newest;
};

static struct racers find_racers(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	struct racers racers = {0};
	struct lockd__connection *connection;

	TAILQ_FOREACH (connection, &client->connections, link) {
		if (connection->endpoint != endpoint || connection->silent)
			continue;
		/* Nothing has followed the greeting of a connection that owes an answer, so it is in no queue. */
		racers.established |=
			connection->phase > LOCKD__CONNECTING && !lockd__connection_owes_answer(connection);
		if (connection->purpose == LOCKD__RACER) {
			racers.n++;
			racers.newest = connection;
		}
	}
	return racers;
}

/* A slow link that is busy with a large reply is left only for the sake of a lease. */
static bool is_late(const struct lockd_client *client, const struct lockd__connection *connection) {
	const int64_t now_us = lockd__clock_us();

	return now_us - connection->question_us >= LATE_US && connection->heard_us > connection->question_us &&
	       (!TAILQ_EMPTY(&client->keepalives) || client->leases.held_until_us > now_us);
}

/* A late keep-alive outweighs a request that cannot be repeated: that call fails, but the holders keep their locks. */
static bool may_replace(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	const struct lockd__keepalive *keepalive;

	TAILQ_FOREACH (keepalive, &client->keepalives, link)
		if (keepalive->connection == endpoint->connection && lockd__clock_us() - keepalive->sent_us >= LATE_US)
			return true;
	return lockd__endpoint_is_replaceable(endpoint);
}

/* A gateway renews its leases with ordinary requests. */
static bool awaits_replies(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	const bool holds_leases = client->leases.held_until_us > lockd__clock_us();

	for (const struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		if (group->leader.node == endpoint->node &&
		    (group->leader.doubted || (holds_leases && (group->sent > 0 || !RB_EMPTY(&group->waiting)))))
			return may_replace(client, endpoint);
	return !TAILQ_EMPTY(&client->keepalives);
}

/* A lossy link passes some replies, so the status reply alone does not end a race against a direct connection. */
static bool is_unproven(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	if (endpoint->race.began_us == 0)
		return endpoint->connection->question_us > 0 && is_late(client, endpoint->connection);
	return endpoint->connection->question_us > 0 || (!endpoint->through[0] && awaits_replies(client, endpoint));
}

static bool is_wanted(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	if (!endpoint->used || endpoint->refused || (endpoint->full && !endpoint->connection) ||
	    endpoint->through[0] == '/')
		return false;
	if (endpoint->greeted)
		return lockd__endpoint_is_leader(client, endpoint) && is_unproven(client, endpoint);
	if (lockd__endpoint_is_covered(client, endpoint))
		return false;
	return lockd__proxy_is_needed(client, endpoint) ||
	       ((endpoint->reached || !endpoint->learned) && !lockd__endpoint_is_any_greeted(client) &&
		!lockd__pacing_is_idle(client));
}

/* Whether nothing that is in progress can succeed, so that a pause before the next racer would gain nothing. */
static bool is_hopeless(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	if (endpoint->race.n_started > 0)
		return !endpoint->greeted && lockd__proxy_has_untried_follower(client, endpoint);
	return endpoint->timed_out || (!endpoint->connection && (!endpoint->reached || endpoint->pinned > 0));
}

static void start_racer(struct lockd_client *client, struct lockd__endpoint *endpoint,
			const struct lockd__endpoint *way, int64_t now_us) {
	struct lockd__race *race = &endpoint->race;

	race->last_us = now_us;
	lockd__proxy_note_tried(client, endpoint, way);
	(void)lockd__connection_dial(client, endpoint, LOCKD__RACER, way, way->rotation + race->n_started++);
}

static int64_t tick(struct lockd_client *client, struct lockd__endpoint *endpoint, int64_t now_us) {
	struct lockd__race *race = &endpoint->race;
	const struct lockd__endpoint *way;
	struct racers racers;
	int64_t due_us;

	/* The endpoint's own attempt goes first, so a race never shortens the waits of pacing.h. */
	if (race->began_us == 0 && endpoint->connection) {
		race->began_us = now_us;
		race->last_us = MAX(endpoint->connection->dialled_us, endpoint->connection->heard_us);
	}
	if (race->began_us == 0 || !(way = lockd__proxy_next(client, endpoint)))
		return LOCKD__NEVER;
	racers = find_racers(client, endpoint);
	due_us = racers.n == 0 && is_hopeless(client, endpoint)
			 ? now_us
			 : lockd__pacing_race_us(client, endpoint, way, racers.established);
	/* The older racers stay, because they keep their places if the node is merely busy. */
	if (racers.n == RACERS_MAX)
		due_us = MAX(due_us, race->last_us + CONNECT_US + client->spread_us);
	if (due_us > now_us)
		return due_us;
	if (racers.n == RACERS_MAX)
		lockd__connection_fail_as(racers.newest, LOCKD__FAILURE_REPLACED, "replaced");
	start_racer(client, endpoint, way, now_us);
	lockd__client_kick(client);
	return LOCKD__NEVER;
}

static int64_t find_end_us(const struct lockd__connection *racer) {
	return racer->phase == LOCKD__CONNECTING ? racer->phase_us + CONNECT_US : racer->greet_by_us;
}

int64_t lockd__race_tick(struct lockd_client *client, int64_t now_us) {
	struct lockd__connection *connection, *next;
	int64_t next_us = LOCKD__NEVER, due_us;

	for (struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++) {
		if (e->race.began_us == 0 && (!e->used || (e->greeted && e->connection->question_us == 0)))
			continue;
		if (is_wanted(client, e)) {
			due_us = tick(client, e, now_us);
			next_us = MIN(next_us, due_us);
			continue;
		}
		e->race = (struct lockd__race){0};
		if (e->greeted && !e->through[0] && e->connection->question_us == 0)
			e->suspect = false;
	}
	TAILQ_FOREACH_SAFE (connection, &client->connections, link, next) {
		if (connection->purpose != LOCKD__RACER)
			continue;
		if (connection->endpoint->race.began_us == 0) {
			lockd__connection_fail_as(connection, LOCKD__FAILURE_REPLACED, "the race has ended");
		} else if (find_end_us(connection) <= now_us) {
			/* This can close a second connection, so the next tick continues. */
			lockd__connection_fail(connection, "no answer");
			return now_us;
		} else {
			next_us = MIN(next_us, find_end_us(connection));
		}
	}
	return next_us;
}

/* A load balancer can lead any endpoint to the link that has gone silent. */
bool lockd__race_needs_proof(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	return endpoint->race.began_us > 0 && endpoint->greeted && lockd__endpoint_is_leader(client, endpoint) &&
	       (endpoint->suspect || lockd__proxy_is_balancer(client, endpoint));
}

/* A greeted connection that owes an answer loses against a racer that has completed a later round trip. A direct one also
 * loses against any proxy, or a distant client would close the working path each time that both are dialled together. */
static bool has_won(const struct lockd__connection *racer, const Client__HelloReply *reply) {
	const struct lockd__endpoint *endpoint = racer->endpoint;
	int64_t question_us;
	bool is_failing;

	if (!is_wanted(racer->client, endpoint) || endpoint->race.began_us == 0)
		return false;
	if (racer->toward ? reply->node != endpoint->node : strcmp(racer->address, endpoint->address) != 0)
		return false;
	if (!endpoint->greeted)
		return true;
	question_us = endpoint->connection->question_us;
	/* A request that cannot be repeated keeps its connection, unless that is about to count as silent anyway. */
	is_failing = question_us > endpoint->connection->heard_us && lockd__clock_us() - question_us >= LOCKD__REACH_US;
	return (is_failing || may_replace(racer->client, endpoint)) &&
	       ((question_us > 0 && question_us <= racer->phase_us) || (racer->toward && !endpoint->through[0]));
}

void lockd__race_answered(struct lockd__connection *racer, const Client__HelloReply *reply) {
	struct lockd__endpoint *endpoint = racer->endpoint;

	assert(racer->purpose == LOCKD__RACER);
	if (reply->status != LOCKD_OK || !has_won(racer, reply)) {
		lockd__connection_fail(racer, "another path is used");
		return;
	}
	endpoint->suspect = endpoint->suspect || (endpoint->greeted && !endpoint->through[0]);
	lockd__endpoint_adopt(racer, reply);
}

void lockd__race_hand_over(struct lockd_client *client, const struct lockd__endpoint *from,
			   struct lockd__endpoint *to) {
	struct lockd__connection *racer;

	assert(from != to);
	if (!to || to->greeted)
		return;
	if (to->race.began_us == 0) {
		to->race = from->race;
		lockd__proxy_note_untried(client, to,
					  from); /* it was tried as the node's own address, not as a proxy */
	}
	TAILQ_FOREACH (racer, &client->connections, link)
		if (racer->endpoint == from && racer->purpose == LOCKD__RACER && racer->toward == to->node &&
		    find_racers(client, to).n < RACERS_MAX)
			racer->endpoint = to;
}

bool lockd__race_may_succeed(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	return is_wanted(client, endpoint) && endpoint->race.began_us > 0 &&
	       (find_racers(client, endpoint).n > 0 ||
		(is_hopeless(client, endpoint) && lockd__proxy_next(client, endpoint)));
}

void lockd__race_end_if_unwanted(const struct lockd_client *client, struct lockd__endpoint *endpoint) {
	if (!is_wanted(client, endpoint))
		endpoint->race = (struct lockd__race){0};
}
