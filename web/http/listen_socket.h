/* SPDX-License-Identifier: Apache-2.0 */
/* The listening TCP socket (--listen). */
#ifndef WEB_HTTP_LISTEN_SOCKET_H
#define WEB_HTTP_LISTEN_SOCKET_H

#include <stdbool.h>
#include <stddef.h>

/* Listens on "HOST:PORT", "[HOST]:PORT" or "*:PORT". Returns 0, or an exit status after printing an error. */
int listen_socket_open(const char *address, int *ret_fd);
/* Writes the bound address as "http://HOST:PORT" or "https://HOST:PORT". */
void listen_socket_url(int fd, bool https, char *url, size_t n);

#endif
