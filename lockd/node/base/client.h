/* SPDX-License-Identifier: Apache-2.0 */
/* Client connections, the requests that wait on them, and the frames that go out to them. */
#ifndef LOCKD_NODE_CLIENT_H
#define LOCKD_NODE_CLIENT_H

#include "api/client.pb-c.h"
#include "lockd/node/base/denial_log.h"
#include "lockd/node/base/read_queue.h"
#include "lockd/node/node.h"
#include "lockd/state/alloc/oom.h"

#include <bsd/sys/queue.h>

/* Running out of memory ends the process here as well. */
#define uthash_fatal(text) memory_exhausted()
#include <uthash.h>

struct node;
struct replica;
struct seat;
struct state_outcome;
struct usage;

struct client {
	node_connection connection;
	char *principal, *address; /* as the driver says; NULL: anybody, from anywhere */
	struct usage *usage;       /* of its principal; never NULL */
	int64_t certificate_end;   /* as in struct node_visitor */
	int64_t certificate_warning;   /* as in struct node_visitor */
	uint64_t certificate_issuer;
	bool plain; /* it comes without TLS */
	bool proxied; /* it comes through another node */
	bool greeted;
	bool has_read_rules;                 /* of other principals; audited once, because gateways poll the rules */
	uint32_t edition;                    /* of the map, that it was told */
	uint32_t protocol;                   /* spoken since it was greeted */
	uint32_t status_max;                 /* the highest that it knows */
	uint64_t news;                       /* the latest that it was told (node.news) */
	bool closing;                        /* it broke the protocol, or is passed on: nothing it sends is looked at any more */
	bool stalled;                        /* it does not take what it is sent: its reads are held */
	struct connection_reads reads;
	uint32_t sockets;                    /* counted as USAGE_CONNECTIONS; 0 until it is admitted */
	uint32_t requests;                   /* admitted and not yet answered */
	uint32_t postponed;                  /* of them, commands that wait for a new leader */
	uint32_t keep_alives;                /* waiting for a proof of leadership */
	raft_usec received_at;               /* boot clock: its latest frame */
	struct denial_budget denials;
	LIST_HEAD(client_seats, seat) seats; /* whose requester it is */
	LIST_ENTRY(client) disconnected;
	UT_hash_handle hh;
};

/* Of a frame's connection: makes it known. */
struct client *client_open(struct node *node, node_connection connection);
/* The driver says who is behind it. */
void client_meet(struct node *node, node_connection connection, const struct node_visitor *visitor);
/* What the rules call it; empty: anybody. */
struct node_bytes client_principal(const struct client *client);
/* NULL when it has gone. */
struct client *client_find(struct node *node, node_connection connection);
/* The caller has already detached the client from its waiters. */
void client_free(struct node *node, struct client *client);

/* Who waits for an answer, and the bytes that the wait costs. */
struct asker {
	node_connection connection;
	uint64_t id;
	size_t bytes;
	struct usage *usage; /* a reference, valid until the request is settled */
	bool reserved;       /* it also counts as USAGE_RELEASES */
	/* Of a Lease command. */
	bool promises_nothing; /* it is deferred or an ABANDON, so the reply must not report a lease */
	bool once;             /* it takes effect at most once */
	bool releases;         /* it is a release or withdrawal */
	bool may_claim;        /* it is an acquire whose repetition would claim a grant in the same entry */
	uint64_t renews;       /* the session whose timer counts this renewal as waiting; 0: none */
	uint64_t changes;      /* the session whose timer counts this command as pending; 0: none */
};
/* Counts the request as pending until asker_settle(), whether or not the client is still there by then. */
struct asker asker_admit(struct node *node, struct client *client, uint64_t id, size_t bytes);
/* For a release or renewal that was admitted beyond the limits. */
void asker_use_reserve(struct node *node, struct asker *asker);
/* The units of USAGE_RELEASES that such a request takes, so that one limit bounds both their number and their bytes. */
static inline size_t asker_weight(size_t bytes) {
	return 1 + bytes / 1024;
}
void asker_settle(struct node *node, const struct asker *asker);

/* All of them do nothing for a connection that has gone or is being closed. */
void client_reply(struct node *node, node_connection connection, uint64_t id, const Client__Reply *reply);
/* What came of a command: most answers are of this kind, so it is packed by hand. */
void client_reply_outcome(struct node *node, const struct asker *asker, const struct state_outcome *outcome);
void client_reply_status(struct node *node, node_connection connection, uint64_t id, int status, const char *text);
/* NOT_LEADER with the leader that the replica knows of; `text` may be NULL. */
void client_redirect(struct replica *replica, node_connection connection, uint64_t id, const char *text);
/* The body, a packed client.Event, stands in memory of the turn; several frames may share it. */
void client_event(struct node *node, node_connection connection, uint64_t id, const struct node_bytes *body);
void client_greet(struct node *node, struct client *client, uint64_t id, const Client__HelloReply *reply);
/* To another node, with the HELLO that asks for it. */
void client_pass_on(struct node *node, struct client *client, const struct node_event *hello, uint32_t toward);
/* INVALID with a reason, then close. */
void client_refuse(struct node *node, struct client *client, uint64_t id, const char *text);
/* Close without a word. */
void client_close(struct node *node, struct client *client);

#endif
