/* SPDX-License-Identifier: Apache-2.0 */
#include "web/cache/node_poller.h"
#include "web/base/bounds.h"
#include "web/base/clock.h"
#include "web/base/to_json.h"

#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>

enum {
	POLL_MS = 250,
	POLL_MS_IDLE = 1000, /* used after IDLE_MS without a query */
	IDLE_MS = 10000,
	TIMEOUT_MS = 2000, /* an unresponsive node delays a poll by at most one second */
};

struct term {
	uint64_t term;
	uint32_t leader;
	int64_t seen_ms;   /* when this leader was first seen */
	int64_t vacant_ms; /* time since the previous leader was last seen; -1: there was none */
};

struct node_poller {
	struct lockd_client *client;
	pthread_t thread;

	pthread_mutex_t mutex; /* protects the members below */
	pthread_cond_t changed;
	bool stopping;
	json_t *nodes; /* NULL before the first poll */
	int64_t polled_ms, queried_ms;
	uint32_t leader; /* 0: no node reports that it is the leader */
	int64_t led_ms;  /* when a leader was last seen */
	struct term terms[WEB_TERMS_MAX];
	size_t n_terms; /* total seen; the newest is terms[(n_terms - 1) % WEB_TERMS_MAX] */
};

/* ---- Polling ----------------------------------------------------------------------------------------------------- */

/* If two nodes claim leadership, the one with the lower term is out of date. */
static const struct lockd_node_info *find_leader(const struct lockd_node_list *list) {
	const struct lockd_node_info *leader = NULL;

	for (size_t i = 0; i < list->n; i++) {
		const struct lockd_node_info *node = &list->nodes[i];

		if (node->status == LOCKD_OK && node->leader && node->leader == node->node &&
		    (!leader || node->term > leader->term))
			leader = node;
	}
	return leader;
}

/* Returns the leader's record of a node. */
static const struct lockd_peer_info *find_peer(const struct lockd_node_info *leader, uint32_t node) {
	for (size_t i = 0; leader && i < leader->n_peers; i++)
		if (leader->peers[i].node == node)
			return &leader->peers[i];
	return NULL;
}

static json_t *lag_document(const struct lockd_node_info *leader, const struct lockd_node_info *node,
			    const struct lockd_peer_info *peer) {
	if (!leader || !peer)
		return json_null();
	if (leader->node == node->node || peer->match >= leader->commit)
		return json_integer(0);
	return json_integer((json_int_t)(leader->commit - peer->match));
}

static const char *membership(const struct lockd_peer_info *peer) {
	if (!peer)
		return NULL;
	return peer->roles & LOCKD_ROLE_LEARNER ? "learner" : peer->voter ? "voter" : "leaving";
}

static const struct lockd_node_info no_node = {.version = "", .damage = ""};

static json_t *node_document(const struct lockd_node_info *leader, const struct lockd_node_info *node) {
	const struct lockd_peer_info *peer = find_peer(leader, node->node);
	bool answered = node->status == LOCKD_OK, leads = answered && leader && leader->node == node->node;
	json_t *document = json_pack(
		"{s:o, s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "endpoint", to_json_text(node->endpoint), "status",
		lockd_status_name(node->status), "reason", to_json_text(node->reason), "node",
		node->node ? json_integer(node->node) : json_null(), "role", to_json_text(answered ? node->role : NULL),
		"member", to_json_text(membership(peer)), "lag", lag_document(leader, node, peer), "rtt_us",
		peer && peer->rtt_us ? json_integer(peer->rtt_us) : json_null(), "lease_ms",
		leads && node->lease_ms != UINT32_MAX ? json_integer(node->lease_ms) : json_null());

	if (!answered)
		node = &no_node;
	(void)json_object_update_new(
		document, json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:o, s:b, s:b, s:b, s:o}", "term",
				    (json_int_t)node->term, "commit", (json_int_t)node->commit, "applied",
				    (json_int_t)node->applied, "log_bytes", (json_int_t)node->log_bytes, "pending",
				    (json_int_t)node->pending, "uptime_ms", (json_int_t)node->uptime_ms, "version",
				    to_json_text(node->version), "fit", node->fit, "disk_full", node->disk_full,
				    "restoring", node->restoring, "damage", to_json_text(node->damage)));
	return document;
}

/* Returns the node whose counters are reported: the leader, or else the node with the highest applied index. */
static const struct lockd_node_info *find_counter_source(const struct lockd_node_list *list) {
	const struct lockd_node_info *source = find_leader(list);

	for (size_t i = 0; !find_leader(list) && i < list->n; i++)
		if (list->nodes[i].status == LOCKD_OK && (!source || list->nodes[i].applied > source->applied))
			source = &list->nodes[i];
	return source;
}

static json_t *list_document(const struct lockd_node_list *list) {
	const struct lockd_node_info *leader = find_leader(list), *source = find_counter_source(list);
	json_t *nodes = json_array();

	if (!source)
		source = &no_node;
	for (size_t i = 0; i < list->n; i++)
		(void)json_array_append_new(nodes, node_document(leader, &list->nodes[i]));
	return json_pack("{s:s, s:n, s:o, s:I, s:I, s:I, s:I, s:b, s:o}", "status", lockd_status_name(LOCKD_OK),
			 "reason", "leader", leader ? json_integer(leader->node) : json_null(), "term",
			 (json_int_t)source->term, "sessions", (json_int_t)source->sessions, "locks",
			 (json_int_t)source->locks, "waiting", (json_int_t)source->seats, "changing", source->joint,
			 "nodes", nodes);
}

