/* SPDX-License-Identifier: Apache-2.0 */
/* Entry points for libFuzzer, which mutates inputs and keeps those that reach new code. */
#include "tests/fuzz/target.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);
size_t LLVMFuzzerMutate(uint8_t *bytes, size_t n, size_t room);
size_t LLVMFuzzerCustomMutator(uint8_t *bytes, size_t n, size_t room, unsigned seed);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n) {
	target_run(bytes, n);
	return 0;
}

/* Sometimes appends a well-formed input. Frames, protobuf messages and lines can all be concatenated, and code that
 * depends on two of them is hard to reach by flipping bits. */
size_t LLVMFuzzerCustomMutator(uint8_t *bytes, size_t n, size_t room, unsigned seed) {
	struct prng prng;

	prng_init(&prng, seed);
	if (prng_chance(&prng, 100000))
		return n + target_make(&prng, bytes + n, room - n);
	return LLVMFuzzerMutate(bytes, n, room);
}
