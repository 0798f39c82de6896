/* SPDX-License-Identifier: Apache-2.0 */
/* Checks of strings from command lines, files and requests. */
#ifndef COMMON_TEXT_PLAIN_H
#define COMMON_TEXT_PLAIN_H

#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>

/* Accepts only decimal digits, and no NULL. Sets *ret only on success. */
static inline bool parse_number(const char *text, uint64_t min, uint64_t max, uint64_t *ret) {
	unsigned long long number;
	char *end;

	assert(ret);
	if (!text || *text < '0' || *text > '9')
		return false;
	errno = 0;
	number = strtoull(text, &end, 10);
	if (*end || errno || number < min || number > max)
		return false;
	*ret = number;
	return true;
}

/* Includes the C1 controls, U+0080 to U+009F. */
static inline bool has_control(const char *text) {
	for (const unsigned char *c = (const unsigned char *)text; *c; c++)
		if (*c < 0x20 || *c == 0x7f || (c[0] == 0xc2 && c[1] >= 0x80 && c[1] < 0xa0))
			return true;
	return false;
}

#endif
