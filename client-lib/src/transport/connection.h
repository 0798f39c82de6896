/* SPDX-License-Identifier: Apache-2.0 */
/* A connection to one node: converts between frames and the byte stream that the driver carries. The first failure from
 * either side sets `dead`, and the driver frees the connection later. All functions require the client's mutex. */
#ifndef CLIENT_CONNECTION_H
#define CLIENT_CONNECTION_H

#include "api/buffer.h"
#include "api/limits.h"

#include <bsd/sys/queue.h>
#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct lockd_client;
struct lockd__endpoint;

enum { LOCKD__ADDRESS_BYTES_MAX = LIMIT_HOST_BYTES_MAX + sizeof "[]:65535" };

/* In this order. A driver may skip any phase but the last. */
enum lockd__phase { LOCKD__CREATED, LOCKD__RESOLVING, LOCKD__CONNECTING, LOCKD__HANDSHAKING, LOCKD__CONNECTED };

enum lockd__purpose {
	LOCKD__OWN,   /* the endpoint's connection, or its silent one */
	LOCKD__RACER, /* race.h */
	LOCKD__PROBE, /* rpc/link_probe.h */
	LOCKD__LOCAL, /* driver/local_node.h */
};

/* The causes of a connection's failure that the library tells apart. */
enum lockd__failure {
	LOCKD__FAILURE_OTHER,
	LOCKD__FAILURE_OTHER_CLUSTER, /* the node has another cluster ID */
	LOCKD__FAILURE_REJECTED,      /* the node has rejected the client's certificate in the TLS handshake */
	LOCKD__FAILURE_REVOKED,       /* the same, because a CRL lists it */
	LOCKD__FAILURE_TLS_SETTINGS,  /* the client does not trust the node's CA, or does not meet its TLS requirement */
	LOCKD__FAILURE_NO_MEMORY,     /* the client itself lacks memory */
	LOCKD__FAILURE_FULL,          /* the node or the gateway has reached its limit on connections */
	LOCKD__FAILURE_BEYOND,        /* a working gateway has ended the tunnel because of the node */
	LOCKD__FAILURE_REPLACED,      /* the client reconnects by choice, and repeats the requests for this node too */
};

struct lockd__connection {
	TAILQ_ENTRY(lockd__connection) link; /* client->connections, until it is dead */
	struct lockd_client *client;
	struct lockd__endpoint *endpoint; /* NULL once dead */
	struct lockd__socket *socket;     /* belongs to the driver */
	enum lockd__phase phase;
	enum lockd__purpose purpose;
	char address[LOCKD__ADDRESS_BYTES_MAX]; /* that was dialled */
	unsigned first_address;                 /* of the host name's addresses, which to try first, modulo their number */
	uint32_t toward;                        /* the node that is requested from a proxy; 0: the connection is direct */
	bool dead;
	bool silent;         /* see silence.h; the endpoint may have another connection meanwhile */
	bool broken;         /* a frame could not be queued, so the next tick fails the connection */
	int64_t dialled_us;  /* when the attempt began */
	int64_t greet_by_us; /* the HELLO_REPLY must have come by then */
	int64_t phase_us;    /* when the current phase began */
	int64_t heard_us;    /* when something last came from the node; 0: never */
	int64_t asked_us;    /* of the first question since then that it must answer at once; before: none */
	int64_t question_us; /* when the oldest unanswered status request was sent, whatever has come since; 0: none */
	uint64_t question_id;
	int64_t renew_us;    /* when a connection with the client's new certificate replaces it; 0: not planned */
	bool read_timed_out; /* the next tick checks whether the connection still works */
	bool draining;           /* the node may not have read the last requests of a closing client (session/drain.h) */
	uint64_t drain_frame_id; /* the status request that follows them; 0: not sent */
	struct buffer input;  /* an incomplete frame */
	struct buffer output; /* frames that the driver has not written */
};

TAILQ_HEAD(lockd__connections, lockd__connection);

/* Dials the address of `way`, which is the endpoint itself or a proxy for its node. NULL: out of memory. */
struct lockd__connection *lockd__connection_dial(struct lockd_client *client, struct lockd__endpoint *endpoint,
						 enum lockd__purpose purpose, const struct lockd__endpoint *way,
						 unsigned first_address);

/* Whether nothing has arrived since a status request was sent. */
static inline bool lockd__connection_owes_answer(const struct lockd__connection *connection) {
	return connection->asked_us > connection->heard_us;
}

/* Makes it the connection of its endpoint, which must have none. */
void lockd__connection_attach(struct lockd__connection *connection);

/* Input from the driver: progress in connecting, received bytes, and the removal of `n` bytes from `output`. */
void lockd__connection_advance(struct lockd__connection *connection, enum lockd__phase phase);
void lockd__connection_received(struct lockd__connection *connection, const uint8_t *bytes, size_t n);
void lockd__connection_written(struct lockd__connection *connection, size_t n);

/* Queues a frame. A connection that cannot take it (out of memory) is `broken` and fails with the next turn of the
 * client's thread. Mutex held; not dead. */
void lockd__connection_send(struct lockd__connection *connection, uint8_t type, uint64_t id,
			    const ProtobufCMessage *message);

/* Whether more requests should be handed to it; false while too much waits to be written. */
bool lockd__connection_has_room(const struct lockd__connection *connection);

/* What its deadline has passed without, for people. */
const char *lockd__connection_silence(const struct lockd__connection *connection);

/* Ends it, with a reason for people. Its endpoint has no connection any more. Mutex held; nothing happens if dead. */
void lockd__connection_fail(struct lockd__connection *connection, const char *reason);
/* The same, for a cause other than LOCKD__FAILURE_OTHER. */
void lockd__connection_fail_as(struct lockd__connection *connection, enum lockd__failure failure, const char *reason);

/* The client's certificate has been renewed. Replaces the connection, in a large cluster after a random delay. */
void lockd__connection_renew(struct lockd__connection *connection);

void lockd__connection_free(struct lockd__connection *connection);

#endif
