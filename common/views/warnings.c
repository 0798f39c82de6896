/* SPDX-License-Identifier: Apache-2.0 */
#include "common/views/warnings.h"
#include "common/text/escape.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void warnings_append(char *text, const char *format, ...) {
	const size_t used = text ? strlen(text) : 0;
	va_list arguments;

	va_start(arguments, format);
	if (text)
		(void)vsnprintf(text + used, WARNING_BYTES_MAX - used, format, arguments);
	va_end(arguments);
}

char *warnings_begin(struct warnings *warnings) {
	if (warnings->n == WARNINGS_MAX)
		return NULL;
	warnings->texts[warnings->n][0] = '\0';
	return warnings->texts[warnings->n++];
}

const char *warnings_separator(size_t i, size_t n) {
	return i == 0 ? "" : i + 1 < n ? ", " : " and ";
}

json_t *warnings_document(const struct warnings *warnings) {
	json_t *list = json_array();

	for (size_t i = 0; i < warnings->n; i++) {
		char escaped[VISIBLE_GROWTH * WARNING_BYTES_MAX];

		/* A text that was cut off within a character is not valid JSON. */
		if (json_array_append_new(list, json_string(warnings->texts[i])) == 0)
			continue;
		visible_copy(warnings->texts[i], escaped);
		(void)json_array_append_new(list, json_string(escaped));
	}
	return list;
}
