/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/log/upgrade.h"

#include "lockd/node/base/configuration.h"
#include "lockd/node/members/membership.h"
#include "lockd/node/replica.h"

#include <errno.h>
#include <sys/param.h>

/* For this many election timeouts, a new leader expects a silent member to report its version. */
enum { UPGRADE_REPORT_ELECTIONS = 2 };

/* ---- What the members know ----------------------------------------------------------------------------------------
 */

void upgrade_begin(struct replica *replica) {
	replica->upgrade = (struct upgrade){.began = replica->node->clocks.mono};
}

static bool upgrade_is_of_store(const struct upgrade_word *word, const struct raft_member *member) {
	return word->node == member->node &&
	       memcmp(word->store.bytes, member->store.bytes, sizeof word->store.bytes) == 0;
}

/* What that very store has said; NULL: nothing yet. */
static struct upgrade_word *upgrade_find(struct upgrade *upgrade, const struct raft_member *member) {
	for (int i = 0; i < RAFT_MEMBERS_MAX; i++) {
		if (upgrade_is_of_store(&upgrade->words[i], member))
			return &upgrade->words[i];
	}
	return NULL;
}

/* A place that is free, or that of a store which is no member any more: there is one for each member. */
static struct upgrade_word *upgrade_place(struct replica *replica, const struct raft_configuration *members) {
	for (int i = 0; i < RAFT_MEMBERS_MAX; i++) {
		struct upgrade_word *word = &replica->upgrade.words[i];
		const struct raft_member *member = configuration_find(members, word->node);

		if (!member || !upgrade_is_of_store(word, member))
			return word;
	}
	return NULL;
}

void upgrade_hear(struct replica *replica, uint32_t node, const struct node_uuid *store, uint32_t version) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	const struct raft_member *member = configuration_find(members, node);
	struct upgrade_word *word;

	if (!replica->leading || !member || memcmp(member->store.bytes, store->bytes, sizeof store->bytes) != 0)
		return;
	word = upgrade_find(&replica->upgrade, member);
	if (!word)
		word = upgrade_place(replica, members);
	*word = (struct upgrade_word){.node = node, .store = member->store, .version = version};
}

/* The latest version that every member knows; 0: not all have said. */
static uint32_t upgrade_find_common(struct replica *replica) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	uint32_t common = replica->node->config.machine_version_max;

	for (uint16_t i = 0; i < members->n; i++) {
		const struct raft_member *member = &members->members[i];
		const struct upgrade_word *word = upgrade_find(&replica->upgrade, member);

		if (member->node == replica->node->id)
			continue;
		/* A member that is silent may be about to come back with an older program than it had. */
		if (!word || !membership_hears(replica, member->node))
			return 0;
		if (word->version < common)
			common = word->version;
	}
	return common;
}

/* ---- Raising ------------------------------------------------------------------------------------------------------
 */

static void upgrade_propose(struct replica *replica, uint32_t version) {
	Command__Version raise = COMMAND__VERSION__INIT;

	raise.term = replica->status.term;
	raise.version = version;
	(void)pending_push_own(replica, OWN_COMMAND(VERSION, .version = &raise));
	replica->upgrade.proposed = version;
}

bool upgrade_reach_minimum(struct replica *replica) {
	const struct state *first = replica->node->replicas[0]->state;

	if (state_get_version(replica->state).current >= UPGRADE_VERSION_MIN)
		return true;
	if (replica->upgrade.proposed > 0)
		return false;
	/* A new cluster must not issue its first tokens under an earlier version. A node that has ignored the first rules
	 * stops, instead of serving without them. An added group takes no slots below the version of their source. */
	if (configuration_needs_version_15(replica->node, replica_get_founding(replica)))
		upgrade_propose(replica, STATE_MACHINE_VERSION_CLOSED);
	else
		upgrade_propose(replica, MAX(first ? state_get_version(first).current : 0, UPGRADE_VERSION_MIN));
	return false;
}

bool upgrade_lags_rules(const struct replica *replica) {
	const struct state *first = replica->node->replicas[0]->state;
	struct state_rule rule;

	if (state_get_version(replica->state).current >= STATE_MACHINE_VERSION_CLOSED ||
	    state_get_version(first).current < STATE_MACHINE_VERSION_CLOSED)
		return false;
	for (bool more = state_next_rule(first, NULL, &rule); more; more = state_next_rule(first, &rule, &rule))
		if (rule.rights & STATE_RULE_FLAGS)
			return true;
	return false;
}

void upgrade_advance(struct replica *replica) {
	uint32_t current = state_get_version(replica->state).current, common;

	/* Before its own no-op is applied a leader may not know what others have raised. */
	if (!replica->ready || current == replica->node->config.machine_version_max)
		return;
	/* All members support the version of group 1, and the rules must not wait for one that is down. */
	common = upgrade_lags_rules(replica) ? STATE_MACHINE_VERSION_CLOSED : upgrade_find_common(replica);
	/* Group 1 is the last to remove an old node, and cannot take slots from a group with a later version. */
	if (replica->group != NODE_GROUP_MEMBERS)
		common = MIN(common, state_get_version(replica->node->replicas[0]->state).current);
	if (common > current && common > replica->upgrade.proposed)
		upgrade_propose(replica, common);
}

bool upgrade_is_expected(struct replica *replica) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	const struct node *node = replica->node;
	uint32_t current = state_get_version(replica->state).current;

	if (current == node->config.machine_version_max)
		return false;
	if (replica->upgrade.proposed > current || upgrade_find_common(replica) > current)
		return true;
	for (uint16_t i = 0; i < members->n; i++) {
		const struct upgrade_word *word = upgrade_find(&replica->upgrade, &members->members[i]);

		if (word && word->version <= current)
			return false;
	}
	return node->clocks.mono - replica->upgrade.began < UPGRADE_REPORT_ELECTIONS * node->config.timing.election_max;
}

/* ---- Refusing -----------------------------------------------------------------------------------------------------
 */

void upgrade_explain(const struct replica *replica, raft_index index, int r, char *text, size_t n) {
	struct state_version version = state_get_version(replica->state);
	unsigned long long at = index;

	if (r != -ENOTSUP)
		(void)snprintf(text, n, "entry %llu of group %u is corrupt", at, replica->group);
	else if (version.refused > 0)
		(void)snprintf(text, n,
			       "entry %llu of group %u raises the state machine version to %u, but this node supports "
			       "only versions up to %u: upgrade this node",
			       at, replica->group, version.refused, version.max);
	else
		(void)snprintf(
			text, n,
			"entry %llu of group %u contains an unknown command (the group uses state machine version %u, "
			"and this node supports up to %u): upgrade this node",
			at, replica->group, version.current, version.max);
}

void upgrade_explain_configuration(const struct replica *replica, raft_index index, char *text, size_t n) {
	(void)snprintf(
		text, n,
		"entry %llu of group %u is a membership entry in an unknown format (this node supports state machine "
		"versions up to %u): upgrade this node",
		(unsigned long long)index, replica->group, replica->node->config.machine_version_max);
}

bool upgrade_check_checkpoint(const struct replica *replica, uint32_t version, char *text, size_t n) {
	if (version <= replica->node->config.machine_version_max)
		return true;
	(void)snprintf(text, n,
		       "a checkpoint of group %u requires state machine version %u, but this node supports only "
		       "versions up to %u: upgrade this node",
		       replica->group, version, replica->node->config.machine_version_max);
	return false;
}
