/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes a request as one frame that contains a Client__Request (api/proto/client.proto). */
#ifndef CLIENT_LIB_RPC_MESSAGE_H
#define CLIENT_LIB_RPC_MESSAGE_H

struct lockd_client;
struct lockd__request;

/* Packs the request and queues it on its connection with its frame ID. Requires the client's mutex. */
void lockd__message_send(struct lockd_client *client, const struct lockd__request *request);

#endif
