/* SPDX-License-Identifier: Apache-2.0 */
#include "url.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

bool url_split(const char *address, char host[LOOKUP_HOST_BYTES_MAX], char port[URL_PORT_BYTES_MAX]) {
	const char *colon = strrchr(address, ':'), *end = colon;

	if (!colon || colon == address)
		return false;
	if (address[0] == '[' && colon[-1] == ']') {
		address++;
		end--;
	}
	return snprintf(port, URL_PORT_BYTES_MAX, "%s", colon + 1) < URL_PORT_BYTES_MAX &&
	       snprintf(host, LOOKUP_HOST_BYTES_MAX, "%.*s", (int)(end - address), address) < LOOKUP_HOST_BYTES_MAX;
}

/* nng passes even numeric addresses to getaddrinfo() with AI_ADDRCONFIG. That call rejects 127.0.0.1 on a machine that
 * has only IPv6 addresses apart from loopback, and rejects ::1 on a machine that has only IPv4 addresses. */
static bool is_address_to_nng(const char *number) {
	struct addrinfo hints = {.ai_flags = AI_ADDRCONFIG | AI_NUMERICHOST, .ai_socktype = SOCK_STREAM}, *found;

	if (getaddrinfo(number, NULL, &hints, &found) != 0)
		return false;
	freeaddrinfo(found);
	return true;
}

bool url_write(const struct lookup_address *address, const char *port, char ret[URL_BYTES_MAX]) {
	bool is_address = is_address_to_nng(address->number);

	if (address->family == AF_INET6)
		(void)snprintf(ret, URL_BYTES_MAX, "tcp://[%s]:%s", address->number, port);
	else /* the IPv4-mapped IPv6 form of an address is accepted on every machine */
		(void)snprintf(ret, URL_BYTES_MAX, is_address ? "tcp://%s:%s" : "tcp://[::ffff:%s]:%s", address->number,
			       port);
	return is_address || address->family == AF_INET;
}

void url_write_path(const char *path, char ret[URL_BYTES_MAX]) {
	(void)snprintf(ret, URL_BYTES_MAX, "ipc://%s", path);
}

void url_describe(const nng_sockaddr *address, char ret[URL_BYTES_MAX]) {
	static const uint8_t ipv4[12] = {[10] = 0xff, [11] = 0xff}; /* prefix of an IPv4-mapped address */
	char number[INET6_ADDRSTRLEN], interface[IF_NAMESIZE] = "";

	if (address->s_family == NNG_AF_INET)
		(void)snprintf(ret, URL_BYTES_MAX, "%s:%u",
			       inet_ntop(AF_INET, &address->s_in.sa_addr, number, sizeof number),
			       ntohs(address->s_in.sa_port));
	else if (address->s_family == NNG_AF_INET6 && memcmp(address->s_in6.sa_addr, ipv4, sizeof ipv4) == 0)
		(void)snprintf(ret, URL_BYTES_MAX, "%s:%u",
			       inet_ntop(AF_INET, address->s_in6.sa_addr + sizeof ipv4, number, sizeof number),
			       ntohs(address->s_in6.sa_port));
	else if (address->s_family == NNG_AF_INET6)
		(void)snprintf(ret, URL_BYTES_MAX, "[%s%s%s]:%u",
			       inet_ntop(AF_INET6, address->s_in6.sa_addr, number, sizeof number),
			       if_indextoname(address->s_in6.sa_scope, interface) ? "%" : "", interface,
			       ntohs(address->s_in6.sa_port));
	else
		(void)snprintf(ret, URL_BYTES_MAX, "unknown");
}
