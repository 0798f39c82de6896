/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/protocol/request.h"

#include <string.h>

enum { HEADER_BYTES_MAX = 32, TLS_HANDSHAKE_RECORD = 0x16 };

static const char too_many_words[] = "a request can have at most 255 arguments";
static const char too_long[] = "a request can have at most 128 KiB";

static enum request_result invalid(struct request *request, const char *error) {
	request->error = error;
	return REQUEST_INVALID;
}

/* Reads a line such as "$5\r\n" at request->bytes, and moves past it. */
static enum request_result take_length(struct slice input, struct request *request, char type, int64_t *ret) {
	const char *line = input.bytes + request->bytes, *end;
	size_t n = input.n - request->bytes;

	if (n == 0)
		return REQUEST_INCOMPLETE;
	if (*line != type)
		return invalid(request, "expected '$' at the start of an argument");
	end = memchr(line, '\n', n < HEADER_BYTES_MAX ? n : HEADER_BYTES_MAX);
	if (!end && n < HEADER_BYTES_MAX)
		return REQUEST_INCOMPLETE;
	if (!end || end[-1] != '\r' || !slice_to_integer((struct slice){line + 1, (size_t)(end - line) - 2}, ret))
		return invalid(request, "invalid length");
	request->bytes += (size_t)(end - line) + 1;
	return REQUEST_COMPLETE;
}

static enum request_result take_word(struct slice input, struct request *request) {
	int64_t n;
	enum request_result result = take_length(input, request, '$', &n);

	if (result != REQUEST_COMPLETE)
		return result;
	if (n < 0)
		return invalid(request, "invalid length");
	if (n > REDIS_REQUEST_BYTES_MAX - 2 - (int64_t)request->bytes)
		return invalid(request, too_long);
	if (input.n - request->bytes < (size_t)n + 2)
		return REQUEST_INCOMPLETE;
	if (memcmp(input.bytes + request->bytes + n, "\r\n", 2) != 0)
		return invalid(request, "an argument is longer than its stated length");
	request->words[request->n++] = (struct slice){input.bytes + request->bytes, (size_t)n};
	request->bytes += (size_t)n + 2;
	return REQUEST_COMPLETE;
}

static enum request_result parse_array(struct slice input, struct request *request) {
	int64_t n = 0;
	enum request_result result = take_length(input, request, '*', &n);

	if (n > REDIS_WORDS_MAX)
		return invalid(request, too_many_words);
	while (result == REQUEST_COMPLETE && (int64_t)request->n < n)
		result = take_word(input, request);
	return result == REQUEST_INCOMPLETE && input.n >= REDIS_REQUEST_BYTES_MAX ? invalid(request, too_long) : result;
}

static bool is_blank(char c) {
	return c == ' ' || c == '\t' || c == '\r';
}

static enum request_result parse_inline(struct slice input, struct request *request) {
	const char *end =
		memchr(input.bytes, '\n', input.n < REDIS_INLINE_BYTES_MAX ? input.n : REDIS_INLINE_BYTES_MAX);

	if (!end)
		return input.n < REDIS_INLINE_BYTES_MAX ? REQUEST_INCOMPLETE
							: invalid(request, "an inline command can have at most 4 KiB");
	request->bytes = (size_t)(end - input.bytes) + 1;
	for (const char *at = input.bytes; at < end; at++) {
		const char *word = at;

		if (is_blank(*at))
			continue;
		for (; at < end && !is_blank(*at); at++)
			if (*at == '"' || *at == '\'')
				return invalid(request, "an inline command cannot contain quotes; use redis-cli");
		if (request->n == REDIS_WORDS_MAX)
			return invalid(request, too_many_words);
		request->words[request->n++] = (struct slice){word, (size_t)(at - word)};
	}
	/* A web page can make a browser send a request to a local port. Its body must not be run as commands. */
	if (request->n > 0 && (slice_is(request->words[0], "POST") || slice_is(request->words[0], "Host:") ||
			       (request->n == 3 && slice_is(request->words[2], "HTTP/1.1"))))
		return invalid(request, "this port speaks the Redis protocol; lockd-web serves HTTP");
	return REQUEST_COMPLETE;
}

enum request_result request_parse(struct slice input, struct request *request) {
	request->n = request->bytes = 0;
	if (input.n == 0)
		return REQUEST_INCOMPLETE;
	if (*input.bytes == TLS_HANDSHAKE_RECORD)
		return invalid(request, "this port does not use TLS; start lockd-redis with --server-cert");
	return *input.bytes == '*' ? parse_array(input, request) : parse_inline(input, request);
}
