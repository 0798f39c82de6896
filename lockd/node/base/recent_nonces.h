/* SPDX-License-Identifier: Apache-2.0 */
/* A set of the nonces that a node has seen recently. The leader uses such sets to recognize a copy of a lease request
 * that was withdrawn or has been executed. Every node records the nonces in the commands that it applies, so a new
 * leader knows them too. The sets are not part of the replicated state.
 *
 * There are two generations. The older one is dropped when the newer one is full or RECENT_NONCES_KEPT_US old. */
#ifndef LOCKD_NODE_BASE_RECENT_NONCES_H
#define LOCKD_NODE_BASE_RECENT_NONCES_H

#include <raft/raft.h>

enum {
	RECENT_NONCES_KEPT_US = 60 * 1000 * 1000,
	RECENT_NONCES_PER_GENERATION = 32768,
};

/* All zeroes is an empty set. */
struct recent_nonces {
	uint64_t *newer, *older; /* hash tables of the nonces' hashes; NULL: empty */
	size_t n_newer;
	raft_usec newer_since;
};

void recent_nonces_deinit(struct recent_nonces *nonces);

/* `nonce` has LIMIT_NONCE_BYTES, and `now` is monotonic. */
void recent_nonces_add(struct recent_nonces *nonces, const uint8_t *nonce, raft_usec now);
bool recent_nonces_contain(struct recent_nonces *nonces, const uint8_t *nonce, raft_usec now);

#endif
