/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the user file (--users). Each line is `user = NAME TOKEN CERT KEY`. CERT and KEY are omitted if the
 * cluster does not use TLS. */
#ifndef GATEWAYS_BASE_USER_FILE_H
#define GATEWAYS_BASE_USER_FILE_H

#include <stdbool.h>
#include <stddef.h>

enum { USER_FILE_ENTRIES_MAX = 64, USER_FILE_TOKEN_BYTES_MIN = 16 };

struct user_file_entry {
	char *name, *token;
	char *quoted_token; /* the token with its quotes, which existing clients may send; NULL if it has none */
	char *cert, *key;   /* paths, resolved against the file's directory; NULL if omitted */
};

struct user_file {
	struct user_file_entry entries[USER_FILE_ENTRIES_MAX];
	size_t n;
	bool ends_in_newline;
	bool has_disabled_users; /* their certificate does not exist, so `entries` omits them */
	/* Set by the caller, or NULL. Called for each line with a certificate, before its files are accessed. */
	void (*on_certificate)(void *arg, const struct user_file_entry *entry);
	void *arg;
};

/* Returns 0, or an exit status after printing an error. Call user_file_free() in both cases. */
int user_file_read(const char *path, struct user_file *ret);
void user_file_free(struct user_file *file);
/* Returns `name`, or a placeholder if it looks like a bearer token in the wrong column. */
const char *user_file_loggable_name(const char *name);
/* Copies the entry without its token. Returns false if out of memory. */
bool user_file_entry_copy(const struct user_file_entry *entry, struct user_file_entry *ret);
void user_file_entry_free(struct user_file_entry *entry);

#endif
