/* SPDX-License-Identifier: Apache-2.0 */
#include "old_cluster.h"

#include <string.h>
#include <sysexits.h>

static bool has_address(const struct node_member *member, const char *peer_address, const char *client_address) {
	return (member->peer_address && strcmp(member->peer_address, peer_address) == 0) ||
	       (member->client_address && strcmp(member->client_address, client_address) == 0);
}

/* Whether the operator has specified addresses, and none of them is a member's. A member that is recorded under another
 * address, as behind NAT, still has a peer line for some other member. */
static bool is_elsewhere(const struct recovery_config *config, const struct node *node) {
	struct node_member member;

	for (size_t i = 0; node_get_member(node, i, &member); i++) {
		if (has_address(&member, config->peer_address, config->client_address))
			return false;
		for (size_t j = 0; j < config->n_peers; j++)
			if (has_address(&member, config->peers[j].peer_address, config->peers[j].client_address))
				return false;
	}
	return !config->address_is_default;
}

/* The conditions under which an old node stops: lockd/peers/succession.c. No old node dials a copy elsewhere. */
static bool takes_place_of_member(const struct recovery_config *config, const struct node *node,
				  const struct node_uuid *store) {
	struct node_member member;

	if (is_elsewhere(config, node))
		return false;
	for (size_t i = 0; node_get_member(node, i, &member); i++)
		if ((store && node_uuid_equals(store, &member.store)) ||
		    (member.peer_address && strcmp(member.peer_address, config->peer_address) == 0))
			return true;
	return false;
}

static void add_target(struct old_cluster *old, uint32_t node, bool voter, const char *address) {
	struct leader_probe_target *target = &old->targets[old->n];

	if (!address)
		return;
	for (size_t i = 0; i < old->n; i++)
		if (strcmp(old->targets[i].address, address) == 0)
			return;
	*target = (struct leader_probe_target){.node = node, .voter = voter};
	(void)snprintf(target->address, sizeof target->address, "%s", address);
	old->n++;
}

void old_cluster_ask(struct old_cluster *old, const struct recovery_config *config, struct node *node,
		     const struct node_uuid *store) {
	struct node_member member;
	struct node_uuid cluster;
	uint32_t epoch;

	if (!config->probe || config->drill || !takes_place_of_member(config, node, store))
		return;
	/* This includes the node itself, because the directory may be a copy. */
	for (size_t i = 0; node_get_member(node, i, &member); i++)
		add_target(old, member.node, !(member.roles & RAFT_ROLE_LEARNER), member.client_address);
	/* The members may have changed since the data was written. */
	for (size_t i = 0; i < config->n_peers; i++)
		add_target(old, config->peers[i].node, false, config->peers[i].client_address);

	node_get_identity(node, &cluster, &epoch);
	leader_probe_run(config->probe, &cluster, old->targets, old->n, old->tls_fault);
	for (size_t i = 0; i < old->n; i++)
		old->replaced[i] = old->targets[i].outcome == LEADER_PROBE_ANSWERED &&
				   (node_uuid_equals(&old->targets[i].cluster, &cluster) ||
				    node_replaces(node, &old->targets[i].cluster));
}

static void describe_target(const struct leader_probe_target *target, bool replaced, FILE *out) {
	fprintf(out, "  node %-5u %s: ", target->node, target->address);
	if (target->outcome == LEADER_PROBE_SILENT)
		fprintf(out, "no answer: %s\n", target->reason);
	else if (target->outcome == LEADER_PROBE_REJECTED)
		fprintf(out, "CANNOT BE ASKED: %s\n", target->reason);
	else if (!node_uuid_is_set(&target->cluster))
		fprintf(out, "belongs to no cluster\n");
	else if (!replaced)
		fprintf(out, "belongs to ANOTHER CLUSTER, which will not stop and may grant the same locks\n");
	else if (target->leader == 0)
		fprintf(out, "running, does not lead\n");
	else
		fprintf(out, "running, node %u LEADS group %u\n", target->leader, target->group);
}

void old_cluster_describe(const struct old_cluster *old, FILE *out) {
	bool rejected = false;

	if (old->n > 0)
		fprintf(out, "\nAnswers of the old members:\n");
	for (size_t i = 0; i < old->n; i++) {
		describe_target(&old->targets[i], old->replaced[i], out);
		rejected = rejected || old->targets[i].outcome == LEADER_PROBE_REJECTED;
	}
	if (*old->tls_fault)
		fprintf(out, "The members were asked without TLS: %s.\n", old->tls_fault);
	if (rejected)
		fprintf(out, "To ask with TLS, run the command as root with the node's --config, or specify\n"
			     "--tls require, --tls-ca, --tls-cert and --tls-key.\n");
}

static const struct leader_probe_target *find_leader(const struct old_cluster *old) {
	const struct leader_probe_target *found = NULL;

	for (size_t i = 0; i < old->n; i++)
		if (old->replaced[i] && old->targets[i].leader != 0 && (!found || old->targets[i].group < found->group))
			found = &old->targets[i];
	return found;
}

/* Whether enough nodes for a majority are running, and some of them could not be asked. Learners count, because they
 * may have replaced voters since the data was written. */
static bool may_have_unseen_leader(const struct old_cluster *old) {
	size_t voters = 0, answered = 0, rejected = 0;

	for (size_t i = 0; i < old->n; i++) {
		voters += old->targets[i].voter;
		answered += old->replaced[i];
		rejected += old->targets[i].outcome == LEADER_PROBE_REJECTED;
	}
	return rejected > 0 && 2 * (answered + rejected) > voters;
}

int old_cluster_check(const struct old_cluster *old, const struct recovery_config *config,
		      struct recovery_error *ret_error) {
	static const char remedy[] = "To practise, use a copy of the data, other addresses and --drill. To replace the "
				     "old cluster, stop its nodes first, or add --supersede";
	const struct leader_probe_target *found = find_leader(old);
	const int status = config->confirmed ? EX_UNAVAILABLE : EX_USAGE;

	if (found)
		return recovery_fail(ret_error, status,
				     "nothing was changed: the old cluster is still serving (node %u leads Raft group "
				     "%u), and would stop when it finds the new one. %s%s",
				     found->leader, found->group,
				     found->group != NODE_GROUP_MEMBERS
					     ? ""
					     : "To repair one node, run lockd reset and add the node again. If another "
					       "Raft group has lost its quorum, use lockctl cluster recover. ",
				     remedy);
	if (may_have_unseen_leader(old))
		return recovery_fail(
			ret_error, status,
			"nothing was changed: enough old nodes for a majority are running, but could not be asked whether "
			"the cluster is still serving. Repeat the command with the node's TLS settings and valid "
			"certificates. %s",
			remedy);
	return 0;
}
