/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the path for a racer (race.h): through which proxy a node is requested (ADR 21), or at its own address.
 *
 * A proxy is an address, not a node: a load balancer or a DNS name can lead to a different node on each connection. Any
 * of these nodes will do, including the target itself. All functions require the client's mutex. */
#ifndef CLIENT_LIB_TRANSPORT_PROXY_H
#define CLIENT_LIB_TRANSPORT_PROXY_H

struct lockd_client;
struct lockd__endpoint;

/* Whether the target's node can be requested at another endpoint's address. */
bool lockd__proxy_exists(const struct lockd_client *client, const struct lockd__endpoint *target);

/* Whether the client needs the target's node enough to ask a proxy for it. */
bool lockd__proxy_is_needed(const struct lockd_client *client, const struct lockd__endpoint *target);

/* Returns the endpoint whose address the next racer dials: a proxy, the target itself, or NULL. Each usable path gets a
 * turn, the best one first. */
const struct lockd__endpoint *lockd__proxy_next(const struct lockd_client *client,
						const struct lockd__endpoint *target);
void lockd__proxy_note_tried(const struct lockd_client *client, struct lockd__endpoint *target,
			     const struct lockd__endpoint *way);
void lockd__proxy_note_untried(const struct lockd_client *client, struct lockd__endpoint *target,
			       const struct lockd__endpoint *way);

/* Whether a connected node names the target's node as a leader, and has not been asked for it in this race. */
bool lockd__proxy_has_untried_follower(const struct lockd_client *client, const struct lockd__endpoint *target);

/* Whether the endpoint may be a load balancer that hides the members: none has answered at a learned address. With
 * tunnels, every endpoint counts as one, because each attempt can reach another gateway. */
bool lockd__proxy_is_balancer(const struct lockd_client *client, const struct lockd__endpoint *endpoint);

#endif
