/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/client.h"
#include "client-lib/src/base/clock.h"
#include "client-lib/src/transport/pacing.h"
#include "client-lib/src/transport/proxy.h"
#include "client-lib/src/transport/race.h"
#include "client-lib/src/transport/silence.h"

#include "api/frame.h"
#include "api/text.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/un.h>

enum {
	/* The longest pause before the next dial doubles up to a second, then grows by a sixteenth each time. That is about
	   an eighth of the time for which the node has been away. */
	BACKOFF_US_MIN = 20 * 1000,
	BACKOFF_US_EAGER = 1000 * 1000,
	BACKOFF_US_MAX = 8 * 1000 * 1000,
	/* A node on this machine that is started anew is back at its socket by then, some seconds later. */
	SOCKET_FAILURES_MAX = 8,
	/* How often to look whether nothing is outstanding any more at a node that left. */
	LEAVE_US = 100 * 1000,
	/* Of a node that does not know its cluster yet, and says no ρ: leases are counted with the default. */
	DRIFT_PPM_UNSAID = 100 * 1000,
	/* Longer than an election, so that a stale address of another cluster does not make ours look replaced. */
	REPLACED_US = 5 * 1000 * 1000,
};

/* ---- Addresses -------------------------------------------------------------------------------------------------- */

static int parse_port(const char *text, size_t n, uint32_t *ret_port) {
	uint32_t port = 0;

	if (n == 0 || n > 5)
		return -EINVAL;
	for (size_t i = 0; i < n; i++) {
		if (!isdigit((unsigned char)text[i]))
			return -EINVAL;
		port = port * 10 + (uint32_t)(text[i] - '0');
	}
	if (port == 0 || port > UINT16_MAX)
		return -EINVAL;
	*ret_port = port;
	return 0;
}

static bool is_host(const char *text, size_t n, const char *also) {
	if (n == 0 || n >= LIMIT_HOST_BYTES_MAX)
		return false;
	for (size_t i = 0; i < n; i++)
		if (!isalnum((unsigned char)text[i]) && !strchr(also, text[i]))
			return false;
	return true;
}

static int parse_path(const char *text, size_t n, char ret_address[LOCKD__ADDRESS_BYTES_MAX]) {
	if (n >= sizeof((struct sockaddr_un *)0)->sun_path || !text_is_valid(text, n))
		return -EINVAL;
	(void)snprintf(ret_address, LOCKD__ADDRESS_BYTES_MAX, "%.*s", (int)n, text);
	return 0;
}

int lockd__endpoint_parse(const char *text, size_t n, char ret_address[LOCKD__ADDRESS_BYTES_MAX]) {
	const char *bracket = n > 0 && text[0] == '[' ? memchr(text, ']', n) : NULL;
	const char *colon = bracket ? bracket + 1 : memchr(text, ':', n);
	uint32_t port = LOCKD__PORT_DEFAULT;
	size_t host_bytes;

	if (n > 0 && text[0] == '/')
		return parse_path(text, n, ret_address);
	if (!colon)
		colon = text + n;
	host_bytes = (size_t)(colon - text);
	if (bracket ? !is_host(text + 1, host_bytes - 2, ":.%") || !memchr(text, ':', host_bytes)
		    : !is_host(text, host_bytes, "-._"))
		return -EINVAL;
	if (host_bytes < n && (*colon != ':' || parse_port(colon + 1, n - host_bytes - 1, &port) < 0))
		return -EINVAL;
	(void)snprintf(ret_address, LOCKD__ADDRESS_BYTES_MAX, "%.*s:%u", (int)host_bytes, text, port);
	return 0;
}

static struct lockd__endpoint *find_address(struct lockd__endpoint *endpoints, const char *address) {
	for (size_t i = 0; i < LOCKD__ENDPOINTS_MAX; i++)
		if (endpoints[i].used && strcmp(endpoints[i].address, address) == 0)
			return &endpoints[i];
	return NULL;
}

bool lockd__endpoint_is_url(const char *text) {
	return strncmp(text + strcspn(text, ":,/"), "://", strlen("://")) == 0;
}

int lockd__endpoint_parse_list(const char *list, struct lockd__endpoint *endpoints) {
	struct lockd__endpoint *free_place = endpoints;
	char address[LOCKD__ADDRESS_BYTES_MAX];

	for (const char *text = list;; text++) {
		size_t n = strcspn(text, ","), before = strspn(text, " \t"), bytes = n;

		while (bytes > before && strchr(" \t", text[bytes - 1]))
			bytes--;
		if (lockd__endpoint_is_url(text + before) && bytes - before < sizeof address)
			(void)snprintf(address, sizeof address, "%.*s", (int)(bytes - before), text + before);
		else if (lockd__endpoint_parse(text + before, bytes - before, address) < 0)
			return -EINVAL;
		if (!find_address(endpoints, address)) {
			if (free_place == endpoints + LOCKD__ENDPOINTS_GIVEN_MAX)
				return -EINVAL;
			*free_place = (struct lockd__endpoint){.used = true};
			memcpy(free_place->address, address, sizeof address);
			free_place++;
		}
		text += n;
		if (*text == '\0')
			return 0;
	}
}

