/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/base/event_text.h"

#include <stdlib.h>
#include <string.h>

static struct event_text *join(const char *const *parts, size_t n_parts) {
	struct event_text *text;
	size_t n = 0;

	for (size_t i = 0; i < n_parts; i++)
		n += strlen(parts[i]);
	text = malloc(sizeof *text + n + 1);
	if (!text)
		return NULL;
	atomic_init(&text->refs, 1);
	text->n = 0;
	for (size_t i = 0; i < n_parts; i++)
		text->n = (size_t)(stpcpy(text->bytes + text->n, parts[i]) - text->bytes);
	return text;
}

/* Compact JSON contains no newline, so it fits on one `data` line. */
struct event_text *event_text_new(const char *id, const char *kind, json_t *document) {
	char *data = json_dumps(document, JSON_COMPACT | JSON_PRESERVE_ORDER);
	const char *const parts[] = {"id: ", id, "\nevent: ", kind, "\ndata: ", data, "\n\n"};
	struct event_text *text = data ? join(parts, sizeof parts / sizeof *parts) : NULL;

	free(data);
	json_decref(document);
	return text;
}

struct event_text *event_text_new_cursor(const char *id) {
	return join((const char *const[]){"id: ", id, "\n\n"}, 3);
}

struct event_text *event_text_ref(struct event_text *text) {
	if (text)
		text->refs++;
	return text;
}

void event_text_unref(struct event_text *text) {
	if (text && --text->refs == 0)
		free(text);
}
