/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes a request as one frame that contains a Client__Request (api/proto/client.proto). */
#ifndef CLIENT_LIB_RPC_MESSAGE_H
#define CLIENT_LIB_RPC_MESSAGE_H

#include "api/client.pb-c.h"

struct lockd_client;
struct lockd__request;

/* Packs the request and queues it on its connection with its frame ID. Requires the client's mutex. */
void lockd__message_send(struct lockd_client *client, const struct lockd__request *request);

/* The `send` functions of request_kind.h. */
void lockd__send_open(const struct lockd__request *request, Client__Request *message);
void lockd__send_inherit(const struct lockd__request *request, Client__Request *message);
void lockd__send_close(const struct lockd__request *request, Client__Request *message);
void lockd__send_acquire(const struct lockd__request *request, Client__Request *message);
void lockd__send_cancel(const struct lockd__request *request, Client__Request *message);
void lockd__send_release(const struct lockd__request *request, Client__Request *message);
void lockd__send_lease(const struct lockd__request *request, Client__Request *message);
void lockd__send_list(const struct lockd__request *request, Client__Request *message);
void lockd__send_show(const struct lockd__request *request, Client__Request *message);
void lockd__send_sessions(const struct lockd__request *request, Client__Request *message);
void lockd__send_status(const struct lockd__request *request, Client__Request *message);
void lockd__send_changes(const struct lockd__request *request, Client__Request *message);
void lockd__send_transfer(const struct lockd__request *request, Client__Request *message);
void lockd__send_backup(const struct lockd__request *request, Client__Request *message);
void lockd__send_prebuilt(const struct lockd__request *request, Client__Request *message);

#endif
