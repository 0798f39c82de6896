/* SPDX-License-Identifier: Apache-2.0 */
/* Delays that keep thousands of clients from recovering at the same moment (ADR 77).
 *
 * The nodes report a *spread*: the time that a node needs for the handshakes of all its clients. Every delay here is a
 * random multiple of the spread, so the rate at which a node gets new connections and status requests does not grow
 * with the number of clients. A cluster with few clients reports 0, and nothing is delayed.
 *
 * Every wait ends before the earliest deadline that depends on it, less the time that a new connection needs on that
 * path. All functions require the client's mutex. */
#ifndef CLIENT_LIB_TRANSPORT_PACING_H
#define CLIENT_LIB_TRANSPORT_PACING_H

#include <stdint.h>

struct lockd_client;
struct lockd__endpoint;

/* Returns a random delay below the spread. */
int64_t lockd__pacing_draw_us(struct lockd_client *client);

/* Returns the delay of a connection that the client does not need yet. */
int64_t lockd__pacing_draw_unneeded_us(struct lockd_client *client);

/* Returns a pause before the client repeats something cheap: dialling a node that is down, or with NULL, a
 * status request. */
int64_t lockd__pacing_retry_us(struct lockd_client *client, const struct lockd__endpoint *dialled);

/* Status requests are rare in a large cluster. Returns when a client that has known no leader since `lost_us` dials the
 * other nodes too, however few requests it has made. */
int64_t lockd__pacing_search_us(struct lockd_client *client, int64_t lost_us);

/* All connections are silent. Returns how much of the possible time the client waits before it dials a replacement. */
unsigned lockd__pacing_draw_outage_percent(struct lockd_client *client);

/* Returns when to dial an endpoint that has no connection. The result changes with the client's needs. */
int64_t lockd__pacing_dial_us(struct lockd_client *client, const struct lockd__endpoint *endpoint);

/* Returns when the endpoint's race starts its next racer, on that way. `established`: an earlier attempt may only be
 * waiting for a busy node. */
int64_t lockd__pacing_race_us(struct lockd_client *client, const struct lockd__endpoint *endpoint,
			      const struct lockd__endpoint *way, bool established);

/* Whether the client has nothing to renew, wait for or watch. */
bool lockd__pacing_is_idle(const struct lockd_client *client);

#endif
