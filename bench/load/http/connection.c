/* SPDX-License-Identifier: Apache-2.0 */
#include "bench/load/http/connection.h"

#include "bench/load/common/report.h"

#include <arpa/inet.h>
#include <err.h>
#include <netinet/tcp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

void http_connect(struct http_connection *connection, const char *endpoint) {
	struct sockaddr_in address = {.sin_family = AF_INET};
	const char *colon = strchr(endpoint, ':');
	char host[INET_ADDRSTRLEN] = "", *end = NULL;
	unsigned long port = colon ? strtoul(colon + 1, &end, 10) : 0;
	int fd, on = 1;

	if (colon)
		(void)snprintf(host, sizeof host, "%.*s", (int)(colon - endpoint), endpoint);
	if (port == 0 || port > UINT16_MAX || *end || inet_pton(AF_INET, host, &address.sin_addr) != 1)
		errx(OPTIONS_EXIT_USAGE, "--endpoints: expected one IPv4 address and port, not '%s'", endpoint);
	address.sin_port = htons((uint16_t)port);
	fd = socket(AF_INET, SOCK_STREAM, 0);
	if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof address) < 0 ||
	    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) < 0)
		err(OPTIONS_EXIT_FAILED, "cannot connect to %s", endpoint);
	*connection = (struct http_connection){.fd = fd};
}

void http_post(struct http_connection *connection, const char *path, const char *format, ...) {
	char body[HTTP_MESSAGE_BYTES / 2], request[HTTP_MESSAGE_BYTES];
	va_list arguments;
	int n;

	va_start(arguments, format);
	n = vsnprintf(body, sizeof body, format, arguments);
	va_end(arguments);
	n = snprintf(
		request, sizeof request,
		"POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s",
		path, n, body);
	connection->sent_ns = latency_now_ns();
	if (send(connection->fd, request, (size_t)n, MSG_NOSIGNAL) != n)
		err(OPTIONS_EXIT_FAILED, "cannot send a request");
}

const char *http_receive(struct http_connection *connection) {
	static const char header[] = "\r\nContent-Length:";
	char *text = connection->response;
	ssize_t n =
		recv(connection->fd, text + connection->n_received, HTTP_MESSAGE_BYTES - 1 - connection->n_received, 0);
	const char *body, *length;

	if (n <= 0)
		errx(OPTIONS_EXIT_FAILED, "the connection has ended, or the response is too long");
	connection->n_received += (size_t)n;
	text[connection->n_received] = '\0';
	body = strstr(text, "\r\n\r\n");
	if (!body)
		return NULL;
	body += 4;
	length = strcasestr(text, header);
	if (!length)
		errx(OPTIONS_EXIT_FAILED, "unexpected response: %s", text);
	if (strlen(body) < strtoul(length + sizeof header - 1, NULL, 10))
		return NULL;
	connection->n_received = 0;
	return body;
}

bool http_has_status(const struct http_connection *connection, long status) {
	return strtol(connection->response + strlen("HTTP/1.1 "), NULL, 10) == status;
}

void http_require_success(const struct http_connection *connection) {
	if (!http_has_status(connection, 200))
		errx(OPTIONS_EXIT_FAILED, "unexpected response: %s", connection->response);
}

void http_read_field(const char *body, const char *key, char ret[HTTP_TEXT_BYTES]) {
	const char *at = strstr(body, key);

	if (!at)
		errx(OPTIONS_EXIT_FAILED, "the response does not contain %s: %s", key, body);
	at += strlen(key);
	(void)snprintf(ret, HTTP_TEXT_BYTES, "%.*s", (int)strcspn(at, "\",}"), at);
}
