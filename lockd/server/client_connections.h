/* SPDX-License-Identifier: Apache-2.0 */
/* The connections of clients. Belongs to the loop's thread.
 *
 * The node knows them by number. HELLO is judged by the node as well; here a connection counts as a stranger until the
 * node has answered its HELLO, and again once the node gave it up: strangers are few, have a deadline, and may send small
 * frames only. When there are too many nobody else is accepted, and the silent ones give way: so all clients of a leader that
 * was killed come in, although a TLS handshake takes longer than to connect.
 *
 * One that asks for another node is passed on: its frames go to a connection with that node, which takes it for a client of its own,
 * and what comes from there goes to the client.
 *
 * A client that does not read is not read from either (the mark LIMIT_OUTPUT_BYTES_HIGH), the node is told to let the
 * reads wait that it has got already, and the client is closed once it has not come below the mark for
 * CLIENT_CONNECTIONS_STALLED_MS, or at once above LIMIT_OUTPUT_BYTES_MAX. */
#ifndef LOCKD_SERVER_CLIENT_CONNECTIONS_H
#define LOCKD_SERVER_CLIENT_CONNECTIONS_H

#include "lockd/io/network/connection.h"
#include "lockd/io/event_loop/events.h"
#include "lockd/io/logging/throttle.h"
#include "lockd/node/node.h"
#include "lockd/peers/proxy.h"

#include <bsd/sys/queue.h>

enum {
	CLIENT_CONNECTIONS_STALLED_MS = 30000, /* 35 kB/s are enough to stay */
	CLIENT_CONNECTIONS_QUIET_MS = 2000,    /* a stranger that says nothing for so long gives way to others */
	/* What one client may have in a turn, some thousand small requests: without it a few that flood us make a turn
	 * longer than the leader's lease. */
	CLIENT_CONNECTIONS_INBOX_BYTES_HIGH = 64 << 10,
	/* After this many frames of all clients, an iteration takes only a few from each connection. */
	CLIENT_CONNECTIONS_FRAMES_PER_TURN = 8192,
	CLIENT_CONNECTIONS_FRAMES_FEW = 16,
};

struct client;

TAILQ_HEAD(client_list, client);

struct client_connections {
	struct inbox *inbox;
	struct security *security;
	struct client **slots; /* n_max of them; NULL: free */
	uint32_t *free;        /* numbers of free slots, the last one is taken next */
	uint32_t n, n_max;
	uint32_t n_carriers;   /* of them, that stand for another node */
	uint64_t generation;          /* of the next connection: its number is generation × n_max + slot */
	struct client_list strangers; /* in order of their deadlines */
	uint32_t n_strangers;
	struct client_list stalled; /* with too much output, in order of their deadlines */
	raft_usec now;              /* of the last tick */
	uint64_t turn, frames;      /* the number of that tick, and the frames taken since */
	struct client_list dirty;   /* have output to flush */
	bool refusing;              /* at n_max; reported once */
	const char *wrong_cluster;  /* if not NULL, every client is refused with this static text */
	struct throttle complaints;
};

void client_connections_init(struct client_connections *clients, struct inbox *inbox, struct security *security,
			     uint32_t n_max);
/* All connections must be gone. */
void client_connections_deinit(struct client_connections *clients);

/* Strangers have taken all places: nobody else should be accepted for the moment. */
bool client_connections_are_full(const struct client_connections *clients);
/* struct security has changed: closes those who are not wanted any more. */
void client_connections_check_all(struct client_connections *clients);
/* Closes the connections of the clients that a non-member proxies to this node. */
void client_connections_check_proxies(struct client_connections *clients, const struct peers *peers);
/* Takes the stream. */
void client_connections_accept(struct client_connections *clients, nng_stream *stream);
/* Whether the connection's next `n` frames, or its end if n is 0, must wait for another iteration. */
bool client_connections_defer(struct client_connections *clients, const struct connection *connection, uint32_t n);
/* The batch is borrowed by the events until the step is over. */
void client_connections_frames(struct client_connections *clients, const struct connection_batch *batch,
			       struct events *events);
void client_connections_closed(struct client_connections *clients, struct connection *connection,
			       struct events *events);

void client_connections_send(struct client_connections *clients, const struct node_client_frame *frame);
/* A client asks for another node. Keeps its HELLO until client_connections_join(); *ret is borrowed from it. false: it has gone. */
bool client_connections_pass_on(struct client_connections *clients, const struct node_client_frame *hello, struct node_visitor *ret);
/* What came of it; or another node passes a client on to this one. true: the connection is taken over. */
bool client_connections_join(struct client_connections *clients, const struct passage *passage);
/* Once per turn, when all frames are appended. */
void client_connections_flush(struct client_connections *clients);
/* The inbox was overfull and has been emptied. */
void client_connections_resume(struct client_connections *clients);
/* Its output is below the mark again. */
void client_connections_drained(struct client_connections *clients, struct connection *connection,
				struct events *events);
/* Once per turn, when the inbox is handled: the node lets their reads wait. */
void client_connections_tell_stalled(struct client_connections *clients, struct events *events);
/* Once per turn, before the inbox is handled: closes those whose time is over. */
void client_connections_tick(struct client_connections *clients, raft_usec now);
/* When to call it again; UINT64_MAX: nobody has a deadline. */
raft_usec client_connections_deadline(const struct client_connections *clients);
/* Sends what is queued, then closes. */
void client_connections_finish(struct client_connections *clients);
void client_connections_close(struct client_connections *clients);

#endif