/* ---- Dialling --------------------------------------------------------------------------------------------------- */

bool lockd__endpoint_is_new(const struct lockd__endpoint *endpoint) {
	return !endpoint->learned && !endpoint->tried && endpoint->process == 0;
}

/* Two machines may go by one number by mistake: the one that knows a leader is rather the node that is meant. */
static int fitness(const struct lockd__endpoint *endpoint) {
	return !endpoint->greeted ? 0 : endpoint->founded ? 2 + endpoint->led : 1;
}

struct lockd__endpoint *lockd__endpoint_of_node(struct lockd_client *client, uint32_t node) {
	struct lockd__endpoint *found = NULL;

	for (struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		if (e->used && e->node == node && (!found || fitness(e) > fitness(found)))
			found = e;
	return found;
}

/* Two addresses may lead to one process: the second one rests while the first is connected. Of an address that was given and
 * not dialled yet others have said which node is there. */
bool lockd__endpoint_is_covered(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	if (endpoint->node == 0 || lockd__endpoint_is_new(endpoint))
		return false;
	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		if (e != endpoint && e->used && e->greeted && e->node == endpoint->node &&
		    (e->process == endpoint->process || e->process == 0 || endpoint->process == 0))
			return true;
	return false;
}

static bool stands_by(const struct lockd__endpoint *endpoint, const struct lockd__group *group) {
	return endpoint->bystander >> (group->number - 1) & 1;
}

struct lockd__endpoint *lockd__endpoint_for_read(const struct lockd__group *group, uint32_t rather, bool no_standby) {
	struct lockd_client *client = group->client;
	struct lockd__endpoint *endpoint = rather ? lockd__endpoint_of_node(client, rather) : NULL, *bystander = NULL;

	if (endpoint && endpoint->greeted && !endpoint->left && !stands_by(endpoint, group))
		return endpoint;
	for (unsigned i = 0; i < LOCKD__ENDPOINTS_MAX; i++) {
		endpoint = &client->endpoints[client->read_turn++ % LOCKD__ENDPOINTS_MAX];
		if (!endpoint->used || !endpoint->greeted || endpoint->left || endpoint->node == group->leader.node)
			continue;
		if (!stands_by(endpoint, group))
			return endpoint;
		bystander = endpoint;
	}
	if (group->leader.node)
		return lockd__endpoint_of_node(client, group->leader.node);
	return !no_standby && lockd__endpoint_all_tried(client) ? bystander : NULL;
}

/* ---- Nodes that left -------------------------------------------------------------------------------------------- */

/* Nobody is known to lead, or no member is connected nor being dialled for the first time. Who is no member to an old
 * leader that was cut off may be the very leader. */
static bool is_last_resort(const struct lockd_client *client) {
	if (client->groups[0].leader.node == 0 || client->groups[0].leader.doubted)
		return true;
	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		if (e->used && !e->left && (e->greeted || !e->tried))
			return false;
	return true;
}

static bool is_resting(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	return endpoint->left && endpoint->pinned == 0 && !is_last_resort(client);
}

/* Whether an answer may still come over this connection. */
static bool is_awaited(struct lockd_client *client, const struct lockd__connection *connection) {
	const struct lockd_observation *observation;
	const struct lockd__keepalive *keepalive;
	struct lockd__request *request;

	if (lockd__leader_concerns(client, connection))
		return true;
	TAILQ_FOREACH (keepalive, &client->keepalives, link)
		if (keepalive->connection == connection)
			return true;
	TAILQ_FOREACH (observation, &client->observations, link)
		if (observation->connection == connection)
			return true;
	RB_FOREACH (request, lockd__sent, &client->sent)
		if (request->connection == connection)
			return true;
	return false;
}

static void clear_error(struct lockd__endpoint *endpoint) {
	endpoint->error[0] = '\0';
	endpoint->failure = LOCKD__FAILURE_OTHER;
}

/* Ends the connection of a resting one as soon as nothing is outstanding there. false: something is. */
static bool let_go(struct lockd_client *client, struct lockd__endpoint *endpoint) {
	if (endpoint->connection && is_awaited(client, endpoint->connection))
		return false;
	if (endpoint->connection)
		lockd__connection_fail(endpoint->connection, "the node has left the cluster");
	endpoint->failures = 0;
	clear_error(endpoint); /* nothing is wrong with it */
	endpoint->used = !endpoint->learned;
	return true;
}

/* Members that advertise the same address can end up with several learned endpoints each. */
static bool is_duplicate(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	if (!endpoint->learned || endpoint->connection || endpoint->pinned > 0)
		return false;
	for (const struct lockd__endpoint *e = client->endpoints; e < endpoint; e++)
		if (e->used && e->learned && e->node == endpoint->node && strcmp(e->address, endpoint->address) == 0)
			return true;
	return false;
}

/* A socket that has not answered yet may be the one of any node. Who goes to the node's other address instead is anybody there. */
static bool rests_for_socket(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	if (!endpoint->learned || endpoint->connection)
		return false;
	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		if (e->used && !e->tried && !e->greeted && e->address[0] == '/')
			return true;
	return false;
}

/* The first tunnel is a URL's, which the gateway connects to the leader if it can. Each attempt can go to any gateway,
 * so a second one for the same node is left to the racers and their pacing. */
static bool rests_for_tunnel(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	if (!client->uses_tunnels || endpoint->node == 0)
		return false;
	if (endpoint->learned && endpoint->pinned == 0 && !lockd__endpoint_is_any_greeted(client))
		return true;
	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		if (e->used && e->connection && !e->greeted && e->node == endpoint->node)
			return true;
	return false;
}

/* ---- Time ------------------------------------------------------------------------------------------------------- */

/* A program that was given nothing but sockets is known by its user, and would be somebody else at any port. So it reaches other
 * nodes through a socket alone, at best one that answers. NULL: it was given other addresses, too. */
static const struct lockd__endpoint *find_socket(const struct lockd_client *client) {
	const struct lockd__endpoint *found = NULL;

	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++) {
		if (!e->used || e->learned)
			continue;
		if (e->address[0] != '/')
			return NULL;
		if (!found || e->greeted)
			found = e;
	}
	return found;
}

