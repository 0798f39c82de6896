/* SPDX-License-Identifier: Apache-2.0 */
/* The listening TCP sockets (--listen, --listen-metrics). */
#ifndef GATEWAYS_BASE_LISTEN_SOCKET_H
#define GATEWAYS_BASE_LISTEN_SOCKET_H

#include <netdb.h>
#include <stddef.h>

struct options;

/* Returns 0, or an exit status after printing an error that names the option. */
int listen_socket_check(const char *option, const char *address);
/* Returns 0, or an exit status after printing an error if bearer tokens could cross a network unencrypted. */
int listen_socket_check_plaintext(const struct options *options);
/* Listens on "HOST:PORT", "[HOST]:PORT" or "*:PORT". Returns 0, or an exit status after printing an error. */
int listen_socket_open(const char *option, const char *address, int *ret_fd);
/* Writes the bound address as "SCHEME://HOST:PORT". */
void listen_socket_url(int fd, const char *scheme, char *url, size_t n);

#endif
