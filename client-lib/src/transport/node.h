/* SPDX-License-Identifier: Apache-2.0 */
/* A node of the cluster, by its ID. It owns the connection in use, the node's reports, the requests that are pinned to
 * it, and the race for it. Two processes that use one ID by mistake are two nodes. All functions require the client's
 * mutex. */
#ifndef CLIENT_LIB_TRANSPORT_NODE_H
#define CLIENT_LIB_TRANSPORT_NODE_H

#include "client-lib/src/transport/path.h"

#include "api/client.pb-c.h"

/* See race.c. All members are 0 while there is no race. */
struct lockd__race {
	bool is_on;
	int64_t last_us;              /* the pause before the next racer counts from this time */
	unsigned n_started, n_failed; /* racers, and attempts of any kind */
	uint64_t tried;               /* the paths that have had their turn in this round; bit i: transport->paths[i] */
	bool is_repeating;            /* the first round is over */
};

struct lockd__node {
	uint32_t id; /* 0: the element is unused */
	uint64_t process;
	struct lockd__connection *connection; /* on probation or in use, or NULL */
	struct lockd__path *path;             /* that it advertises, or NULL */
	bool has_left;                        /* the leader does not list it */
	bool is_suspect;                      /* a direct connection has gone silent, and none has worked since */
	unsigned n_pinned;                    /* requests that only this node may answer */
	struct lockd__race race;
	int64_t raced_us; /* when its last racer began */
	int64_t probe_us; /* while it is proxied: when its own address is tried next */

	/* Its last report. */
	bool is_founded; /* it belongs to a cluster */
	bool is_disk_full;
	uint32_t leaders[LIMIT_GROUPS_MAX]; /* of each group; 0: none */
	uint64_t bystander;                 /* bit g - 1: it would have to catch up to read in group g */
	uint32_t drift_ppm, ttl_ms_min, spread_ms;
};

/* Returns NULL if the ID is unknown. Of two processes, it prefers one that is connected and knows a leader. */
struct lockd__node *lockd__node_find(struct lockd__transport *transport, uint32_t id);

/* Returns NULL if there is no room. */
struct lockd__node *lockd__node_add(struct lockd__transport *transport, uint32_t id);

/* Returns the path whose address and error describe the node to a user, or NULL. */
struct lockd__path *lockd__node_find_path(struct lockd__transport *transport, const struct lockd__node *node);

/* Whether the node has accepted the client on a path that still leads to it. */
bool lockd__node_is_reached(struct lockd__transport *transport, uint32_t id);

/* A request is about to be pinned to the node. It ends when a new attempt has failed. */
void lockd__node_hurry(struct lockd__transport *transport, struct lockd__node *node);

/* Takes a member and its address from a greeting. */
void lockd__node_learn(struct lockd__transport *transport, const Client__Node *member);

/* Marks the nodes that the leader's greeting does not list. */
void lockd__nodes_mark_left(struct lockd__transport *transport, const Client__HelloReply *reply);

/* Whether any node is connected. */
bool lockd__nodes_any_connected(struct lockd__transport *transport);

#endif
