/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/fuzz/words.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void words_split(struct words *words, const uint8_t *bytes, size_t n) {
	for (size_t at = 0; at < n && words->n < WORDS_MAX; words->n++) {
		char *word = strndup((const char *)bytes + at, n - at);

		REQUIRE(word);
		words->at[words->n] = word;
		at += strlen(word) + 1;
	}
	words->at[words->n] = NULL;
}

void words_free(struct words *words) {
	while (words->n > 0)
		free(words->at[--words->n]);
}

size_t words_print(uint8_t *out, size_t room, const char *format, ...) {
	va_list arguments;
	int n;

	va_start(arguments, format);
	n = vsnprintf((char *)out, room, format, arguments);
	va_end(arguments);
	return (size_t)n < room ? (size_t)n + 1 : 0;
}

const char *words_value(struct prng *prng) {
	static const char *const numbers[] = {"0", "1", "5", "+4", "-2", "2/5", "4294967296", "18446744073709551616"};
	static const char *const durations[] = {"10s", "1.5s", "500ms", "20h", "0.0001m", "2147483647ms"};
	static const char *const addresses[] = {"node", "a.example.:7600", "[fe80::1%eth0]:1", "/run/s", "a:1, b:2"};
	static const char *const lists[] = {"0-99,512", "1023", "1f+2-0-a", "name,token", "s.2.17"};
	static const char *const texts[] = {"",        "jobs/nightly", "json", "a\tb", "caf\xc3\xa9", "\xe2\x80\x8b",
					    "\xf0\x9f"};

	switch (prng_range(prng, 0, 4)) {
	case 0: return PICK(prng, numbers);
	case 1: return PICK(prng, durations);
	case 2: return PICK(prng, addresses);
	case 3: return PICK(prng, lists);
	default: return PICK(prng, texts);
	}
}
