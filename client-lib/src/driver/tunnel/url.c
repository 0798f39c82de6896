/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/driver/tunnel/url.h"

#include "api/websocket.h"
#include "client-lib/src/transport/path.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { CREDENTIALS_BYTES_MAX = 720 }; /* they fit into the header in base64 */

static bool parse_authority(const char *text, size_t n, const char *port, char ret[LOCKD__ADDRESS_BYTES_MAX]) {
	const char *colon = memrchr(text, ':', n);
	char whole[LOCKD__ADDRESS_BYTES_MAX + 8];

	if (n == 0 || n >= LOCKD__ADDRESS_BYTES_MAX)
		return false;
	(void)snprintf(whole, sizeof whole, "%.*s%s", (int)n, text, colon && text[n - 1] != ']' ? "" : port);
	return lockd__address_parse(whole, strlen(whole), ret) == 0;
}

bool lockd__url_parse(const char *text, struct lockd__url *ret) {
	const char *authority, *path, *port, *end = strchrnul(text, '#');

	if (strncasecmp(text, "https://", strlen("https://")) != 0 || strlen(text) >= sizeof ret->text)
		return false;
	for (const char *c = text; c < end; c++)
		if (*c <= ' ' || *c > '~' || *c == '?')
			return false;
	authority = text + strlen("https://");
	path = authority + strcspn(authority, "/#");
	while (end > path && end[-1] == '/')
		end--;
	if (*authority == '.' || !parse_authority(authority, (size_t)(path - authority), ":443", ret->address))
		return false;
	/* The routes of proxies have neither the default port nor a final dot, which only turns off search domains. */
	port = strrchr(ret->address, ':');
	(void)snprintf(ret->host, sizeof ret->host, "%.*s%s", (int)(port - ret->address) - (port[-1] == '.'),
		       ret->address, strcmp(port, ":443") == 0 ? "" : port);
	(void)snprintf(ret->text, sizeof ret->text, "%s", text);
	(void)snprintf(ret->prefix, sizeof ret->prefix, "%.*s", (int)(end - path), path);
	return true;
}

static void write_authorization(const char *text, const char *end, char *header) {
	char decoded[CREDENTIALS_BYTES_MAX + 1];
	size_t n = 0;

	for (const char *c = text; c < end; c++) {
		const bool is_escape = *c == '%' && isxdigit((unsigned char)c[1]) && isxdigit((unsigned char)c[2]);

		decoded[n++] = (char)(is_escape ? strtol((char[]){c[1], c[2], '\0'}, NULL, 16) : *c);
		c += is_escape ? 2 : 0;
	}
	if (!memchr(decoded, ':', n))
		decoded[n++] = ':';
	websocket_base64(decoded, n, stpcpy(header, "Proxy-Authorization: Basic "));
	memcpy(strchr(header, '\0'), "\r\n", sizeof "\r\n");
}

void lockd__https_proxy_parse(const char *text, struct lockd__https_proxy *ret) {
	const char *at;

	*ret = (struct lockd__https_proxy){0};
	text += strncasecmp(text, "http://", strlen("http://")) == 0 ? strlen("http://") : 0;
	at = strrchr(text, '@');
	if (strstr(text, "://") || (at && at - text > CREDENTIALS_BYTES_MAX))
		return;
	if (at)
		write_authorization(text, at, ret->header);
	text = at ? at + 1 : text;
	(void)parse_authority(text, strcspn(text, "/"), ":80", ret->address);
}

/* `network` is an address with an optional prefix length, which this cuts off. */
static bool is_in_network(const char *host, char *network) {
	const int family = strchr(host, ':') ? AF_INET6 : AF_INET;
	const unsigned long bits_max = family == AF_INET ? 32 : 128;
	char *slash = strchrnul(network, '/');
	const unsigned long bits = *slash ? strtoul(slash + 1, NULL, 10) : bits_max;
	uint8_t own[sizeof(struct in6_addr)], listed[sizeof own];

	*slash = '\0';
	return bits <= bits_max && inet_pton(family, host, own) == 1 && inet_pton(family, network, listed) == 1 &&
	       memcmp(own, listed, bits / 8) == 0 &&
	       (bits % 8 == 0 || (own[bits / 8] ^ listed[bits / 8]) >> (8 - bits % 8) == 0);
}

/* `domain` is not empty, and may end with a dot. */
static bool is_in_domain(const char *name, const char *domain) {
	const size_t n_name = strlen(name), n = strlen(domain) - (strchr(domain, '\0')[-1] == '.');

	return n > 0 && n <= n_name && strncasecmp(name + n_name - n, domain, n) == 0 &&
	       (n == n_name || name[n_name - n - 1] == '.');
}

bool lockd__url_is_listed(const struct lockd__url *url, const char *list) {
	const char *port = strrchr(url->address, ':');
	const int bracket = *url->address == '[', length = (int)(port - url->address) - (port[-1] == '.');
	char name[LOCKD__ADDRESS_BYTES_MAX], address[sizeof name], host[sizeof name], entry[sizeof name];

	(void)snprintf(name, sizeof name, "%.*s", length, url->address);
	(void)snprintf(address, sizeof address, "%.*s%s", length, url->address, port);
	(void)snprintf(host, sizeof host, "%.*s", length - 2 * bracket, name + bracket);
	for (const char *at = list; *(at += strspn(at, ", \t")); at += strcspn(at, ", \t")) {
		const size_t wildcard = strspn(at, "*.");

		(void)snprintf(entry, sizeof entry, "%.*s", (int)strcspn(at, ", \t"), at);
		if (strcmp(entry, "*") == 0)
			return true;
		if (wildcard < strlen(entry) && (is_in_domain(name, entry + wildcard) ||
						 is_in_domain(address, entry + wildcard) || is_in_network(host, entry)))
			return true;
	}
	return false;
}
