/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/base/recent_nonces.h"

#include "api/limits.h"
#include "lockd/node/base/memory.h"

#include <xxhash.h>

enum { TABLE_SIZE = 2 * RECENT_NONCES_PER_GENERATION };

void recent_nonces_deinit(struct recent_nonces *nonces) {
	free(nonces->newer);
	free(nonces->older);
	*nonces = (struct recent_nonces){0};
}

static void rotate(struct recent_nonces *nonces, raft_usec now) {
	free(nonces->older);
	*nonces = (struct recent_nonces){.older = nonces->newer, .newer_since = now};
}

static void expire(struct recent_nonces *nonces, raft_usec now) {
	for (int i = 0; i < 2 && now - nonces->newer_since >= RECENT_NONCES_KEPT_US; i++)
		rotate(nonces, i == 0 ? nonces->newer_since + RECENT_NONCES_KEPT_US : now);
}

/* 0 marks an empty cell. */
static uint64_t hash_of(const uint8_t *nonce) {
	return XXH3_64bits(nonce, LIMIT_NONCE_BYTES) | UINT64_C(1) << 63;
}

/* Returns the cell that has the hash, or else the empty cell for it. */
static uint64_t *find(uint64_t *table, uint64_t hash) {
	size_t at = hash % TABLE_SIZE;

	while (table[at] != 0 && table[at] != hash)
		at = (at + 1) % TABLE_SIZE;
	return &table[at];
}

void recent_nonces_add(struct recent_nonces *nonces, const uint8_t *nonce, raft_usec now) {
	uint64_t hash = hash_of(nonce), *cell;

	expire(nonces, now);
	if (nonces->n_newer == RECENT_NONCES_PER_GENERATION)
		rotate(nonces, now);
	if (!nonces->newer)
		nonces->newer = memory_new(TABLE_SIZE * sizeof *nonces->newer);
	cell = find(nonces->newer, hash);
	nonces->n_newer += *cell == 0;
	*cell = hash;
}

bool recent_nonces_contain(struct recent_nonces *nonces, const uint8_t *nonce, raft_usec now) {
	uint64_t hash = hash_of(nonce);

	expire(nonces, now);
	return (nonces->newer && *find(nonces->newer, hash) != 0) || (nonces->older && *find(nonces->older, hash) != 0);
}
