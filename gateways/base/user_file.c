/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/user_file.h"
#include "api/settings.h"
#include "common/report.h"
#include "common/text/text_file.h"
#include "gateways/base/log.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NO_TOKEN "-" /* too short to sign in */

/* Any field of a faulty line can be a bearer token, so a message quotes only text that cannot be one. */
static int refuse(const char *path, unsigned line, const char *what, const char *why) {
	report("%s:%u: %s%s", path, line, what, why);
	return EXIT_USAGE;
}

char *user_file_resolve_path(const char *path, const char *name) {
	const char *slash = strrchr(path, '/');
	char *joined;

	if (*name == '/' || !slash)
		return strdup(name);
	return asprintf(&joined, "%.*s/%s", (int)(slash - path), path, name) < 0 ? NULL : joined;
}

/* Whether the text looks generated: it is long, and has many digits among its letters or both cases in abundance. */
static bool looks_like_token(const char *text) {
	size_t n = strlen(text), digits = 0, upper = 0, lower = 0;

	for (const char *c = text; *c; c++) {
		digits += *c >= '0' && *c <= '9';
		upper += *c >= 'A' && *c <= 'Z';
		lower += *c >= 'a' && *c <= 'z';
	}
	return n >= USER_FILE_TOKEN_BYTES_MIN && (4 * digits >= n || (5 * upper >= n && 5 * lower >= n));
}

const char *user_file_loggable_name(const char *name) {
	return looks_like_token(name) ? "(name withheld)" : name;
}

static const char *loggable_path(const char *path, const char *placeholder) {
	static const char *const suffixes[] = {".crt", ".cer", ".cert", ".key", ".pem"};
	const char *suffix = strrchr(path, '.');

	for (size_t i = 0; suffix && i < sizeof suffixes / sizeof *suffixes; i++)
		if (!strcmp(suffix, suffixes[i]))
			return path;
	return placeholder;
}

static bool is_quote(char c) {
	return c == '"' || c == '\'';
}

static bool is_equal(const char *a, const char *b) {
	return a && b ? !strcmp(a, b) : a == b;
}

bool user_file_is_same_user(const struct user_file_entry *a, const struct user_file_entry *b) {
	return is_equal(a->name, b->name) && is_equal(a->cert, b->cert) && is_equal(a->key, b->key);
}

static bool conflicts(const struct user_file_entry *earlier, const struct user_file_entry *entry) {
	for (char *const *token = earlier->tokens; token < earlier->tokens + USER_FILE_TOKENS_MAX; token++)
		if (*token && !is_equal(*token, NO_TOKEN) &&
		    (is_equal(*token, entry->tokens[0]) || is_equal(*token, entry->tokens[1])))
			return true;
	return !strcmp(earlier->name, entry->name) && (earlier->tokens[2] || !user_file_is_same_user(earlier, entry));
}

/* Quotes around the token, or around the whole value, are not part of the token. Returns false if out of memory. */
static bool unquote_token(struct user_file_entry *entry, const char *path, unsigned line) {
	char *token = entry->tokens[0];
	size_t n = strlen(token), opening = is_quote(*token);

	if (n < 2 || !is_quote(token[n - 1]) || token[n - 1] != (opening ? *token : *entry->name)) {
		if (is_quote(*entry->name))
			gateway_log(LOG_LEVEL_WARNING, "%s:%u: the quotes become part of the user's name; remove them",
				    path, line);
		return true;
	}
	/* A token that reaches the minimum length only with its quotes works only with them. */
	if (n - 1 - opening < USER_FILE_TOKEN_BYTES_MIN) {
		gateway_log(LOG_LEVEL_WARNING,
			    "%s:%u: the quotes become part of the token; use a longer token without quotes", path,
			    line);
		return true;
	}
	gateway_log(LOG_LEVEL_WARNING,
		    "%s:%u: the token is quoted, and is accepted with and without its quotes; write the line as "
		    "'user = NAME BEARER_TOKEN [CERT KEY]', without any quotes",
		    path, line);
	entry->tokens[1] = token;
	entry->tokens[0] = strndup(token + opening, n - 1 - opening);
	return entry->tokens[0] != NULL;
}