static void dial(struct lockd_client *client, struct lockd__endpoint *endpoint) {
	const struct lockd__endpoint *socket = endpoint->learned ? find_socket(client) : NULL;
	struct lockd__connection *connection =
		lockd__connection_dial(client, endpoint, LOCKD__OWN, socket ? socket : endpoint, endpoint->rotation);

	endpoint->refused = endpoint->full = false;
	if (connection)
		lockd__connection_attach(connection);
	else
		lockd__endpoint_failed(client, endpoint, LOCKD__FAILURE_OTHER, "cannot connect: out of memory");
}

/* Leaked clients must not keep a full node busy with handshakes, because other users need them too. */
static bool waits_for_use(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	return endpoint->full && lockd__pacing_is_idle(client);
}

/* Returns when the greeted connection is due for renewal. */
static int64_t renew_if_due(struct lockd__endpoint *endpoint, int64_t now_us) {
	int64_t due_us = endpoint->connection->renew_us;

	if (due_us == 0 || due_us > now_us)
		return due_us == 0 ? LOCKD__NEVER : due_us;
	lockd__connection_fail_as(endpoint->connection, LOCKD__FAILURE_REPLACED,
				  "reconnecting with the renewed certificate");
	endpoint->spread_us = 0; /* the renewal has had its own delay */
	return LOCKD__NEVER;
}

int64_t lockd__endpoint_tick(struct lockd_client *client, int64_t now_us) {
	int64_t next_us = lockd__silence_tick(client, now_us), due_us;

	for (struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++) {
		if (e->used && e->connection && e->connection->broken)
			lockd__connection_fail(e->connection, "out of memory for a request");
		if (e->used && is_resting(client, e)) {
			if (!let_go(client, e) && now_us + LEAVE_US < next_us)
				next_us = now_us + LEAVE_US;
			continue;
		}
		if (e->used && is_duplicate(client, e))
			e->used = false;
		if (e->used && e->greeted && (due_us = renew_if_due(e, now_us)) < next_us)
			next_us = due_us;
		if (!e->used || e->greeted)
			continue;
		if (e->connection && e->connection->greet_by_us <= now_us)
			lockd__connection_fail(e->connection, lockd__connection_silence(e->connection));
		if (!e->connection && (lockd__endpoint_is_covered(client, e) || rests_for_socket(client, e) ||
				       rests_for_tunnel(client, e)))
			continue;
		if (waits_for_use(client, e))
			continue;
		if (!e->connection && lockd__pacing_dial_us(client, e) <= now_us)
			dial(client, e);
		due_us = e->connection ? e->connection->greet_by_us : lockd__pacing_dial_us(client, e);
		if (due_us < next_us)
			next_us = due_us;
	}
	return next_us;
}

/* The endpoint has no attempt of its own. */
static void end_pinned_requests(struct lockd_client *client, struct lockd__endpoint *endpoint) {
	if (endpoint->pinned == 0 || lockd__race_may_succeed(client, endpoint))
		return;
	lockd__requests_end(client, endpoint, LOCKD_UNREACHABLE);
	lockd__race_end_if_unwanted(client, endpoint);
}

