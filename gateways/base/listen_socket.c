/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/listen_socket.h"
#include "cli/base/report.h"
#include "net/ipv6_hint.h"

#include <ctype.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static bool is_port(const char *text) {
	size_t n = strspn(text, "0123456789");

	return n > 0 && !text[n] && strtoul(text, NULL, 10) <= UINT16_MAX;
}

bool listen_socket_split(const char *address, char host[NI_MAXHOST], const char **ret_port) {
	const char *colon = strrchr(address, ':');
	size_t n = colon ? (size_t)(colon - address) : 0;
	bool bracketed = n > 2 && *address == '[' && address[n - 1] == ']';

	if (n == 0 || n >= NI_MAXHOST || !is_port(colon + 1))
		return false;
	(void)snprintf(host, NI_MAXHOST, "%.*s", (int)(bracketed ? n - 2 : n), address + bracketed);
	for (const char *c = host; *c; c++)
		if (!isalnum((unsigned char)*c) && !strchr(bracketed ? ".-_:%" : ".-_*", *c))
			return false;
	*ret_port = colon + 1;
	return true;
}

static int listen_on(const struct addrinfo *where, bool dual_stack) {
	int zero = 0, one = 1, fd = socket(where->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), error;

	if (fd < 0)
		return -errno;
	(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one); /* allows an immediate restart */
	if (dual_stack)
		(void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &zero, sizeof zero);
	if (bind(fd, where->ai_addr, where->ai_addrlen) == 0 && listen(fd, SOMAXCONN) == 0)
		return fd;
	error = errno;
	(void)close(fd);
	return -error;
}

/* Uses one IPv6 socket for both protocols, or IPv4 alone on a host without IPv6. */
static int listen_on_all(const struct addrinfo *wildcards) {
	const struct addrinfo *six = NULL, *four = NULL;
	int r;

	for (const struct addrinfo *each = wildcards; each; each = each->ai_next)
		*(each->ai_family == AF_INET6 ? &six : &four) = each;
	r = six ? listen_on(six, true) : -EAFNOSUPPORT;
	return four && (r == -EAFNOSUPPORT || r == -EADDRNOTAVAIL) ? listen_on(four, false) : r;
}

int listen_socket_check(const char *option, const char *address) {
	char host[NI_MAXHOST], hint[IPV6_HINT_BYTES];
	const char *port;

	if (listen_socket_split(address, host, &port))
		return 0;
	report("--%s %s: expected HOST:PORT with a port from 0 to 65535%s", option, address, ipv6_hint(address, hint));
	return EXIT_USAGE;
}

int listen_socket_open(const char *option, const char *address, int *ret_fd) {
	struct addrinfo hints = {.ai_flags = AI_PASSIVE | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM}, *found;
	char host[NI_MAXHOST];
	const char *port;
	int r;

	if (!listen_socket_split(address, host, &port))
		return listen_socket_check(option, address);
	r = getaddrinfo(strcmp(host, "*") ? host : NULL, port, &hints, &found);
	if (r != 0) {
		report("--%s %s: %s", option, address, gai_strerror(r));
		return EXIT_OTHER;
	}
	r = strcmp(host, "*") ? listen_on(found, false) : listen_on_all(found);
	freeaddrinfo(found);
	if (r < 0) {
		report("cannot listen on %s: %s", address, strerror(-r));
		return EXIT_OTHER;
	}
	*ret_fd = r;
	return 0;
}

void listen_socket_url(int fd, const char *scheme, char *url, size_t n) {
	struct sockaddr_storage address;
	socklen_t n_address = sizeof address;
	char host[NI_MAXHOST] = "?", port[8] = "0";
	bool bracketed;

	(void)getsockname(fd, (struct sockaddr *)&address, &n_address);
	(void)getnameinfo((struct sockaddr *)&address, n_address, host, sizeof host, port, sizeof port,
			  NI_NUMERICHOST | NI_NUMERICSERV);
	bracketed = strchr(host, ':') != NULL;
	(void)snprintf(url, n, "%s://%s%s%s:%s", scheme, bracketed ? "[" : "", host, bracketed ? "]" : "", port);
}
