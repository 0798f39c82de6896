/* SPDX-License-Identifier: Apache-2.0 */
/* Durations as people write and read them. */
#ifndef CLI_DURATION_H
#define CLI_DURATION_H

#include <stddef.h>
#include <stdint.h>

/* What duration_parse() accepts, for messages. */
#define DURATION_FORM "numbers with units in the order d, h, m, s, ms (default: s), such as 10s, 500ms or 1h30m"

/* duration_parse_up_to() of api/duration.h, with a maximum of INT_MAX milliseconds. */
int duration_parse(const char *text, int *ret_ms);

/* "850ms", "4.2s", "3m12s", "5h03m", "2d04h": two units, never more than 8 characters below a thousand years. */
void duration_format(uint64_t ms, char *text, size_t n);

struct duration_text {
	char text[32];
};

/* The text of duration_format(), for use within one expression. */
struct duration_text duration_describe(uint64_t ms);

/* The words before a duration that may be only a lower bound. */
static inline const char *duration_qualifier(int is_minimum) {
	return is_minimum ? "at least " : "";
}

/* The shortest form that duration_parse() reads back: "24h", "3333ms". */
void duration_format_exactly(int64_t ms, char *text, size_t n);

#endif
