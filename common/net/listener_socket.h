/* SPDX-License-Identifier: Apache-2.0 */
/* Listening TCP sockets. Each program decides what a wildcard means. */
#ifndef COMMON_NET_LISTENER_SOCKET_H
#define COMMON_NET_LISTENER_SOCKET_H

#include <netdb.h>

/* Returns a non-blocking socket, or a negative errno value. With `dual_stack`, an IPv6 socket also accepts IPv4. */
int socket_listen(const struct addrinfo *address, bool dual_stack, int backlog);
/* Uses the first address that this host has, prefers the given family, and enables both protocols. A port that is in use
 * is an error even if another address is free, because clients might then reach the other program. */
int socket_listen_on_first(const struct addrinfo *addresses, int family);
/* Writes the bound address as HOST:PORT or [HOST]:PORT. */
void socket_name(int fd, char *text, size_t n);

#endif
