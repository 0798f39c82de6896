/* SPDX-License-Identifier: Apache-2.0 */
/* A persistent HTTP connection with one outstanding request. Every function exits the process if it fails. */
#ifndef BENCH_LOAD_HTTP_CONNECTION_H
#define BENCH_LOAD_HTTP_CONNECTION_H

#include <stddef.h>
#include <stdint.h>

enum { HTTP_TEXT_BYTES = 256, HTTP_MESSAGE_BYTES = 4096, HTTP_EVENTS_MAX = 256, HTTP_RESPONSE_MS_MAX = 30000 };

struct http_connection {
	int fd;
	int64_t sent_ns;
	char response[HTTP_MESSAGE_BYTES];
	size_t n_received;
};

/* `endpoint` is an IPv4 address and a port. */
void http_connect(struct http_connection *connection, const char *endpoint);
__attribute__((format(printf, 3, 4))) void http_post(struct http_connection *connection, const char *path,
						     const char *format, ...);
/* Returns the body of the response, or NULL if it is incomplete. The body is valid until the next call. */
const char *http_receive(struct http_connection *connection);

/* These two apply to the last complete response. */
bool http_has_status(const struct http_connection *connection, long status);
void http_require_success(const struct http_connection *connection);

/* Copies the string or number that follows `key`, such as "\"token\":\"". */
void http_read_field(const char *body, const char *key, char ret[HTTP_TEXT_BYTES]);

#endif
