/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/protocol/reply.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

enum { LINE_BYTES_MAX = 1024 };

static void put_number(struct reply *reply, char type, int64_t number) {
	char line[32];

	buffer_append(&reply->buffer, line, (size_t)snprintf(line, sizeof line, "%c%" PRId64 "\r\n", type, number));
}

/* A line break in the text would be read as the start of another reply. */
static void put_line(struct reply *reply, char type, const char *text) {
	char line[LINE_BYTES_MAX];
	size_t n = 0;

	line[n++] = type;
	for (; *text && n < sizeof line - 2; text++)
		line[n++] = (char)((unsigned char)*text < ' ' ? ' ' : *text);
	line[n++] = '\r';
	line[n++] = '\n';
	buffer_append(&reply->buffer, line, n);
}

void reply_status(struct reply *reply, const char *text) {
	put_line(reply, '+', text);
}

void reply_error(struct reply *reply, const char *format, ...) {
	char text[LINE_BYTES_MAX];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	put_line(reply, '-', text);
}

void reply_integer(struct reply *reply, int64_t number) {
	put_number(reply, ':', number);
}

void reply_bytes(struct reply *reply, struct slice bytes) {
	put_number(reply, '$', (int64_t)bytes.n);
	buffer_append(&reply->buffer, bytes.bytes, bytes.n);
	buffer_append(&reply->buffer, "\r\n", 2);
}

void reply_text(struct reply *reply, const char *text) {
	reply_bytes(reply, slice_of(text));
}

void reply_decimal(struct reply *reply, uint64_t number) {
	char text[24];

	(void)snprintf(text, sizeof text, "%" PRIu64, number);
	reply_text(reply, text);
}

void reply_null(struct reply *reply) {
	if (reply->resp3)
		put_line(reply, '_', "");
	else
		put_number(reply, '$', -1);
}

void reply_null_array(struct reply *reply) {
	if (reply->resp3)
		reply_null(reply);
	else
		put_number(reply, '*', -1);
}

void reply_array(struct reply *reply, size_t n) {
	put_number(reply, '*', (int64_t)n);
}

void reply_map(struct reply *reply, size_t n) {
	put_number(reply, reply->resp3 ? '%' : '*', (int64_t)(reply->resp3 ? n : 2 * n));
}

void reply_push(struct reply *reply, size_t n) {
	put_number(reply, reply->resp3 ? '>' : '*', (int64_t)n);
}
