/* SPDX-License-Identifier: Apache-2.0 */
/* Inputs that consist of words, each ended by a zero byte, for the targets that parse C strings. */
#ifndef TESTS_FUZZ_WORDS_H
#define TESTS_FUZZ_WORDS_H

#include "tests/fuzz/target.h"

enum { WORDS_MAX = 256 };

/* Each word has its own allocation, so that a sanitizer detects a read past its end. */
struct words {
	char *at[WORDS_MAX + 1]; /* ends with NULL */
	int n;
};

/* Appends the input's words, as far as they fit. */
void words_split(struct words *words, const uint8_t *bytes, size_t n);
void words_free(struct words *words);

/* Writes one word with its zero byte and returns its size, or 0 if it does not fit. */
size_t words_print(uint8_t *out, size_t room, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Returns a value of a kind that users type: a number, duration, address, list or name. */
const char *words_value(struct prng *prng);

#define PICK(prng, array) ((array)[prng_range((prng), 0, sizeof(array) / sizeof *(array) - 1)])

#endif
