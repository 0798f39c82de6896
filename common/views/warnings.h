/* SPDX-License-Identifier: Apache-2.0 */
/* A list of warnings about a cluster. A warning needs an operator's attention, but does not affect the health. */
#ifndef COMMON_VIEWS_WARNINGS_H
#define COMMON_VIEWS_WARNINGS_H

#include <jansson.h>

enum { WARNINGS_MAX = 48, WARNING_BYTES_MAX = 768 };

struct warnings {
	size_t n;
	bool omits_names; /* a warning is about clients that it does not name */
	/* The most serious first. Each has a cause and a remedy, and must be escaped for display. */
	char texts[WARNINGS_MAX][WARNING_BYTES_MAX];
};

/* Adds an empty warning and returns its text, or NULL if the list is full. */
char *warnings_begin(struct warnings *warnings);
/* Appends to a text of WARNING_BYTES_MAX bytes, which may be NULL. */
void warnings_append(char *text, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Returns the text before item `i` of an enumeration of `n` items. */
const char *warnings_separator(size_t i, size_t n);

/* Returns an array of the texts, or NULL if out of memory. */
json_t *warnings_document(const struct warnings *warnings);

#endif