static int check_entry(const struct user_file *file, const struct user_file_entry *entry, const char *path,
		       unsigned line) {
	if (strlen(entry->tokens[0]) < USER_FILE_TOKEN_BYTES_MIN &&
	    !(entry->cert && is_equal(entry->tokens[0], NO_TOKEN)))
		return refuse(path, line, "the token is shorter than 16 bytes; ",
			      strlen(entry->name) >= USER_FILE_TOKEN_BYTES_MIN
				      ? "if the columns are swapped, write 'user = NAME BEARER_TOKEN'; otherwise "
					"generate a token with 'openssl rand -hex 16'"
				      : "generate one with 'openssl rand -hex 16'");
	for (size_t i = 0; i < file->n; i++)
		if (conflicts(&file->entries[i], entry))
			return refuse(
				path, line, "another user has the same name or bearer token; both must be unique",
				", except that a second line with the same name and files gives a user a second token");
	if (looks_like_token(entry->name) && !looks_like_token(entry->tokens[0]))
		gateway_log(LOG_LEVEL_WARNING,
			    "%s:%u: the name looks like a bearer token, and the token like a name; if the columns are "
			    "swapped, write 'user = NAME BEARER_TOKEN'",
			    path, line);
	if (entry->cert && access(entry->cert, R_OK) < 0)
		return refuse(path, line, loggable_path(entry->cert, "CERT (the third field)"),
			      ": cannot be read; check the path and permissions, or remove this line if the user's "
			      "certificate was revoked");
	if (entry->key && access(entry->key, R_OK) < 0)
		return refuse(path, line, loggable_path(entry->key, "KEY (the fourth field)"),
			      ": cannot be read; check the path and permissions");
	return 0;
}

static bool is_user_key(const char *key) {
	return strcmp(key, "user") == 0 || strcmp(key, "visitor") == 0;
}

static int refuse_key(const char *path, unsigned line, const char *key) {
	return refuse(path, line, strlen(key) < USER_FILE_TOKEN_BYTES_MIN ? key : "the text before '='",
		      ": unknown key; expected 'user = NAME BEARER_TOKEN [CERT KEY]', "
		      "'certificate = NAME PATTERN', 'subject = NAME PATTERN', "
		      "'issuer = NAME URL KEYS-FILE [AUDIENCE]', 'jwt = USER NAME PATTERN', "
		      "'claims = USER NAME JSON' or 'identify = NAME CLAIM...'");
}

/* Moves the entry into the file. If it is a user's second line, the remains of the first take its place. */
static int add_entry(struct user_file *file, const char *path, unsigned line, struct user_file_entry *entry) {
	struct user_file_entry first;
	size_t i = 0;

	while (i < file->n && !user_file_is_same_user(&file->entries[i], entry))
		i++;
	if (i == LIMIT_GATEWAY_USERS_MAX) {
		report("%s:%u: too many users; the maximum is %d, so let the workloads of a team share one", path, line,
		       LIMIT_GATEWAY_USERS_MAX);
		return EXIT_USAGE;
	}
	first = file->entries[i];
	entry->tokens[2] = first.tokens[0];
	entry->tokens[3] = first.tokens[1];
	file->entries[i] = *entry;
	file->last = &file->entries[i];
	file->n += i == file->n;
	*entry = (struct user_file_entry){.name = first.name, .cert = first.cert, .key = first.key};
	return 0;
}

