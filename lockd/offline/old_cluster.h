/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a recovery or a restore from superseding a cluster that still serves (ADR 51). */
#ifndef LOCKD_OFFLINE_OLD_CLUSTER_H
#define LOCKD_OFFLINE_OLD_CLUSTER_H

#include "api/limits.h"
#include "lockd/offline/recovery.h"
#include "lockd/peers/leader_probe.h"

struct old_cluster {
	struct leader_probe_target targets[RAFT_MEMBERS_MAX + LIMIT_NODES_MAX];
	bool replaced[RAFT_MEMBERS_MAX + LIMIT_NODES_MAX]; /* the new cluster would supersede that of the target */
	size_t n;                                          /* 0: no node was asked */
	char tls_fault[TLS_REASON_BYTES_MAX];
};

/* Asks the members and the configured peers, if the new cluster would take a member's place. `node` is started with
 * the old cluster's data. `store` is the UUID that the new cluster's node keeps, or NULL if it gets a new one. */
void old_cluster_ask(struct old_cluster *old, const struct recovery_config *config, struct node *node,
		     const struct node_uuid *store);

void old_cluster_describe(const struct old_cluster *old, FILE *out);

/* Returns 0 if the answers allow the command to proceed. Otherwise it explains why not, and returns EX_UNAVAILABLE, or
 * EX_USAGE in a dry run. */
int old_cluster_check(const struct old_cluster *old, const struct recovery_config *config,
		      struct recovery_error *ret_error);

#endif
