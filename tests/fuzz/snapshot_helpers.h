/* SPDX-License-Identifier: Apache-2.0 */
/* Restores and generates the rows of a backup or snapshot. */
#ifndef TESTS_FUZZ_SNAPSHOT_HELPERS_H
#define TESTS_FUZZ_SNAPSHOT_HELPERS_H

#include "tests/sim/util/prng.h"

#include <stddef.h>
#include <stdint.h>

/* Restores a sequence of (u32 length, record) pairs. If the rows are accepted, the state must pass its consistency
 * check, and its sessions must be able to expire. */
void rows_take(const uint8_t *run, size_t n);

/* Writes the rows of a small random state, as many as fit, and returns their size in bytes. */
size_t rows_make(struct prng *prng, uint8_t *out, size_t room, uint64_t *ret_rows);

#endif
