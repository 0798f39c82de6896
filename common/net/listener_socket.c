/* SPDX-License-Identifier: Apache-2.0 */
#include "common/net/listener_socket.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int socket_listen(const struct addrinfo *address, bool dual_stack, int backlog) {
	int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), error;

	assert(address->ai_socktype == SOCK_STREAM);
	if (fd < 0)
		return -errno;
	(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)); /* allows an immediate restart */
	if (dual_stack && address->ai_family == AF_INET6)
		(void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){0}, sizeof(int));
	if (bind(fd, address->ai_addr, address->ai_addrlen) == 0 && listen(fd, backlog) == 0)
		return fd;
	error = errno;
	(void)close(fd);
	return -error;
}

int socket_listen_on_first(const struct addrinfo *addresses, int family) {
	int r = -EADDRNOTAVAIL;

	for (int pass = 0; pass < 2; pass++)
		for (const struct addrinfo *a = addresses; a && (r == -EADDRNOTAVAIL || r == -EAFNOSUPPORT);
		     a = a->ai_next)
			if ((a->ai_family == family) == (pass == 0))
				r = socket_listen(a, true, SOMAXCONN);
	return r;
}

void socket_name(int fd, char *text, size_t n) {
	struct sockaddr_storage address = {0};
	socklen_t n_address = sizeof address;
	char host[NI_MAXHOST] = "?", port[8] = "0";

	assert(fd >= 0);
	(void)getsockname(fd, (struct sockaddr *)&address, &n_address);
	(void)getnameinfo((struct sockaddr *)&address, n_address, host, sizeof host, port, sizeof port,
			  NI_NUMERICHOST | NI_NUMERICSERV);
	(void)snprintf(text, n, strchr(host, ':') ? "[%s]:%s" : "%s:%s", host, port);
}
