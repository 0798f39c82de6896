/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when to reach a node through a proxy, and through which one (ADR 21).
 *
 * A proxy is an address, not a node: a load balancer or a DNS name can lead to a different node on each connection. Any
 * of these nodes will do, including the target itself. All functions require the client's mutex. */
#ifndef CLIENT_LIB_TRANSPORT_PROXY_H
#define CLIENT_LIB_TRANSPORT_PROXY_H

#include <stdbool.h>
#include <stdint.h>

struct lockd_client;
struct lockd__endpoint;

/* Returns an endpoint at whose address the target's node can be requested, or NULL. */
const struct lockd__endpoint *lockd__proxy_find(const struct lockd_client *client,
						const struct lockd__endpoint *target);

/* Returns a connected proxy that names the target's node as a leader that the client needs, and that is not in
 * `proxies_tried`. Returns NULL if there is none. */
const struct lockd__endpoint *lockd__proxy_find_follower(const struct lockd_client *client,
							 const struct lockd__endpoint *target);

/* Returns the proxy's bit in `proxies_tried`. */
uint64_t lockd__proxy_bit(const struct lockd_client *client, const struct lockd__endpoint *proxy);

/* Whether the client needs the target's node and has a proxy for it. */
bool lockd__proxy_is_wanted(const struct lockd_client *client, const struct lockd__endpoint *target);

/* Returns the proxy for the target's next connection attempt, or NULL if the attempt should be direct. */
const struct lockd__endpoint *lockd__proxy_next(const struct lockd_client *client, const struct lockd__endpoint *target,
						int64_t now_us);

/* Whether the endpoint may be a load balancer that hides the members: none has answered at a learned address. */
bool lockd__proxy_is_balancer(const struct lockd_client *client, const struct lockd__endpoint *endpoint);

#endif
