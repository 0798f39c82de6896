/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/patterns.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* A pattern is a range of names in lexical order. Ranges that overlap compare as equal. */
static int compare(const void *left, const void *right) {
	const struct pattern *a = left, *b = right;

	return a->kind != b->kind ? (int)a->kind - (int)b->kind : memcmp(a->text, b->text, MIN(a->n, b->n));
}

const struct pattern *patterns_add(struct patterns *patterns, enum identity_kind kind, const char *user,
				   const char *text, unsigned line) {
	const size_t n = strlen(text);
	struct pattern *pattern = malloc(sizeof *pattern + strlen(user) + n + 2), **found;

	if (!pattern)
		return NULL;
	*pattern = (struct pattern){patterns->list, kind, line, .n = text[n - 1] == '*' ? n - 1 : n + 1};
	pattern->text = memcpy(stpcpy(pattern->user, user) + 1, text, n + 1);
	found = tsearch(pattern, &patterns->tree, compare);
	if (found && *found == pattern)
		patterns->list = pattern;
	else
		free(pattern);
	return found ? *found : NULL;
}

const struct pattern *patterns_match(const struct patterns *patterns, enum identity_kind kind, const char *name) {
	const struct pattern wanted = {.kind = kind, .text = name, .n = strlen(name) + 1};
	struct pattern **found = tfind(&wanted, &patterns->tree, compare);

	return found ? *found : NULL;
}

void patterns_deinit(struct patterns *patterns) {
	tdestroy(patterns->tree, free);
	*patterns = (struct patterns){0};
}
