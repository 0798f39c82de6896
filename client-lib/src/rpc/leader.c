/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/client.h"
#include "client-lib/src/base/clock.h"

#include <limits.h>

enum {
	ASK_US_MIN = 10 * 1000,
	/* Elections are over within a few hundred milliseconds, and until then every wait is one of our callers'. Past
	   ASKS_QUICK questions there is no majority: nothing is lost by asking less often. */
	ASK_US_QUICK = 40 * 1000,
	ASKS_QUICK = 32,
	ASK_US_MAX = 400 * 1000,
	/* Questions without a result, about half a second, after which a node without a cluster is left. */
	ASKS_BLANK = 16,
	/* While the leader is known, but may hang, or its silence says nothing. */
	ASK_DOUBTED_US = 250 * 1000,
	ASK_PATIENT_US = 2 * 1000 * 1000,
	ANSWER_US = 500 * 1000,
	/* An answer that needs no waiting is overdue after that long; looked for that often. */
	OVERDUE_US = 500 * 1000,
	CHECK_US = 100 * 1000,
	/* A connection that leaves a status request unanswered for this long is silent. */
	SILENT_US = 1000 * 1000,
	/* Hints followed at once before a node answers as leader. */
	HOPS_MAX = 3,
};

struct lockd__connection *lockd__leader_connection(const struct lockd__group *group) {
	const struct lockd__node *node = lockd__node_find(&group->client->transport, group->leader.node);

	return node ? node->connection : NULL;
}

static int64_t ask_backoff_us(const struct lockd__group *group) {
	int64_t range_us = group->leader.asks < ASKS_QUICK ? ASK_US_QUICK : ASK_US_MAX;

	return ASK_US_MIN + lockd__client_jitter_us(group->client, range_us) + group->leader.pause_us;
}

/* The thread sleeps until the answer to the last question is overdue: it must hear of the earlier time. */
static void ask_later(struct lockd__group *group) {
	group->leader.ask_us = lockd__clock_us() + ask_backoff_us(group);
	lockd__client_kick(group->client);
}

void lockd__leader_hint(struct lockd__group *group, uint32_t node) {
	struct lockd_client *client = group->client;
	const struct lockd__node *named = lockd__node_find(&client->transport, node);

	if (!named || node == group->leader.node)
		return;
	lockd__client_kick(client);
	if (!named->connection) {
		group->leader.expected = node;
		return;
	}
	group->leader.node = node;
	group->leader.expected = 0;
	client->transport.settled = client->transport.incarnated;
	group->prompt_max = UINT_MAX;
	group->leader.asked = NULL;
	group->leader.asks = group->leader.voters.n = 0;
	group->leader.doubted = group->leader.searching = false;
	if (named->connection != group->leader.suspended)
		lockd__client_requeue(client, group, NULL);
	group->leader.suspended = NULL;
	lockd__keepalive_now(group);
}

void lockd__leader_lost(struct lockd__group *group) {
	if (group->leader.node == 0)
		return;
	group->leader.node = 0;
	group->leader.asks = 0;
	group->leader.lost_us = lockd__clock_us();
	group->leader.pause_us = lockd__pacing_retry_us(&group->client->transport, NULL);
	group->leader.ask_us =
		group->leader.lost_us + lockd__client_jitter_us(group->client, ASK_US_MIN) + group->leader.pause_us;
	if (!group->leader.suspended)
		lockd__client_requeue(group->client, group, NULL);
	lockd__client_kick(group->client);
}

static bool is_named(const struct lockd__group *group, uint32_t leader) {
	LOCKD__EACH_NODE (node, &group->client->transport)
		if (node->connection && node->leaders[group->number - 1] == leader)
			return true;
	return false;
}

/* Stops dialling a former leader. Each attempt through a proxy would cost the other nodes a handshake, just while they
 * hold an election. */
static void note_election(struct lockd__group *group) {
	const uint32_t node = group->leader.expected;

	if (node != 0 && lockd__node_is_reached(&group->client->transport, node) && !is_named(group, node))
		group->leader.expected = 0;
	if (lockd__quorum_find_named_leader(group) == 0)
		group->leader.cut_us = 0;
}

