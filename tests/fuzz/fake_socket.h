/* SPDX-License-Identifier: Apache-2.0 */
/* The library's connection without a network: in the place of client-lib/src/driver/socket.c. What the library sends is looked at
 * and forgotten, what it receives is what the test hands over. */
#ifndef TESTS_FUZZ_FAKE_SOCKET_H
#define TESTS_FUZZ_FAKE_SOCKET_H

#include "client-lib/src/client.h"

/* Before the first lockd_open(): connections go this way from there on. */
void fake_socket_begin(void);

/* Waits until the client has dialled, and connects it. */
void fake_socket_connect(struct lockd_client *client);

/* false: the client has closed the connection. */
bool fake_socket_deliver(struct lockd_client *client, const uint8_t *bytes, size_t n);

/* The frame id of one of the latest requests, chosen by the number; 0: there was none. */
uint64_t fake_socket_request(uint64_t number);

#endif
