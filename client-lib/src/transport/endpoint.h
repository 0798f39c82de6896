/* SPDX-License-Identifier: Apache-2.0 */
/* An endpoint is an address at which a node is, or was, reachable: given by the user or named by a node's HELLO_REPLY.
 * Each has at most one connection, dialled again with back-off for as long as the handle lives.
 *
 * An address is not tied to a node: behind a load balancer or a DNS name, each connection can reach a different one.
 * `node` is the one that answered last. Every member has at least one endpoint, so when an endpoint changes its node, the
 * previous node gets another. A node that does not answer at its own address is reached on another path (race.h). */
#ifndef CLIENT_ENDPOINT_H
#define CLIENT_ENDPOINT_H

#include "api/client.pb-c.h"
#include "api/limits.h"
#include "client-lib/src/transport/connection.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct lockd_client;
struct lockd__group;

enum {
	LOCKD__PORT_DEFAULT = 7600,
	/* Addresses a user may give; more are MISUSE. */
	LOCKD__ENDPOINTS_GIVEN_MAX = 32,
	/* Given and learned ones. A learned one beyond it takes the place of a learned one that is not connected, or is
	 * not dialled. */
	LOCKD__ENDPOINTS_MAX = LOCKD__ENDPOINTS_GIVEN_MAX + LIMIT_NODES_MAX,
	/* Old and new members while they change. Of a longer list none is believed to be complete. */
	LOCKD__MEMBERS_MAX = 2 * LIMIT_NODES_MAX,
	LOCKD__ERROR_BYTES_MAX = 384,
	LOCKD__REFUSAL_BYTES_MAX = 512,
	/* A node takes a connection or answers a status request within this time. No round trip on earth is as long. */
	LOCKD__REACH_US = 500 * 1000,
};

/* An endpoint's silent connection (silence.h), and the fields that later attempts may overwrite. */
struct lockd__silence {
	struct lockd__connection *connection; /* NULL: none, and the other fields are unused */
	int64_t since_us;
	unsigned wait_percent; /* of the time that pacing.h allows before the endpoint is dialled */
	uint32_t node;
	uint64_t process;
};

/* The search for another path to an endpoint's node (race.h). */
struct lockd__race {
	int64_t began_us;               /* 0: there is no race, and the other fields are 0 too */
	int64_t last_us;                /* when the latest attempt began */
	unsigned n_started;             /* racers */
	uint64_t tried, tried_in_round; /* their paths; bit i: client->endpoints[i] */
};

struct lockd__endpoint {
	bool used;                              /* an unused one is a free place in the client's array */
	bool learned;                           /* named by a node rather than by the user */
	bool greeted;                           /* HELLO_REPLY said OK on `connection` */
	bool founded, led;                      /* its node belongs to a cluster, and knows who leads */
	bool left;                              /* its node is no member any more: a last resort, if configured */
	bool tried;                             /* an attempt has ended, well or not */
	bool disk_full;                         /* its node said so, and leads nothing until there is space */
	uint64_t bystander;                     /* bit g - 1: its node would have to catch up to read in group g */
	bool passes;                            /* its node passes connections on */
	bool reached;                           /* its node has answered at this address */
	bool refused;                           /* so it has in the last attempt, and does not want us */
	bool full;                              /* the last attempt met the limit on connections */
	bool foreign;                           /* given by the user, and its node is in another cluster with a leader */
	bool other_cluster;                     /* has led to another cluster since lockd_nodes() last asked it */
	bool timed_out;                         /* the last direct attempt timed out, and none has ever succeeded */
	bool suspect;                           /* a direct connection has gone silent, and none has answered since */
	char address[LOCKD__ADDRESS_BYTES_MAX]; /* "host:port", "[v6]:port", or the path of a Unix socket */
	char through[LOCKD__ADDRESS_BYTES_MAX]; /* of the other node that is dialled in its place; empty: none */
	uint32_t node;                          /* which node answers there; 0: not known yet */
	uint64_t process;                       /* and which of its processes; 0: not known yet */
	uint32_t leaders[LIMIT_GROUPS_MAX];     /* of each group, as its node has last named them; 0: none */
	uint32_t drift_ppm;
	uint32_t ttl_ms_min; /* 0: not known yet */
	uint32_t spread_ms;  /* as its node has last reported it (pacing.h) */
	struct lockd__silence silence;
	struct lockd__race race;
	struct lockd__connection *connection; /* being dialled, or open */
	int64_t dial_us;                      /* not before, while there is no connection … */
	int64_t wanted_us;                    /* … or then, if a call needs the cluster and no node is connected */
	int64_t spread_us;                    /* a further delay, unless the client needs this node (pacing.h) */
	int64_t backoff_us;                   /* the longest pause before the next dial */
	int64_t round_trip_us;                /* the shortest since the last greeting */
	int64_t probed_us;                    /* while it is proxied: when its own address was last tried */
	unsigned failures;                    /* in a row */
	unsigned rotation;                    /* direct connections that were established and have ended */
	unsigned pinned;                      /* requests for just this one */
	char error[LOCKD__ERROR_BYTES_MAX];   /* why the last attempt ended; empty while all is well */
	enum lockd__failure failure;          /* the kind of that error */
};

