/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/history.h"

#include "cli/base/report.h"
#include "cli/cert/pem_files.h"

#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#define TIME_FORMAT "%Y-%m-%dT%H:%M:%S"

enum {
	SECONDS_BYTES = sizeof "2027-01-31T09:30:00" - 1,
	TIME_BYTES = sizeof "2027-01-31T09:30:00.000001Z " - 1,
	PRINTED_LINES_MAX = 10,
};

static int compare(const void *a, const void *b) {
	return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Returns the microseconds since the Unix epoch, or -1 if the text is not a line of a history. */
static int64_t time_of(const char *line) {
	struct tm tm = {0};
	const char *rest = strptime(line, TIME_FORMAT, &tm);

	if (rest != line + SECONDS_BYTES || *rest != '.' || strspn(rest + 1, "0123456789") != 6 ||
	    strncmp(rest + 7, "Z ", 2) != 0)
		return -1;
	for (const char *c = line; *c; c++)
		if (*c < ' ' || *c > '~')
			return -1;
	return (int64_t)timegm(&tm) * 1000000 + strtol(rest + 1, NULL, 10);
}

/* Takes ownership of `line`, which is NULL if its allocation has failed. */
static int append(struct history *history, char *line) {
	char **lines = line ? realloc(history->lines, (history->n + 1) * sizeof *lines) : NULL;

	if (!lines) {
		free(line);
		return report_resource_error("store the history", ENOMEM);
	}
	history->lines = lines;
	history->lines[history->n++] = line;
	return 0;
}

static void sort(struct history *history) {
	size_t n = 0;

	if (history->n > 0)
		qsort(history->lines, history->n, sizeof *history->lines, compare);
	for (size_t i = 0; i < history->n; i++) {
		if (n > 0 && strcmp(history->lines[n - 1], history->lines[i]) == 0)
			free(history->lines[i]);
		else
			history->lines[n++] = history->lines[i];
	}
	history->n = n;
}

int history_read(const char *path, struct history *ret) {
	FILE *stream = fopen(path, "re");
	char *buffer = NULL;
	size_t size = 0;
	int r = 0;

	*ret = (struct history){0};
	if (!stream)
		return errno == ENOENT ? 0 : files_fail(path);
	for (unsigned number = 1; r == 0 && getline(&buffer, &size, stream) > 0; number++) {
		char *line = strncmp(buffer, "\xef\xbb\xbf", 3) == 0 ? buffer + 3 : buffer;

		line[strcspn(line, "\r\n")] = '\0';
		if (time_of(line) >= 0) {
			r = append(ret, strdup(line));
		} else if (*line) {
			report("cert: %s:%u: expected 'TIME SUBJECT PROPERTY VALUE'; delete the line", path, number);
			r = EXIT_USAGE;
		}
	}
	if (r == 0 && !feof(stream))
		r = files_fail(path);
	free(buffer);
	(void)fclose(stream);
	sort(ret);
	return r;
}

void history_free(struct history *history) {
	for (size_t i = 0; i < history->n; i++)
		free(history->lines[i]);
	free(history->lines);
	*history = (struct history){0};
}

/* ---- Queries ---------------------------------------------------------------------------------------------------- */

/* Returns the text after `word` and a space, or NULL. */
static const char *skip(const char *text, const char *word) {
	const size_t n = strlen(word);

	return text && strncmp(text, word, n) == 0 && text[n] == ' ' ? text + n + 1 : NULL;
}

const char *history_value_in(const char *line, const char *subject, const char *property) {
	const char *space = strchr(line + TIME_BYTES, ' ');

	return skip(subject ? skip(line + TIME_BYTES, subject) : space ? space + 1 : NULL, property);
}

const char *history_get(const struct history *history, const char *subject, const char *property) {
	const char *value = NULL;

	for (size_t i = history->n; !value && i > 0; i--)
		value = history_value_in(history->lines[i - 1], subject, property);
	return value;
}

bool history_is(const struct history *history, const char *subject, const char *property, const char *value) {
	const char *latest = history_get(history, subject, property);

	return latest && strcmp(latest, value) == 0;
}

bool history_has_had(const struct history *history, const char *subject, const char *property, const char *value) {
	for (size_t i = 0; i < history->n; i++) {
		const char *found = history_value_in(history->lines[i], subject, property);

		if (found && strcmp(found, value) == 0)
			return true;
	}
	return false;
}

bool history_has_line(const struct history *history, const char *line) {
	return history->n > 0 && bsearch(&line, history->lines, history->n, sizeof line, compare);
}

size_t history_count_missing(const struct history *history, const struct history *other) {
	size_t n = 0;

	for (size_t i = 0; i < other->n; i++)
		n += !history_has_line(history, other->lines[i]);
	return n;
}

void history_print_missing(const struct history *history, const struct history *other) {
	size_t left = history_count_missing(history, other);

	if (left > PRINTED_LINES_MAX)
		(void)fprintf(stderr, "  (%zu earlier changes)\n", left - PRINTED_LINES_MAX);
	for (size_t i = 0; i < other->n; i++)
		if (!history_has_line(history, other->lines[i]) && left-- <= PRINTED_LINES_MAX)
			(void)fprintf(stderr, "  %.*sZ %s\n", SECONDS_BYTES, other->lines[i],
				      other->lines[i] + TIME_BYTES);
}

/* ---- Changes ---------------------------------------------------------------------------------------------------- */

static int store(const struct history *history, const char *directory) {
	size_t n = 0;
	char *text, *end;
	int r;

	for (size_t i = 0; i < history->n; i++)
		n += strlen(history->lines[i]) + 1;
	end = text = malloc(n + 1);
	if (!text)
		return report_resource_error("store the history", ENOMEM);
	for (size_t i = 0; i < history->n; i++)
		end = stpcpy(stpcpy(end, history->lines[i]), "\n");
	r = files_replace_text(directory, HISTORY_FILE, text, n);
	free(text);
	return r;
}

int history_add(struct history *history, const char *directory, const char *subject, const char *property,
		const char *value) {
	char date[SECONDS_BYTES + 1] = "", *line;
	struct timespec now;
	int64_t time_us;
	struct tm tm;
	int r;

	(void)clock_gettime(CLOCK_REALTIME, &now);
	time_us = (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
	/* The new line must be the latest even if another machine's clock was ahead. */
	if (history->n > 0)
		time_us = MAX(time_us, time_of(history->lines[history->n - 1]) + 1);
	now.tv_sec = (time_t)(time_us / 1000000);
	if (gmtime_r(&now.tv_sec, &tm))
		(void)strftime(date, sizeof date, TIME_FORMAT, &tm);
	if (asprintf(&line, "%s.%06dZ %s %s %s", date, (int)(time_us % 1000000), subject, property, value) < 0)
		line = NULL;
	r = append(history, line);
	return r ? r : store(history, directory);
}

int history_merge(struct history *history, const char *directory, const struct history *other) {
	int r = 0;

	if (history_count_missing(history, other) == 0)
		return 0;
	for (size_t i = 0; r == 0 && i < other->n; i++)
		r = append(history, strdup(other->lines[i]));
	sort(history);
	return r ? r : store(history, directory);
}
