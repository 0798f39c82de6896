/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/ip_address.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

static struct in6_addr mapped(struct in_addr four) {
	struct in6_addr six = {.s6_addr = {[10] = 0xff, [11] = 0xff}};

	memcpy(six.s6_addr + 12, &four, sizeof four);
	return six;
}

struct in6_addr ip_address_of(const struct sockaddr *address) {
	if (address->sa_family == AF_INET)
		return mapped(((const struct sockaddr_in *)address)->sin_addr);
	return ((const struct sockaddr_in6 *)address)->sin6_addr;
}

bool ip_address_parse(const char *text, struct in6_addr *ret) {
	struct in_addr four;

	if (inet_pton(AF_INET, text, &four) != 1)
		return inet_pton(AF_INET6, text, ret) == 1;
	*ret = mapped(four);
	return true;
}

const char *ip_address_format(const struct in6_addr *address, char text[INET6_ADDRSTRLEN]) {
	if (IN6_IS_ADDR_V4MAPPED(address))
		return inet_ntop(AF_INET, address->s6_addr + 12, text, INET6_ADDRSTRLEN);
	return inet_ntop(AF_INET6, address, text, INET6_ADDRSTRLEN);
}

bool ip_address_is_loopback(const struct in6_addr *address) {
	return IN6_IS_ADDR_LOOPBACK(address) ||
	       (IN6_IS_ADDR_V4MAPPED(address) && address->s6_addr[12] == IN_LOOPBACKNET);
}

bool ip_address_is_local(int fd, const struct in6_addr *address) {
	struct sockaddr_storage local = {0};
	socklen_t n = sizeof local;
	struct in6_addr own;

	if (getsockname(fd, (struct sockaddr *)&local, &n) < 0)
		return false;
	own = ip_address_of((const struct sockaddr *)&local);
	return IN6_ARE_ADDR_EQUAL(address, &own);
}

const char *ip_address_holder_host(int fd, const struct in6_addr *address, char text[INET6_ADDRSTRLEN]) {
	return ip_address_is_local(fd, address) ? NULL : ip_address_format(address, text);
}

const char *ip_address_workload_host(const struct in6_addr *address, const char *workload,
				     char text[LIMIT_HOST_BYTES_MAX]) {
	const size_t n = strlen(ip_address_format(address, text));

	(void)snprintf(text + n, LIMIT_HOST_BYTES_MAX - n, " [%s]", workload);
	return text;
}
