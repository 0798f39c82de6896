/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/write/expiry_log.h"

#include "lockd/node/replica.h"
#include "lockd/state/sessions/expiry.h"

#include <inttypes.h>
#include <string.h>

static_assert((int)EXPIRY_CLASSES == USAGE_EXPIRY_CLASSES, "each class is a resource");

static size_t lines_max(enum expiry_class category) {
	return category < EXPIRY_REDIS_KEY ? EXPIRY_LOG_LINES : EXPIRY_LOG_ROUTINE_LINES;
}

/* The state does not mark Redis keys. lockd-redis sends at-most-once requests, sets a value, and has a default label. */
static enum expiry_class classify(const struct state_expiry *expiry, const struct lease *lease) {
	static const char redis_label[] = "Redis client";
	struct state_text label = expiry->session.label;

	if (expiry->max_hold_ms > 0)
		return EXPIRY_MAX_HOLD;
	if (!expiry->named_lease)
		return EXPIRY_SESSION;
	if (expiry->session.unclaimed)
		return EXPIRY_UNCLAIMED;
	if ((lease && lease->observed.once) ||
	    (label.n == strlen(redis_label) && memcmp(label.bytes, redis_label, label.n) == 0))
		return EXPIRY_REDIS_KEY;
	return (lease && lease->observed.renewed) || !expiry->has_value ? EXPIRY_LEASE : EXPIRY_LEASE_OR_KEY;
}

static void add_age(struct deed *line, const char *key, const struct node *node, raft_usec at) {
	audit_log_add(line, " %s=%" PRIu64, key, (node->clocks.boot - at) / 1000);
}

static void add_connection(struct deed *line, struct node *node, node_connection connection) {
	const struct client *client = client_find(node, connection);
	const struct expiry_log *log = &node->expiries;

	if (client) {
		audit_log_add(line, " connection=open from=%.63s", client->address ? client->address : "unknown");
		add_age(line, "idle_ms", node, client->received_at);
		return;
	}
	audit_log_add(line, " connection=closed");
	for (size_t i = 0; i < log->n_closed && i < EXPIRY_LOG_CLOSED; i++) {
		if (log->closed[i].connection != connection)
			continue;
		audit_log_add(line, " from=%s", log->closed[i].address);
		add_age(line, "idle_ms", node, log->closed[i].received_at);
		add_age(line, "closed_ms_ago", node, log->closed[i].closed_at);
		return;
	}
}

static void add_observations(struct deed *line, struct node *node, const struct lease *lease) {
	if (lease && lease->observed.renewed) {
		add_age(line, "renewed_ms_ago", node, lease->observed.at);
		add_connection(line, node, lease->observed.connection);
	} else {
		audit_log_add(line, " renewed_ms_ago=unknown connection=unknown");
		add_age(line, "observed_ms", node, lease ? lease->observed.at : node->clocks.boot);
	}
	if (lease && lease->observed.paused_ms != node->expiries.paused_ms)
		audit_log_add(line, " node_paused_ms=%u", node->expiries.paused_ms - lease->observed.paused_ms);
}