void lockd__endpoint_racer_failed(struct lockd_client *client, struct lockd__endpoint *endpoint) {
	struct lockd__connection *own = endpoint->connection;

	/* The endpoint's error then names the cause at the node's own address. */
	if (own && own->phase == LOCKD__CONNECTING && (endpoint->pinned > 0 || !endpoint->error[0]) &&
	    lockd__clock_us() - own->phase_us >= LOCKD__REACH_US)
		lockd__connection_fail(own, lockd__connection_silence(own));
	else if (!own)
		end_pinned_requests(client, endpoint);
}

void lockd__endpoint_failed(struct lockd_client *client, struct lockd__endpoint *endpoint, enum lockd__failure failure,
			    const char *reason) {
	int64_t now_us = lockd__clock_us();
	const struct lockd__connection *attempt = endpoint->connection;
	bool was_greeted = endpoint->greeted;

	if (strstr(reason, "out of memory")) /* the TLS plugin reports its failures only as text */
		client->pauses.no_memory_us = now_us;
	if (attempt && !attempt->toward) {
		endpoint->rotation += attempt->phase > LOCKD__CONNECTING;
		if (now_us - attempt->dialled_us >= LOCKD__REACH_US)
			endpoint->timed_out = !endpoint->reached;
		else if (failure != LOCKD__FAILURE_REPLACED)
			endpoint->timed_out = false;
	}
	if (endpoint->failures == 0)
		endpoint->backoff_us = BACKOFF_US_MIN;
	else if (endpoint->backoff_us < BACKOFF_US_EAGER)
		endpoint->backoff_us *= 2;
	else if (endpoint->backoff_us < BACKOFF_US_MAX)
		endpoint->backoff_us += endpoint->backoff_us / 16;
	if (endpoint->full)
		endpoint->backoff_us = MIN(MAX(2 * endpoint->backoff_us, BACKOFF_US_EAGER), BACKOFF_US_MAX);
	endpoint->connection = NULL;
	endpoint->greeted = false;
	endpoint->foreign = endpoint->foreign && endpoint->through[0];
	if (failure == LOCKD__FAILURE_OTHER_CLUSTER)
		endpoint->other_cluster = true;
	endpoint->tried = true;
	endpoint->failures++;
	endpoint->dial_us = now_us + 1 + lockd__client_jitter_us(client, endpoint->backoff_us);
	/* The first attempt is quick, because the fault may be that of one connection. */
	if (!was_greeted)
		endpoint->dial_us += lockd__pacing_retry_us(client, endpoint);
	endpoint->spread_us = lockd__pacing_draw_unneeded_us(client);
	endpoint->wanted_us = now_us + 1 + lockd__client_jitter_us(client, BACKOFF_US_EAGER);
	/* What is wrong at its own address says more than that another node cannot reach it either. */
	if (!endpoint->through[0] || !endpoint->error[0]) {
		(void)snprintf(endpoint->error, sizeof endpoint->error, "%s", reason);
		endpoint->failure = failure;
	}
	/* Requests that ask just this node end when an attempt to reach it does, and there is no other way. */
	if (failure == LOCKD__FAILURE_REPLACED)
		lockd__endpoint_hurry(client, endpoint);
	else if (was_greeted)
		lockd__requests_end(client, endpoint, LOCKD_UNREACHABLE);
	else
		end_pinned_requests(client, endpoint);
	lockd__driver_signal(&client->handle.left);
	lockd__client_kick(client);
}

void lockd__endpoint_hurry(struct lockd_client *client, struct lockd__endpoint *endpoint) {
	int64_t soon_us = lockd__clock_us() + lockd__client_jitter_us(client, BACKOFF_US_MIN);

	if (endpoint->full && soon_us < endpoint->wanted_us)
		soon_us = endpoint->wanted_us;
	if (endpoint->connection || endpoint->dial_us <= soon_us)
		return;
	endpoint->dial_us = soon_us;
	lockd__client_kick(client);
}

static void note_working(struct lockd__endpoint *endpoint) {
	endpoint->greeted = endpoint->tried = true;
	endpoint->refused = endpoint->full = false;
	endpoint->failures = 0;
	clear_error(endpoint);
}

void lockd__endpoint_resume(struct lockd_client *client, struct lockd__endpoint *endpoint) {
	note_working(endpoint);
	for (size_t i = 0; i < client->n_groups; i++)
		if (client->groups[i].leader.node == 0)
			lockd__leader_hint(&client->groups[i], endpoint->leaders[i]);
	lockd__driver_signal(&client->handle.left);
	lockd__client_kick(client);
}

bool lockd__endpoint_is_named_leader(const struct lockd__group *group, uint32_t node) {
	const struct lockd_client *client = group->client;

	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		if (e->used && e->greeted && e->leaders[group->number - 1] == node)
			return true;
	return false;
}

