/* SPDX-License-Identifier: Apache-2.0 */
/* These differences get no warning, because the manual's procedures leave them behind:
 *
 * - a key that is not set, as on a joining node or after a change of the profile;
 * - fewer groups than the cluster has, after `lockctl cluster grow`;
 * - outdated or missing peer lines of other nodes, after a change of the membership;
 * - another peer address than the recorded one while that works, after `lockctl cluster add --peer-address`. */
#include "ignored_settings.h"

#include "common/log/log.h"
#include "common/net/address.h"
#include "lockd/server/cluster_check.h"
#include "lockd/state/state.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum { INTERVAL_US = 1000 * 1000, LEADERLESS_ELECTIONS = 4 };

/* `lockctl health --can-stop` recognizes these words; see client.Cover. */
#define CANNOT_RESTART "node %u cannot restart"
#define FIXED "the value is fixed at bootstrap, and a restore keeps it, so set "

static __attribute__((format(printf, 2, 3))) void warn(struct ignored_settings *settings, const char *format, ...) {
	const size_t used = strlen(settings->warnings);
	char text[1024];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	if (!strstr(settings->previous, text))
		log_warning("%s", text);
	(void)snprintf(settings->warnings + used, sizeof settings->warnings - used, "%s\n", text);
}

static void check_timing(struct ignored_settings *settings, const struct raft_configuration *members) {
	const struct config *config = &settings->config;
	struct loop_error error;
	char heartbeat[48] = "";

	if (fit_promise(config, members->promise_ms, members->drift_ppm, &error) < 0)
		warn(settings, CANNOT_RESTART " with its reloaded configuration: %s", config->node.node, error.text);
	if (config->sets_drift_ppm && config->drift_ppm != members->drift_ppm)
		warn(settings,
		     "node %u ignores drift-ppm = %u, because the cluster uses %u; " FIXED
		     "drift-ppm = %u, or create a new cluster",
		     config->node.node, config->drift_ppm, members->drift_ppm, members->drift_ppm);
	if (!config->sets_promise_ms || config->promise_ms == members->promise_ms)
		return;
	/* The node would not start with a longer interval. */
	if (2 * config->node.timing.heartbeat > members->promise_ms * 1000ull)
		(void)snprintf(heartbeat, sizeof heartbeat, " and heartbeat-ms = %u", members->promise_ms / 2);
	warn(settings,
	     "node %u ignores promise-ms = %u, because the cluster uses %u; " FIXED
	     "promise-ms = %u%s, or create a new cluster",
	     config->node.node, config->promise_ms, members->promise_ms, members->promise_ms, heartbeat);
}

/* A wildcard has its own warning, and must not be recorded. */
static void check_own_line(struct ignored_settings *settings, const struct node_member *self, bool is_cut_off) {
	const struct config_peer *line = config_find_peer(&settings->config, self->node);

	if (!line || !self->peer_address || !self->client_address || address_is_wildcard(line->peer_address) ||
	    address_is_wildcard(line->client_address))
		return;
	if (strcmp(line->client_address, self->client_address) != 0 ||
	    (is_cut_off && strcmp(line->peer_address, self->peer_address) != 0))
		warn(settings,
		     "the peer line of node %u differs from its addresses in the member list, %s and %s; if the node "
		     "has moved, run 'lockctl cluster address %u --peer-address %s --client-address %s', and "
		     "otherwise correct the line and restart the node",
		     self->node, self->peer_address, self->client_address, self->node, line->peer_address,
		     line->client_address);
}

/* Only the first is reported, because every node would otherwise list all others after a move of the cluster. */
static void check_other_lines(struct ignored_settings *settings, const struct peers *peers) {
	const struct peer *peer;

	TAILQ_FOREACH (peer, &peers->table.all, next) {
		if (!peer->elsewhere || !peer->outbound || !peer->reachable)
			continue;
		warn(settings,
		     "node %u reaches node %u through its peer line, but not at %s from the member list; run 'lockctl "
		     "cluster address %u --peer-address %s'",
		     settings->config.node.node, peer->node, peer->peer_address, peer->node, peer->other_address);
		return;
	}
}

