/* SPDX-License-Identifier: Apache-2.0 */
#include "common/text/patterns.h"
#include "common/report.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* A pattern is a range of names in lexical order. Ranges that overlap compare as equal. */
static int compare(const void *left, const void *right) {
	const struct pattern *a = left, *b = right;

	return a->kind != b->kind ? (int)a->kind - (int)b->kind : memcmp(a->text, b->text, MIN(a->n, b->n));
}

/* The pattern is the rest of the line, because a common name can contain spaces. */
int patterns_add(struct patterns *patterns, const struct settings_pair *pair, const char *path, unsigned line) {
	const enum identity_kind kind = strcmp(pair->key, "subject") ? IDENTITY_CERTIFICATE : IDENTITY_TOKEN;
	const char *user = pair->value, *end = user + strcspn(user, " \t");
	const char *text = end + strspn(end, " \t"), *star = strchr(text, '*');
	struct pattern *pattern, **found = NULL;

	if ((kind == IDENTITY_CERTIFICATE && strcmp(pair->key, "certificate") != 0) || !*text || strchr("\"'", *user) ||
	    strchr("\"'*", *text) || (star && star[1])) {
		report("%s:%u: expected 'certificate =' or 'subject =', a user and one pattern, without quotes; a "
		       "pattern is a workload's name, or a prefix followed by '*'",
		       path, line);
		return EXIT_USAGE;
	}
	if ((pattern = malloc(sizeof *pattern + strlen(user) + 1))) {
		*pattern =
			(struct pattern){patterns->list, kind, line, .n = star ? strlen(text) - 1 : strlen(text) + 1};
		pattern->text = (char *)memcpy(pattern->user, user, strlen(user) + 1) + (text - user);
		pattern->user[end - user] = '\0';
		found = tsearch(pattern, &patterns->tree, compare);
	}
	if (found && *found == pattern) {
		patterns->list = pattern;
		return 0;
	}
	if (found)
		report("%s:%u: the pattern overlaps that of line %u; narrow or remove one", path, line, (*found)->line);
	else
		report("%s:%u: cannot store the pattern: out of memory", path, line);
	free(pattern);
	return EXIT_USAGE;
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
