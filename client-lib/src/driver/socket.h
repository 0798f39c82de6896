/* SPDX-License-Identifier: Apache-2.0 */
/* Carries the bytes of each connection over a non-blocking socket, with TLS if it is configured. All functions require
 * the client's mutex. */
#ifndef CLIENT_LIB_DRIVER_SOCKET_H
#define CLIENT_LIB_DRIVER_SOCKET_H

#include <stdint.h>

struct lockd_client;

/* Writes as much pending output as the sockets accept. The I/O thread writes the rest. */
void lockd__sockets_write(struct lockd_client *client);

/* Reads and writes the sockets that the poller reported. Descriptors that were closed in the meantime are harmless. */
void lockd__sockets_serve(struct lockd_client *client, const int *fds, int n);

/* Connects new sockets and frees closed ones. Only for the I/O thread. May release the mutex. Returns the time of the
 * next call. */
int64_t lockd__sockets_tick(struct lockd_client *client);

#endif
