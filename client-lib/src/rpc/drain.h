/* SPDX-License-Identifier: Apache-2.0 */
/* Delivers the last requests of a client that is closing: cancellations, and releases of cached locks and leases.
 *
 * Writing them is not enough. A node whose reply meets a closed socket discards the input that it has not read yet, so
 * each connection stays open until the node has answered a status request that follows them. That reply needs no
 * commit, so a slow disk does not delay it. The requests are not sent again. */
#ifndef CLIENT_LIB_RPC_DRAIN_H
#define CLIENT_LIB_RPC_DRAIN_H

#include <stdint.h>

struct lockd_client;
struct lockd_session;
struct lockd__connection;

/* All functions require the client's mutex. */

/* Sends all requests of a session without waiting for room in its window, and ends them with CLOSED. */
void lockd__drain_session(struct lockd_client *client, struct lockd_session *session);

/* Does the same for the calls on leases by name. */
void lockd__drain_leases(struct lockd_client *client);

void lockd__drain_note_reply(struct lockd__connection *connection, uint64_t frame_id);

/* Waits until each connection has failed or its node has read the drained requests. */
void lockd__drain_wait(struct lockd_client *client, int64_t deadline_us);

#endif
