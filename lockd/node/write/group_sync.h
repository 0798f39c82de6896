/* SPDX-License-Identifier: Apache-2.0 */
/* Propagation of access rules and session terminations from group 1. The leader of each group reads the replica of group
 * 1 on its own node and copies the changes into its log. The leader of group 1 delays its reply to the operator until
 * every available group has applied the change, and replies INCOMPLETE if any group still lacks it. */
#ifndef LOCKD_NODE_WRITE_GROUP_SYNC_H
#define LOCKD_NODE_WRITE_GROUP_SYNC_H

#include "lockd/node/base/client.h"
#include "lockd/state/state.h"

#include <bsd/sys/queue.h>

struct replica;

struct group_sync {
	uint64_t ticket;  /* of the last command proposed */
	uint64_t checked; /* no termination up to this number affects a sub-session of the group */
	STAILQ_HEAD(sync_replies, sync_reply) replies; /* in group 1, in log order */
};

void group_sync_init(struct group_sync *sync);
void group_sync_deinit(struct group_sync *sync);

/* Whether the node knows that this group takes its access rules from group 1, and whether its copy is out of date. */
bool group_sync_follows(const struct replica *replica);
bool group_sync_rules_are_stale(const struct replica *replica);

/* Requires a leader that is ready. */
void group_sync_advance(struct replica *replica);
/* Called for a session that was opened or imported: its parent may have been terminated before. */
void group_sync_session_opened(struct replica *replica, state_session_id id);

/* Replies to a rule change or a termination, at once or after its propagation. */
void group_sync_reply(struct replica *replica, const struct asker *asker, const struct state_outcome *outcome);
void group_sync_resign(struct replica *replica);
/* The result of an admin operation in the whole cluster: ending a session succeeds if any group has a part of it. */
int group_sync_status(const struct replica *replica, const struct state_outcome *outcome);

#endif