static void write_line(struct replica *replica, const struct state_expiry *expiry, const struct lease *lease) {
	static const char *const keys[STATE_EXPIRY_NAMES_MAX] = {"lock", "lock2", "lock3", "lock4", "lock5"};
	const struct state_session *session = &expiry->session;
	struct deed line = {0};

	audit_log_add(&line, "event=%s", expiry->max_hold_ms > 0 ? "max-hold" : "expired");
	audit_log_add_field(&line, keys[0], expiry->names[0]);
	audit_log_add(&line, " token=%" PRIu64 " locks=%u kind=%s", expiry->token, expiry->locks,
		      expiry->named_lease ? "lease" : "session");
	audit_log_add_holder(replica, &line, session);
	if (expiry->max_hold_ms > 0) {
		audit_log_add(&line, " max_hold_ms=%u", expiry->max_hold_ms);
	} else if (session->detached) {
		audit_log_add(&line, " handover=expired linger_ms=%u", session->linger_ms);
	} else {
		audit_log_add(&line, " ttl_ms=%u", session->ttl_ms);
		if (session->unclaimed && lease && lease->ttl_us / 1000 < session->ttl_ms)
			audit_log_add(&line, " claim_period_ms=%" PRIu64, lease->ttl_us / 1000);
		add_observations(&line, replica->node, lease);
		audit_log_add(&line, "%s%s%s", session->renewable ? "" : " renewal=blocked",
			      session->unclaimed ? " grant=unclaimed" : "",
			      session->entrusted ? " handover=enabled" : "");
	}
	audit_log_add(&line, " revision=%" PRIu64, expiry->revision);
	for (size_t i = 1; i < STATE_EXPIRY_NAMES_MAX; i++)
		audit_log_add_field(&line, keys[i], expiry->names[i]);
	turn_trace(&replica->node->turn, replica->group, line.text);
}

/* The previous leader may have failed before it applied its last entries, so this one reports them too, unless it is
 * replaying its log after a restart. An entry of a later term is left to the next leader. */
static bool reports_entry(const struct replica *replica, const struct node_entry *entry) {
	if (entry->term >= replica->leading_term)
		return entry->term == replica->leading_term;
	return replica->replayed_to > 0 && entry->index > replica->replayed_to;
}

void expiry_log_write(struct replica *replica, const struct node_entry *entry) {
	size_t n;
	const struct state_expiry *expiries = state_get_expiries(replica->state, &n);

	for (size_t i = 0; i < n && reports_entry(replica, entry); i++) {
		const struct lease *lease = lease_find(&replica->leases, expiries[i].session.id);
		enum expiry_class category = classify(&expiries[i], lease);
		struct expiry_log *log = &replica->node->expiries;
		struct state_text who = expiries[i].session.principal;

		replica->node->tally.holders_expired += category == EXPIRY_SESSION || category == EXPIRY_LEASE;
		if (log->period_end == 0)
			log->period_end = replica->node->clocks.mono + EXPIRY_LOG_PERIOD_MS * 1000ull;
		if (!usage_count_event(replica->node, (struct node_bytes){who.bytes, who.n}, USAGE_EXPIRIES + category,
				       lines_max(category), log->lines[category]))
			continue;
		log->lines[category]++;
		write_line(replica, &expiries[i], lease);
	}
}

void expiry_log_note_closed(struct node *node, const struct client *client) {
	struct closed_connection *closed = &node->expiries.closed[node->expiries.n_closed++ % EXPIRY_LOG_CLOSED];

	closed->connection = client->connection;
	closed->received_at = client->received_at;
	closed->closed_at = node->clocks.boot;
	(void)snprintf(closed->address, sizeof closed->address, "%s", client->address ? client->address : "unknown");
}

void expiry_log_advance(struct node *node) {
	static const char *const names[EXPIRY_CLASSES] = {"session",   "lease",     "lease-or-key",
							  "redis-key", "unclaimed", "max-hold"};
	struct expiry_log *log = &node->expiries;

	if (node->clocks.mono < log->period_end && !node->stopping)
		return;
	for (enum expiry_class category = 0; category < EXPIRY_CLASSES; category++) {
		const enum usage_resource resource = USAGE_EXPIRIES + category;
		const size_t omitted = node->usages.used[resource] - log->lines[category];
		char largest[USAGE_QUOTED_BYTES];
		struct deed line = {0};

		if (omitted > 0) {
			audit_log_add(&line,
				      "event=expiries-omitted class=%s unreported=%zu largest=\"%s\" largest_count=%zu",
				      names[category], omitted, largest, usage_find_largest(node, resource, largest));
			turn_trace(&node->turn, NODE_GROUP_MEMBERS, line.text);
		}
		usage_clear_events(node, resource);
		log->lines[category] = 0;
	}
	log->period_end = 0;
}
