/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a connection to each node, and finds one quickly for the nodes that the client needs. CONNECTIONS.md has the
 * rules, and ADR 98 the design. The transport reads nothing of the higher layers: it gets a demand at each tick, and
 * reports through the four functions at the end. All functions require the client's mutex. */
#ifndef CLIENT_LIB_TRANSPORT_TRANSPORT_H
#define CLIENT_LIB_TRANSPORT_TRANSPORT_H

#include "client-lib/src/base/handle.h"
#include "client-lib/src/transport/connection.h"

enum {
	LOCKD__ENDPOINTS_MAX = 32,
	/* Also for nodes. There can be twice as many members while they change. */
	LOCKD__PATHS_MAX = LOCKD__ENDPOINTS_MAX + 2 * LIMIT_NODES_MAX,
	/* A node takes a connection or answers a status request within this time. No round trip is as long. */
	LOCKD__REACH_US = 500 * 1000,
};

static_assert(LOCKD__PATHS_MAX <= 64, "a set of paths or nodes has 64 bits");

/* What the higher layers need. In a set of nodes, bit i stands for transport->nodes[i]. */
struct lockd__demand {
	uint64_t needed;     /* the leaders, and the nodes that are named as leaders */
	uint64_t overdue;    /* those that owe a renewal or an overdue reply */
	uint64_t endangered; /* those whose keep-alive is so late that it outweighs unrepeatable requests */
	bool has_leader;     /* of group 1, and it answers */
	bool is_searching;   /* the connected nodes have named no usable leader for a while */
	bool is_idle;        /* the client has nothing to renew, wait for or watch */
	bool is_urgent;      /* a call has just begun, or a session or lease must be renewed */
	bool has_calls, has_lease_at_stake;
	int64_t deadline_us;      /* when the first holder must stop or the first call fails; LOCKD__NEVER: none */
	bool has_hidden_deadline; /* there is another one, such as that of a gateway's caller (ADR 77) */
};

struct lockd__transport {
	struct lockd_client *client;
	struct lockd__demand demand; /* of the last tick */
	struct lockd__connections connections;
	struct lockd__race race; /* for any node, while none answers */
	int64_t spread_us;       /* the largest that a member has reported (pacing.c) */
	int64_t no_memory_us;    /* when a connection or keep-alive last failed for lack of memory */

	uint8_t incarnation[LIMIT_UUID_BYTES];       /* the cluster ID, which all nodes must have */
	uint8_t local_incarnation[LIMIT_UUID_BYTES]; /* the one that was reported on the LOCAL path */
	bool incarnated;                             /* a node has reported the cluster ID */
	bool settled;                                /* the cluster has had a leader, so the client stays with it */
	bool knows_members;                          /* a leader has listed them */

	size_t n_paths, n_nodes;                    /* these include unused elements */
	struct lockd__path paths[LOCKD__PATHS_MAX]; /* the given ones come first */
	struct lockd__node nodes[LOCKD__PATHS_MAX];
};

/* NOLINTBEGIN(bugprone-macro-parentheses): the first argument is the name of a variable. */
#define LOCKD__EACH_PATH(p, transport)                                                                                 \
	for (struct lockd__path *p = (transport)->paths; p < (transport)->paths + (transport)->n_paths; p++)
#define LOCKD__EACH_NODE(n, transport)                                                                                 \
	for (struct lockd__node *n = (transport)->nodes; n < (transport)->nodes + (transport)->n_nodes; n++)
/* The body may close the connection. */
#define LOCKD__EACH_CONNECTION(c, transport)                                                                           \
	for (struct lockd__connection *c = TAILQ_FIRST(&(transport)->connections), *c##_next;                          \
	     c && (c##_next = TAILQ_NEXT(c, link), true); c = c##_next)
/* NOLINTEND(bugprone-macro-parentheses) */

static inline uint64_t lockd__node_bit(const struct lockd__transport *transport, const struct lockd__node *node) {
	return node ? UINT64_C(1) << (node - transport->nodes) : 0;
}

/* `transport` must be zeroed. Returns -EINVAL if the list of endpoints is malformed, empty or too long. */
int lockd__transport_init(struct lockd__transport *transport, struct lockd_client *client, const char *endpoints);

/* Starts and ends the attempts that are due. Returns when to call again. */
int64_t lockd__transport_tick(struct lockd__transport *transport, const struct lockd__demand *demand, int64_t now_us);

/* Call this first for a HELLO_REPLY. Returns true if the client has moved to that node's cluster. */
bool lockd__greeting_switches_cluster(struct lockd__connection *connection, const Client__HelloReply *reply);

/* Takes a greeting, or the news that follows it. `leader` is that of group 1, or 0. Returns true if the connection is in
 * use afterwards, and its node has the report. */
bool lockd__greeting_take(struct lockd__connection *connection, const Client__HelloReply *reply, uint32_t leader);

/* Returns a random pause before a status request, or with `path`, before a repeated attempt there. */
int64_t lockd__pacing_retry_us(struct lockd__transport *transport, const struct lockd__path *path);

/* Returns when a client that has known no leader since `lost_us` is searching, however few nodes it has asked. */
int64_t lockd__pacing_search_us(struct lockd__transport *transport, int64_t lost_us);

/* ---- Implemented by the higher layers --------------------------------------------------------------------------- */

void lockd__on_frame(struct lockd__connection *connection, uint8_t type, uint64_t id, const uint8_t *body, size_t n);
/* A connection that was in use is silent or dead. This follows again when a silent one is closed. */
void lockd__on_connection_lost(struct lockd__connection *connection);
/* A silent connection is in use again. */
void lockd__on_connection_resumed(struct lockd__connection *connection);
/* The requests that are pinned to the node must end. */
void lockd__on_node_unreachable(struct lockd_client *client, const struct lockd__node *node);

#endif
