/* SPDX-License-Identifier: Apache-2.0 */
/* The syntax of the endpoints, and of the client address that a node advertises. */
#include "client-lib/src/transport/internal.h"

#include "api/text.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/un.h>

enum { PORT_DEFAULT = 7600 };

#define DIGITS "0123456789"
#define ALPHANUMERIC DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

static bool consists_of(const char *text, size_t n, const char *allowed) {
	for (size_t i = 0; i < n; i++)
		if (!text[i] || !strchr(allowed, text[i]))
			return false;
	return n > 0 && n < LIMIT_HOST_BYTES_MAX;
}

int lockd__address_parse(const char *text, size_t n, char ret_address[LOCKD__ADDRESS_BYTES_MAX]) {
	const char *bracket = n > 0 && text[0] == '[' ? memchr(text, ']', n) : NULL;
	const char *colon = bracket ? bracket + 1 : memchr(text, ':', n);
	const size_t host_bytes = colon ? (size_t)(colon - text) : n, digits = n - host_bytes - 1;
	uint32_t port = host_bytes == n ? PORT_DEFAULT : 0;

	if (n > 0 && text[0] == '/' && n < sizeof((struct sockaddr_un *)0)->sun_path && text_is_valid(text, n)) {
		(void)snprintf(ret_address, LOCKD__ADDRESS_BYTES_MAX, "%.*s", (int)n, text);
		return 0;
	}
	if (bracket ? !consists_of(text + 1, host_bytes - 2, ALPHANUMERIC ":.%") || !memchr(text, ':', host_bytes)
		    : !consists_of(text, host_bytes, ALPHANUMERIC "-._"))
		return -EINVAL;
	if (host_bytes < n && *colon == ':' && digits <= 5 && consists_of(colon + 1, digits, DIGITS))
		for (size_t i = 1; i <= digits; i++)
			port = port * 10 + (uint32_t)(colon[i] - '0');
	if (port == 0 || port > UINT16_MAX)
		return -EINVAL;
	(void)snprintf(ret_address, LOCKD__ADDRESS_BYTES_MAX, "%.*s:%u", (int)host_bytes, text, port);
	return 0;
}

int lockd__transport_init(struct lockd__transport *transport, struct lockd_client *client, const char *endpoints) {
	char address[LOCKD__ADDRESS_BYTES_MAX];

	transport->client = client;
	TAILQ_INIT(&transport->connections);
	for (const char *text = endpoints;; text++) {
		size_t n = strcspn(text, ","), before = strspn(text, " \t"), bytes = n;
		bool is_url;

		while (bytes > before && strchr(" \t", text[bytes - 1]))
			bytes--;
		is_url = strncmp(text + strcspn(text, ":,/"), "://", strlen("://")) == 0; /* the driver parses it */
		if (is_url && bytes - before < sizeof address)
			(void)snprintf(address, sizeof address, "%.*s", (int)(bytes - before), text + before);
		else if (lockd__address_parse(text + before, bytes - before, address) < 0)
			return -EINVAL;
		if (!lockd__path_add(transport, address, true))
			return -EINVAL;
		text += n;
		if (*text == '\0')
			return 0;
	}
}
