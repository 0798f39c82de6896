/* SPDX-License-Identifier: Apache-2.0 */
/* Logs when this node loses contact with a majority of the voters, and when the cluster has a leader again. */
#ifndef LOCKD_SERVER_QUORUM_LOG_H
#define LOCKD_SERVER_QUORUM_LOG_H

#include "lockd/node/node.h"
#include "lockd/peers/peer_table.h"

struct quorum_log {
	raft_usec leaderless_since; /* 0: a leader is known */
	bool reported;              /* a warning has been logged since then */
	unsigned reported_up;       /* the number of voters that were up according to that warning */
	bool reported_outside;      /* the node has logged that it seems not to belong to the cluster */
};

/* Call after each event loop iteration. Logs nothing until the node has been without a leader for `patience`. */
void quorum_log_update(struct quorum_log *log, const struct node *node, const struct peer_table *peers, uint32_t self,
		       raft_usec now, raft_usec patience);

#endif
