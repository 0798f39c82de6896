/* SPDX-License-Identifier: Apache-2.0 */
#include "common/text/duration.h"

#include "api/duration.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>

static const struct {
	const char *suffix;
	int64_t ms;
} units[] = {{"ms", 1}, {"s", 1000}, {"m", 60 * 1000}, {"h", 60 * 60 * 1000}};

int duration_parse(const char *text, int *ret_ms) {
	uint64_t ms;
	int r = duration_parse_up_to(text, INT_MAX, &ms);

	if (r == 0)
		*ret_ms = (int)ms;
	return r;
}

void duration_format(uint64_t ms, char *text, size_t n) {
	uint64_t s = ms / 1000, m = s / 60, h = m / 60, d = h / 24;

	if (s == 0)
		(void)snprintf(text, n, "%" PRIu64 "ms", ms);
	else if (m == 0)
		(void)snprintf(text, n, "%" PRIu64 ".%" PRIu64 "s", s, ms % 1000 / 100);
	else if (h == 0)
		(void)snprintf(text, n, "%" PRIu64 "m%02" PRIu64 "s", m, s % 60);
	else if (d == 0)
		(void)snprintf(text, n, "%" PRIu64 "h%02" PRIu64 "m", h, m % 60);
	else
		(void)snprintf(text, n, "%" PRIu64 "d%02" PRIu64 "h", d, h % 24);
}

struct duration_text duration_describe(uint64_t ms) {
	struct duration_text result;

	duration_format(ms, result.text, sizeof result.text);
	return result;
}

void duration_format_exactly(int64_t ms, char *text, size_t n) {
	size_t i = sizeof units / sizeof *units - 1;

	if (ms == 0) {
		(void)snprintf(text, n, "0s");
		return;
	}
	while (ms % units[i].ms != 0)
		i--;
	(void)snprintf(text, n, "%" PRId64 "%s", ms / units[i].ms, units[i].suffix);
}