static void warn_of_missing_rules(struct ignored_settings *settings, const struct peers *peers) {
	if (*settings->config.node.first_admin)
		warn(settings, "clients wait, because first-admin is set and the cluster has no access rule; as that "
			       "administrator, run 'lockctl rule set' for yourself and for each user");
	else if (security_get_mode(peers->security) != SECURITY_OFF)
		warn(settings, "the cluster has no access rule, so every client is an administrator; run 'lockctl rule "
			       "set anybody all', and then restrict the clients as in ACCESS.md");
}

static void check(struct ignored_settings *settings, const struct node *node, const struct peers *peers,
		  raft_usec now) {
	const struct config *config = &settings->config;
	struct node_member member;
	struct node_part first = {0}, last;
	raft_index index;

	memcpy(settings->previous, settings->warnings, sizeof settings->previous);
	settings->warnings[0] = '\0';
	(void)node_get_part(node, NODE_GROUP_MEMBERS, &first); /* Every node has this group. */
	if (first.raft.leader != 0 || settings->led_at == 0)
		settings->led_at = now;
	if (settings->obstacle)
		warn(settings, CANNOT_RESTART ", because %s", config->node.node, settings->obstacle);
	if (settings->data_missing)
		warn(settings, CANNOT_RESTART ", because its data is missing; see 'Deleted data' in RECOVERY.md",
		     config->node.node);
	check_timing(settings, raft_members(node_raft(node, NODE_GROUP_MEMBERS), &index));
	/* A joining node reads older entries first. They lack later groups, and can list an earlier node with its ID. */
	for (size_t i = 0; node_get_member(node, i, &member); i++) {
		if (memcmp(member.store.bytes, peers->own.store.bytes, sizeof member.store.bytes) != 0)
			continue;
		if (first.applied >= index && !node_get_part(node, config->groups, &last))
			warn(settings,
			     "node %u ignores groups = %u, because the key applies only at bootstrap; run 'lockctl "
			     "cluster grow %u', or remove the key",
			     member.node, config->groups, config->groups);
		check_own_line(settings, &member,
			       now - settings->led_at > LEADERLESS_ELECTIONS * config->node.timing.election_max);
	}
	if (first.raft.leader == config->node.node && first.applied > 0 &&
	    !state_has_rules(node_state(node, NODE_GROUP_MEMBERS)))
		warn_of_missing_rules(settings, peers);
	check_other_lines(settings, peers);
}

void ignored_settings_init(struct ignored_settings *settings, const struct config *config) {
	*settings = (struct ignored_settings){.config = *config};
	pthread_mutex_init(&settings->mutex, NULL);
}

void ignored_settings_deinit(struct ignored_settings *settings) {
	pthread_mutex_destroy(&settings->mutex);
}

void ignored_settings_tick(struct ignored_settings *settings, const struct node *node, const struct peers *peers,
			   raft_usec now) {
	if (now < settings->due || node_is_blank(node))
		return;
	settings->due = now + INTERVAL_US;
	pthread_mutex_lock(&settings->mutex);
	settings->is_initialised = true;
	check(settings, node, peers, now);
	pthread_mutex_unlock(&settings->mutex);
}

bool ignored_settings_reload(struct ignored_settings *settings, const struct config *reloaded) {
	struct config *config = &settings->config;
	bool is_initialised;

	pthread_mutex_lock(&settings->mutex);
	config->promise_ms = reloaded->promise_ms;
	config->sets_promise_ms = reloaded->sets_promise_ms;
	config->drift_ppm = reloaded->drift_ppm;
	config->sets_drift_ppm = reloaded->sets_drift_ppm;
	config->groups = reloaded->groups;
	config->node.timing = reloaded->node.timing;
	is_initialised = settings->is_initialised;
	pthread_mutex_unlock(&settings->mutex);
	return is_initialised;
}

void ignored_settings_set_obstacle(struct ignored_settings *settings, const char *obstacle) {
	pthread_mutex_lock(&settings->mutex);
	settings->obstacle = obstacle;
	settings->due = 0;
	pthread_mutex_unlock(&settings->mutex);
}
