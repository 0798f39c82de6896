/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/protocol/percent.h"
#include "api/text.h"

#include <string.h>

static const char digits[] = "0123456789ABCDEF";

/* Returns the length of the character at `at` if it needs no escape, and otherwise 0. */
static size_t plain_length(const char *at, size_t left) {
	return *at == '%' ? 0 : text_decode(at, left, &(uint32_t){0});
}

bool percent_encode(struct slice bytes, char *text, size_t max) {
	size_t written = 0;

	for (size_t i = 0; i < bytes.n;) {
		const unsigned char byte = (unsigned char)bytes.bytes[i];
		const char escape[] = {'%', digits[byte >> 4], digits[byte & 15]};
		const size_t plain = plain_length(bytes.bytes + i, bytes.n - i), n = plain ? plain : sizeof escape;

		if (written + n >= max)
			return false;
		memcpy(text + written, plain ? bytes.bytes + i : escape, n);
		written += n;
		i += plain ? plain : 1;
	}
	text[written] = '\0';
	return true;
}

void percent_decode(const char *text, struct buffer *out) {
	while (*text) {
		const char *high = *text == '%' && text[1] ? strchr(digits, text[1]) : NULL;
		const char *low = high && text[2] ? strchr(digits, text[2]) : NULL;
		const size_t n = low ? 3 : 1 + strcspn(text + 1, "%");

		if (low)
			buffer_append(out, &(unsigned char){(unsigned char)((high - digits) << 4 | (low - digits))}, 1);
		else
			buffer_append(out, text, n);
		text += n;
	}
}
