/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/user_file.h"

#include "cli/base/report.h"
#include "cli/setup/user_list.h"

#include <stdlib.h>
#include <string.h>

enum { WORD_BYTES_MAX = 512 };

/* A line has the form "user = NAME TOKEN CERTIFICATE KEY". The name of the certificate file identifies the holder. */
static bool is_selected(const char *text, size_t n, user_line_fn *selects, const void *arg) {
	char line[4 * WORD_BYTES_MAX], token[WORD_BYTES_MAX], path[WORD_BYTES_MAX];
	char who[WHO_BYTES_MAX];
	const char *name;

	(void)snprintf(line, sizeof line, "%.*s", (int)n, text);
	if (sscanf(line, "%*[^#;=:]%*[=:] %*s %511s %511s", token, path) != 2)
		return false;
	name = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
	if (strncmp(name, "user-", strlen("user-")) != 0 || !files_name_ends_with(name, ".crt"))
		return false;
	(void)snprintf(who, sizeof who, "user:%.*s", (int)(strlen(name) - strlen("user-.crt")), name + strlen("user-"));
	return selects(arg, who, name, token);
}

bool user_file_drop(struct contents *text, user_line_fn *selects, const void *arg) {
	const size_t before = text->n;

	text->n = 0;
	for (size_t at = 0, n; at < before; at += n) {
		const char *end = memchr(text->bytes + at, '\n', before - at);

		n = end ? (size_t)(end - text->bytes) + 1 - at : before - at;
		if (is_selected(text->bytes + at, n, selects, arg))
			continue;
		memmove(text->bytes + text->n, text->bytes + at, n);
		text->n += n;
	}
	text->bytes[text->n] = '\0';
	return text->n < before;
}

struct current {
	const char *wanted;
	const struct history *history;
};

static bool is_revoked(const void *arg, const char *who, const char *certificate, const char *token) {
	const struct current *current = arg;
	char word[WORD_BYTES_MAX + 2];

	(void)certificate;
	(void)snprintf(word, sizeof word, " %s ", token);
	return !strstr(current->wanted, word) && (history_get(current->history, who, "revoked") ||
						  history_has_had(current->history, who, FEATURE_TOKEN, "off"));
}

bool user_file_drop_revoked(struct contents *text, const char *wanted, const struct history *history) {
	return user_file_drop(text, is_revoked, &(struct current){wanted, history});
}

int user_file_correct(const struct managed_file *file, const struct history *history) {
	struct managed_file corrected = *file;
	int r = contents_read(file->path, false, &corrected.contents);

	if (r == 0 && user_file_drop_revoked(&corrected.contents, file->contents.bytes, history) &&
	    (r = managed_file_replace(&corrected)) == 0)
		report("setup: warning: %s was edited, but the lines with revoked bearer tokens were removed from it",
		       file->path);
	free(corrected.contents.bytes);
	return r;
}
