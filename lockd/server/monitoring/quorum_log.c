/* SPDX-License-Identifier: Apache-2.0 */
#include "quorum_log.h"

#include "common/log/log.h"

#include <stdio.h>

static void warn_of_missing_voters(struct quorum_log *log, const struct node *node, const struct peer_table *peers,
				   uint32_t self) {
	char missing[RAFT_MEMBERS_MAX * sizeof ",4294967295"] = "";
	unsigned voters = 0, up = 0;
	struct node_member member;
	bool is_member = false, rejected = false;
	size_t used = 0;

	for (size_t i = 0; node_get_member(node, i, &member); i++) {
		const struct peer *peer = peer_table_find(peers, member.node);

		is_member = is_member || member.node == self;
		rejected = rejected || (peer && peer->rejects_us);
		if (!(member.roles & RAFT_ROLE_VOTER))
			continue;
		voters++;
		/* The connections to a peer that hangs stay open while this node tries to replace them. */
		if (member.node == self ||
		    (peer && peer->outbound && peer->inbound && peer->reachable && !peer->attempt))
			up++;
		else
			used += (size_t)snprintf(missing + used, sizeof missing - used, "%s%u", used ? "," : "",
						 member.node);
	}
	if (voters == 0 || (is_member && up > voters / 2))
		return;
	/* The cluster probably runs without this node, and a forced recovery here would create a second one. */
	if (!is_member || rejected) {
		if (!log->reported_outside)
			log_warning("this node has no leader, and %s; if it was removed or the cluster was recovered "
				    "without it, stop it and run lockd reset: node=%u",
				    is_member ? "other nodes reject it" : "is not a member of the cluster", self);
		log->reported_outside = true;
		return;
	}
	if (log->reported && up == log->reported_up)
		return;
	log_warning("no quorum: %u of %u voters %s up, so no lock is granted or renewed; start or reconnect the other "
		    "nodes, or see FORCED RECOVERY in lockd(8): missing=%s",
		    up, voters, up == 1 ? "is" : "are", missing);
	log->reported = true;
	log->reported_up = up;
}

void quorum_log_update(struct quorum_log *log, const struct node *node, const struct peer_table *peers, uint32_t self,
		       raft_usec now, raft_usec patience) {
	struct raft_status status;

	raft_get_status(node_raft(node, NODE_GROUP_MEMBERS), &status);
	if (status.leader != 0) {
		if (log->reported)
			log_info("the cluster has a quorum again: leader=%u", status.leader);
		*log = (struct quorum_log){0};
	} else if (log->leaderless_since == 0 || node_is_blank(node)) { /* waiting to be added does not count */
		log->leaderless_since = now;
	} else if (now - log->leaderless_since >= patience) {
		warn_of_missing_voters(log, node, peers, self);
	}
}
