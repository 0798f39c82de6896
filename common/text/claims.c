/* SPDX-License-Identifier: Apache-2.0 */
#include "common/text/claims.h"
#include "common/log/log.h"

#include <string.h>

size_t claims_count_conditions(json_t *wanted) {
	const char *text = json_string_value(wanted), *star = text ? strchr(text, '*') : NULL;
	void *member = json_object_iter(wanted);
	size_t n = 0;

	if (!json_is_object(wanted) && !json_is_array(wanted))
		return star ? star != text && !star[1] : !json_is_null(wanted) && !json_is_real(wanted);
	for (size_t i = 0; member || i < json_array_size(wanted); i++, member = json_object_iter_next(wanted, member)) {
		const size_t more =
			claims_count_conditions(member ? json_object_iter_value(member) : json_array_get(wanted, i));

		if (more == 0)
			return 0;
		n += more;
	}
	return n;
}

/* No list or object in `wanted` is empty, so a value of another type fails at its first member. */
static bool contains(json_t *value, json_t *wanted) {
	const char *text = json_string_value(wanted), *star = text ? strchr(text, '*') : NULL;

	if (json_is_object(wanted))
		return !claims_find_unmet(wanted, value, &(size_t){0});
	if (star)
		return json_is_string(value) && !strncmp(json_string_value(value), text, (size_t)(star - text));
	for (size_t i = 0; i < json_array_size(wanted); i++) {
		json_t *member = json_array_get(wanted, i), *own;
		const bool is_exact = json_is_string(member) && !strchr(json_string_value(member), '*');
		size_t k = 0;

		/* This loop runs for each pair of a line and a group, so the usual case avoids the recursion. */
		while ((own = json_array_get(value, k)) &&
		       !(is_exact ? json_equal(own, member) : contains(own, member)))
			k++;
		if (!own)
			return false;
	}
	return json_is_array(wanted) || json_equal(value, wanted);
}

const char *claims_find_unmet(json_t *wanted, json_t *claims, size_t *n_met) {
	const char *name;
	json_t *member;

	json_object_foreach(wanted, name, member) {
		if (!contains(json_object_get(claims, name), member))
			return name;
		++*n_met;
	}
	return NULL;
}

/* Each field gets an equal share of the remaining space, so a long value cannot displace a later one. */
void claims_format(json_t *names, json_t *claims, char ret[CLAIMS_TEXT_BYTES]) {
	for (size_t i = 0, n = 0; i < json_array_size(names); i++, n = strlen(ret)) {
		const size_t share = (CLAIMS_TEXT_BYTES - 1 - n) / (json_array_size(names) - i);
		const char *name = json_string_value(json_array_get(names, i));
		const json_t *value = json_object_get(claims, name);
		char number[32] = "", *field = ret + n + 1;
		const char *text = json_is_string(value) ? json_string_value(value) : number;

		if (json_is_number(value))
			(void)json_dumpb(value, number, sizeof number - 1, JSON_ENCODE_ANY);
		if ((size_t)snprintf(ret + n, share + 1, " %s=%s", name, text) > share)
			memcpy(ret + n + share - 3, "...", sizeof "...");
		(void)log_clean(claims_mask_separators(field), strlen(field), field, share);
	}
}

char *claims_mask_separators(char *text) {
	for (char *at = text; (at = strpbrk(at, " []"));)
		*at = '?';
	return text;
}
