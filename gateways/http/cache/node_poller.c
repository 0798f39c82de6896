/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/cache/node_poller.h"
#include "common/system/clock.h"
#include "common/views/cluster_summary.h"
#include "gateways/base/cluster_contact.h"
#include "gateways/base/users.h"
#include "gateways/http/base/limits.h"
#include "gateways/http/base/to_json.h"
#include "gateways/http/cache/member_table.h"
#include "gateways/http/cache/user_warnings.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum {
	POLL_MS = 250,
	POLL_MS_IDLE = 1000, /* used after IDLE_MS without a query */
	IDLE_MS = 10000,
	TIMEOUT_MS = 2000, /* an unresponsive node delays a poll by at most one second */
	/* Longer than the time between two polls. A holder with the default TTL has 6 s to find another gateway. */
	REACHED_MS = POLL_MS + TIMEOUT_MS + 250,
};

struct term {
	uint64_t term;
	uint32_t leader;
	int64_t seen_ms;   /* when this leader was first seen */
	int64_t vacant_ms; /* time since the previous leader was last seen; -1: there was none */
};

struct leader_history {
	uint32_t leader; /* 0: no node reports that it is the leader */
	bool is_cut_off; /* but some node follows one that does not respond */
	int64_t led_ms;  /* when a leader was last seen */
	struct term terms[WEB_TERMS_MAX];
	size_t n_terms; /* total seen; the newest is terms[(n_terms - 1) % WEB_TERMS_MAX] */
};

static struct {
	pthread_t thread;
	bool updates_members;

	pthread_mutex_t mutex; /* protects the members below */
	pthread_cond_t changed;
	struct user *user; /* referenced */
	bool running;
	json_t *nodes;    /* NULL before the first poll */
	bool is_private;  /* `nodes` was obtained with a user's certificate */
	bool omits_names; /* `nodes` has a warning about clients */
	int64_t polled_ms, queried_ms, reached_until_ms;
	uint32_t n_groups;                              /* at the last poll; 0 if it failed */
	struct leader_history groups[LOCKD_GROUPS_MAX]; /* starting with group 1 */
	uint32_t waiting_period_ms[LOCKD_GROUPS_MAX];   /* at the last poll */
} poller = {.mutex = PTHREAD_MUTEX_INITIALIZER};

/* ---- Polling ----------------------------------------------------------------------------------------------------- */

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
	const struct lockd_peer_info *peer = cluster_find_member(leader, node->node);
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

static json_t *list_document(const struct lockd_node_list *list, const struct cluster_summary *summary) {
	const struct lockd_node_info *leader = cluster_find_leader(list);
	json_t *nodes = json_array();
	bool changing = false;

	for (const struct lockd_node_info *node = list->nodes; node < list->nodes + list->n; node++) {
		json_t *document = node_document(leader, node);

		(void)json_object_set_new(document, "problem", to_json_text(cluster_node_problem(summary, node->node)));
		(void)json_array_append_new(nodes, document);
		changing = changing || (node->joint && (!leader || node == leader));
	}
	return json_pack("{s:s, s:n, s:o, s:I, s:b, s:o}", "status", lockd_status_name(LOCKD_OK), "reason", "leader",
			 leader ? json_integer(leader->node) : json_null(), "term", (json_int_t)summary->groups[0].term,
			 "changing", changing, "nodes", nodes);
}

static json_t *failure_document(enum lockd_status status, const char *reason) {
	return json_pack("{s:s, s:o, s:n, s:i, s:b, s:[]}", "status", lockd_status_name(status), "reason",
			 to_json_text(reason), "leader", "term", 0, "changing", 0, "nodes");
}

/* For a failure that says nothing about the cluster. */
static json_t *unknown_document(enum lockd_status status, const char *reason) {
	json_t *document = failure_document(status, reason);
	struct cluster_summary summary;

	cluster_summarize_failure(reason, &summary);
	(void)snprintf(summary.problems[0].text, sizeof summary.problems[0].text,
		       "lockd-web cannot poll the cluster; check the TLS settings of lockd-web (%.300s)", reason);
	(void)json_object_update_new(document, cluster_summary_document(&summary));
	(void)json_object_set_new(document, "health", json_string("unknown"));
	return document;
}

/* Requires the mutex. */
static void note_leader(struct leader_history *history, const struct group_summary *group, int64_t now_ms) {
	const struct term *last = &history->terms[(history->n_terms + WEB_TERMS_MAX - 1) % WEB_TERMS_MAX];

	history->leader = group->leader;
	history->is_cut_off = group->silent_leader != 0;
	if (!group->leader)
		return;
	if (history->n_terms == 0 || last->term < group->term)
		history->terms[history->n_terms++ % WEB_TERMS_MAX] =
			(struct term){.term = group->term,
				      .leader = group->leader,
				      .seen_ms = now_ms,
				      .vacant_ms = history->led_ms ? now_ms - history->led_ms : -1};
	history->led_ms = now_ms;
}

