/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the user file (--users). A user has one or two lines `user = NAME TOKEN CERT KEY`, without CERT and KEY if the
 * cluster does not use TLS. The lines of common/text/patterns.h add workloads. */
#ifndef GATEWAYS_BASE_USER_FILE_H
#define GATEWAYS_BASE_USER_FILE_H

#include "api/limits.h"
#include "common/text/patterns.h"

#include <stddef.h>

enum { USER_FILE_TOKEN_BYTES_MIN = 16, USER_FILE_TOKENS_MAX = 4 };

struct user_file_entry {
	char *name;
	/* For each line, the latest first: its token, and the token with its quotes, which existing clients may send.
	 * All but the first can be NULL. */
	char *tokens[USER_FILE_TOKENS_MAX];
	char *cert, *key; /* paths, resolved against the file's directory; NULL if omitted */
};

struct user_file {
	struct user_file_entry entries[LIMIT_GATEWAY_USERS_MAX];
	size_t n;
	struct patterns patterns;
	const struct user_file_entry
		*last; /* the user on the last line; NULL if that line has a pattern or an issuer */
	bool ends_in_newline, ends_in_issuer;
	bool has_disabled_users; /* they have no certificate, so `entries` omits them */
	bool needs_certificates; /* set by the caller: the cluster uses TLS, so a user without one is disabled */
	bool lacks_certificates; /* there is such a user */
	/* Set by the caller, or NULL. Called for each line with a certificate, before its files are accessed. */
	void (*on_certificate)(void *arg, const struct user_file_entry *entry);
	void *arg;
};

/* Returns 0, or an exit status after printing an error. Call user_file_free() in both cases. */
int user_file_read(const char *path, struct user_file *ret);
void user_file_free(struct user_file *file);
/* Resolves `name` relative to the directory of `path`. The caller frees the result, which is NULL if out of memory. */
char *user_file_resolve_path(const char *path, const char *name);
/* Returns `name`, or a placeholder if it looks like a bearer token in the wrong column. */
const char *user_file_loggable_name(const char *name);
/* Returns whether the names and the paths are equal. */
bool user_file_is_same_user(const struct user_file_entry *a, const struct user_file_entry *b);
/* Copies the entry without its tokens. Returns false if out of memory. */
bool user_file_entry_copy(const struct user_file_entry *entry, struct user_file_entry *ret);
void user_file_entry_free(struct user_file_entry *entry);

#endif
