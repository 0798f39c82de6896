/* SPDX-License-Identifier: Apache-2.0 */
/* The rest of what lockd/peers calls: a node that is a voter in a cluster of three, without TLS or snapshots. */
#include "fake_network.h"

#include <stdlib.h>

#pragma GCC diagnostic ignored "-Wunused-parameter"
/* NOLINTBEGIN(misc-unused-parameters) */

bool node_get_member(const struct node *node, size_t position, struct node_member *ret) {
	static const char *const addresses[NODES] = {"1:1", "2:1", "3:1"};

	if (position >= NODES)
		return false;
	*ret = (struct node_member){.node = (uint32_t)position + 1, .peer_address = addresses[position]};
	return true;
}

const struct raft_configuration *raft_members(const struct raft *raft, raft_index *ret_index) {
	static const struct raft_configuration members = {.n = NODES,
							  .members = {{.node = 1, .roles = RAFT_ROLE_VOTER},
								      {.node = 2, .roles = RAFT_ROLE_VOTER},
								      {.node = 3, .roles = RAFT_ROLE_VOTER}}};

	*ret_index = 1;
	return &members;
}

void raft_get_status(const struct raft *raft, struct raft_status *ret) {
	*ret = (struct raft_status){.leader = 1};
}

void node_get_identity(const struct node *node, struct node_uuid *ret_incarnation, uint32_t *ret_epoch) {
	*ret_incarnation = (struct node_uuid){{1}};
	*ret_epoch = 1;
}

/* clang-format off */
bool node_is_blank(const struct node *node) { return false; }
const struct raft *node_raft(const struct node *node, uint32_t group) { return NULL; }
void node_get_memory(const struct node *node, struct node_memory *ret) {}
const char *node_judge_memory(const struct node *node, uint32_t peer, const struct node_uuid *store,
			      const struct node_memory *memory) { return NULL; }
void node_meet_process(struct node *node, uint32_t peer, const struct node_uuid *store,
		       const struct node_memory *memory, enum node_meeting meeting) {}
void node_prefer_configured(struct node *node, uint32_t id, bool preferred) {}

void connection_start(struct connection *c) {}
void connection_set_frame_bytes_max(struct connection *c, size_t bytes) {}
size_t connection_output_bytes(struct connection *c) { return 0; }
const char *connection_remote(const struct connection *c) { return "192.0.2.1:1"; }
const char *connection_reason(const struct connection *c) { return "closed"; }
const char *connection_find_fault(struct connection *c) { return NULL; }
enum connection_cover connection_cover(const struct connection *c) { return CONNECTION_OPEN; }
bool connection_is_malformed(const struct connection *c) { return false; }

bool node_replaces(struct node *node, const struct node_uuid *cluster) { abort(); }
int node_found_body(struct node *node, uint32_t peer, const struct node_uuid *store,
		    struct node_bytes *ret) { abort(); }
bool connection_may_be_at(struct connection *c, const char *address) { abort(); }
const char *connection_principal(const struct connection *c) { abort(); }
raft_usec connection_silent_since(struct connection *c) { abort(); }
void connection_await_drained(struct connection *c, size_t bytes) { abort(); }
void connection_take_drained(struct connection *c) { abort(); }
void connection_resume(struct connection *c) { abort(); }
void checkpointer_add(struct checkpointer *checkpointer, struct checkpointer_job *job) { abort(); }
/* clang-format on */

/* NOLINTEND(misc-unused-parameters) */