static int parse_user(struct user_file *file, const char *path, unsigned line, char *value) {
	const char *words[5] = {NULL}, *name;
	struct user_file_entry *entry = &(struct user_file_entry){0};
	size_t n = 0;
	int r;

	for (char *rest = value, *word; n < 5 && (word = strtok_r(rest, " \t", &rest));)
		words[n++] = word;
	if (n != 2 && n != 4)
		return refuse(path, line, "expected a line of the form 'user = NAME BEARER_TOKEN [CERT KEY]'", "");
	name = strlen(words[0]) < USER_FILE_TOKEN_BYTES_MIN ? words[0] : "on this line";
	/* The user would connect with the gateway's certificate, and have its permissions. */
	if (n == 2 && file->needs_certificates) {
		report("%s:%u: user %s is disabled, because the cluster uses TLS; add the user's certificate and key "
		       "to the line",
		       path, line, name);
		file->has_disabled_users = file->lacks_certificates = true;
		return 0;
	}
	*entry = (struct user_file_entry){.name = strdup(words[0]), .tokens = {strdup(words[1])}};
	if (n == 4) {
		entry->cert = user_file_resolve_path(path, words[2]);
		entry->key = user_file_resolve_path(path, words[3]);
		if (file->on_certificate)
			file->on_certificate(file->arg, entry);
	}
	/* lockctl cert revoke moves a user's files away. That must not prevent a reload or a start. */
	if (entry->cert && access(entry->cert, F_OK) < 0 && errno == ENOENT) {
		report("%s:%u: user %s is disabled, because %s does not exist; correct the path or remove the line",
		       path, line, name, loggable_path(entry->cert, "CERT (the third field)"));
		user_file_entry_free(entry);
		file->has_disabled_users = true;
		return 0;
	}
	r = entry->name && entry->tokens[0] && !entry->cert == (n == 2) && !entry->key == (n == 2) &&
			    unquote_token(entry, path, line)
		    ? check_entry(file, entry, path, line)
		    : refuse(path, line, "cannot store the user: out of memory", "");
	if (r == 0)
		r = add_entry(file, path, line, entry);
	user_file_entry_free(entry);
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

int user_file_read(const char *path, struct user_file *ret) {
	struct settings settings;
	struct settings_pair pair;
	size_t n;
	char *text = text_file_read(path, &n);
	int more = 0, r;

	if (!text) {
		report("cannot read %s: %s", path, text_file_error());
		return EXIT_USAGE;
	}
	r = check_mode(path);
	ret->ends_in_newline = n > 0 && text[n - 1] == '\n';
	settings_init(&settings, text, n);
	if (r == 0)
		r = patterns_check_newlines(text, path);
	while (r == 0 && (more = settings_next(&settings, &pair)) > 0) {
		ret->ends_in_issuer = !strcmp(pair.key, "issuer");
		if (!is_user_key(pair.key))
			ret->last = NULL;
		if (is_user_key(pair.key))
			r = parse_user(ret, path, settings.line, (char *)pair.value);
		else if (patterns_have_key(pair.key))
			r = patterns_add(&ret->patterns, &pair, path, settings.line);
		else
			r = refuse_key(path, settings.line, pair.key);
	}
	if (more < 0)
		r = refuse(path, settings.line,
			   settings.section ? "sections are not supported; remove this line" : settings.fault, "");
	free(text);
	if (r == 0 && ret->n == 0 && ret->lacks_certificates) {
		report("cannot use %s: none of its users has a certificate; 'lockctl cert user' issues them", path);
		return EXIT_USAGE;
	}
	return r ? r : patterns_check(&ret->patterns, path);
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
	for (size_t i = 0; i < USER_FILE_TOKENS_MAX; i++)
		free(entry->tokens[i]);
	free(entry->cert);
	free(entry->key);
	*entry = (struct user_file_entry){0};
}

void user_file_free(struct user_file *file) {
	for (size_t i = 0; i < file->n; i++)
		user_file_entry_free(&file->entries[i]);
	file->n = 0;
	patterns_deinit(&file->patterns);
}
