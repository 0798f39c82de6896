/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/base/withdrawals.h"

#include "api/limits.h"
#include "lockd/node/base/memory.h"

#include <xxhash.h>

enum { TABLE_SIZE = 2 * WITHDRAWALS_PER_GENERATION };

void withdrawals_deinit(struct withdrawals *withdrawals) {
	free(withdrawals->newer);
	free(withdrawals->older);
	*withdrawals = (struct withdrawals){0};
}

static void rotate(struct withdrawals *withdrawals, raft_usec now) {
	free(withdrawals->older);
	*withdrawals = (struct withdrawals){.older = withdrawals->newer, .newer_since = now};
}

static void expire(struct withdrawals *withdrawals, raft_usec now) {
	for (int i = 0; i < 2 && now - withdrawals->newer_since >= WITHDRAWALS_KEPT_US; i++)
		rotate(withdrawals, i == 0 ? withdrawals->newer_since + WITHDRAWALS_KEPT_US : now);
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

void withdrawals_add(struct withdrawals *withdrawals, const uint8_t *nonce, raft_usec now) {
	uint64_t hash = hash_of(nonce), *cell;

	expire(withdrawals, now);
	if (withdrawals->n_newer == WITHDRAWALS_PER_GENERATION)
		rotate(withdrawals, now);
	if (!withdrawals->newer)
		withdrawals->newer = memory_new(TABLE_SIZE * sizeof *withdrawals->newer);
	cell = find(withdrawals->newer, hash);
	withdrawals->n_newer += *cell == 0;
	*cell = hash;
}

bool withdrawals_contain(struct withdrawals *withdrawals, const uint8_t *nonce, raft_usec now) {
	uint64_t hash = hash_of(nonce);

	expire(withdrawals, now);
	return (withdrawals->newer && *find(withdrawals->newer, hash) != 0) ||
	       (withdrawals->older && *find(withdrawals->older, hash) != 0);
}