bool lockd__endpoint_is_leader(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	for (const struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		if (group->leader.node == endpoint->node)
			return true;
	return false;
}

bool lockd__endpoint_is_replaceable(const struct lockd__endpoint *endpoint) {
	return !lockd__requests_depend_on(endpoint->connection->client, endpoint->connection);
}

bool lockd__endpoint_is_any_greeted(const struct lockd_client *client) {
	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		if (e->used && e->greeted)
			return true;
	return false;
}

void lockd__endpoint_want(struct lockd_client *client) {
	if (lockd__endpoint_is_any_greeted(client))
		return;
	for (struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++) {
		if (!e->used || e->connection || (e->dial_us <= e->wanted_us && !e->full))
			continue;
		e->dial_us = e->wanted_us;
		lockd__client_kick(client);
	}
}

/* Nodes that were away together come back together. */
static void hurry_all(struct lockd_client *client) {
	for (struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++) {
		if (!e->used || e->connection)
			continue;
		e->backoff_us = BACKOFF_US_MIN;
		lockd__endpoint_hurry(client, e);
	}
}

void lockd__endpoint_retry_all(struct lockd_client *client) {
	for (struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		if (e->used && e->backoff_us >= BACKOFF_US_EAGER)
			lockd__endpoint_hurry(client, e);
}

void lockd__endpoint_search(struct lockd_client *client) {
	for (struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++) {
		if (!e->used || e->greeted || e->reached || !lockd__proxy_is_needed(client, e) ||
		    !lockd__proxy_exists(client, e))
			continue;
		e->backoff_us = BACKOFF_US_MIN;
		lockd__endpoint_hurry(client, e);
	}
	lockd__client_kick(client); /* attempts in progress now get racers */
}

bool lockd__endpoint_all_tried(const struct lockd_client *client) {
	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		if (e->used && !e->tried && !lockd__endpoint_is_covered(client, e))
			return false;
	return true;
}

struct lockd__endpoint *lockd__endpoint_await(struct lockd_client *client, uint32_t node, int64_t deadline_us) {
	struct lockd__endpoint *endpoint;

	while ((!(endpoint = lockd__endpoint_of_node(client, node)) || rests_for_socket(client, endpoint)) &&
	       !lockd__endpoint_all_tried(client) && !client->handle.closing && lockd__clock_us() < deadline_us)
		lockd__driver_wait(client, &client->handle.left, deadline_us);
	if (endpoint)
		lockd__endpoint_hurry(client, endpoint);
	else
		(void)snprintf(client->error, sizeof client->error, "node %u is not among the known nodes", node);
	return endpoint;
}

/* ---- HELLO_REPLY ------------------------------------------------------------------------------------------------ */

/* Who answered first may be left over from a cluster that was recovered without it. As long as no leader was found
 * there nothing depends on that cluster, and another one that has a leader is the one that is meant. */
static void choose_cluster(struct lockd_client *client, const struct lockd__endpoint *from,
			   const Client__HelloReply *reply) {
	if (!client->incarnated || client->settled || reply->leader == 0 ||
	    reply->incarnation.len != LIMIT_UUID_BYTES ||
	    memcmp(reply->incarnation.data, client->incarnation, LIMIT_UUID_BYTES) == 0)
		return;
	/* An address that the user did not name must not draw the client away from a cluster that reports a leader. */
	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		if (from->learned && e->used && e->greeted && e->led)
			return;
	memcpy(client->incarnation, reply->incarnation.data, LIMIT_UUID_BYTES);
	for (struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		group->leader.expected = group->leader.term_max = 0;
	for (struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		if (e->used && e->greeted && e->founded)
			lockd__connection_fail_as(e->connection, LOCKD__FAILURE_OTHER_CLUSTER,
						  lockd_status_text(LOCKD_WRONG_CLUSTER));
	lockd__groups_forget(client);
}

/* A sentence why we cannot speak with this node; false: we can. */
static bool refuses(struct lockd_client *client, const Client__HelloReply *reply, char reason[LOCKD__ERROR_BYTES_MAX]) {
	size_t n = reply->incarnation.len;

	if (reply->status != LOCKD_OK) {
		const char *text = lockd_status_text((int)reply->status);

		/* The node's own words say more than the status, and would contradict it where it belongs to no
		 * cluster. */
		(void)snprintf(reason, LOCKD__ERROR_BYTES_MAX, "refused: %.*s",
			       reply->text.len ? (int)reply->text.len : (int)strlen(text),
			       reply->text.len ? (const char *)reply->text.data : text);
		return true;
	}
	if (reply->protocol < PROTOCOL_VERSION_MIN || reply->protocol > PROTOCOL_VERSION_MAX) {
		(void)snprintf(reason, LOCKD__ERROR_BYTES_MAX,
			       "%s: the node chose protocol version %u, which this library does not support",
			       lockd_status_text(LOCKD_PROTOCOL), reply->protocol);
		return true;
	}
	/* Such a node cannot list a session's grants, so every hold would seem revoked. Its news is checked too. */
	if (reply->leader != 0 && reply->term == 0) {
		(void)snprintf(reason, LOCKD__ERROR_BYTES_MAX,
			       "node %u runs lockd 0.3.0 or earlier, which is too old for this client; upgrade the node",
			       reply->node);
		return true;
	}
	if ((n != 0 && n != LIMIT_UUID_BYTES) || reply->node == 0) {
		(void)snprintf(reason, LOCKD__ERROR_BYTES_MAX, "the node's handshake is malformed");
		return true;
	}
	if (n != 0 && client->incarnated && memcmp(reply->incarnation.data, client->incarnation, n) != 0) {
		(void)snprintf(reason, LOCKD__ERROR_BYTES_MAX, "%s", lockd_status_text(LOCKD_WRONG_CLUSTER));
		return true;
	}
	return false;
}

/* A node that is uninitialised or superseded refuses with WRONG_CLUSTER too, but reports no cluster ID. A node that refuses
 * with PROTOCOL reports its protocol versions, unless the connection does not meet its TLS requirement. */
static enum lockd__failure classify_refusal(const struct lockd_client *client, const Client__HelloReply *reply) {
	if (reply->status == LOCKD_PROTOCOL && reply->protocol_max == 0)
		return LOCKD__FAILURE_TLS_SETTINGS;
	if (reply->incarnation.len == LIMIT_UUID_BYTES &&
	    (reply->status == LOCKD_WRONG_CLUSTER ||
	     (reply->status == LOCKD_OK && client->incarnated &&
	      memcmp(reply->incarnation.data, client->incarnation, LIMIT_UUID_BYTES) != 0)))
		return LOCKD__FAILURE_OTHER_CLUSTER;
	return LOCKD__FAILURE_OTHER;
}

static bool knows_any_leader(const struct lockd_client *client) {
	for (const struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		if (group->leader.node != 0)
			return true;
	return false;
}

/* Only an address that the user gave counts, because a new client would start from those. A node that is left over from
 * an earlier cluster reports no leader. */
static void note_foreign_cluster(struct lockd_client *client, struct lockd__endpoint *endpoint,
				 const Client__HelloReply *reply) {
	if (endpoint->learned || endpoint->through[0] || reply->status != LOCKD_WRONG_CLUSTER || reply->leader == 0)
		return;
	endpoint->foreign = true;
	if (client->foreign_us == 0 && !knows_any_leader(client))
		client->foreign_us = lockd__clock_us();
}

bool lockd__endpoint_is_cluster_replaced(const struct lockd_client *client) {
	if (client->foreign_us == 0 || lockd__clock_us() - client->foreign_us < REPLACED_US)
		return false;
	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		if (e->used && e->foreign)
			return true;
	return false;
}

static bool names(const Client__HelloReply *reply, uint32_t node) {
	for (size_t i = 0; i < reply->n_nodes; i++)
		if (reply->nodes[i]->node == node)
			return true;
	return false;
}

static struct lockd__endpoint *place_for_learned(struct lockd_client *client) {
	struct lockd__endpoint *place = NULL;

	for (struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++) {
		if (!e->used)
			return e;
		if (e->learned && !e->connection)
			place = e;
	}
	if (place)
		lockd__requests_end(client, place, LOCKD_UNREACHABLE);
	return place;
}

static bool is_advertised_twice(const Client__HelloReply *reply, const Client__Node *node) {
	const ProtobufCBinaryData *address = &node->client_address;

	for (size_t i = 0; i < reply->n_nodes; i++)
		if (reply->nodes[i] != node && reply->nodes[i]->client_address.len == address->len &&
		    memcmp(reply->nodes[i]->client_address.data, address->data, address->len) == 0)
			return true;
	return false;
}

static void learn_node(struct lockd_client *client, const Client__HelloReply *reply, const Client__Node *node) {
	char address[LOCKD__ADDRESS_BYTES_MAX];
	struct lockd__endpoint *endpoint;

	if (node->node == 0 ||
	    lockd__endpoint_parse((const char *)node->client_address.data, node->client_address.len, address) < 0)
		return;
	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		if (e->used && e->node == node->node && strcmp(e->address, address) == 0)
			return;
	endpoint = find_address(client->endpoints, address);
	if (endpoint && !endpoint->greeted && !is_advertised_twice(reply, node)) {
		endpoint->node = node->node;
		return;
	}
	endpoint = lockd__endpoint_of_node(client, node->node);
	if (endpoint && endpoint->greeted)
		return;
	/* An address that was given and leads nowhere may be an old one of the node. */
	if (endpoint && !endpoint->learned && endpoint->failures == 0)
		return;
	/* A socket tells the node who we are, which no other address does. */
	if (endpoint && endpoint->address[0] == '/' && endpoint->failures < SOCKET_FAILURES_MAX)
		return;
	if (!endpoint || !endpoint->learned)
		endpoint = place_for_learned(client);
	if (!endpoint || endpoint->connection)
		return;
	/* Who asks just this node goes on to do so at its other address. */
	*endpoint =
		(struct lockd__endpoint){.used = true, .learned = true, .node = node->node, .pinned = endpoint->pinned};
	memcpy(endpoint->address, address, sizeof address);
	/* All clients learn of a new member at the same moment. No call waits for such a delayed attempt. */
	endpoint->dial_us = lockd__clock_us();
	endpoint->spread_us = client->settled || client->uses_tunnels ? lockd__pacing_draw_unneeded_us(client) : 0;
	endpoint->tried = endpoint->spread_us > 0;
}

/* The leader's list is the membership. */
static void take_members(struct lockd_client *client, const Client__HelloReply *reply) {
	client->n_members = 0;
	if (reply->n_nodes > LOCKD__MEMBERS_MAX)
		return;
	for (size_t i = 0; i < reply->n_nodes; i++)
		client->members[client->n_members++] = reply->nodes[i]->node;
}

static bool is_member(const struct lockd_client *client, uint32_t node) {
	for (size_t i = 0; i < client->n_members; i++)
		if (client->members[i] == node)
			return true;
	return client->n_members == 0;
}

static void mark_nodes_that_left(struct lockd_client *client) {
	for (struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		e->left = e->used && e->node != 0 && !is_member(client, e->node);
}

/* A follower's list may be outdated. While the leader is known, it only supplies members that have no endpoint. */
static void take_nodes(struct lockd_client *client, const Client__HelloReply *reply) {
	uint32_t leader = client->groups[0].leader.node;
	bool trusted = leader == 0 || leader == reply->node || reply->leader == reply->node;

	for (size_t i = 0; i < reply->n_nodes; i++) {
		uint32_t node = reply->nodes[i]->node;

		if (trusted || (is_member(client, node) && !lockd__endpoint_of_node(client, node)))
			learn_node(client, reply, reply->nodes[i]);
	}
}

static void take_cluster(struct lockd_client *client, struct lockd__endpoint *endpoint,
			 const Client__HelloReply *reply) {
	if (reply->incarnation.len && !client->incarnated) {
		memcpy(client->incarnation, reply->incarnation.data, LIMIT_UUID_BYTES);
		client->incarnated = true;
	}
	lockd__groups_learn(client, reply);
	endpoint->founded = reply->incarnation.len > 0;
	endpoint->led = reply->leader != 0;
	endpoint->drift_ppm = reply->drift_ppm ? reply->drift_ppm : DRIFT_PPM_UNSAID;
	endpoint->ttl_ms_min = reply->ttl_ms_min;
	endpoint->spread_ms = reply->spread_ms;
	/* A node that has just restarted reports too little, and so do all nodes after a gateway's crash. */
	client->spread_us = client->uses_tunnels ? client->spread_us * 3 / 4 : 0;
	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		if (e->used && e->greeted)
			client->spread_us = MAX(client->spread_us, (int64_t)e->spread_ms * 1000);
	endpoint->disk_full = reply->disk_full;
	endpoint->bystander = 0;
	for (size_t i = 0; i < reply->n_groups && i + 1 < LIMIT_GROUPS_MAX; i++)
		endpoint->bystander |= (uint64_t)reply->groups[i]->bystander << (i + 1);
}

/* Returns the group's leader and its term. The leader is 0 if the node knows none. */
static Client__Group named_leader(const Client__HelloReply *reply, const struct lockd__group *group) {
	if (group->number == LOCKD__GROUP_MEMBERS)
		return (Client__Group){.leader = reply->leader, .term = reply->term};
	for (size_t i = 0; i < reply->n_groups; i++)
		if (reply->groups[i]->group == group->number)
			return *reply->groups[i];
	return (Client__Group){.leader = 0};
}

/* What a node says of a leader counts at once when it is news; at its greeting only if nobody is known, or if it was
 * named before and says so itself. News that a slow link has delayed can name the leader of an earlier term. */
static void take_leader(struct lockd__group *group, uint32_t node, Client__Group named, bool is_news) {
	struct lockd__leader *leader = &group->leader;

	if (named.leader == 0 || (leader->node != 0 && named.term < leader->named_term))
		return;
	leader->named_term = named.term;
	if (leader->node == 0 || is_news || (named.leader == node && leader->expected == node))
		lockd__leader_hint(group, named.leader);
}

static void take_leaders(struct lockd_client *client, struct lockd__endpoint *endpoint, const Client__HelloReply *reply,
			 bool is_news) {
	for (size_t i = 0; i < client->n_groups; i++) {
		Client__Group named = named_leader(reply, &client->groups[i]);

		endpoint->leaders[i] = named.leader;
		take_leader(&client->groups[i], reply->node, named, is_news);
		if (is_news && named.leader == 0)
			lockd__leader_note_election(&client->groups[i]);
	}
	if (reply->leader == reply->node && client->groups[0].leader.node == reply->node && names(reply, reply->node))
		take_members(client, reply);
	mark_nodes_that_left(client);
	lockd__driver_signal(&client->handle.left);
	lockd__client_kick(client);
}

/* A learned endpoint stays with its node while that node is a member and a proxy can be asked for it. */
static bool is_wrong_node(const struct lockd_client *client, const struct lockd__endpoint *endpoint,
			  const Client__HelloReply *reply) {
	if (reply->status != LOCKD_OK || reply->node == endpoint->node)
		return false;
	return endpoint->through[0] ||
	       (endpoint->learned && names(reply, endpoint->node) && lockd__proxy_exists(client, endpoint));
}

/* Requests for one node follow that node, not the address. `previous` is the node that the endpoint led to before. */
static void redirect_pinned(struct lockd_client *client, struct lockd__endpoint *endpoint, uint32_t previous) {
	if (previous != 0 && previous != endpoint->node && endpoint->pinned > 0)
		lockd__requests_redirect(client, endpoint, lockd__endpoint_of_node(client, previous));
	for (struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		if (e->used && e->pinned > 0 && !e->greeted && lockd__endpoint_is_covered(client, e))
			lockd__requests_redirect(client, e, lockd__endpoint_of_node(client, e->node));
}

void lockd__endpoint_greet(struct lockd_client *client, struct lockd__endpoint *endpoint,
			   const Client__HelloReply *reply) {
	char reason[LOCKD__ERROR_BYTES_MAX];
	uint32_t previous = endpoint->node;

	if (is_wrong_node(client, endpoint, reply)) {
		endpoint->reached = endpoint->reached && endpoint->through[0];
		lockd__connection_fail(endpoint->connection, "a different node responded at this address");
		return;
	}
	if (reply->status == LOCKD_OK || !endpoint->through[0]) {
		endpoint->node = reply->node;
		endpoint->process = reply->process;
	}
	choose_cluster(client, endpoint, reply);
	if (refuses(client, reply, reason)) {
		endpoint->refused = !endpoint->through[0];
		endpoint->full = reply->status == LOCKD_BUSY;
		lockd__connection_fail_as(endpoint->connection, classify_refusal(client, reply), reason);
		note_foreign_cluster(client, endpoint, reply);
		return;
	}
	endpoint->foreign = endpoint->foreign && endpoint->through[0];
	endpoint->passes = reply->passes;
	endpoint->round_trip_us = lockd__clock_us() - endpoint->connection->phase_us;
	if (!endpoint->through[0]) {
		endpoint->reached = true;
		endpoint->timed_out = false;
	}
	if (endpoint->silence.connection)
		lockd__connection_fail(endpoint->silence.connection, "replaced");
	if (!lockd__endpoint_is_any_greeted(client))
		hurry_all(client);
	endpoint->greeted = true;
	if (client->uses_tunnels) /* for the delay of the other nodes' tunnels */
		client->spread_us = MAX(client->spread_us, (int64_t)reply->spread_ms * 1000);
	take_nodes(client, reply);
	if (previous != 0 && previous != endpoint->node)
		lockd__race_hand_over(client, endpoint, lockd__endpoint_of_node(client, previous));
	redirect_pinned(client, endpoint, previous);
	if (lockd__endpoint_is_covered(client, endpoint)) {
		endpoint->failures = 0;
		lockd__connection_fail(endpoint->connection, "already connected to this node through another address");
		clear_error(endpoint); /* nothing is wrong with it */
		return;
	}
	note_working(endpoint);
	take_cluster(client, endpoint, reply);
	take_leaders(client, endpoint, reply, false);
	if (lockd__race_needs_proof(client, endpoint)) {
		endpoint->race.last_us = endpoint->connection->heard_us;
		/* The question must count as later than the greeting. */
		lockd__leader_send_question(&client->groups[0], endpoint->connection, client->handle.next_frame_id++, endpoint->connection->heard_us + 1);
	}
}

void lockd__endpoint_adopt(struct lockd__connection *connection, const Client__HelloReply *reply) {
	struct lockd__endpoint *endpoint = connection->endpoint;

	if (endpoint->connection)
		lockd__connection_fail_as(endpoint->connection, LOCKD__FAILURE_REPLACED, "replaced by another path");
	lockd__connection_attach(connection);
	lockd__endpoint_greet(connection->client, endpoint, reply);
}

void lockd__endpoint_news(struct lockd_client *client, struct lockd__endpoint *endpoint,
			  const Client__HelloReply *reply) {
	char reason[LOCKD__ERROR_BYTES_MAX] = "the node's handshake is malformed";

	if (reply->node != endpoint->node || refuses(client, reply, reason)) {
		lockd__connection_fail_as(endpoint->connection, classify_refusal(client, reply), reason);
		return;
	}
	take_cluster(client, endpoint, reply);
	for (struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		if (group->leader.node == reply->node && named_leader(reply, group).leader != reply->node)
			lockd__leader_lost(group);
	take_nodes(client, reply);
	take_leaders(client, endpoint, reply, true);
}
