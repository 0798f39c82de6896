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
			return at + n + 1 + strspn(at + n + 1, " \t");
	return NULL;
}

/* strtoul() alone would skip the end of a line. */
static unsigned long read_number(const char *text) {
	return *text >= '0' && *text <= '9' ? strtoul(text, NULL, 10) : 0;
}

size_t lockd__response_take(struct lockd__response *response, int success, const uint8_t *bytes, size_t n) {
	static const char version[] = "HTTP/1.";
	const size_t before = response->n, fitting = MIN(n, LOCKD__RESPONSE_BYTES_MAX - before);
	char *text = response->text;
	const char *end, *length;

	assert(!response->is_complete);
	memcpy(text + before, bytes, fitting);
	response->n += fitting;
	end = strstr(text, "\r\n\r\n");
	response->is_complete = response->n == LOCKD__RESPONSE_BYTES_MAX ||
				strncmp(text, version, MIN(response->n, strlen(version))) != 0;
	if (!end || strncmp(text, version, strlen(version)) != 0)
		return n;
	response->n_head = (size_t)(end - text) + 4;
	response->status = (int)MIN(read_number(text + strlen("HTTP/1.1 ")), 999);
	if (response->status == success) {
		response->is_complete = true;
		return response->n_head - before;
	}
	length = find_header(response, "Content-Length");
	response->is_complete |= !length || response->n - response->n_head >= read_number(length);
	return n;
}

bool lockd__response_has_header(const struct lockd__response *response, const char *name, const char *value) {
	const char *found = find_header(response, name);

	return found && strcspn(found, " \t\r") == strlen(value) && strncmp(found, value, strlen(value)) == 0;
}

bool lockd__response_lacks_key(const struct lockd__response *response) {
	return response->status == 401 && strstr(response->text + response->n_head, "\"field\":\"kid\"");
}

bool lockd__response_describe(const struct lockd__response *response, char *text, size_t n) {
	static const char key[] = "\"message\":";
	const char *message = strstr(response->text + response->n_head, key);
	size_t used = 0;

	message = message ? strchr(message + strlen(key), '"') : NULL;
	if (!message) {
		(void)snprintf(text, n, "%.*s", (int)strcspn(response->text, "\r\n"), response->text);
		return false;
	}
	for (const char *c = message + 1; *c && *c != '"' && used + 1 < n; c++) {
		c += c[0] == '\\' && c[1];
		text[used++] = *c;
	}
	text[used] = '\0';
	return true;
}
