/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/candidate.h"

#include "lockd/node/base/configuration.h"
#include "lockd/node/members/members.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/replica.h"

static void candidate_forget(struct candidates *candidates, size_t at) {
	members_free_address(&candidates->items[at].address);
	candidates->items[at] = candidates->items[--candidates->n];
}

void candidates_deinit(struct candidates *candidates) {
	while (candidates->n > 0)
		candidate_forget(candidates, 0);
}

const struct candidate *candidate_find(const struct candidates *candidates, uint32_t node) {
	for (size_t i = 0; i < candidates->n; i++) {
		if (candidates->items[i].address.node == node)
			return &candidates->items[i];
	}
	return NULL;
}

bool candidate_replaces(const struct candidate *candidate, const struct raft_member *member) {
	for (size_t i = 0; i < candidate->n_replaces; i++) {
		if (memcmp(candidate->replaces[i].bytes, member->store.bytes, sizeof member->store.bytes) == 0)
			return true;
	}
	return false;
}

bool candidate_is_learner(const struct candidate *candidate, const struct raft_configuration *configuration) {
	return configuration_has_store(configuration, candidate->address.node, &candidate->store) &&
	       configuration_find(configuration, candidate->address.node)->roles == RAFT_ROLE_LEARNER;
}

/* What cannot stand in a configuration is not kept. */
static bool candidate_has_room(const struct node_address *address) {
	return address->node > 0 &&
	       (!address->peer_address || strlen(address->peer_address) <= LIMIT_ADDRESS_BYTES_MAX) &&
	       (!address->client_address || strlen(address->client_address) <= LIMIT_ADDRESS_BYTES_MAX);
}

static size_t candidates_find_oldest(const struct candidates *candidates) {
	size_t oldest = 0;

	for (size_t i = 1; i < candidates->n; i++) {
		if (candidates->items[i].met < candidates->items[oldest].met)
			oldest = i;
	}
	return oldest;
}

/* The driver names no more stores than there is room for. */
static void candidate_add(struct node *node, const struct node_met *met, const struct node_address *address) {
	struct candidate *candidate = &node->candidates.items[node->candidates.n++];
	const struct raft_member *member = configuration_find(members_of_cluster(node), met->node);

	*candidate = (struct candidate){.address = members_copy_address(address),
					.store = met->store,
					.met = node->clocks.mono,
					.too_old = met->too_old};
	if (member)
		memcpy(candidate->beside.bytes, member->store.bytes, sizeof member->store.bytes);
	candidate->n_replaces = met->n_replaces < LIMIT_PAST_STORES_MAX ? met->n_replaces : LIMIT_PAST_STORES_MAX;
	for (size_t i = 0; i < candidate->n_replaces; i++)
		candidate->replaces[i] = met->replaces[i];
}

void candidate_meet(struct node *node, const struct node_met *met) {
	struct candidates *candidates = &node->candidates;
	const struct raft_configuration *latest = members_of_cluster(node);
	const struct node_address address = {
		.node = met->node, .peer_address = met->peer_address, .client_address = met->client_address};
	const struct candidate *known = candidate_find(candidates, met->node);

	if (!latest || !candidate_has_room(&address))
		return;
	if (met->joining ? !candidate_is_learner(&(struct candidate){.address = address, .store = met->store}, latest)
			 : configuration_has_store(latest, met->node, &met->store))
		return;
	if (known)
		candidate_forget(candidates, (size_t)(known - candidates->items));
	else if (candidates->n == LIMIT_CANDIDATES_MAX)
		candidate_forget(candidates, candidates_find_oldest(candidates));
	candidate_add(node, met, &address);
	if (!known && !met->joining)
		TURN_TRACE(&node->turn, NODE_GROUP_MEMBERS, "event=candidate node=%u", met->node);
}

/* The member that was there when the candidate called may yet be removed for it. One with a third store has been let in
 * since, maybe in the candidate's place, whose folder is gone then; if it is not the node calls again. */
static bool candidate_is_over(const struct candidate *candidate, const struct raft_configuration *configuration) {
	const struct raft_member *member = configuration_find(configuration, candidate->address.node);

	if (configuration_has_store(configuration, candidate->address.node, &candidate->store) &&
	    !candidate_is_learner(candidate, configuration))
		return true;
	return member && memcmp(member->store.bytes, candidate->beside.bytes, sizeof member->store.bytes) != 0 &&
	       !candidate_replaces(candidate, member);
}

void candidates_forget_members(struct node *node, const struct raft_configuration *configuration) {
	struct candidates *candidates = &node->candidates;

	for (size_t i = candidates->n; i-- > 0;) {
		if (candidate_is_over(&candidates->items[i], configuration))
			candidate_forget(candidates, i);
	}
}