/* Returns the group's leader and its term. The leader is 0 if the node knows none. */
static Client__Group find_named(const Client__HelloReply *reply, const struct lockd__group *group) {
	if (group->number == LOCKD__GROUP_MEMBERS)
		return (Client__Group){.leader = reply->leader, .term = reply->term};
	for (size_t i = 0; i < reply->n_groups; i++)
		if (reply->groups[i]->group == group->number)
			return *reply->groups[i];
	return (Client__Group){.leader = 0};
}

/* News counts at once. A greeting counts only if no leader is known, or if the expected one confirms itself. News that a
 * slow link has delayed can name the leader of an earlier term. */
static void take_named(struct lockd__group *group, struct lockd__node *from, Client__Group named, bool is_news) {
	struct lockd__leader *leader = &group->leader;

	from->leaders[group->number - 1] = named.leader;
	if (is_news && leader->node == from->id && named.leader != from->id)
		lockd__leader_lost(group);
	if (is_news && named.leader == 0)
		note_election(group);
	if (named.leader == 0 || (leader->node != 0 && named.term < leader->named_term))
		return;
	leader->named_term = named.term;
	if (leader->node == 0 || is_news || (named.leader == from->id && leader->expected == from->id))
		lockd__leader_hint(group, named.leader);
}

void lockd__leader_take_greeting(struct lockd_client *client, struct lockd__connection *connection,
				 const Client__HelloReply *reply) {
	const bool is_news = connection->state != LOCKD__DIALLING;

	if (lockd__greeting_switches_cluster(connection, reply))
		lockd__groups_forget(client);
	if (!lockd__greeting_take(connection, reply, client->groups[0].leader.node))
		return;
	lockd__groups_learn(client, reply);
	for (struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		take_named(group, connection->node, find_named(reply, group), is_news);
	if (reply->leader == reply->node && client->groups[0].leader.node == reply->node)
		lockd__nodes_mark_left(&client->transport, reply);
	lockd__driver_signal(&client->handle.left);
}

void lockd__leader_refused(struct lockd__group *group, struct lockd__connection *connection,
			   const Client__Reply *reply) {
	uint32_t node = connection->node->id;

	if (group->leader.node == node)
		lockd__leader_lost(group);
	if (group->leader.node != 0)
		return;
	if (reply->leader == node) { /* no news will follow */
		group->leader.ask_us -= group->leader.pause_us;
		group->leader.pause_us = 0;
		return;
	}
	/* Nodes that send us in circles are asked with a back-off instead. */
	if (group->leader.hops == HOPS_MAX) {
		ask_later(group);
		return;
	}
	group->leader.hops++;
	lockd__leader_hint(group, reply->leader);
}

void lockd__leader_gone(struct lockd_client *client, struct lockd__connection *connection) {
	/* A silent connection has lost its node before. */
	const uint32_t node = connection->dead && connection->state == LOCKD__SILENT ? 0 : connection->node->id;

	for (struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++) {
		if (group->leader.asked == connection) {
			group->leader.asked = NULL;
			group->leader.ask_us = 0;
			lockd__client_kick(client);
		}
		if (group->leader.suspended == connection)
			group->leader.suspended = NULL;
		if (node == 0 || node != group->leader.node || lockd__leader_connection(group))
			continue;
		if (!connection->dead)
			group->leader.suspended = connection;
		if (is_named(group, node))
			group->leader.cut_us = lockd__clock_us();
		lockd__leader_lost(group);
		/* The connection or its proxy may have failed rather than the leader, and no other node may be left to
		 * name the leader. */
		if (group->leader.expected == 0 &&
		    (is_named(group, node) || connection->toward || !lockd__nodes_any_connected(&client->transport)))
			group->leader.expected = node;
	}
}

static struct lockd__group *find_asking(struct lockd_client *client, uint64_t frame_id) {
	for (struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		if (group->leader.asked && group->leader.ask_id == frame_id)
			return group;
	return NULL;
}

bool lockd__leader_answered(struct lockd_client *client, struct lockd__connection *connection, uint64_t frame_id,
			    const Client__Reply *reply) {
	struct lockd__group *group = find_asking(client, frame_id);
	uint32_t from = connection->node->id;
	struct lockd__leader *leader;

	if (!group)
		return false;
	leader = &group->leader;
	leader->asked = NULL;
	ask_later(group);
	if (reply->node)
		lockd__quorum_note_voters(&leader->voters, reply->node);
	/* A node that is cut off goes on naming the leader of a term that is over. */
	if (!reply->node || reply->node->term < leader->term_max)
		return true;
	leader->term_max = reply->node->term;
	if (reply->node->leader == 0 && from == leader->node)
		lockd__leader_lost(group);
	else
		lockd__leader_hint(group, reply->node->leader);
	return true;
}

static void ask(struct lockd__group *group, int64_t now_us) {
	struct lockd_client *client = group->client;
	struct lockd__leader *leader = &group->leader;

	leader->asks++;
	leader->asked_us = now_us;
	leader->pause_us = lockd__pacing_retry_us(&client->transport, NULL);
	leader->ask_us = now_us + ask_backoff_us(group);
	for (size_t i = 0; i < client->transport.n_nodes; i++) {
		const struct lockd__node *node = &client->transport.nodes[leader->turn++ % client->transport.n_nodes];

		if (!node->connection || (leader->doubted && node->id == leader->node))
			continue;
		/* Behind a load balancer this can be the only connection, and a new one can reach another node. */
		if (leader->node == 0 && lockd__connection_is_overdue(node->connection, SILENT_US)) {
			lockd__connection_set_aside(node->connection, LOCKD__FAILURE_OTHER);
			continue;
		}
		leader->asked = node->connection;
		leader->ask_id = lockd__connection_ask(node->connection, lockd__group_on_wire(group));
		leader->ask_us = now_us + ANSWER_US;
		return;
	}
}

static const struct lockd__keepalive *first_keepalive(const struct lockd__group *group) {
	const struct lockd__keepalive *keepalive;

	TAILQ_FOREACH (keepalive, &group->client->keepalives, link)
		if (lockd__group_find(group->client, keepalive->roll->group) == group)
			return keepalive;
	return NULL;
}

/* Whether an answer that needs no waiting is overdue at the leader. */
static bool is_overdue(const struct lockd__group *group, int64_t now_us) {
	struct lockd__connection *connection = lockd__leader_connection(group);
	const struct lockd__keepalive *keepalive = first_keepalive(group);
	struct lockd__request *request;

	if (lockd__connection_is_overdue(connection, OVERDUE_US))
		return true;
	if (keepalive && now_us - keepalive->sent_us > OVERDUE_US)
		return true;
	RB_FOREACH (request, lockd__sent, &group->client->sent) {
		if (now_us - request->sent_us <= OVERDUE_US)
			return false;
		if (request->home != group || request->connection != connection || lockd__request_type(request)->patient)
			continue;
		if (!request->queued && (request->kind != LOCKD__ACQUIRE || request->wait_ms == 0))
			return true;
	}
	return false;
}

/* Nobody waits for the answer: whatever comes shows that the connection lives. */
static void probe(const struct lockd__group *group, struct lockd__connection *connection,
		  enum lockd__failure failure, int64_t now_us) {
	if (now_us - connection->asked_us < SILENT_US)
		return;
	if (connection->owes_answer)
		lockd__connection_set_aside(connection, failure);
	else
		(void)lockd__connection_ask(connection, lockd__group_on_wire(group));
}

static void check(struct lockd__group *group, int64_t now_us) {
	struct lockd__leader *leader = &group->leader;

	leader->check_us = now_us + CHECK_US;
	leader->doubted = is_overdue(group, now_us);
	if (leader->doubted)
		probe(group, lockd__leader_connection(group), LOCKD__FAILURE_OTHER, now_us);
}

/* check() does not cover a connection that carries only reads and status requests. */
static void probe_after_read_timeouts(struct lockd_client *client, int64_t now_us) {
	LOCKD__EACH_CONNECTION (connection, &client->transport) {
		if (!connection->read_timed_out)
			continue;
		connection->read_timed_out = false;
		if (connection->state != LOCKD__SILENT)
			probe(&client->groups[0], connection, LOCKD__FAILURE_REPLACED, now_us);
	}
}

void lockd__leader_watch(struct lockd__group *group, int64_t now_us) {
	if (!group->leader.unwatched)
		return;
	group->leader.unwatched = false;
	group->leader.check_us = now_us + CHECK_US;
	lockd__client_kick(group->client);
}

static int64_t ask_interval_us(const struct lockd__group *group) {
	if (group->leader.doubted)
		return ASK_DOUBTED_US + group->leader.pause_us;
	return !lockd__observe_any(group) && group->patient == 0 ? LOCKD__NEVER : ASK_PATIENT_US;
}

static bool needs_leader(const struct lockd__group *group) {
	return !RB_EMPTY(&group->waiting) || (group->leader.suspended && group->sent > 0) ||
	       lockd__session_any(group) || lockd__observe_any(group);
}

/* A node that has not joined a cluster names no members. Behind a load balancer, a new connection can reach one. */
static void leave_blank_nodes(struct lockd_client *client) {
	LOCKD__EACH_NODE (node, &client->transport)
		if (node->connection && !node->is_founded && node->connection->path->is_given && node->n_pinned == 0)
			lockd__connection_fail(node->connection, "the node has not joined a cluster");
}

static int64_t tick_leaderless(struct lockd__group *group, int64_t now_us) {
	struct lockd__leader *leader = &group->leader;
	int64_t search_us;

	if (!needs_leader(group))
		return LOCKD__NEVER;
	if (leader->lost_us == 0)
		leader->lost_us = now_us;
	search_us = leader->searching ? LOCKD__NEVER : lockd__pacing_search_us(&group->client->transport, leader->lost_us);
	if (leader->ask_us <= now_us) {
		if (group->number != LOCKD__GROUP_MEMBERS)
			lockd__parts_give_up(group, now_us);
		ask(group, now_us);
		if (leader->asks % ASKS_BLANK == 0)
			leave_blank_nodes(group->client);
	}
	if (!leader->searching && search_us <= now_us) {
		leader->searching = true;
		lockd__client_kick(group->client);
	}
	return leader->searching || leader->ask_us < search_us ? leader->ask_us : search_us;
}

static int64_t tick(struct lockd__group *group, int64_t now_us) {
	struct lockd__leader *leader = &group->leader;
	int64_t interval_us;

	if (leader->node == 0)
		return tick_leaderless(group, now_us);
	if (group->sent == 0 && !first_keepalive(group) && !lockd__observe_any(group)) {
		/* check() no longer runs, and a doubt would keep the client dialling the nodes that have left. */
		leader->doubted = leader->doubted && lockd__leader_connection(group)->owes_answer;
		/* A client with sessions ticks regularly. Any other stays watched until check_us, so that consecutive
		 * calls do not each wake the I/O thread. */
		if (!RB_EMPTY(&group->client->sessions))
			return LOCKD__NEVER;
		leader->unwatched = leader->check_us <= now_us;
		return leader->unwatched ? LOCKD__NEVER : leader->check_us;
	}
	if (leader->check_us <= now_us)
		check(group, now_us);
	if (leader->node == 0) /* it was given up; the next turn asks */
		return now_us;
	interval_us = ask_interval_us(group);
	if (interval_us == LOCKD__NEVER)
		return leader->check_us;
	if (leader->asked_us + interval_us <= now_us)
		ask(group, now_us);
	interval_us += leader->asked_us;
	return interval_us < leader->check_us ? interval_us : leader->check_us;
}

int64_t lockd__leader_tick(struct lockd_client *client, int64_t now_us) {
	int64_t next_us = LOCKD__NEVER, group_us;

	probe_after_read_timeouts(client, now_us);
	for (struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++) {
		group_us = tick(group, now_us);
		if (group_us < next_us)
			next_us = group_us;
	}
	return next_us;
}
