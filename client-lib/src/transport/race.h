/* SPDX-License-Identifier: Apache-2.0 */
/* Tries other paths to a node that the client needs, while the endpoint keeps its own attempt (ADR 82).
 *
 * A *racer* is a further connection attempt: through a proxy, or at the endpoint's own address, where a load balancer can
 * pick another node and a lost SYN is sent again. It sends only a HELLO. The first one that is greeted becomes the
 * endpoint's connection, and requests move to it as to any new connection. After a silence, a greeting proves nothing, so
 * the race continues until a request is answered. All functions require the client's mutex. */
#ifndef CLIENT_LIB_TRANSPORT_RACE_H
#define CLIENT_LIB_TRANSPORT_RACE_H

#include "client-lib/src/transport/endpoint.h"

/* Starts the racers that are due, and closes those that are no longer needed. Returns when to call again. */
int64_t lockd__race_tick(struct lockd_client *client, int64_t now_us);

/* Whether a connection that has just been greeted must answer a status request to end the race. */
bool lockd__race_needs_proof(const struct lockd_client *client, const struct lockd__endpoint *endpoint);

/* A racer has received its HELLO_REPLY. */
void lockd__race_answered(struct lockd__connection *racer, const Client__HelloReply *reply);

/* A load balancer or gateway has led `from` to another node. The race for its previous node continues at `to`, which is
 * another endpoint of that node, or NULL. */
void lockd__race_hand_over(struct lockd_client *client, const struct lockd__endpoint *from, struct lockd__endpoint *to);

/* Whether a racer is in progress, or will start at once. */
bool lockd__race_may_succeed(const struct lockd_client *client, const struct lockd__endpoint *endpoint);

/* Lets the next request begin a new race, even if it comes before the next tick. */
void lockd__race_end_if_unwanted(const struct lockd_client *client, struct lockd__endpoint *endpoint);

#endif
