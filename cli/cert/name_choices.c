/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/name_choices.h"

#include <string.h>
#include <strings.h>

#define NAME "name"

/* Returns "+NAME" or "-NAME" if the line applies to the subject, or else NULL. A NULL subject matches every line. */
static const char *change_in(const char *line, const char *subject) {
	const char *change = history_value_in(line, HISTORY_CLUSTER, NAME);

	if (!change)
		change = history_value_in(line, subject, NAME);
	return change && (*change == '+' || *change == '-') ? change : NULL;
}

/* Returns NULL if no line for the subject is about the name. */
static const char *find_latest_line(const struct history *history, const char *subject, const char *name) {
	for (size_t i = history->n; i > 0; i--) {
		const char *change = change_in(history->lines[i - 1], subject);

		if (change && strcasecmp(change + 1, name) == 0)
			return history->lines[i - 1];
	}
	return NULL;
}

void name_choices_apply(const struct history *history, const char *subject, struct hosts *names) {
	for (size_t i = 0; i < history->n; i++) {
		const char *change = change_in(history->lines[i], subject);
		struct hosts one = {0};

		if (!change || find_latest_line(history, subject, change + 1) != history->lines[i] ||
		    hosts_add(&one, change + 1, strlen(change + 1)))
			continue;
		if (*change == '+')
			(void)hosts_add_all(names, &one); /* The caller checks a lower limit. */
		else
			hosts_remove_all(names, &one);
	}
}

bool name_choices_mention(const struct history *history, const char *name) {
	return find_latest_line(history, NULL, name) != NULL;
}

/* A choice for all hosts also ends the exceptions of single ones. */
static bool is_in_effect(const struct history *history, const char *subject, const char *change) {
	const bool is_for_all = strcmp(subject, HISTORY_CLUSTER) == 0;
	const char *line = find_latest_line(history, is_for_all ? NULL : subject, change + 1);
	const char *latest = line ? change_in(line, subject) : NULL;

	return latest && *latest == *change;
}

static int record(struct authority *authority, const char *subject, char sign, const struct hosts *names) {
	char change[1 + HOST_BYTES_MAX];
	int r = 0;

	for (size_t i = 0; r == 0 && i < names->n; i++) {
		(void)snprintf(change, sizeof change, "%c%s", sign, names->names[i]);
		if (!is_in_effect(&authority->history, subject, change))
			r = history_add(&authority->history, authority->directory, subject, NAME, change);
	}
	return r;
}

int name_choices_record(struct authority *authority, const char *subject, const struct hosts *also,
			const struct hosts *drop) {
	int r = record(authority, subject, '+', also);

	return r ? r : record(authority, subject, '-', drop);
}
