/* SPDX-License-Identifier: Apache-2.0 */
/* The lease requests that were withdrawn recently. The leader refuses their acquires, because a waiting call that sends
 * its acquire again would otherwise undo the withdrawal. Every node records the withdrawals that it applies, so a new
 * leader knows them too. The record is not part of the replicated state.
 *
 * There are two generations. The older one is dropped when the newer one is full or WITHDRAWALS_KEPT_US old. */
#ifndef LOCKD_NODE_BASE_WITHDRAWALS_H
#define LOCKD_NODE_BASE_WITHDRAWALS_H

#include <raft/raft.h>

enum {
	WITHDRAWALS_KEPT_US = 60 * 1000 * 1000,
	WITHDRAWALS_PER_GENERATION = 8192,
};

/* All zeroes is an empty record. */
struct withdrawals {
	uint64_t *newer, *older; /* hash tables of the nonces' hashes; NULL: empty */
	size_t n_newer;
	raft_usec newer_since;
};

void withdrawals_deinit(struct withdrawals *withdrawals);

/* `nonce` has LIMIT_NONCE_BYTES, and `now` is monotonic. */
void withdrawals_add(struct withdrawals *withdrawals, const uint8_t *nonce, raft_usec now);
bool withdrawals_contain(struct withdrawals *withdrawals, const uint8_t *nonce, raft_usec now);

#endif
