/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/driver/tunnel/bearer_token.h"

#include "api/limits.h"
#include "client-lib/src/base/driver.h"
#include "common/discovery/credential_sources.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { FILE_BYTES_MAX = 2 * LIMIT_BEARER_TOKEN_BYTES_MAX + 1024 }; /* in UTF-16, with white space */

/* Removes the byte order mark, the zero bytes of UTF-16 and the surrounding white space. Returns NULL, or the fault. */
static const char *extract(char *text, size_t n) {
	size_t kept = 0;

	for (size_t i = 0; i < n; i++)
		if (text[i] && (kept > 0 || !strchr(" \t\r\n\xef\xbb\xbf\xfe\xff", text[i])))
			text[kept++] = text[i];
	while (kept > 0 && strchr(" \t\r\n", text[kept - 1]))
		kept--;
	text[kept] = '\0';
	for (size_t i = 0; i < kept; i++)
		if (text[i] <= ' ' || text[i] > '~')
			return "expected one token, without the word Bearer or other text";
	return kept == 0 ? "it is empty" : kept > LIMIT_BEARER_TOKEN_BYTES_MAX ? "the token exceeds 16 KiB" : NULL;
}

bool lockd__bearer_token_init(struct lockd__bearer_token *token, const char *file) {
	const char *text = secure_getenv("LOCKD_BEARER_TOKEN"), *fault;
	char *copy;

	file = file ? file : secure_getenv("LOCKD_BEARER_TOKEN_FILE");
	if (file && *file)
		return credential_path_make_absolute(&token->file, NULL, file) == 0;
	(void)snprintf(token->fault, sizeof token->fault, "a URL needs a bearer token; set LOCKD_BEARER_TOKEN_FILE%s",
		       getenv("LOCKD_BEARER_TOKEN_COMMAND") ? ", because only lockctl runs the token command" : "");
	if (!text || !*text)
		return true;
	copy = strdup(text);
	fault = copy ? extract(copy, strlen(copy)) : NULL;
	if (!fault) {
		token->newest = (struct lockd__token_version){copy, 1};
		return copy != NULL;
	}
	(void)snprintf(token->fault, sizeof token->fault, "LOCKD_BEARER_TOKEN: %s", fault);
	free(copy);
	return true;
}

void lockd__bearer_token_deinit(struct lockd__bearer_token *token) {
	free(token->file);
	free(token->newest.text);
	free(token->accepted.text);
}

static const char *read_file(const char *path, char text[FILE_BYTES_MAX + 1]) {
	const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	const ssize_t n = fd < 0 ? -1 : read(fd, text, FILE_BYTES_MAX);
	const char *fault = n < 0 ? strerror(errno) : extract(text, (size_t)n);

	if (fd >= 0)
		(void)close(fd);
	return fault;
}

static bool replace(struct lockd__token_version *version, const char *text, unsigned number) {
	char *copy = strdup(text);

	if (!copy)
		return false;
	free(version->text);
	*version = (struct lockd__token_version){copy, number};
	return true;
}

bool lockd__bearer_token_reload(struct lockd_client *client, struct lockd__bearer_token *token) {
	const char *fault;
	bool is_new;
	char *text;

	if (!token->file)
		return false;
	lockd__driver_unlock(client);
	text = malloc(FILE_BYTES_MAX + 1);
	fault = text ? read_file(token->file, text) : NULL;
	lockd__driver_lock(client);
	is_new = text && !fault && (!token->newest.text || strcmp(token->newest.text, text) != 0) &&
		 replace(&token->newest, text, token->newest.number + 1);
	if (!token->newest.text)
		(void)snprintf(token->fault, sizeof token->fault, "the token file %.200s: %s", token->file,
			       fault ? fault : "out of memory");
	free(text);
	return is_new;
}

const struct lockd__token_version *lockd__bearer_token_choose(const struct lockd__bearer_token *token) {
	assert(token->newest.text);
	return token->accepted.text && !token->tries_newest ? &token->accepted : &token->newest;
}

void lockd__bearer_token_note_accepted(struct lockd__bearer_token *token, unsigned number) {
	if (number == token->newest.number && number != token->accepted.number)
		(void)replace(&token->accepted, token->newest.text, number);
	if (number == token->accepted.number)
		token->tries_newest = false;
}

void lockd__bearer_token_note_refused(struct lockd__bearer_token *token, unsigned number) {
	token->tries_newest = number == token->accepted.number;
}
