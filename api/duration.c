/* SPDX-License-Identifier: Apache-2.0 */
#include "duration.h"

#include <errno.h>
#include <string.h>

enum { FRACTION_DIGITS_MAX = 3, SECOND_MS = 1000 };

static const struct {
	const char *names[5];
	uint64_t ms;
} units[] = {
	{{"ms", "msec"}, 1},
	{{"s", "sec", "secs", "second", "seconds"}, SECOND_MS},
	{{"m", "min", "mins", "minute", "minutes"}, UINT64_C(60) * SECOND_MS},
	{{"h", "hr", "hrs", "hour", "hours"}, UINT64_C(3600) * SECOND_MS},
	{{"d", "day", "days"}, UINT64_C(86400) * SECOND_MS},
};

/* The value is whole + fraction / scale. */
struct decimal {
	uint64_t whole, fraction, scale;
};

static bool take_digits(const char **text, uint64_t *ret) {
	const char *first = *text;
	uint64_t number = 0;

	for (; **text >= '0' && **text <= '9'; ++*text)
		if (__builtin_mul_overflow(number, 10, &number) ||
		    __builtin_add_overflow(number, **text - '0', &number))
			return false;
	*ret = number;
	return *text > first;
}

static bool take_decimal(const char **text, struct decimal *ret) {
	const char *digits;

	*ret = (struct decimal){.scale = 1};
	if (!take_digits(text, &ret->whole))
		return false;
	if (**text != '.')
		return true;
	digits = ++*text;
	if (!take_digits(text, &ret->fraction) || *text - digits > FRACTION_DIGITS_MAX)
		return false;
	for (; digits < *text; digits++)
		ret->scale *= 10;
	return true;
}

/* Returns the unit in milliseconds, or 0 if the text does not begin with one. */
static uint64_t take_unit(const char **text) {
	const char *name = *text + (**text == ' ');
	size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyz");

	*text = name + n;
	for (size_t i = 0; i < sizeof units / sizeof *units; i++)
		for (size_t j = 0; j < sizeof units->names / sizeof *units->names && units[i].names[j]; j++)
			if (strlen(units[i].names[j]) == n && memcmp(units[i].names[j], name, n) == 0)
				return units[i].ms;
	return 0;
}

int duration_parse_up_to(const char *text, uint64_t ms_max, uint64_t *ret_ms) {
	uint64_t ms = 0, previous_unit = UINT64_MAX;
	bool overflows = false;

	do {
		bool is_first = previous_unit == UINT64_MAX;
		struct decimal number;
		uint64_t unit, part;

		if (!is_first && *text == ' ')
			text++;
		if (!take_decimal(&text, &number))
			return -EINVAL;
		/* The 30 in "1h30" has no default unit, because it probably does not mean seconds. */
		unit = is_first && !*text ? SECOND_MS : take_unit(&text);
		if (unit == 0 || unit >= previous_unit || number.fraction * unit % number.scale != 0)
			return -EINVAL;
		overflows = overflows || __builtin_mul_overflow(number.whole, unit, &part) ||
			    __builtin_add_overflow(ms, part, &ms) ||
			    __builtin_add_overflow(ms, number.fraction * unit / number.scale, &ms);
		previous_unit = unit;
	} while (*text);
	if (overflows || ms > ms_max)
		return -ERANGE;
	*ret_ms = ms;
	return 0;
}
