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

#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define SPACE " \t\r\n"

enum { FILE_BYTES_MAX = 2 * LIMIT_BEARER_TOKEN_BYTES_MAX }; /* leaves room for white space */

/* Reduces `n` bytes, which a NUL follows, to their token. Returns NULL, or the fault. The packages have the same rule;
 * see tests/conformance/token_files.txt. */
static const char *extract(char *text, size_t n) {
	const bool is_text = n <= FILE_BYTES_MAX && strlen(text) == n;
	const char *token;
	size_t length = 0;

	for (char *mark = text; (mark = strstr(mark, BYTE_ORDER_MARK));)
		memmove(mark, mark + 3, strlen(mark + 3) + 1);
	token = text + strspn(text, SPACE);
	while (token[length] > ' ' && token[length] <= '~')
		length++;
	if (!is_text || length > LIMIT_BEARER_TOKEN_BYTES_MAX || token[length + strspn(token + length, SPACE)])
		return "expected UTF-8 text with one token of at most 16 KiB, in printable ASCII "
		       "and without the word Bearer";
	memmove(text, token, length);
	text[length] = '\0';
	return length == 0 ? "it is empty" : NULL;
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
	free(token->previous.text);
}

/* `text` is zeroed. */
static const char *read_file(const char *path, char text[FILE_BYTES_MAX + 2]) {
	const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	const ssize_t n = fd < 0 ? -1 : read(fd, text, FILE_BYTES_MAX + 1);
	const char *fault = n < 0 ? strerror(errno) : extract(text, (size_t)n);

	if (fd >= 0)
		(void)close(fd);
	return fault;
}

static bool replace(struct lockd__bearer_token *token, const char *text) {
	char *copy = strdup(text);

	if (!copy)
		return false;
	free(token->is_accepted ? token->previous.text : token->newest.text);
	if (token->is_accepted)
		token->previous = token->newest;
	token->newest = (struct lockd__token_version){copy, token->newest.number + 1};
	token->is_accepted = false;
	return true;
}

bool lockd__bearer_token_reload(struct lockd_client *client, struct lockd__bearer_token *token) {
	const char *fault;
	bool is_new;
	char *text;

	if (!token->file)
		return false;
	lockd__driver_unlock(client);
	text = calloc(1, FILE_BYTES_MAX + 2);
	fault = text ? read_file(token->file, text) : NULL;
	lockd__driver_lock(client);
	is_new = text && !fault && (!token->newest.text || strcmp(token->newest.text, text) != 0) &&
		 replace(token, text);
	token->lacks_memory = !token->newest.text && !fault;
	if (!token->newest.text)
		(void)snprintf(token->fault, sizeof token->fault, "the token file %.200s: %s", token->file,
			       fault ? fault : "out of memory");
	free(text);
	return is_new;
}

/* An unproven token may belong to another user, who could open a tunnel but not resume the sessions. */
const struct lockd__token_version *lockd__bearer_token_choose(const struct lockd__bearer_token *token,
							      unsigned refused) {
	assert(token->newest.text);
	if (!token->previous.text || refused == token->previous.number)
		return &token->newest;
	return token->is_accepted && refused != token->newest.number ? &token->newest : &token->previous;
}

void lockd__bearer_token_note_accepted(struct lockd__bearer_token *token, unsigned number, unsigned *refused) {
	token->is_accepted |= number == token->newest.number;
	if (*refused == number)
		*refused = 0;
}
