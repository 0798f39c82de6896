/* SPDX-License-Identifier: Apache-2.0 */
/* A path is an address at which the client can enter the cluster: an endpoint that the user has given, or one that a
 * node advertises. It owns what the client has learned by dialling there, and is dialled again after a back-off while its
 * node is not connected. All functions require the client's mutex. */
#ifndef CLIENT_LIB_TRANSPORT_PATH_H
#define CLIENT_LIB_TRANSPORT_PATH_H

#include "api/limits.h"

#include <stddef.h>
#include <stdint.h>

struct lockd__transport;

enum { LOCKD__ADDRESS_BYTES_MAX = LIMIT_HOST_BYTES_MAX + sizeof "[]:65535", LOCKD__ERROR_BYTES_MAX = 384 };

enum lockd__path_kind {
	LOCKD__PATH_UNUSED,
	LOCKD__PATH_TCP,
	LOCKD__PATH_SOCKET,  /* a Unix socket, which determines the client's principal */
	LOCKD__PATH_GATEWAY, /* a URL; the gateway chooses the node unless the connection has a TUNNEL path too */
	LOCKD__PATH_TUNNEL,  /* an advertised address that the client asks a gateway to dial */
	LOCKD__PATH_HIDDEN,  /* an advertised address that a client with only sockets must not dial */
	LOCKD__PATH_LOCAL,   /* is not among the transport's paths; see driver/local_node.h */
};

/* The causes of a connection's end that the library tells apart. */
enum lockd__failure {
	LOCKD__FAILURE_OTHER,
	LOCKD__FAILURE_SLOW,          /* the same, if the attempt has taken LOCKD__REACH_US or longer */
	LOCKD__FAILURE_OTHER_CLUSTER, /* the node has another cluster ID */
	LOCKD__FAILURE_FOREIGN,       /* the same, and that cluster has a leader */
	LOCKD__FAILURE_UNINITIALISED, /* the node belongs to no cluster yet */
	LOCKD__FAILURE_REJECTED,      /* the node or the gateway has rejected the client's credentials */
	LOCKD__FAILURE_REVOKED,       /* the same, because a CRL lists the certificate */
	LOCKD__FAILURE_TLS_SETTINGS, /* the client does not trust the node's CA, or does not meet its TLS requirement */
	LOCKD__FAILURE_NO_MEMORY,    /* the client itself lacks memory */
	LOCKD__FAILURE_FULL,         /* the node or the gateway has reached its limit on connections */
	LOCKD__FAILURE_BEYOND,       /* a working gateway has ended the tunnel because of the node */
	LOCKD__FAILURE_REPLACED,     /* the client's own choice; it repeats the requests that are pinned to the node */
};

struct lockd__path {
	enum lockd__path_kind kind;
	char address[LOCKD__ADDRESS_BYTES_MAX];
	bool is_given;
	uint32_t node;          /* that has answered last, or else advertises the address; 0: unknown, or a gateway */
	uint64_t process;       /* of that node; 0: unknown */
	bool has_several_nodes; /* have answered here, or advertise the address */
	bool is_tried;          /* an attempt has ended, or no call has to wait for the first one */
	bool is_reached;        /* a node has ever accepted the client here */
	int64_t round_trip_us;  /* the shortest since the last greeting */
	unsigned rotation;      /* established connections that have ended; selects among a name's addresses */

	int64_t changed_us;                 /* of the last greeting or failure */
	unsigned n_failures;                /* since the last greeting */
	enum lockd__failure failure;        /* the last of them */
	char error[LOCKD__ERROR_BYTES_MAX]; /* its reason; is only shown */
	bool is_refusing;                   /* it was the node's own answer, so a proxy cannot help */
	int64_t backoff_us;                 /* the longest pause before the next attempt */
	int64_t dial_us, urgent_us;         /* the end of that pause, and its end while the demand is urgent */
	int64_t delay_us;                   /* a further pause, unless the client needs the node */
};

/* Stores "host:port", "[v6]:port", or the path of a Unix socket. Returns 0 or -EINVAL. */
int lockd__address_parse(const char *text, size_t n, char ret_address[LOCKD__ADDRESS_BYTES_MAX]);

/* Returns the path with this address, and adds it if it is new. Returns NULL if there is no room. */
struct lockd__path *lockd__path_add(struct lockd__transport *transport, const char *address, bool is_given);

/* Whether each connection may reach another node, as through a load balancer or a gateway. */
bool lockd__path_is_shared(struct lockd__transport *transport, const struct lockd__path *path);

/* Returns the connection or attempt that takes this path without a proxy, apart from racers and silent ones, or NULL. */
struct lockd__connection *lockd__path_find_connection(struct lockd__transport *transport,
						      const struct lockd__path *path);

void lockd__path_note_success(struct lockd__path *path);
/* The back-off counts from `since_us`. */
void lockd__path_note_failure(struct lockd__transport *transport, struct lockd__path *path, enum lockd__failure failure,
			      const char *reason, int64_t since_us);

/* Ends the back-off of the paths to `node`, or with 0, of all paths. */
void lockd__paths_hurry(struct lockd__transport *transport, uint32_t node);

/* Whether each path that the client is going to dial has been tried. */
bool lockd__paths_are_tried(struct lockd__transport *transport);

#endif
