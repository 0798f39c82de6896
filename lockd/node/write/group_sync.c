/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/write/group_sync.h"

#include "lockd/node/base/memory.h"
#include "lockd/node/base/reply_fields.h"
#include "lockd/node/boot/groups.h"
#include "lockd/node/replica.h"
#include "lockd/state/sessions/session_end_sync.h"

#include <lockd/status.h>

enum {
	SYNC_RULES_PER_COMMAND = 64,
	/* The reply waits for this many at most, so that it arrives within the default timeout of lockctl. */
	SYNC_REPLY_ELECTIONS_MAX = 5,
};

static_assert((LIMIT_NAME_BYTES_MAX + LIMIT_PRINCIPAL_BYTES_MAX + 64) * SYNC_RULES_PER_COMMAND < LIMIT_ENTRY_BYTES_MAX,
	      "a SyncRules command fits into an entry");

struct sync_reply {
	STAILQ_ENTRY(sync_reply) link;
	struct asker asker;
	int status;
	state_revision revision;
	raft_usec deadline;      /* mono */
	struct state_group goal; /* of group 1 after the change */
};

void group_sync_init(struct group_sync *sync) {
	*sync = (struct group_sync){0};
	STAILQ_INIT(&sync->replies);
}

static void sync_free_first(struct group_sync *sync) {
	struct sync_reply *first = STAILQ_FIRST(&sync->replies);

	STAILQ_REMOVE_HEAD(&sync->replies, link);
	free(first);
}

void group_sync_deinit(struct group_sync *sync) {
	while (!STAILQ_EMPTY(&sync->replies))
		sync_free_first(sync);
}

static const struct state *sync_source(const struct replica *replica) {
	return replica->node->replicas[0]->state;
}

/* A group whose leader runs 0.9.0 can be below the minimum version. */
static bool sync_is_supported(const struct state *state) {
	return state_get_version(state).current >= STATE_MACHINE_VERSION_SYNC;
}

bool group_sync_follows(const struct replica *replica) {
	return replica->group != NODE_GROUP_MEMBERS && sync_is_supported(replica->state) &&
	       sync_is_supported(sync_source(replica));
}

/* ---- Access rules ---- */

/* At version 0, group 1 has no rules, while another group may have rules that a client wrote before the upgrade. */
bool group_sync_rules_are_stale(const struct replica *replica) {
	uint64_t own = state_get_group(replica->state)->rules_version;

	return (own < state_get_group(sync_source(replica))->rules_version ||
		(own == 0 && state_has_rules(replica->state))) &&
	       group_sync_follows(replica);
}

/* Logs the rules of `state` that `other` does not have in the same form. */
static void sync_log_difference(struct replica *replica, const struct state *state, const struct state *other,
				const char *action) {
	struct state_rule rule;

	for (bool more = state_next_rule(state, NULL, &rule); more; more = state_next_rule(state, &rule, &rule))
		if (!state_has_rule(other, &rule))
			audit_log_reconciled_rule(replica, action, &rule);
}

static void sync_rules(struct replica *replica) {
	const struct state *source = sync_source(replica);
	Record__Rule records[SYNC_RULES_PER_COMMAND], *pointers[SYNC_RULES_PER_COMMAND];
	Command__SyncRules part = COMMAND__SYNC_RULES__INIT;
	struct state_rule rule;
	bool more = state_next_rule(source, NULL, &rule);

	part.version = state_get_group(source)->rules_version;
	part.rules = pointers;
	/* The first copy after an upgrade replaces the rules that clients wrote to this group. */
	if (state_get_group(replica->state)->rules_version == 0 && groups_serves(replica) &&
	    (part.version == 1 || state_has_rules(replica->state))) {
		sync_log_difference(replica, replica->state, source, "removed");
		sync_log_difference(replica, source, replica->state, "added");
	}
	do {
		part.offset += (uint32_t)part.n_rules;
		for (part.n_rules = 0; more && part.n_rules < SYNC_RULES_PER_COMMAND; part.n_rules++) {
			pointers[part.n_rules] = reply_fill_rule(&rule, &records[part.n_rules]);
			more = state_next_rule(source, &rule, &rule);
		}
		part.last = !more;
		replica->sync.ticket = pending_push_own(replica, OWN_COMMAND(SYNC_RULES, .sync_rules = &part));
	} while (more);
}

/* ---- Terminations ---- */

/* The last termination is logged even if it has no effect here, because its number acknowledges all earlier ones. */
static void sync_terminations(struct replica *replica) {
	const struct state *source = sync_source(replica);
	const struct state_termination *next;

	while ((next = state_next_termination(source, replica->sync.checked))) {
		Record__Termination termination = RECORD__TERMINATION__INIT;
		bool acknowledges = next->number == state_get_group(source)->terminations &&
				    next->number > state_get_group(replica->state)->terminations;

		replica->sync.checked = next->number;
		if (!acknowledges && !state_is_affected_by(replica->state, next))
			continue;
		termination.number = next->number;
		termination.session = next->session;
		termination.immediate = next->immediate;
		replica->sync.ticket = pending_push_own(replica, OWN_COMMAND(TERMINATE, .terminate = &termination));
	}
}