/* A majority includes a node that can proxy to any leader. If there is no leader, as in an election or in a group
 * without a quorum, no other gateway can do better. */
static bool reaches_cluster(const struct cluster_summary *summary) {
	return summary->voters_up > summary->voters / 2;
}

static void update_members(const struct lockd_node_list *list) {
	const struct lockd_node_info *from = cluster_find_leader(list);

	for (size_t i = 0; i < list->n && !from; i++)
		if (list->nodes[i].status == LOCKD_OK && list->nodes[i].n_peers > 0)
			from = &list->nodes[i];
	if (from)
		member_table_update(from);
}

static void poll_nodes(const struct user *user) {
	struct lockd_node_list *list = NULL;
	enum lockd_status status = lockd_nodes(user->client, TIMEOUT_MS, &list);
	struct cluster_summary summary;
	char error[512] = "";
	const char *reason;
	json_t *document;

	if (status)
		lockd_last_error(user->client, error, sizeof error);
	reason = *error ? error : lockd_status_text(status);
	cluster_contact_note(status ? reason : NULL);
	if (status)
		cluster_summarize_failure(reason, &summary);
	else
		cluster_summarize(list, &summary);
	if (!status && poller.updates_members)
		update_members(list);
	/* The other users get this result too, and may not have this user's permission to see the clients. */
	if (!status)
		cluster_collect_warnings(list, CLIENTS_UNNAMED, &summary.warnings);
	if (status && (user_is_shut_out(user) || cluster_contact_is_tls_mismatch(reason))) {
		document = unknown_document(status, reason);
	} else {
		document = status ? failure_document(status, reason) : list_document(list, &summary);
		(void)json_object_update_new(document, cluster_summary_document(&summary));
	}

	(void)pthread_mutex_lock(&poller.mutex);
	json_decref(poller.nodes);
	poller.nodes = document;
	poller.polled_ms = clock_ms();
	if (reaches_cluster(&summary))
		poller.reached_until_ms = poller.polled_ms + REACHED_MS;
	poller.is_private = user->name != NULL;
	poller.omits_names = summary.warnings.omits_names;
	poller.n_groups = summary.n_groups;
	for (size_t i = 0; i < LOCKD_GROUPS_MAX && !user->replaced; i++) {
		note_leader(&poller.groups[i], &summary.groups[i], poller.polled_ms);
		poller.waiting_period_ms[i] = summary.groups[i].waiting_period_ms;
	}
	(void)pthread_cond_broadcast(&poller.changed);
	(void)pthread_mutex_unlock(&poller.mutex);
	lockd_node_list_free(list);
}

/* ---- Start and stop ---------------------------------------------------------------------------------------------- */

static void *run(void *) {
	(void)pthread_mutex_lock(&poller.mutex);
	while (poller.running) {
		const bool idle = clock_ms() - poller.queried_ms > IDLE_MS;
		struct user *polling;

		if (clock_wait(&poller.changed, &poller.mutex, poller.polled_ms + (idle ? POLL_MS_IDLE : POLL_MS)))
			continue;
		polling = user_ref(poller.user);
		(void)pthread_mutex_unlock(&poller.mutex);
		poll_nodes(polling);
		user_unref(polling);
		(void)pthread_mutex_lock(&poller.mutex);
	}
	(void)pthread_mutex_unlock(&poller.mutex);
	return NULL;
}

bool node_poller_start(struct user *user, bool updates_members) {
	poller.user = user;
	poller.updates_members = updates_members;
	clock_cond_init(&poller.changed);
	poller.running = true;
	if (pthread_create(&poller.thread, NULL, run, NULL) != 0) {
		poller.running = false;
		user_unref(user);
	}
	return poller.running;
}

void node_poller_use(struct user *user) {
	(void)pthread_mutex_lock(&poller.mutex);
	if (poller.user->replaced) {
		memset(poller.groups, 0, sizeof poller.groups);
		memset(poller.waiting_period_ms, 0, sizeof poller.waiting_period_ms);
	}
	user_unref(poller.user);
	poller.user = user;
	(void)pthread_mutex_unlock(&poller.mutex);
}

void node_poller_stop(void) {
	if (!poller.running)
		return;
	(void)pthread_mutex_lock(&poller.mutex);
	poller.running = false;
	(void)pthread_cond_broadcast(&poller.changed);
	(void)pthread_mutex_unlock(&poller.mutex);
	(void)pthread_join(poller.thread, NULL);
	user_unref(poller.user);
	json_decref(poller.nodes);
}

