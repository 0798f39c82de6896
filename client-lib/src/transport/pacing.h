/* SPDX-License-Identifier: Apache-2.0 */
/* Delays that keep thousands of clients from recovering at the same moment (ADR 77).
 *
 * The nodes report a *spread*: the time that a node needs for the handshakes of all its clients. Every delay here is a
 * random multiple of the spread, so the rate at which a node gets new connections and status requests does not grow
 * with the number of clients. A cluster with few clients reports 0, and nothing is delayed. A delay that puts a lease
 * at risk is also bounded by the time that the lease has left. All functions require the client's mutex. */
#ifndef CLIENT_LIB_TRANSPORT_PACING_H
#define CLIENT_LIB_TRANSPORT_PACING_H

#include <stdbool.h>
#include <stdint.h>

struct lockd_client;
struct lockd__endpoint;

/* Returns a random delay below the spread. */
int64_t lockd__pacing_draw_us(struct lockd_client *client);

/* Returns a pause before the client repeats something cheap: a status request, or dialling a node that is down. */
int64_t lockd__pacing_retry_us(struct lockd_client *client);

/* Returns how long the client waits before it dials a replacement, when all its connections are silent. */
int64_t lockd__pacing_outage_us(struct lockd_client *client);

/* Returns when to dial an endpoint that has no connection. The result changes with the client's needs. */
int64_t lockd__pacing_dial_us(const struct lockd_client *client, const struct lockd__endpoint *endpoint);

/* Whether the client has nothing to renew, wait for or watch. */
bool lockd__pacing_is_idle(const struct lockd_client *client);

#endif
