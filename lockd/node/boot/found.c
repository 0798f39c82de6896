/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/boot/found.h"

#include "api/checksum.h"
#include "api/limits.h"
#include "api/peer.pb-c.h"
#include "lockd/node/base/configuration.h"
#include "lockd/node/boot/groups.h"
#include "lockd/node/members/members.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/replica.h"

#include <assert.h>

static void found_drop(struct node *node, uint32_t peer, const char *fault) {
	TURN_TRACE(&node->turn, NODE_GROUP_MEMBERS, "event=founding-refused peer=%u reason=\"%s\"", peer, fault);
}

/* A store that stands in the place of a damaged one joins only the cluster which that one belonged to. */
static bool found_is_elsewhere(const struct node *node, const struct node_uuid *incarnation) {
	return node_uuid_is_set(&node->config.past_incarnation) &&
	       !node_uuid_equals(&node->config.past_incarnation, incarnation);
}

/* As the founding entry of that group, or of one that a later configuration has let this node into. */
static int found_group(struct replica *replica, const struct raft_configuration *configuration,
		       struct node_bytes founding) {
	struct node_entry incoming = {
		.index = 1, .term = 1, .type = RAFT_ENTRY_CONFIGURATION, .data = founding.bytes, .n = founding.n};
	struct raft_entry entry = {.term = 1, .type = RAFT_ENTRY_CONFIGURATION, .configuration = configuration};
	struct raft_event event = {.kind = RAFT_FOUND, .entries = &entry, .n = 1};

	/* The members that a group is added with may have learners among them. */
	if (!members_name_us(replica->node, configuration) ||
	    (configuration_find(configuration, replica->node->id)->roles & RAFT_ROLE_LEARNER))
		event.kind = RAFT_JOIN;
	replica->founding_seq = replica->last_seq + 1;
	replica_found_state(replica);
	return replica_raft(replica, &event, &incoming);
}

/* NULL, or why the cluster was not founded here. `added`: a later configuration names this node. */
static const char *found_take(struct node *node, const struct node_uuid *incarnation, uint32_t epoch,
			      struct node_bytes founding, bool added) {
	struct replica *first = node_find_replica(node, NODE_GROUP_MEMBERS);
	struct raft_configuration configuration;
	uint32_t groups;

	if (node->identified)
		return "this node already belongs to a cluster";
	if (found_is_elsewhere(node, incarnation))
		return "this node is being repaired and can only rejoin its original cluster";
	if (configuration_unpack(node, founding.bytes, founding.n, &configuration) < 0)
		return "the member list cannot be decoded";
	if (!added && !members_name_us(node, &configuration))
		return "the member list omits this node, or lists it with another data directory";
	if (node->config.join_only && members_name_us(node, &configuration))
		return "this node was reset, and takes part in no bootstrap";

	node->identified = true;
	node->incarnation = *incarnation;
	node->epoch = epoch;
	if (found_group(first, &configuration, founding) != 0) {
		node->identified = false;
		first->founding_seq = 0;
		return "the Raft core is already initialised";
	}
	groups = configuration_count_groups(node, founding);
	node->map.dealt = configuration_count_dealt(node, founding);
	for (uint32_t group = 2; group <= groups; group++) {
		int r = found_group(groups_begin(node, group), &configuration, founding);

		assert(r == 0);
	}
	return NULL;
}

void found_complete(struct node *node) {
	struct node_bytes founding = replica_get_founding(node_find_replica(node, NODE_GROUP_MEMBERS));
	struct raft_configuration configuration;
	int r = configuration_unpack(node, founding.bytes, founding.n, &configuration);

	assert(r == 0);
	for (size_t i = 0, n = configuration_count_groups(node, founding); i < n; i++) {
		if (!replica_is_blank(node->replicas[i]))
			continue;
		r = found_group(node->replicas[i], &configuration, founding);
		assert(r == 0);
		TURN_TRACE(&node->turn, node->replicas[i]->group, "event=founding-completed node=%u", node->id);
	}
	found_added(node);
}

void found_added(struct node *node) {
	const struct replica *first = node->replicas[0];

	for (uint32_t group = 2; group <= node->n_replicas + 1; group++) {
		struct state_text founding = state_get_added(first->state, group);
		struct replica *replica = node_find_replica(node, group);
		struct raft_configuration configuration;

		if (founding.n == 0 || (replica && !replica_is_blank(replica)))
			continue;
		if (!replica)
			replica = groups_begin(node, group);
		if (configuration_unpack(node, founding.bytes, founding.n, &configuration) < 0 ||
		    found_group(replica, &configuration, (struct node_bytes){founding.bytes, founding.n}) != 0) {
			node_fail(node, "this version cannot read the member list of a new group: upgrade this node");
			return;
		}
		node->map.edition++;
		TURN_TRACE(&node->turn, group, "event=group-added node=%u", node->id);
	}
}

