/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces client-lib/src/driver/socket.c, so that the library runs without a network. The library's output is parsed
 * and discarded, and the test supplies its input. */
#ifndef TESTS_FUZZ_FAKE_SOCKET_H
#define TESTS_FUZZ_FAKE_SOCKET_H

#include "client-lib/src/client.h"

/* Call before the first lockd_open(). */
void fake_socket_begin(void);

/* Waits until the client starts to connect, and completes the connection. */
void fake_socket_connect(struct lockd_client *client);

/* Returns false if the client has closed the connection. */
bool fake_socket_deliver(struct lockd_client *client, const uint8_t *bytes, size_t n);

/* Returns the frame ID of a recent request, selected by `number`, or 0 if there was no request. */
uint64_t fake_socket_request(struct lockd_client *client, uint64_t number);

#endif
