/* SPDX-License-Identifier: Apache-2.0 */
/* Proxies clients to nodes that they cannot reach directly.
 *
 * The proxying node authenticates the client, connects to the target and sends the client's identity in its HELLO.
 * The target trusts that identity if the proxying node is a member. After the handshake, lockd/server takes over the
 * connection at both ends and uses it for the client's frames. */
#ifndef LOCKD_PEERS_PROXY_H
#define LOCKD_PEERS_PROXY_H

#include "lockd/peers/link.h"

/* The node that proxies a client to this one. */
struct proxy {
	uint32_t node;
	struct node_uuid store;
};

/* The result of setting up a proxy connection. */
struct passage {
	STAILQ_ENTRY(passage) next;
	struct link *link;             /* private */
	struct connection *connection; /* NULL on failure, with the reason in `why`. */
	node_connection client;        /* The local client, or 0 if a peer proxies `visitor` to this node. */
	struct hello_visitor visitor;
	struct proxy proxy; /* if `client` is 0 */
	char why[320];
};

/* Returns true for a member of any role in this node's latest configuration. An uninitialized node has no
 * configuration, and accepts the nodes of its peer lines. */
bool proxy_is_member(const struct peers *peers, const struct proxy *proxy);

/* Connects to the target node on behalf of a client. passing_next() returns the result. */
void passing_begin(struct peers *peers, uint32_t target, node_connection client, const struct node_visitor *visitor);
/* Returns the next result, or NULL. Must be called after each batch of frames, before handling the next. */
struct passage *passing_next(struct peers *peers);
/* Frees a result. Closes its connection unless the caller has `taken` ownership. */
void passing_end(struct peers *peers, struct passage *passage, bool taken);

/* Frees the remaining results. All connections must be closed. */
void passing_deinit(struct peers *peers);

/* Called by the handshake when a peer proxies a client to this node. */
void passing_welcome(struct peers *peers, struct link *link, const struct hello_visitor *visitor);
/* Called by the handshake when the target accepts the proxied client. */
void passing_arrive(struct peers *peers, struct link *link);
/* Called when the connection attempt or the handshake fails. */
void passing_fail(struct peers *peers, struct link *link, const char *why);

#endif
