/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/base/configuration.h"

#include "api/command.pb-c.h"
#include "api/limits.h"
#include "api/wire.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/replica.h"

#include <assert.h>
#include <errno.h>

enum {
	CONFIGURATION_ROLES = RAFT_ROLE_VOTER | RAFT_ROLE_VOTER_OUTGOING | RAFT_ROLE_LEARNER,
	CONFIGURATION_ROLES_LOST = RAFT_ROLE_VOTER | RAFT_ROLE_VOTER_OUTGOING | RAFT_ROLE_LOST,
};

int configuration_position(const struct raft_configuration *configuration, uint32_t node) {
	for (uint16_t i = 0; i < configuration->n; i++) {
		if (configuration->members[i].node == node)
			return i;
	}
	return -1;
}

const struct raft_member *configuration_find(const struct raft_configuration *configuration, uint32_t node) {
	int position = configuration_position(configuration, node);

	return position < 0 ? NULL : &configuration->members[position];
}

bool configuration_has_store(const struct raft_configuration *configuration, uint32_t node,
			     const struct node_uuid *store) {
	const struct raft_member *member = configuration_find(configuration, node);

	return member && memcmp(member->store.bytes, store->bytes, sizeof store->bytes) == 0;
}

void configuration_add(struct configuration *configuration, const struct raft_member *member) {
	assert(configuration->core.n < RAFT_MEMBERS_MAX);
	configuration->addresses[configuration->core.n] = (struct node_address){.node = member->node};
	configuration->core.members[configuration->core.n++] = *member;
}

void configuration_leave(const struct configuration *joint, struct configuration *ret) {
	*ret = (struct configuration){.follows = joint->follows, .copies = joint->copies};
	raft_configuration_leave(&joint->core, &ret->core);
	for (uint16_t i = 0; i < ret->core.n; i++) {
		struct raft_member *member = &ret->core.members[i];

		ret->addresses[i] = joint->addresses[configuration_position(&joint->core, member->node)];
		/* A substitute that has lost its vote is the operator's spare again, even if it was replaced as dead. */
		if (member->counterpart > 0 && member->tag != CONFIGURATION_UNMARKED) {
			member->tag = CONFIGURATION_SPARE;
			member->counterpart = 0;
		}
	}
}

uint32_t configuration_count(const struct raft_configuration *configuration, uint8_t roles) {
	uint32_t n = 0;

	for (uint16_t i = 0; i < configuration->n; i++)
		n += (configuration->members[i].roles & roles) != 0;
	return n;
}

/* ---- From bytes ---------------------------------------------------------------------------------------------------
 */

/* What came with a later machine version than this node knows is not understood here, and no damage. */
static int configuration_check_roles(uint32_t roles) {
	bool lost = (roles & RAFT_ROLE_LOST) != 0;

	if (roles == 0 || (lost && roles != CONFIGURATION_ROLES_LOST))
		return -EBADMSG;
	return lost || (roles & ~(uint32_t)CONFIGURATION_ROLES) == 0 ? 0 : -ENOTSUP;
}

static bool configuration_member_is_valid(const struct raft_configuration *before, const Command__Member *member) {
	return member->node > 0 && !configuration_find(before, member->node) && member->store.len == LIMIT_UUID_BYTES &&
	       member->priority <= UINT8_MAX && member->peer_address.len <= LIMIT_ADDRESS_BYTES_MAX &&
	       member->client_address.len <= LIMIT_ADDRESS_BYTES_MAX;
}

/* The decoded message stands in the node's arena for configurations. */
static int configuration_decode(struct node *node, const void *bytes, size_t n, struct raft_configuration *ret,
				const Command__Configuration **ret_message) {
	struct raft_configuration configuration = {0};
	Command__Configuration *in;

	node_arena_reset(&node->configuration_arena, n);
	in = command__configuration__unpack(&node->configuration_arena.allocator, n, bytes);
	if (!in || in->n_members == 0 || in->n_members > RAFT_MEMBERS_MAX || in->promise_ms == 0 ||
	    in->drift_ppm >= 1000000)
		return -EBADMSG;
	if (in->groups > LIMIT_GROUPS_MAX)
		return -ENOTSUP;

	configuration.promise_ms = in->promise_ms;
	configuration.drift_ppm = in->drift_ppm;
	for (size_t i = 0; i < in->n_members; i++) {
		const Command__Member *from = in->members[i];
		struct raft_member *member = &configuration.members[configuration.n];
		int r;

		if (!configuration_member_is_valid(&configuration, from))
			return -EBADMSG;
		r = configuration_check_roles(from->roles);
		if (r < 0)
			return r;
		member->node = from->node;
		member->roles = (uint8_t)from->roles;
		member->priority = (uint8_t)from->priority;
		if ((from->roles & RAFT_ROLE_LEARNER) && from->spare <= CONFIGURATION_REPLACED)
			member->tag = (uint8_t)from->spare;
		member->counterpart = from->counterpart;
		memcpy(member->store.bytes, from->store.data, sizeof member->store.bytes);
		configuration.n++;
	}
	*ret = configuration;
	*ret_message = in;
	return 0;
}

int configuration_unpack(struct node *node, const void *bytes, size_t n, struct raft_configuration *ret) {
	const Command__Configuration *ignored;

	return configuration_decode(node, bytes, n, ret, &ignored);
}

uint32_t configuration_count_groups(struct node *node, struct node_bytes founding) {
	const Command__Configuration *in;
	struct raft_configuration ignored;

	if (configuration_decode(node, founding.bytes, founding.n, &ignored, &in) < 0)
		return 0;
	return in->groups > 0 ? in->groups : 1;
}

