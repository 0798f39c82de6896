/* SPDX-License-Identifier: Apache-2.0 */
/* Delivers the withdrawals of a client that is closing: cancellations, and releases of cached locks and of leases whose
 * acquire was given up.
 *
 * At first they are retried like any request, so they survive a leader change or a slot move. Those that remain near
 * the deadline, for example behind a slow disk, are sent all at once. A node whose reply meets a closed socket discards
 * the input that it has not read, so each connection then stays open until the node has answered a status request
 * behind them. */
#ifndef CLIENT_LIB_SESSION_DRAIN_H
#define CLIENT_LIB_SESSION_DRAIN_H

#include <stdint.h>

struct lockd_client;
struct lockd__connection;

/* All functions require the client's mutex. */

/* Ends the program's acquires with CLOSED and submits the withdrawals. Call it before setting `closing`. */
void lockd__drain_withdraw(struct lockd_client *client);

/* Ends all requests except the withdrawals with CLOSED. */
void lockd__drain_begin(struct lockd_client *client);

/* Waits for the withdrawals. No request remains afterwards. */
void lockd__drain_finish(struct lockd_client *client, int64_t deadline_us);

void lockd__drain_note_reply(struct lockd__connection *connection, uint64_t frame_id);

#endif
