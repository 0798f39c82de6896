/* SPDX-License-Identifier: Apache-2.0 */
#include "address.h"
#include "common/text/plain.h"

#include <ctype.h>
#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

const char *address_split(const char *text, char *host, size_t n) {
	const char *colon = strrchr(text, ':');
	const bool bracketed = text[0] == '[';
	uint64_t port;

	if (!colon || colon == text || (size_t)(colon - text) >= n || !parse_number(colon + 1, 0, UINT16_MAX, &port))
		return NULL;
	if (bracketed && (colon - text <= 2 || colon[-1] != ']'))
		return NULL;
	(void)snprintf(host, n, "%.*s", (int)(colon - text) - 2 * bracketed, text + bracketed);
	for (const char *c = host; *c; c++) {
		if (!isalnum((unsigned char)*c) && !strchr(bracketed ? ".-_:%" : ".-_*", *c))
			return NULL;
	}
	return colon + 1;
}

bool address_is_valid(const char *text) {
	char host[ADDRESS_BYTES_MAX];

	return strlen(text) < ADDRESS_BYTES_MAX && address_split(text, host, sizeof host);
}

bool address_is_loopback(const char *text) {
	return (!strncmp(text, "127.", 4) && !text[strspn(text, "0123456789.:")]) || !strcmp(text, "::1") ||
	       !strncmp(text, "[::1]", 5) || !strncasecmp(text, "localhost:", 10);
}

static bool has_host(const char *text, const char *host) {
	return strncmp(text, host, strlen(host)) == 0 && text[strlen(host)] == ':';
}

bool address_is_wildcard(const char *text) {
	return has_host(text, "0.0.0.0") || has_host(text, "*") || has_host(text, "[::]");
}

bool address_has_port(const char *text) {
	uint64_t port;

	return address_is_valid(text) && parse_number(strrchr(text, ':') + 1, 1, UINT16_MAX, &port);
}

bool address_is_dialable(const char *text) {
	return address_has_port(text) && !address_is_wildcard(text);
}

static bool kernel_has_ipv6(void) {
	int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd >= 0)
		(void)close(fd);
	return fd >= 0 || errno != EAFNOSUPPORT;
}

const char *address_to_bind(const char *text, char buffer[ADDRESS_BYTES_MAX]) {
	if (!has_host(text, "[::]") || kernel_has_ipv6())
		return text;
	(void)snprintf(buffer, ADDRESS_BYTES_MAX, "0.0.0.0%s", strrchr(text, ':'));
	return buffer;
}
