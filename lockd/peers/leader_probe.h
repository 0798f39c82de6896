/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the nodes of a cluster whether one of them leads, from a process that is not a running node.
 *
 * The question is a client's handshake. Every release answers it with its cluster ID and the leader of each Raft group,
 * whatever the access rules are, and repeats the answer when a leader changes. A handshake between nodes would be
 * judged as that of a member's process.
 *
 * The connections stay open until the time limit, and the last answers count. In that time, a leader without a quorum
 * steps down, and a quorum without a leader elects one. A learner names its last leader indefinitely, so a node that
 * names another node is asked to proxy the question to it. */
#ifndef LOCKD_PEERS_LEADER_PROBE_H
#define LOCKD_PEERS_LEADER_PROBE_H

#include "common/net/address.h"
#include "lockd/io/network/security.h"
#include "lockd/node/node.h"

enum leader_probe_outcome {
	LEADER_PROBE_SILENT,   /* no node answers, or the node has stopped serving */
	LEADER_PROBE_REJECTED, /* a node runs, but one end does not accept the other's TLS or protocol version */
	LEADER_PROBE_ANSWERED,
};

struct leader_probe_target {
	uint32_t node;
	bool voter;
	char address[ADDRESS_BYTES_MAX]; /* for clients */
	/* The result. */
	enum leader_probe_outcome outcome;
	char reason[160];         /* unless it has answered */
	struct node_uuid cluster; /* zero: it belongs to none */
	uint32_t leader;          /* this node, or one that has answered through it; 0: neither leads */
	uint32_t group;           /* the first Raft group that `leader` leads */
};

struct leader_probe_config {
	enum security_mode mode;
	struct tls_files files; /* a node's; a missing file is NULL */
	raft_usec time_limit;
};

/* Asks all targets at once, and fills in their results. Returns before the time limit if no connection remains, or if
 * a majority of the voters in `cluster` names a leader that has answered. If the mode requires TLS files that cannot be
 * loaded, it asks in plaintext and explains why in `ret_tls_fault`, which is otherwise empty.
 *
 * Call it at most once per process: it shuts nng down, and nng 1.10 and later hang if that happens twice. */
void leader_probe_run(const struct leader_probe_config *config, const struct node_uuid *cluster,
		      struct leader_probe_target *targets, size_t n, char ret_tls_fault[TLS_REASON_BYTES_MAX]);

#endif
