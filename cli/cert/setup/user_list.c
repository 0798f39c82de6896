/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/setup/user_list.h"

#include "cli/base/report.h"
#include "cli/cert/setup/managed_file.h"

#include <dirent.h>
#include <errno.h>
#include <openssl/rand.h>
#include <stdlib.h>
#include <string.h>

enum { TOKEN_RANDOM_BYTES = 16, TOKEN_BYTES_MIN = 16 };

static int token_path(const struct authority *authority, const char *name, char ret[PATH_BYTES_MAX]) {
	char users[PATH_BYTES_MAX];
	int r = files_path(users, authority->directory, "users", NULL);

	return r ? r : files_path(ret, users, name, "token");
}

/* The token becomes an unquoted word of the user file and of a file that shells read. */
static int read_token(const struct authority *authority, struct setup_user *user) {
	static const char allowed[] = "+-./=_0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
	char path[PATH_BYTES_MAX];
	struct contents text;
	size_t n;
	int r;

	if ((r = token_path(authority, user->name, path)) || (r = contents_read(path, true, &text)) || !text.bytes)
		return r;
	user->token = text.bytes;
	n = strspn(text.bytes, allowed);
	if (n < TOKEN_BYTES_MIN || n + strspn(text.bytes + n, "\r\n") != text.n) {
		report("setup: %s: expected one line of at least %d letters, digits or characters from '+-./=_'; "
		       "correct the file, or delete it and run 'lockctl setup user %s'",
		       path, TOKEN_BYTES_MIN, user->name);
		return EXIT_USAGE;
	}
	user->token[n] = '\0';
	return 0;
}

static int take_user(const struct authority *authority, const char *users, const char *name, struct user_list *list) {
	struct setup_user *user = &list->users[list->n];
	char certificate[PATH_BYTES_MAX];
	int r = files_path(certificate, users, name, "user.crt");

	if (r || *name == '.' || !files_are_there(certificate))
		return r;
	user->name = strdup(name);
	if (!user->name)
		return setup_fail("list", users);
	list->n++;
	return read_token(authority, user);
}

/* Independent of the locale, so that every run writes the same user file. */
static int compare(const struct dirent **a, const struct dirent **b) {
	return strcmp((*a)->d_name, (*b)->d_name);
}

int user_list_read(const struct authority *authority, struct user_list *ret) {
	char users[PATH_BYTES_MAX];
	struct dirent **entries;
	int n, r = files_path(users, authority->directory, "users", NULL);

	*ret = (struct user_list){0};
	if (r)
		return r;
	n = scandir(users, &entries, NULL, compare);
	if (n < 0)
		return errno == ENOENT ? 0 : setup_fail("list", users);
	ret->users = calloc((size_t)n + 1, sizeof *ret->users);
	if (!ret->users)
		r = setup_fail("list", users);
	for (int i = 0; i < n; i++) {
		if (r == 0 && ret->users)
			r = take_user(authority, users, entries[i]->d_name, ret);
		free(entries[i]);
	}
	free(entries);
	return r;
}

void user_list_free(struct user_list *list) {
	for (size_t i = 0; i < list->n; i++) {
		free(list->users[i].name);
		free(list->users[i].token);
	}
	free(list->users);
	*list = (struct user_list){0};
}

int user_token_ensure(const struct authority *authority, const char *name) {
	unsigned char bytes[TOKEN_RANDOM_BYTES];
	char path[PATH_BYTES_MAX], text[2 * TOKEN_RANDOM_BYTES + 1];
	const struct managed_file file = {.path = path, .contents = {text, sizeof text}, .mode = MODE_PRIVATE_FILE};
	int r = token_path(authority, name, path);

	if (r || files_are_there(path))
		return r;
	if (RAND_bytes(bytes, sizeof bytes) != 1)
		certificate_fail("cannot generate a bearer token");
	for (size_t i = 0; i < sizeof bytes; i++)
		(void)snprintf(text + 2 * i, 3, "%02x", bytes[i]);
	text[sizeof text - 1] = '\n';
	return managed_file_replace(&file);
}