uint32_t configuration_count_dealt(struct node *node, struct node_bytes founding) {
	const Command__Configuration *in;
	struct raft_configuration ignored;

	if (configuration_decode(node, founding.bytes, founding.n, &ignored, &in) < 0 || in->groups == 0)
		return 1;
	return in->dealt > 0 && in->dealt < in->groups ? in->dealt : in->groups;
}

void configuration_apply(struct node *node, struct state *state, const struct node_entry *entry) {
	const Command__Configuration *in;
	struct raft_configuration ignored;

	if (entry->index == 1 && configuration_decode(node, entry->data, entry->n, &ignored, &in) == 0) {
		if (in->token_floor >> 40 == node->epoch && node->epoch < STATE_EPOCH_MAX)
			state_raise_tokens(state, in->token_floor);
		for (size_t i = 0; i < in->n_rules; i++)
			state_add_first_rule(state, in->rules[i]);
	}
	state_skip(state, entry->index, entry->term);
}

bool configuration_needs_version_15(struct node *node, struct node_bytes founding) {
	const Command__Configuration *in;
	struct raft_configuration ignored;

	return configuration_decode(node, founding.bytes, founding.n, &ignored, &in) == 0 &&
	       (in->token_floor > 0 || in->n_rules > 0);
}

struct node_bytes configuration_get_first_admin(struct node *node, struct node_bytes founding) {
	const Command__Configuration *in;
	struct raft_configuration ignored;

	if (configuration_decode(node, founding.bytes, founding.n, &ignored, &in) < 0 || in->n_rules == 0)
		return (struct node_bytes){0};
	return (struct node_bytes){in->rules[in->n_rules - 1]->principal.data, in->rules[in->n_rules - 1]->principal.len};
}

struct node_bytes configuration_get_predecessors(struct node *node, struct node_bytes founding) {
	const Command__Configuration *in;
	struct raft_configuration ignored;

	if (configuration_decode(node, founding.bytes, founding.n, &ignored, &in) < 0 ||
	    in->predecessors.len % LIMIT_UUID_BYTES != 0)
		return (struct node_bytes){0};
	return (struct node_bytes){.bytes = in->predecessors.data, .n = in->predecessors.len};
}

const char *configuration_text(struct node *node, ProtobufCBinaryData bytes) {
	char *text;

	if (bytes.len == 0)
		return NULL;
	text = turn_alloc(&node->turn, bytes.len + 1);
	memcpy(text, bytes.data, bytes.len);
	text[bytes.len] = 0;
	return text;
}

int configuration_read(struct node *node, struct node_bytes bytes, struct configuration *ret) {
	const Command__Configuration *in;
	int r = configuration_decode(node, bytes.bytes, bytes.n, &ret->core, &in);

	if (r < 0)
		return r;
	ret->follows = in->follows;
	ret->copies = in->copies;
	ret->groups = ret->dealt = 0; /* they stand in the founding entry alone */
	ret->predecessors = (struct node_bytes){0};
	for (size_t i = 0; i < in->n_members; i++)
		ret->addresses[i] = (struct node_address){
			.node = in->members[i]->node,
			.peer_address = configuration_text(node, in->members[i]->peer_address),
			.client_address = configuration_text(node, in->members[i]->client_address),
		};
	return 0;
}

struct configuration *configuration_from_log(struct node *node, struct node_bytes bytes) {
	struct configuration *configuration = turn_alloc(&node->turn, sizeof *configuration);
	int r = configuration_read(node, bytes, configuration);

	assert(r == 0);
	return configuration;
}

/* ---- To bytes -----------------------------------------------------------------------------------------------------
 */

static void configuration_pack_member(const struct configuration *configuration, uint16_t position,
				      Command__Member *ret) {
	const struct raft_member *member = &configuration->core.members[position];
	const struct node_address *address = &configuration->addresses[position];

	command__member__init(ret);
	ret->node = member->node;
	ret->roles = member->roles;
	ret->priority = member->priority;
	/* Each node encodes a recovered group's configuration itself, and older releases must get the same bytes. */
	if (configuration->follows == 0) {
		ret->spare = member->tag;
		ret->counterpart = member->counterpart;
	}
	ret->store = (ProtobufCBinaryData){.len = sizeof member->store.bytes, .data = (uint8_t *)member->store.bytes};
	ret->peer_address = wire_text(address->peer_address);
	ret->client_address = wire_text(address->client_address);
}

struct node_bytes configuration_pack(struct node *node, const struct configuration *configuration) {
	Command__Configuration out = COMMAND__CONFIGURATION__INIT;
	Command__Member members[RAFT_MEMBERS_MAX], *list[RAFT_MEMBERS_MAX];

	for (uint16_t i = 0; i < configuration->core.n; i++) {
		configuration_pack_member(configuration, i, &members[i]);
		list[i] = &members[i];
	}
	out.promise_ms = configuration->core.promise_ms;
	out.drift_ppm = configuration->core.drift_ppm;
	out.n_members = configuration->core.n;
	out.members = list;
	out.follows = configuration->follows;
	out.copies = configuration->copies;
	out.groups = configuration->groups;
	out.dealt = configuration->dealt;
	out.predecessors = (ProtobufCBinaryData){.len = configuration->predecessors.n,
						 .data = (uint8_t *)configuration->predecessors.bytes};

	return turn_pack(&node->turn, &out.base);
}
