/* SPDX-License-Identifier: Apache-2.0 */
/* The roles that the operator has chosen, computed from the bootstrap and the operator's requests (clients/admin.h).
 *
 * The committed configurations show when a request takes effect, and which nodes vote at that time. Their marks and
 * pairs are never read, because they are the server's own record of the layout. */
#ifndef TESTS_SIM_MODEL_LAYOUT_H
#define TESTS_SIM_MODEL_LAYOUT_H

#include <raft/raft.h>

struct sim;

/* Disjoint sets of nodes (util/node_set.h). */
struct model_layout {
	uint32_t voters, spares, learners;
};

/* Takes a newly committed configuration of group 1, before the Raft checker adopts it. Fails the run if it changes
 * roles, and is neither a swap nor a step of the operator's request. */
void model_layout_commit(struct sim *sim, const struct raft_configuration *members);

#endif