/* ---- Queries ----------------------------------------------------------------------------------------------------- */

void node_poller_await_result(void) {
	(void)pthread_mutex_lock(&poller.mutex);
	while (!poller.nodes && poller.running)
		(void)pthread_cond_wait(&poller.changed, &poller.mutex);
	(void)pthread_mutex_unlock(&poller.mutex);
}

json_t *node_poller_nodes(const struct user *reader) {
	json_t *document, *warnings;
	bool omits_names;

	node_poller_await_result();
	(void)pthread_mutex_lock(&poller.mutex);
	poller.queried_ms = clock_ms();
	(void)pthread_cond_broadcast(&poller.changed); /* leave the idle polling interval */
	if (poller.is_private && !reader->name)
		document = unknown_document(LOCKD_DENIED, "lockd-web has no usable certificate of its own; sign in, or "
							  "start it with --tls-cert and --tls-key");
	else
		document = json_deep_copy(poller.nodes);
	if (document)
		(void)json_object_set_new(document, "age_ms", json_integer(clock_ms() - poller.polled_ms));
	omits_names = poller.omits_names;
	(void)pthread_mutex_unlock(&poller.mutex);

	warnings = omits_names ? user_warnings_get(reader) : NULL;
	if (warnings)
		(void)json_object_set_new(document, "warnings", warnings);
	return document;
}

bool node_poller_reaches_cluster(void) {
	bool reaches;

	(void)pthread_mutex_lock(&poller.mutex);
	poller.queried_ms = clock_ms();
	reaches = poller.queried_ms < poller.reached_until_ms;
	(void)pthread_mutex_unlock(&poller.mutex);
	return reaches;
}

static uint32_t group_of(const char *name) {
	uint32_t group;

	(void)pthread_mutex_lock(&poller.mutex);
	group = lockd_group_of(poller.user->client, name);
	(void)pthread_mutex_unlock(&poller.mutex);
	return group ? group : 1;
}

json_t *node_poller_terms(const char *name) {
	uint32_t group = group_of(name);
	const struct leader_history *history = &poller.groups[group - 1];
	json_t *terms = json_array();
	int64_t now_ms = clock_ms();

	(void)pthread_mutex_lock(&poller.mutex);
	for (size_t i = 0; i < history->n_terms && i < WEB_TERMS_MAX; i++) {
		const struct term *term = &history->terms[(history->n_terms - 1 - i) % WEB_TERMS_MAX];

		(void)json_array_append_new(
			terms,
			json_pack("{s:I, s:I, s:I, s:o}", "term", (json_int_t)term->term, "leader",
				  (json_int_t)term->leader, "age_ms", (json_int_t)(now_ms - term->seen_ms), "vacant_ms",
				  term->vacant_ms < 0 ? json_null() : json_integer(term->vacant_ms)));
	}
	(void)pthread_mutex_unlock(&poller.mutex);
	return json_pack("{s:I, s:o}", "group", (json_int_t)group, "terms", terms);
}

uint32_t node_poller_leader(const char *name) {
	uint32_t group = group_of(name), leader;

	(void)pthread_mutex_lock(&poller.mutex);
	leader = poller.groups[group - 1].leader;
	(void)pthread_mutex_unlock(&poller.mutex);
	return leader;
}

const char *node_poller_outage(const char *name) {
	uint32_t group = group_of(name);
	const char *cause = NULL;

	(void)pthread_mutex_lock(&poller.mutex);
	if (poller.groups[group - 1].is_cut_off)
		cause = "no connection to the leader: it does not answer lockd-web, but other nodes follow it";
	else if (poller.nodes && !poller.groups[group - 1].leader)
		cause = poller.n_groups ? "no quorum: none of the nodes that lockd-web reaches is the leader"
					: "no connection: lockd-web reaches no node of the cluster";
	(void)pthread_mutex_unlock(&poller.mutex);
	return cause;
}

uint32_t node_poller_waiting_period_ms(uint32_t group) {
	int64_t left_ms;

	(void)pthread_mutex_lock(&poller.mutex);
	left_ms = poller.polled_ms + poller.waiting_period_ms[group - 1] - clock_ms();
	(void)pthread_mutex_unlock(&poller.mutex);
	return left_ms > 0 ? (uint32_t)left_ms : 0;
}

bool node_poller_is_leaderless(const char *name, int64_t ms) {
	uint32_t group = group_of(name);
	bool leaderless;

	(void)pthread_mutex_lock(&poller.mutex);
	do {
		const struct leader_history *history = &poller.groups[group - 1];

		leaderless = !history->leader && clock_ms() - history->led_ms >= ms;
	} while (!leaderless && !name && ++group <= poller.n_groups);
	(void)pthread_mutex_unlock(&poller.mutex);
	return leaderless;
}