void found_begin(struct node *node, const struct node_event *event) {
	struct node_bytes founding = {.bytes = event->body, .n = event->body_bytes};
	const char *fault = found_take(node, event->incarnation, event->epoch, founding, false);

	if (fault) {
		found_drop(node, node->id, fault);
		return;
	}
	for (size_t i = 0; i < node->n_replicas; i++)
		node->replicas[i]->founder = true;
	TURN_TRACE(&node->turn, NODE_GROUP_MEMBERS, "event=founded node=%u", node->id);
}

/* It stands in one of two places, so that a node which knows of one group only does not take it for less than it is. */
static const Peer__Entry *found_get_entry(const Peer__Found *found) {
	return found->several ? found->several : found->entry;
}

static const char *found_find_fault(const struct node *node, const Peer__Found *found) {
	const Peer__Entry *entry = found_get_entry(found);

	if (found->store.len != sizeof node->config.store.bytes ||
	    memcmp(found->store.data, node->config.store.bytes, sizeof node->config.store.bytes) != 0)
		return "the bootstrap entry was meant for an earlier data directory of this node";
	if (found->incarnation.len != LIMIT_UUID_BYTES)
		return "the cluster ID has the wrong size";
	if (!entry || entry->term != 1 || entry->type != RAFT_ENTRY_CONFIGURATION)
		return "the bootstrap entry is not a member list";
	if (checksum_entry(NODE_GROUP_MEMBERS, 1, 1, entry->type, entry->data.data, entry->data.len) != entry->checksum)
		return "the entry does not match its checksum";
	return NULL;
}

void found_recv(struct node *node, uint32_t peer, const uint8_t *body, size_t n) {
	struct node_uuid incarnation;
	struct node_bytes founding;
	const char *fault;
	Peer__Found *found;

	node_arena_reset(&node->arena, n);
	found = peer__found__unpack(&node->arena.allocator, n, body);
	fault = found ? found_find_fault(node, found) : "the frame cannot be decoded";
	if (!fault) {
		memcpy(incarnation.bytes, found->incarnation.data, sizeof incarnation.bytes);
		/* The founder repeats itself until it has heard from everybody. */
		if (node->identified && memcmp(&incarnation, &node->incarnation, sizeof incarnation) == 0)
			return;
		founding.bytes = found_get_entry(found)->data.data;
		founding.n = found_get_entry(found)->data.len;
		fault = found_take(node, &incarnation, found->epoch, founding, true);
	}
	if (fault)
		found_drop(node, peer, fault);
	else
		TURN_TRACE(&node->turn, NODE_GROUP_MEMBERS, "event=joined-founding node=%u founder=%u", node->id, peer);
}

void found_saved(struct replica *replica) {
	struct raft_event event = {.kind = RAFT_CAMPAIGN};

	if (replica->founding_seq == 0 || replica->saved_seq < replica->founding_seq)
		return;
	replica->founding_seq = 0;
	if (replica->founder)
		(void)replica_raft(replica, &event, NULL);
	replica->founder = false;
}

/* The founding entry alone gives a node no say: its log is shorter than any that has been voted for since, and the
 * leader sends it the rest. But it is a candidate no more, and nobody could add it again if the configuration that
 * names it were rolled back: so that one must be committed, as the founding one always is. */
static bool found_may_bring_in(const struct replica *replica, uint32_t peer, const struct node_uuid *store) {
	raft_index commit = replica->status.commit, ignored;
	const struct raft_configuration *committed =
		raft_configuration_at(replica->raft, commit > 0 ? commit : 1, &ignored);

	return configuration_has_store(committed, peer, store);
}

int node_found_body(struct node *node, uint32_t peer, const struct node_uuid *store, struct node_bytes *ret) {
	struct replica *replica = node_find_replica(node, NODE_GROUP_MEMBERS);
	struct node_bytes founding, body;
	Peer__Found found = PEER__FOUND__INIT;
	Peer__Entry entry = PEER__ENTRY__INIT;

	if (node_is_blank(node))
		return 1;
	if (!found_may_bring_in(replica, peer, store))
		return 1;

	founding = replica_get_founding(replica);
	entry.term = 1;
	entry.type = RAFT_ENTRY_CONFIGURATION;
	entry.data = (ProtobufCBinaryData){.len = founding.n, .data = (uint8_t *)founding.bytes};
	entry.checksum = checksum_entry(replica->group, 1, entry.term, entry.type, founding.bytes, founding.n);
	found.incarnation = (ProtobufCBinaryData){.len = sizeof node->incarnation, .data = node->incarnation.bytes};
	found.epoch = node->epoch;
	if (node->n_replicas > 1)
		found.several = &entry;
	else
		found.entry = &entry;
	found.store = (ProtobufCBinaryData){.len = sizeof store->bytes, .data = (uint8_t *)store->bytes};

	body.n = peer__found__get_packed_size(&found);
	free(node->found_body);
	body.bytes = node->found_body = memory_new(body.n);
	(void)peer__found__pack(&found, node->found_body);
	*ret = body;
	return 0;
}
