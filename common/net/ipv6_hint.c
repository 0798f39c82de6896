/* SPDX-License-Identifier: Apache-2.0 */
#include "ipv6_hint.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

enum { ADDRESS_BYTES = 80 };

/* The address may end with a zone, as in fe80::1%eth0. */
static bool is_ipv6(const char *text, size_t n) {
	char host[ADDRESS_BYTES];
	struct in6_addr address;

	(void)snprintf(host, sizeof host, "%.*s", (int)n, text);
	host[strcspn(host, "%")] = '\0';
	return inet_pton(AF_INET6, host, &address) == 1;
}

static bool write_hint(const char *address, char ret[IPV6_HINT_BYTES]) {
	const char *colon = strrchr(address, ':');
	size_t n = strlen(address), digits = colon ? strspn(colon + 1, "0123456789") : 0;
	bool has_port = digits > 0 && !colon[1 + digits] && is_ipv6(address, (size_t)(colon - address));

	/* The last group of fd00::1:2 is more probably a part of the address than a port. */
	if (is_ipv6(address, n) && digits < 4 && !strchr(address, '%'))
		has_port = false;
	if (!has_port && !is_ipv6(address, n))
		return false;
	(void)snprintf(ret, IPV6_HINT_BYTES, "; put an IPv6 address in brackets: [%.*s]%s",
		       has_port ? (int)(colon - address) : (int)n, address, has_port ? colon : ":PORT");
	return true;
}

const char *ipv6_hint(const char *addresses, char ret[IPV6_HINT_BYTES]) {
	static const char separators[] = ", \t";

	*ret = '\0';
	for (const char *at = addresses; *(at += strspn(at, separators)); at += strcspn(at, separators)) {
		char address[ADDRESS_BYTES];

		if (snprintf(address, sizeof address, "%.*s", (int)strcspn(at, separators), at) < ADDRESS_BYTES &&
		    write_hint(address, ret))
			break;
	}
	return ret;
}