void group_sync_session_opened(struct replica *replica, state_session_id id) {
	struct state_session session;

	if (replica->sync.checked > 0 && state_get_session(replica->state, id, &session) && session.parent > 0)
		replica->sync.checked = 0;
}

/* ---- Replies ---- */

/* "Not found" also claims that the rule or session is gone everywhere, and it answers a repeated request. */
static bool sync_claims_effect(int status) {
	return status == LOCKD_OK || status == LOCKD_NOT_FOUND || status == LOCKD_SESSION_EXPIRED;
}

static ProtobufCBinaryData sync_name_groups(struct node *node, const uint32_t *groups, uint32_t n) {
	size_t size = 64 + n * sizeof ", 64";
	char *text = turn_alloc(&node->turn, size);
	int at = snprintf(text, size, "not confirmed by group%s ", n > 1 ? "s" : "");

	for (uint32_t i = 0; i < n; i++)
		at += snprintf(text + at, size - (size_t)at, "%s%u", i > 0 ? ", " : "", groups[i]);
	return (ProtobufCBinaryData){.len = (size_t)at, .data = (uint8_t *)text};
}

/* Returns false while an available group lacks the change, until the deadline. */
static bool sync_try_reply(struct replica *replica, const struct sync_reply *waiting) {
	struct node *node = replica->node;
	Client__Reply reply = CLIENT__REPLY__INIT;
	uint32_t missing[LIMIT_GROUPS_MAX], n_missing = 0;

	reply.propagated = true;
	for (size_t i = 1; i < node->n_replicas; i++) {
		const struct replica *other = node->replicas[i];
		const struct state_group *has = state_get_group(other->state);

		if (has->rules_version >= waiting->goal.rules_version &&
		    has->terminations >= waiting->goal.terminations)
			continue;
		if (group_is_available(other) && node->clocks.mono < waiting->deadline)
			return false;
		missing[n_missing++] = other->group;
	}
	for (uint32_t i = 0; i < n_missing; i++)
		TURN_TRACE(&node->turn, missing[i], "event=sync-deferred revision=%llu reason=\"%s\"",
			   (unsigned long long)waiting->revision,
			   "the group has not confirmed the change, and will apply it when it has caught up");
	reply.status = (uint32_t)waiting->status;
	if (n_missing > 0 && sync_claims_effect(waiting->status)) {
		reply.status = LOCKD_INCOMPLETE;
		reply.text = sync_name_groups(node, missing, n_missing);
	}
	reply.revision = waiting->revision;
	asker_settle(node, &waiting->asker);
	client_reply(node, waiting->asker.connection, waiting->asker.id, &reply);
	return true;
}

/* Whether sub-sessions have outlived their session, so that its termination has an effect. */
static bool sync_has_orphans(const struct node *node, state_session_id session) {
	for (size_t i = 1; i < node->n_replicas; i++)
		if (state_is_affected_by(node->replicas[i]->state,
					 &(struct state_termination){.session = session, .immediate = true}))
			return true;
	return false;
}

int group_sync_status(const struct replica *replica, const struct state_outcome *outcome) {
	if (outcome->status == LOCKD_SESSION_EXPIRED && replica->group == NODE_GROUP_MEMBERS &&
	    sync_has_orphans(replica->node, outcome->session))
		return LOCKD_OK;
	return outcome->status;
}

void group_sync_reply(struct replica *replica, const struct asker *asker, const struct state_outcome *outcome) {
	struct client *client = client_find(replica->node, asker->connection);
	struct sync_reply *waiting;

	if (!client || replica->group != NODE_GROUP_MEMBERS || replica->node->n_replicas == 1 ||
	    outcome->status == LOCKD_LIMIT) {
		client_reply_outcome(replica->node, asker, outcome);
		return;
	}
	waiting = memory_new(sizeof *waiting);
	waiting->asker = asker_admit(replica->node, client, asker->id, asker->bytes);
	waiting->status = group_sync_status(replica, outcome);
	waiting->revision = outcome->revision;
	waiting->deadline =
		replica->node->clocks.mono + SYNC_REPLY_ELECTIONS_MAX * replica->node->config.timing.election_max;
	waiting->goal = *state_get_group(replica->state);
	STAILQ_INSERT_TAIL(&replica->sync.replies, waiting, link);
}

void group_sync_resign(struct replica *replica) {
	const struct sync_reply *waiting;

	while ((waiting = STAILQ_FIRST(&replica->sync.replies))) {
		asker_settle(replica->node, &waiting->asker);
		client_reply_status(replica->node, waiting->asker.connection, waiting->asker.id, LOCKD_LEADER_CHANGED,
				    NULL);
		sync_free_first(&replica->sync);
	}
	replica->sync.checked = 0;
}

void group_sync_advance(struct replica *replica) {
	struct group_sync *sync = &replica->sync;

	while (!STAILQ_EMPTY(&sync->replies) && sync_try_reply(replica, STAILQ_FIRST(&sync->replies)))
		sync_free_first(sync);
	if (sync->ticket > replica->pendings.applied)
		return;
	if (group_sync_rules_are_stale(replica) && !upgrade_lags_rules(replica))
		sync_rules(replica);
	sync_terminations(replica);
}
