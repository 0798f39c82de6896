/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/driver/tunnel/response.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

static const char *find_header(const struct lockd__response *response, const char *name) {
	const size_t n = strlen(name);

	for (const char *at = response->text; (at = strchr(at, '\n')) && ++at < response->text + response->n_head;)
		if (strncasecmp(at, name, n) == 0 && at[n] == ':')
			return at + n + 1 + strspn(at + n + 1, " \t\r");
	return NULL;
}

/* strtoul() alone would skip the end of a line. */
static unsigned long read_number(const char *text) {
	return *text >= '0' && *text <= '9' ? strtoul(text, NULL, 10) : 0;
}

/* Returns the length of the status line and the headers, or 0 if they are incomplete. Joins folded lines, and accepts
 * lines without CR (RFC 9112, sections 5.2 and 2.2). */
static size_t measure_head(char *text) {
	for (char *at = text + strlen("HTTP/1.1"); (at = strchr(at, '\n')); at++) {
		const char *next = at + 1 + (at[1] == '\r');

		if (*next == '\n')
			return (size_t)(next + 1 - text);
		if (at[1] == ' ' || at[1] == '\t')
			*at = ' ';
	}
	return 0;
}

size_t lockd__response_take(struct lockd__response *response, const uint8_t *bytes, size_t n) {
	static const char version[] = "HTTP/1.";
	const size_t before = response->n, fitting = MIN(n, LOCKD__RESPONSE_BYTES_MAX - before);
	char *text = response->text;
	const char *length;

	assert(!response->is_complete);
	memcpy(text + before, bytes, fitting);
	response->n += fitting;
	response->is_complete = response->n == LOCKD__RESPONSE_BYTES_MAX ||
				strncmp(text, version, MIN(response->n, strlen(version))) != 0;
	if (strncmp(text, version, strlen(version)) != 0 || !(response->n_head = measure_head(text)))
		return n;
	response->status = (int)MIN(read_number(text + strlen("HTTP/1.1 ")), 999);
	if (response->status < 300) {
		n = response->n_head - before;
		response->is_complete = true;
		if (response->status / 100 == 1 && response->status != 101)
			memset(response, 0, sizeof *response);
		return n;
	}
	length = find_header(response, "Content-Length");
	response->is_complete |= !length || response->n - response->n_head >= read_number(length);
	return n;
}

bool lockd__response_has_header(const struct lockd__response *response, const char *name, const char *value) {
	const char *found = find_header(response, name);

	return found &&
	       (!value || (strcspn(found, " \t\r\n,;") == strlen(value) && strncmp(found, value, strlen(value)) == 0));
}

bool lockd__response_is_from_gateway(const struct lockd__response *response) {
	return lockd__response_has_header(response, "Content-Type", "application/json") &&
	       lockd__response_has_header(response, "Cache-Control", "no-store");
}

void lockd__response_describe(const struct lockd__response *response, char *text, size_t n) {
	static const char key[] = "\"message\":";
	const char *message = strstr(response->text + response->n_head, key);
	size_t used = 0;

	message = message ? strchr(message + strlen(key), '"') : NULL;
	if (!message) {
		(void)snprintf(text, n, "%.*s", (int)strcspn(response->text, "\r\n"), response->text);
		return;
	}
	for (const char *c = message + 1; *c && *c != '"' && used + 1 < n; c++) {
		c += c[0] == '\\' && c[1];
		text[used++] = *c;
	}
	text[used] = '\0';
}
