/* SPDX-License-Identifier: Apache-2.0 */
/* A connection, from the attempt to dial a path until its end. It converts between frames and the byte stream that the
 * driver carries. The first failure from either side sets `dead`, and the driver frees the connection later. All
 * functions require the client's mutex. */
#ifndef CLIENT_CONNECTION_H
#define CLIENT_CONNECTION_H

#include "client-lib/src/transport/node.h"

#include "api/buffer.h"

#include <bsd/sys/queue.h>

/* The driver's progress, in this order. It may skip any phase but the last. */
enum lockd__phase { LOCKD__CREATED, LOCKD__RESOLVING, LOCKD__CONNECTING, LOCKD__HANDSHAKING, LOCKD__CONNECTED };

enum lockd__connection_state {
	LOCKD__DIALLING,     /* until the greeting, which is the first HELLO_REPLY */
	LOCKD__GREETED,      /* but it carries no requests: it tests a suspect link, or has the LOCAL path */
	LOCKD__ON_PROBATION, /* in use, but racers can replace it until it has answered */
	LOCKD__IN_USE,
	LOCKD__SILENT, /* counts as failed, but keeps its requests until input arrives or another one replaces it */
};

struct lockd__connection {
	TAILQ_ENTRY(lockd__connection) link; /* transport->connections, until it is dead */
	struct lockd_client *client;
	struct lockd__transport *transport;
	struct lockd__socket *socket; /* belongs to the driver */
	enum lockd__connection_state state;
	enum lockd__phase phase;
	bool dead;
	bool broken; /* a frame could not be queued, so the next tick fails the connection */

	struct lockd__path *path;  /* where it enters the cluster */
	struct lockd__path *front; /* whose address is dialled: `path`, or the gateway for a TUNNEL */
	unsigned first_address;    /* of the host name's addresses, which to try first, modulo their number */
	uint32_t toward;           /* the node that is requested from a proxy; 0: the connection is direct */
	struct lockd__race *race;  /* while it is a racer, or NULL */
	struct lockd__node *node;  /* that has greeted, or NULL */

	int64_t dialled_us, phase_us; /* when the attempt began, and its current phase */
	int64_t end_us;               /* when it is closed, unless its state changes */
	int64_t heard_us;             /* of the last input; 0: never */
	bool owes_answer;             /* no input has followed the status request of `asked_us` */
	int64_t asked_us;
	int64_t question_us; /* of the oldest unanswered status request, whatever else has arrived; 0: none */
	uint64_t question_id;
	unsigned n_tests;      /* GREETED: the status requests so far */
	int64_t silent_us;     /* SILENT: since when */
	unsigned wait_percent; /* SILENT: how much of the possible time the client waits before it dials again */

	/* The higher layers maintain these. */
	unsigned n_unrepeatable; /* backups, and requests whose outcome would be unknown if it were closed */
	bool read_timed_out;     /* the next tick checks whether the connection still works */
	bool draining;           /* the node may not have read the last requests of a closing client (session/drain.h) */
	uint64_t drain_frame_id; /* the status request that follows them; 0: not sent */

	struct buffer input;  /* an incomplete frame */
	struct buffer output; /* frames that the driver has not written */
};

TAILQ_HEAD(lockd__connections, lockd__connection);

/* ---- The byte stream, in connection.c --------------------------------------------------------------------------- */

/* Input from the driver: received bytes, and the removal of `n` bytes from `output`. */
void lockd__connection_received(struct lockd__connection *connection, const uint8_t *bytes, size_t n);
void lockd__connection_written(struct lockd__connection *connection, size_t n);

/* Queues a frame. A connection that cannot take it (out of memory) is `broken` and fails with the next turn of the
 * client's thread. Mutex held; not dead. */
void lockd__connection_send(struct lockd__connection *connection, uint8_t type, uint64_t id,
			    const ProtobufCMessage *message);

/* Whether more requests should be handed to it; false while too much waits to be written. */
bool lockd__connection_has_room(const struct lockd__connection *connection);

/* Sends a status request, which every node answers at once. `group` is the value for Request.group. Returns its ID. */
uint64_t lockd__connection_ask(struct lockd__connection *connection, uint32_t group);
void lockd__connection_note_reply(struct lockd__connection *connection, uint64_t id);

/* Whether it has had no input for `wait_us` after a status request. */
bool lockd__connection_is_overdue(const struct lockd__connection *connection, int64_t wait_us);

/* ---- The states, in attempt.c ----------------------------------------------------------------------------------- */

/* `race` is NULL unless the attempt is a racer. */
void lockd__connection_dial(struct lockd__transport *transport, struct lockd__path *path, uint32_t toward,
			    struct lockd__race *race);

/* The driver has begun a further phase. */
void lockd__connection_advance(struct lockd__connection *connection, enum lockd__phase phase);

/* Sets a connection aside that is in use and does not answer. It may be closed instead. */
void lockd__connection_set_aside(struct lockd__connection *connection, enum lockd__failure failure);

/* Closes it, unless it is dead. `reason` is only shown to users. The first function reports LOCKD__FAILURE_OTHER. */
void lockd__connection_fail(struct lockd__connection *connection, const char *reason);
void lockd__connection_fail_as(struct lockd__connection *connection, enum lockd__failure failure, const char *reason);

/* The client's certificate has been renewed. Replaces the connection, in a crowd after a random delay. */
void lockd__connection_renew(struct lockd__connection *connection);

void lockd__connection_free(struct lockd__connection *connection);

#endif
