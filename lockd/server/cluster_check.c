/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster_check.h"

#include "common/log/log.h"
#include "lockd/node/base/configuration.h"
#include "loop_state.h"

#include <string.h>

/* The heartbeat interval needs no check, because a leader shortens it to half of the stickiness period. */
int fit_promise(const struct config *config, uint32_t promise_ms, uint32_t drift_ppm, struct loop_error *error) {
	const uint64_t million = 1000000;

	if (promise_ms * 1000ull * (million + drift_ppm) <= config->node.timing.check_quorum * (million - drift_ppm))
		return 0;
	return loop_fail(
		error,
		"the cluster was bootstrapped with promise-ms = %u, so with drift-ppm = %u, check-quorum-ms must "
		"be at least %llu; use the profile that the cluster was bootstrapped with",
		promise_ms, drift_ppm,
		(unsigned long long)(promise_ms * (million + drift_ppm) / (million - drift_ppm) + 1));
}

int fit_timing(const struct loop *loop, struct loop_error *error) {
	const struct raft_configuration *members;

	if (node_is_blank(loop->node))
		return 0;
	members = raft_members(node_raft(loop->node, NODE_GROUP_MEMBERS), NULL);
	return fit_promise(&loop->config, members->promise_ms, members->drift_ppm, error);
}

int fit_stored_timing(const struct config *config, struct loop_error *error) {
	return fit_promise(config, store_peek_promise_ms(config->data), config->drift_ppm, error);
}

const struct raft_member *fit_find_self(const struct loop *loop, raft_index *ret_index) {
	const struct raft_configuration *members = raft_members(node_raft(loop->node, NODE_GROUP_MEMBERS), ret_index);
	struct node_uuid store;

	store_get_uuid(loop->store, &store);
	for (uint16_t i = 0; members && i < members->n; i++) {
		if (memcmp(members->members[i].store.bytes, store.bytes, sizeof store.bytes) == 0)
			return &members->members[i];
	}
	return NULL;
}

/* A first start without configuration bootstraps a single-node cluster. Peers that are configured afterwards do not
 * become members, which is easy to overlook. */
static void warn_of_nonmember_peers(const struct loop *loop, const struct raft_configuration *members) {
	const struct config *config = &loop->config;

	if (members->n > 1)
		return;
	for (uint32_t i = 0; i < config->n_peers; i++) {
		if (configuration_find(members, config->peers[i].node))
			continue;
		log_warning(
			"data directory %s contains a single-node cluster that does not include node %u: start that "
			"node with an empty data directory, and run lockctl cluster add %u. This is normal after a "
			"recovery or restore. Only if this cluster was created by mistake (by starting lockd without "
			"its configuration), discard it: stop lockd, run lockd reset --start-over and start again",
			config->data, config->peers[i].node, config->peers[i].node);
		return;
	}
}

static int refuse_directory(const struct loop *loop, const struct raft_configuration *members, uint32_t owner,
			    struct loop_error *error) {
	const struct config *config = &loop->config;

	if (members->n == 1)
		return loop_fail(
			error,
			"data directory %s contains the single-node cluster of node %u, but this is node %u. If that "
			"cluster was created by mistake (by starting lockd without its configuration), run lockd "
			"reset (with --start-over for a new cluster) and start again. Otherwise specify another "
			"directory",
			config->data, owner, config->node.node);
	return loop_fail(error,
			 "data directory %s belongs to node %u, but this is node %u: set `node = %u` or specify "
			 "another directory",
			 config->data, owner, config->node.node, owner);
}

int fit_identity(struct loop *loop, struct loop_error *error) {
	const struct raft_configuration *members;
	const struct raft_member *self;

	if (node_is_blank(loop->node))
		return 0;
	members = raft_members(node_raft(loop->node, NODE_GROUP_MEMBERS), NULL);
	self = fit_find_self(loop, NULL);
	if (self && self->node != loop->config.node.node)
		return refuse_directory(loop, members, self->node, error);
	if (self)
		warn_of_nonmember_peers(loop, members);
	else
		/* The leader will either replicate a newer membership or add this node. */
		log_warning("this node is not a member according to its own log: either the node is still being added, "
			    "or it was removed: node=%u",
			    loop->config.node.node);
	return 0;
}
