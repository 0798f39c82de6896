/* SPDX-License-Identifier: Apache-2.0 */
/* The interface of a fuzz target: one parser of untrusted input, and the invariants that must hold for every input.
 *
 * Each target is linked twice. With libfuzzer_main.c and libFuzzer, it searches until its time limit (run.sh). With
 * property_test_main.c, it generates inputs from seeds, corrupts them, and finishes in seconds. */
#ifndef TESTS_FUZZ_TARGET_H
#define TESTS_FUZZ_TARGET_H

#include "tests/sim/util/prng.h"

#include <stddef.h>
#include <stdint.h>

enum { TARGET_BYTES_MAX = 16 << 10 };

/* Parses the input, and aborts if an invariant is violated. Frees everything that it allocates. */
void target_run(const uint8_t *bytes, size_t n);

/* Writes a mostly well-formed input of at most `room` bytes, and returns its size. */
size_t target_make(struct prng *prng, uint8_t *out, size_t room);

#define REQUIRE(condition) ((condition) ? (void)0 : target_fail(__FILE__, __LINE__, #condition))
[[noreturn]] void target_fail(const char *file, int line, const char *what);

#endif
