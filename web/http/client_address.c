/* SPDX-License-Identifier: Apache-2.0 */
#include "web/http/client_address.h"

#include <arpa/inet.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

/* This file represents an IPv4 address as an IPv4-mapped IPv6 address. */
static struct in6_addr mapped(struct in_addr four) {
	struct in6_addr six = {.s6_addr = {[10] = 0xff, [11] = 0xff}};

	memcpy(six.s6_addr + 12, &four, sizeof four);
	return six;
}

static struct in6_addr address_of(const struct sockaddr *address) {
	if (address->sa_family == AF_INET)
		return mapped(((const struct sockaddr_in *)address)->sin_addr);
	return ((const struct sockaddr_in6 *)address)->sin6_addr;
}

/* The header lists the client first, and then the proxies. */
static bool read_forwarded(struct MHD_Connection *connection, struct in6_addr *ret) {
	const char *list = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "X-Forwarded-For");
	size_t n = list ? strcspn(list, ", \t") : 0;
	char first[INET6_ADDRSTRLEN];
	struct in_addr four;

	if (n == 0 || n >= sizeof first)
		return false;
	(void)snprintf(first, sizeof first, "%.*s", (int)n, list);
	if (inet_pton(AF_INET, first, &four) != 1)
		return inet_pton(AF_INET6, first, ret) == 1;
	*ret = mapped(four);
	return true;
}

static bool is_own(struct MHD_Connection *connection, const struct in6_addr *address) {
	int fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
	struct sockaddr_storage local = {0};
	socklen_t n = sizeof local;
	struct in6_addr own;

	if (getsockname(fd, (struct sockaddr *)&local, &n) < 0)
		return false;
	own = address_of((const struct sockaddr *)&local);
	return IN6_ARE_ADDR_EQUAL(address, &own);
}

const char *client_address(struct MHD_Connection *connection, char text[INET6_ADDRSTRLEN]) {
	struct in6_addr address;

	if (!read_forwarded(connection, &address))
		address = address_of(
			MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr);
	if (is_own(connection, &address))
		return NULL;
	if (IN6_IS_ADDR_V4MAPPED(&address))
		return inet_ntop(AF_INET, address.s6_addr + 12, text, INET6_ADDRSTRLEN);
	return inet_ntop(AF_INET6, &address, text, INET6_ADDRSTRLEN);
}