static json_t *failure_document(struct lockd_client *client, enum lockd_status status) {
	char reason[512];

	lockd_last_error(client, reason, sizeof reason);
	return json_pack("{s:s, s:o, s:n, s:i, s:i, s:i, s:i, s:b, s:[]}", "status", lockd_status_name(status),
			 "reason", to_json_text(*reason ? reason : lockd_status_text(status)), "leader", "term", 0,
			 "sessions", 0, "locks", 0, "waiting", 0, "changing", 0, "nodes");
}

/* Requires the mutex. */
static void note_leader(struct node_poller *poller, const struct lockd_node_info *leader) {
	const struct term *last = &poller->terms[(poller->n_terms + WEB_TERMS_MAX - 1) % WEB_TERMS_MAX];

	poller->leader = leader ? leader->node : 0;
	if (!leader)
		return;
	if (poller->n_terms == 0 || last->term < leader->term)
		poller->terms[poller->n_terms++ % WEB_TERMS_MAX] =
			(struct term){.term = leader->term,
				      .leader = leader->node,
				      .seen_ms = poller->polled_ms,
				      .vacant_ms = poller->led_ms ? poller->polled_ms - poller->led_ms : -1};
	poller->led_ms = poller->polled_ms;
}

static void poll_nodes(struct node_poller *poller) {
	struct lockd_node_list *list = NULL;
	enum lockd_status status = lockd_nodes(poller->client, TIMEOUT_MS, &list);
	json_t *document = status ? failure_document(poller->client, status) : list_document(list);

	(void)pthread_mutex_lock(&poller->mutex);
	json_decref(poller->nodes);
	poller->nodes = document;
	poller->polled_ms = clock_ms();
	note_leader(poller, list ? find_leader(list) : NULL);
	(void)pthread_cond_broadcast(&poller->changed);
	(void)pthread_mutex_unlock(&poller->mutex);
	lockd_node_list_free(list);
}

/* ---- Start and stop ---------------------------------------------------------------------------------------------- */

static void *run(void *user) {
	struct node_poller *poller = user;

	(void)pthread_mutex_lock(&poller->mutex);
	while (!poller->stopping) {
		int64_t until_ms;

		(void)pthread_mutex_unlock(&poller->mutex);
		poll_nodes(poller);
		(void)pthread_mutex_lock(&poller->mutex);
		do {
			bool idle = clock_ms() - poller->queried_ms > IDLE_MS;

			until_ms = poller->polled_ms + (idle ? POLL_MS_IDLE : POLL_MS);
		} while (!poller->stopping && clock_wait(&poller->changed, &poller->mutex, until_ms));
	}
	(void)pthread_mutex_unlock(&poller->mutex);
	return NULL;
}

struct node_poller *node_poller_start(struct lockd_client *client) {
	struct node_poller *poller = calloc(1, sizeof *poller);

	if (!poller)
		return NULL;
	poller->client = client;
	(void)pthread_mutex_init(&poller->mutex, NULL);
	clock_cond_init(&poller->changed);
	if (pthread_create(&poller->thread, NULL, run, poller) == 0)
		return poller;
	free(poller);
	return NULL;
}

void node_poller_stop(struct node_poller *poller) {
	if (!poller)
		return;
	(void)pthread_mutex_lock(&poller->mutex);
	poller->stopping = true;
	(void)pthread_cond_broadcast(&poller->changed);
	(void)pthread_mutex_unlock(&poller->mutex);
	(void)pthread_join(poller->thread, NULL);
	json_decref(poller->nodes);
	(void)pthread_cond_destroy(&poller->changed);
	(void)pthread_mutex_destroy(&poller->mutex);
	free(poller);
}

/* ---- Queries ----------------------------------------------------------------------------------------------------- */

json_t *node_poller_nodes(struct node_poller *poller) {
	json_t *document;

	(void)pthread_mutex_lock(&poller->mutex);
	poller->queried_ms = clock_ms();
	(void)pthread_cond_broadcast(&poller->changed); /* leave the idle polling interval */
	while (!poller->nodes && !poller->stopping)
		(void)pthread_cond_wait(&poller->changed, &poller->mutex);
	document = json_deep_copy(poller->nodes);
	if (document)
		(void)json_object_set_new(document, "age_ms", json_integer(clock_ms() - poller->polled_ms));
	(void)pthread_mutex_unlock(&poller->mutex);
	return document;
}

json_t *node_poller_terms(struct node_poller *poller) {
	json_t *terms = json_array();
	int64_t now_ms = clock_ms();

	(void)pthread_mutex_lock(&poller->mutex);
	for (size_t i = 0; i < poller->n_terms && i < WEB_TERMS_MAX; i++) {
		const struct term *term = &poller->terms[(poller->n_terms - 1 - i) % WEB_TERMS_MAX];

		(void)json_array_append_new(
			terms,
			json_pack("{s:I, s:I, s:I, s:o}", "term", (json_int_t)term->term, "leader",
				  (json_int_t)term->leader, "age_ms", (json_int_t)(now_ms - term->seen_ms), "vacant_ms",
				  term->vacant_ms < 0 ? json_null() : json_integer(term->vacant_ms)));
	}
	(void)pthread_mutex_unlock(&poller->mutex);
	return json_pack("{s:o}", "terms", terms);
}

uint32_t node_poller_leader(struct node_poller *poller) {
	uint32_t leader;

	(void)pthread_mutex_lock(&poller->mutex);
	leader = poller->leader;
	(void)pthread_mutex_unlock(&poller->mutex);
	return leader;
}
