/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/listen_socket.h"
#include "common/net/address.h"
#include "common/net/ipv6_hint.h"
#include "common/net/listener_socket.h"
#include "common/report.h"
#include "gateways/base/program.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int listen_socket_check(const char *option, const char *address) {
	char host[NI_MAXHOST], hint[IPV6_HINT_BYTES];

	if (address_split(address, host, sizeof host))
		return 0;
	report("--%s %s: expected HOST:PORT with a port from 0 to 65535%s", option, address, ipv6_hint(address, hint));
	return EXIT_USAGE;
}

/* Issuers of signed tokens need a user file too. */
int listen_socket_check_plaintext(const struct options *options) {
	const char *allowed = getenv("LOCKD_ALLOW_PLAINTEXT");

	if (!options->user_file || options->server_cert || (allowed && !strcmp(allowed, "1")) ||
	    address_is_loopback(options->listen))
		return 0;
	report("--listen %s: the users' bearer tokens would cross the network unencrypted; add --%s-cert and --%s-key, "
	       "or set LOCKD_ALLOW_PLAINTEXT=1 if a service mesh or a proxy encrypts them",
	       options->listen, program.tls_prefix, program.tls_prefix);
	return EXIT_USAGE;
}

int listen_socket_open(const char *option, const char *address, int *ret_fd) {
	struct addrinfo hints = {.ai_flags = AI_PASSIVE | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM}, *found;
	char host[NI_MAXHOST];
	const char *port = address_split(address, host, sizeof host);
	int r;

	if (!port)
		return listen_socket_check(option, address);
	r = getaddrinfo(strcmp(host, "*") ? host : NULL, port, &hints, &found);
	if (r != 0) {
		report("--%s %s: %s", option, address, gai_strerror(r));
		return EXIT_OTHER;
	}
	r = strcmp(host, "*") ? socket_listen(found, false, SOMAXCONN) : socket_listen_on_first(found, AF_INET6);
	freeaddrinfo(found);
	if (r < 0) {
		report("cannot listen on %s: %s", address, strerror(-r));
		return EXIT_OTHER;
	}
	*ret_fd = r;
	return 0;
}

void listen_socket_url(int fd, const char *scheme, char *url, size_t n) {
	const int used = snprintf(url, n, "%s://", scheme);

	assert(used > 0 && (size_t)used < n);
	socket_name(fd, url + used, n - (size_t)used);
}
