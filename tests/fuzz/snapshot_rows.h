/* SPDX-License-Identifier: Apache-2.0 */
/* The rows of a backup or snapshot, as a replica takes them over. */
#ifndef TESTS_FUZZ_SNAPSHOT_ROWS_H
#define TESTS_FUZZ_SNAPSHOT_ROWS_H

#include "tests/sim/prng.h"

#include <stddef.h>
#include <stdint.h>

/* Takes a run of (u32 length, record). What is accepted is a state like any other: it passes its audit, and its sessions
 * can end. */
void rows_take(const uint8_t *run, size_t n);

/* Writes the run of a state in which a few things have happened; returns its size, 0 if it does not fit. */
size_t rows_make(struct prng *prng, uint8_t *out, size_t room, uint64_t *ret_rows);

#endif
