/* SPDX-License-Identifier: Apache-2.0 */
/* The record of the changes to a CA directory, one line per change:
 *
 *   2027-01-31T09:30:00.000001Z user:app issued 5A0C...
 *   2027-01-31T09:30:00.000002Z user:app days 90
 *   2027-02-01T14:00:12.345678Z cluster metrics on
 *
 * A line has a time, a subject, a property and a value. The latest line for a subject and a property is the choice
 * that later commands keep. A copy of the directory is behind another if it lacks some of its lines, and the history of
 * merged copies is the union of their lines. Directories of 0.4.0 have no history, and that release adds no lines.
 *
 * Functions that can fail return 0, or print an error and return an exit status. */
#ifndef CLI_CERT_HISTORY_H
#define CLI_CERT_HISTORY_H

#include <stddef.h>

#define HISTORY_FILE "history"
#define HISTORY_CLUSTER "cluster" /* the subject of choices for all hosts */

/* Distinct lines without line ends, the oldest first. */
struct history {
	char **lines;
	size_t n;
};

/* A missing file is an empty history. Call history_free() also after a failure. */
int history_read(const char *path, struct history *ret);
void history_free(struct history *history);

/* Returns the value in one line, or NULL if the line has another property or subject. A NULL subject matches any. */
const char *history_value_in(const char *line, const char *subject, const char *property);
/* Returns the latest value, or NULL. It is valid until the history is freed. */
const char *history_get(const struct history *history, const char *subject, const char *property);
bool history_is(const struct history *history, const char *subject, const char *property, const char *value);
/* Whether any line, not only the latest, has this value. */
bool history_has_had(const struct history *history, const char *subject, const char *property, const char *value);
bool history_has_line(const struct history *history, const char *line);
/* Returns the number of lines of `other` that the history lacks. */
size_t history_count_missing(const struct history *history, const struct history *other);
/* Prints the latest of those lines to standard error. */
void history_print_missing(const struct history *history, const struct history *other);

/* These also write the file in `directory`. */
int history_add(struct history *history, const char *directory, const char *subject, const char *property,
		const char *value);
int history_merge(struct history *history, const char *directory, const struct history *other);

#endif
