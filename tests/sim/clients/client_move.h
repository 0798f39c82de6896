/* SPDX-License-Identifier: Apache-2.0 */
/* Simulates how the client library follows slot moves (docs/adr/0024-slot-migration.md). A simulated client is one
 * sub-session, in one group. When a slot moves, the client's holds and requests in that slot are split off into a new
 * client. That client represents the migrated session (`guest`), and has its own connection and its own faults. */
#ifndef TESTS_SIM_CLIENT_MOVE_H
#define TESTS_SIM_CLIENT_MOVE_H

#include "api/client.pb-c.h"
#include "tests/sim/clients/client.h"

static inline bool client_is_guest(const struct client *client) {
	return client->guest.is;
}

/* Sets the client's group and the placement of the locks at bootstrap. */
void client_move_init(struct sim *sim, uint32_t id);

/* Updates the client's slot map. For a slot that has moved, splits off a migrated session or follows the slot. */
void client_move_hear(struct sim *sim, struct client *client, const Client__HelloReply *reply);
/* Returns the group's leader according to the reply, or 0 if the node knows of none. */
uint32_t client_move_leader(const Client__HelloReply *reply, uint32_t group);
/* Call when the OPEN of a migrated session has returned `session`. */
void client_move_found(struct sim *sim, struct client *client, const struct client_frame *frame, uint64_t session);
/* Drops all holds and requests of a migrated session, and asks its current group to close or detach it. */
void client_move_leave(struct sim *sim, struct client *client, Command__Guest__Wish wish);

/* Whether all locks have left the client's group. Once the client is idle, client_move_go_on() picks another group. */
bool client_move_is_astray(const struct client *client);
void client_move_go_on(struct client *client);

/* Whether one request may name both locks. */
bool client_move_may_join(const struct sim *sim, const struct client *client, uint32_t lock, uint32_t other);
uint32_t client_move_stay(const struct client *client, const struct client_request *request);
/* Whether MOVED is the final result of a request that was not split off. If not, the slot has yet to be imported. */
bool client_move_is_refused(const struct client_request *request);
/* After a slot has moved back, sends a delayed duplicate of a request from the slot's earlier generation. */
void client_move_send_late(struct sim *sim, struct client *client);

#endif
