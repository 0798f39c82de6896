/* SPDX-License-Identifier: Apache-2.0 */
/* One parser that reads what strangers send, and what must hold whatever that is.
 *
 * Each target is linked twice: with libfuzzer_main.c and libFuzzer, which search for as long as they are let (run.sh), and with
 * property_test_main.c, which makes inputs from seeds, damages them, and takes seconds. */
#ifndef TESTS_FUZZ_TARGET_H
#define TESTS_FUZZ_TARGET_H

#include "tests/sim/prng.h"

#include <stddef.h>
#include <stdint.h>

enum { TARGET_BYTES_MAX = 16 << 10 };

/* Parses, and aborts where something does not hold. Leaves nothing behind. */
void target_run(const uint8_t *bytes, size_t n);

/* Writes an input as an honest sender would make it, more or less; returns its size, up to `room`. */
size_t target_make(struct prng *prng, uint8_t *out, size_t room);

#define REQUIRE(condition) ((condition) ? (void)0 : target_fail(__FILE__, __LINE__, #condition))
_Noreturn void target_fail(const char *file, int line, const char *what);

#endif