/* Normalises one address of a list: "host" → "host:7600"; a path begins with a slash. 0, or -EINVAL: no host, no such port,
 * blanks. */
int lockd__endpoint_parse(const char *text, size_t n, char ret_address[LOCKD__ADDRESS_BYTES_MAX]);

/* Whether the text begins with a scheme. The driver parses such an address. */
bool lockd__endpoint_is_url(const char *text);

/* Fills the array from "host:port, host:port". 0, -EINVAL: malformed, empty or too many. An address that is
 * named twice counts once. */
int lockd__endpoint_parse_list(const char *list, struct lockd__endpoint *endpoints);

/* All below: with the client's mutex held. */

struct lockd__endpoint *lockd__endpoint_of_node(struct lockd_client *client, uint32_t node);

/* The same, as soon as it is known, and it is dialled. NULL: nobody names it, or there is no time left. Waits. */
struct lockd__endpoint *lockd__endpoint_await(struct lockd_client *client, uint32_t node, int64_t deadline_us);

/* Given by the user, and nobody has answered there yet. */
bool lockd__endpoint_is_new(const struct lockd__endpoint *endpoint);

/* Another endpoint is connected to the process that this one leads to. */
bool lockd__endpoint_is_covered(const struct lockd_client *client, const struct lockd__endpoint *endpoint);

/* Whether its node leads any group. */
bool lockd__endpoint_is_leader(const struct lockd_client *client, const struct lockd__endpoint *endpoint);

/* Whether closing its connection would neither end a backup nor leave the outcome of a request unknown. */
bool lockd__endpoint_is_replaceable(const struct lockd__endpoint *endpoint);

bool lockd__endpoint_is_any_greeted(const struct lockd_client *client);

/* Whether a connected node has last named `node` as the group's leader. */
bool lockd__endpoint_is_named_leader(const struct lockd__group *group, uint32_t node);

/* Every endpoint has been dialled, well or in vain: who is not known by now is named by nobody. */
bool lockd__endpoint_all_tried(const struct lockd_client *client);

/* See lockd_is_replaced(). */
bool lockd__endpoint_is_cluster_replaced(const struct lockd_client *client);

/* Whom to ask what any member of the group can answer: `rather` if it is connected, else a follower, each in turn, else the
 * leader; NULL: no member is connected. */
struct lockd__endpoint *lockd__endpoint_for_read(const struct lockd__group *group, uint32_t rather, bool no_standby);

/* Dials what is due and gives up attempts that take too long, lets go of nodes that left. Returns when to come again.
 */
int64_t lockd__endpoint_tick(struct lockd_client *client, int64_t now_us);

/* The endpoint's connection is gone, for that reason; it is dialled again after a back-off. */
void lockd__endpoint_failed(struct lockd_client *client, struct lockd__endpoint *endpoint, enum lockd__failure failure,
			    const char *reason);

void lockd__endpoint_racer_failed(struct lockd_client *client, struct lockd__endpoint *endpoint);

/* A racer or a probe has been greeted, and replaces its endpoint's connection. */
void lockd__endpoint_adopt(struct lockd__connection *connection, const Client__HelloReply *reply);

/* The endpoint has its silent connection back (silence.h). Undoes the failure, and returns to the node's leaders. */
void lockd__endpoint_resume(struct lockd_client *client, struct lockd__endpoint *endpoint);

/* A call begins. If no node is connected, the long pauses end that were made while nobody asked. */
void lockd__endpoint_want(struct lockd_client *client);

/* Its node has been named as leader, or is being asked for: dial as soon as possible. */
void lockd__endpoint_hurry(struct lockd_client *client, struct lockd__endpoint *endpoint);

/* A leader's connection is lost. Retries the nodes that are away, because one of them may be needed as a proxy. */
void lockd__endpoint_retry_all(struct lockd_client *client);

/* The connected nodes know no leader. Retries the nodes that only a proxy may be able to reach. */
void lockd__endpoint_search(struct lockd_client *client);

/* The first frame of a connection. */
void lockd__endpoint_greet(struct lockd_client *client, struct lockd__endpoint *endpoint,
			   const Client__HelloReply *reply);

/* The node says it again, since it knows another leader or other members, or since its disk is full or is not any
 * more. */
void lockd__endpoint_news(struct lockd_client *client, struct lockd__endpoint *endpoint,
			  const Client__HelloReply *reply);

#endif
