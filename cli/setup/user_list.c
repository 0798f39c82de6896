/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/user_list.h"

#include "cli/base/report.h"
#include "cli/setup/managed_file.h"

#include <errno.h>
#include <openssl/rand.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { TOKEN_RANDOM_BYTES = 16, TOKEN_BYTES_MIN = 16, CHOICE_BYTES = sizeof "on 0123abcd" };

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
	size_t n, at, n_next;
	int r;

	if ((r = token_path(authority, user->name, path)) || (r = contents_read(path, true, &text)) || !text.bytes)
		return r;
	user->token = text.bytes;
	n = strspn(text.bytes, allowed);
	at = n + strspn(text.bytes + n, "\r\n");
	n_next = strspn(text.bytes + at, allowed);
	if (n < TOKEN_BYTES_MIN || (n_next > 0 && n_next < TOKEN_BYTES_MIN) ||
	    at + n_next + strspn(text.bytes + at + n_next, "\r\n") != text.n) {
		report("setup: %s: expected one or two lines of at least %d letters, digits or characters from '+-./=_'; "
		       "correct the file, or delete it and run 'lockctl setup user %s'",
		       path, TOKEN_BYTES_MIN, user->name);
		return EXIT_USAGE;
	}
	user->token[n] = user->token[at + n_next] = '\0';
	user->next_token = n_next > 0 && strcmp(user->token, user->token + at) != 0 ? user->token + at : NULL;
	return 0;
}

int user_list_read(const struct authority *authority, struct user_list *ret) {
	struct holder_list holders;
	int r = holder_list_read(authority, &holders);

	*ret = (struct user_list){.users = calloc(holders.n + 1, sizeof *ret->users)};
	if (r == 0 && !ret->users)
		r = setup_fail("list the users in", authority->directory);
	for (size_t i = 0; r == 0 && ret->users && i < holders.n; i++) {
		struct setup_user *user = &ret->users[ret->n];

		if (holder_kind_of(holders.who[i]) != HOLDER_USER)
			continue;
		user->name = strdup(holder_name_of(holders.who[i]));
		ret->n++;
		r = user->name ? read_token(authority, user) : setup_fail("list the users in", authority->directory);
	}
	free(holders.who);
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

/* ---- Bearer tokens ---------------------------------------------------------------------------------------------- */

int user_token_is_default(const struct authority *authority, const char *who, bool *ret) {
	const char *chosen = history_get(&authority->history, who, FEATURE_TOKEN);
	const bool is_administrator = strcmp(who, "user:" SETUP_ADMINISTRATOR) == 0;
	char directory[PATH_BYTES_MAX];
	X509 *last;
	int r = holder_last_certificate(authority, who, directory, &last);

	if (last && files_are_in(directory, "token"))
		*ret = true;
	else if (last && !holder_exists(authority, who))
		*ret = false;
	else
		*ret = chosen ? strcmp(chosen, "off") != 0 : !is_administrator;
	X509_free(last);
	return r;
}

/* Describes the user's token for the history, without revealing it. */
static int describe_token(const struct authority *authority, const char *who, char ret[CHOICE_BYTES]) {
	struct setup_user user = {.name = (char *)holder_name_of(who)};
	char hash[HASH_TEXT_BYTES] = "";
	int r = read_token(authority, &user);

	if (user.token)
		contents_hash(user.token,
			      (size_t)(strchr(user.next_token ? user.next_token : user.token, '\0') - user.token),
			      hash);
	(void)snprintf(ret, CHOICE_BYTES, "%s%.8s", user.token ? "on " : "off", hash);
	free(user.token);
	return r;
}

static int generate_token(const char *path) {
	unsigned char bytes[TOKEN_RANDOM_BYTES];
	char text[2 * TOKEN_RANDOM_BYTES + 1];
	const struct managed_file file = {
		.path = path, .contents = {.bytes = text, .n = sizeof text}, .mode = MODE_PRIVATE_FILE};

	if (RAND_bytes(bytes, sizeof bytes) != 1)
		certificate_fail("cannot generate a bearer token");
	for (size_t i = 0; i < sizeof bytes; i++)
		(void)snprintf(text + 2 * i, 3, "%02x", bytes[i]);
	text[sizeof text - 1] = '\n';
	return managed_file_replace(&file);
}

static int remove_token(const char *path) {
	return unlink(path) == 0 || errno == ENOENT ? 0 : setup_fail("remove", path);
}

int user_token_set(struct authority *authority, const char *who, bool wanted) {
	char path[PATH_BYTES_MAX], choice[CHOICE_BYTES];
	int r = token_path(authority, holder_name_of(who), path);

	if (r == 0)
		r = !wanted ? remove_token(path) : files_are_there(path) ? 0 : generate_token(path);
	if (r == 0)
		r = describe_token(authority, who, choice);
	return r ? r : authority_record(authority, who, FEATURE_TOKEN, choice);
}

int user_token_record(struct authority *authority, const char *who) {
	char choice[CHOICE_BYTES];
	int r;

	if (!history_get(&authority->history, who, FEATURE_TOKEN))
		return 0;
	r = describe_token(authority, who, choice);
	return r ? r : authority_record(authority, who, FEATURE_TOKEN, choice);
}

/* ---- Merging ---------------------------------------------------------------------------------------------------- */

int user_list_shared(const struct authority *authority, const struct authority *other, struct holder_list *ret) {
	size_t n = 0;
	int r = holder_list_read(authority, ret);

	for (size_t i = 0; r == 0 && i < ret->n; i++) {
		const char *who = ret->who[i];
		X509 *own = NULL, *theirs = NULL;

		if (holder_kind_of(who) == HOLDER_USER && holder_exists(other, who) &&
		    (r = holder_certificate(authority, who, &own)) == 0 &&
		    (r = holder_certificate(other, who, &theirs)) == 0 && certificate_has_same_key(own, theirs))
			memmove(ret->who[n++], who, WHO_BYTES_MAX);
		X509_free(own);
		X509_free(theirs);
	}
	ret->n = n;
	return r;
}

static int merge_token(const struct authority *authority, const struct authority *other, const char *who) {
	const char *chosen = history_get(&authority->history, who, FEATURE_TOKEN);
	char directory[PATH_BYTES_MAX], path[PATH_BYTES_MAX], theirs[CHOICE_BYTES];
	int r;

	if (!holder_exists(authority, who))
		return 0;
	if ((r = holder_directory(authority, who, directory)) || (r = describe_token(other, who, theirs)))
		return r;
	if (chosen && strcmp(chosen, "off") == 0)
		return (r = token_path(authority, holder_name_of(who), path)) ? r : remove_token(path);
	if (chosen ? strcmp(chosen, theirs) != 0 : strcmp(theirs, "off") == 0 || files_are_in(directory, "token"))
		return 0;
	r = token_path(other, holder_name_of(who), path);
	return r ? r : files_copy(path, directory, "token");
}

int user_tokens_merge(struct authority *authority, const struct authority *other, const struct holder_list *shared) {
	struct holder_list all;
	int r = holder_list_read(authority, &all);

	for (size_t i = 0; r == 0 && i < shared->n; i++)
		r = merge_token(authority, other, shared->who[i]);
	for (size_t i = 0; r == 0 && i < all.n; i++)
		r = user_token_record(authority, all.who[i]);
	free(all.who);
	return r;
}
