/* SPDX-License-Identifier: Apache-2.0 */
#include "web/http/user_file.h"
#include "api/settings.h"
#include "cli/base/report.h"
#include "cli/base/text_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static int refuse(const char *path, unsigned line, const char *what, const char *why) {
	report("%s:%u: %s%s", path, line, what, why);
	return EXIT_USAGE;
}

/* Resolves `name` relative to the directory of `path`. The caller frees the result, which is NULL if out of memory. */
static char *resolve_path(const char *path, const char *name) {
	const char *slash = strrchr(path, '/');
	char *joined;

	if (*name == '/' || !slash)
		return strdup(name);
	return asprintf(&joined, "%.*s/%s", (int)(slash - path), path, name) < 0 ? NULL : joined;
}

static int check_entry(const struct user_file *file, const struct user_file_entry *entry, const char *path,
		       unsigned line) {
	for (size_t i = 0; i < file->n; i++)
		if (!strcmp(file->entries[i].name, entry->name) || !strcmp(file->entries[i].token, entry->token))
			return refuse(path, line, entry->name,
				      ": another user has the same name or bearer token; "
				      "both must be unique");
	if (strlen(entry->token) < USER_FILE_TOKEN_BYTES_MIN)
		return refuse(path, line, entry->name,
			      ": the token is shorter than 16 bytes; generate one with 'openssl rand -hex 16'");
	if (entry->cert && access(entry->cert, R_OK) < 0)
		return refuse(path, line, entry->cert,
			      ": cannot be read; check the path and permissions, or remove this line if the user's "
			      "certificate was revoked");
	return entry->key && access(entry->key, R_OK) < 0
		       ? refuse(path, line, entry->key, ": cannot be read; check the path and permissions")
		       : 0;
}

static int parse_user(struct user_file *file, const char *path, unsigned line, char *value, bool reloading) {
	const char *words[5] = {NULL};
	struct user_file_entry *entry = &file->entries[file->n];
	size_t n = 0;
	int r;

	for (char *rest = value, *word; n < 5 && (word = strtok_r(rest, " \t", &rest));)
		words[n++] = word;
	if (n != 2 && n != 4)
		return refuse(path, line, "expected a line of the form 'visitor = NAME BEARER_TOKEN [CERT KEY]'", "");
	if (file->n == USER_FILE_ENTRIES_MAX)
		return refuse(path, line, "too many users; the maximum is 64", "");
	*entry = (struct user_file_entry){.name = strdup(words[0]), .token = strdup(words[1])};
	if (n == 4) {
		entry->cert = resolve_path(path, words[2]);
		entry->key = resolve_path(path, words[3]);
	}
	/* lockctl cert revoke moves a user's files away. That must not prevent the removal of other users. */
	if (reloading && entry->cert && access(entry->cert, F_OK) < 0 && errno == ENOENT) {
		report("%s:%u: user %s is disabled, because %s does not exist; correct the path or remove the line",
		       path, line, words[0], entry->cert);
		user_file_entry_free(entry);
		return 0;
	}
	r = entry->name && entry->token && !entry->cert == (n == 2) && !entry->key == (n == 2)
		    ? check_entry(file, entry, path, line)
		    : refuse(path, line, "cannot store the user: out of memory", "");
	file->n++; /* counted even on error, so that it is freed */
	return r;
}

/* The file contains bearer tokens, so it must not be world-readable. */
static int check_mode(const char *path) {
	struct stat file;

	if (stat(path, &file) < 0 || !(file.st_mode & S_IROTH))
		return 0;
	report("cannot use %s: it contains bearer tokens and is world-readable; run chmod 640 on it", path);
	return EXIT_USAGE;
}

int user_file_read(const char *path, bool reloading, struct user_file *ret) {
	struct settings settings;
	struct settings_pair pair;
	size_t n;
	char *text = text_file_read(path, &n);
	int more = 0, r;

	if (!text) {
		report("cannot read %s: %s", path, strerror(errno));
		return EXIT_USAGE;
	}
	r = check_mode(path);
	settings_init(&settings, text, n);
	while (r == 0 && (more = settings_next(&settings, &pair)) > 0)
		r = strcmp(pair.key, "visitor")
			    ? refuse(path, settings.line, pair.key, ": unknown key; expected 'visitor'")
			    : parse_user(ret, path, settings.line, (char *)pair.value, reloading);
	if (more < 0)
		r = refuse(path, settings.line, settings.fault, "");
	free(text);
	return r;
}

bool user_file_entry_copy(const struct user_file_entry *entry, struct user_file_entry *ret) {
	struct user_file_entry copy = {.name = entry->name ? strdup(entry->name) : NULL,
				       .cert = entry->cert ? strdup(entry->cert) : NULL,
				       .key = entry->key ? strdup(entry->key) : NULL};

	if ((entry->name && !copy.name) || (entry->cert && !copy.cert) || (entry->key && !copy.key)) {
		user_file_entry_free(&copy);
		return false;
	}
	*ret = copy;
	return true;
}

void user_file_entry_free(struct user_file_entry *entry) {
	free(entry->name);
	free(entry->token);
	free(entry->cert);
	free(entry->key);
	*entry = (struct user_file_entry){0};
}

void user_file_free(struct user_file *file) {
	for (size_t i = 0; i < file->n; i++)
		user_file_entry_free(&file->entries[i]);
	file->n = 0;
}
