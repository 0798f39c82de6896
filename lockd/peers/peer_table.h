/* SPDX-License-Identifier: Apache-2.0 */
/* Which other nodes there are. A blank node knows those that its configuration file lists; from the founding on the
 * members of the latest configuration count, and the list is forgotten. */
#ifndef LOCKD_PEERS_PEER_TABLE_H
#define LOCKD_PEERS_PEER_TABLE_H

#include "common/net/address.h"
#include "lockd/peers/announced_address.h"
#include "lockd/peers/hello.h"
#include "lockd/peers/urgent.h"

#include <bsd/sys/queue.h>

struct link;

enum {
	PEER_BACKOFF_MS_MIN = 20,
	PEER_BACKOFF_MS_MAX = 1000,
	PEER_TABLE_GUESTS_MAX = RAFT_MEMBERS_MAX, /* and as many that we were told of; no more are taken */
	PEER_TABLE_MISSED_MS = 3000, /* without an answer for so long: the configuration file may know better */
	PEER_TABLE_LEAVE_MS = 1000,  /* for the last entries: a node that was removed should learn of it */
};

enum peer_standing {
	PEER_LISTED, /* in the configuration file of a blank node */
	PEER_TOLD,   /* leads the cluster that a blank node wants to join, as one of those it called says */
	PEER_MEMBER,
	PEER_GUEST,   /* it has called, and may know more than we do; only as long as its call stands */
	PEER_LEAVING, /* none of these any more: closed at `leave_at`, freed with its last link */
};

struct peer {
	TAILQ_ENTRY(peer) next;
	uint32_t node;
	enum peer_standing standing;
	raft_usec leave_at; /* LEAVING: when its connections are closed; UINT64_MAX: they are */
	/* Empty where nobody has told. */
	char peer_address[ADDRESS_BYTES_MAX], client_address[ADDRESS_BYTES_MAX];
	/* Of a member: its peer address in our configuration file, if that is another one; or as it says while it
	 * leads. */
	char other_address[ADDRESS_BYTES_MAX];
	bool elsewhere;        /* that one is dialled */
	raft_usec missed_at;   /* since then it has not answered at the other one; 0: it has */
	bool moved;            /* dial again: it has another peer address, or `outbound` does not reach it */
	bool mistaken;         /* who calls under this number is not the member: its connections are closed */
	struct link *outbound; /* dialled by us and greeted */
	struct link *attempt;  /* dialling, or waiting for the answer to HELLO */
	struct link *inbound;  /* the newest one that the peer dialled */
	bool met;              /* `hello` comes from a connection that still stands */
	struct hello hello;
	raft_usec met_at;
	raft_usec dial_at; /* UINT64_MAX: not due */
	uint32_t backoff_ms;
	raft_usec sent_at;       /* the last frame */
	raft_usec unanswered_at; /* the first of a run of frames since the peer was heard; 0: none */
	struct urgent urgent;
	struct announced_address announced;
	enum { DOUBT_NONE, DOUBT_ASKED, DOUBT_ANSWERED } doubt; /* whether a caller is the process at its address */
	uint64_t runs_there;                                    /* once that is answered; 0: nobody */
	bool reachable;                                         /* a change is reported once */
	bool rejects_us; /* its latest answer was that this node is no member of its cluster */
	char complaint[200];                                    /* the last failure that was reported */
};

TAILQ_HEAD(peer_list, peer);

struct peer_table {
	struct peer_list all;
	size_t n;
	const struct node_address *listed; /* in the configuration file, borrowed */
	size_t n_listed;
};

void peer_table_init(struct peer_table *table);
void peer_table_deinit(struct peer_table *table);

/* NULL: there is none. */
struct peer *peer_table_find(const struct peer_table *table, uint32_t node);
/* Due to be dialled at once. Addresses that are no addresses, or NULL, count as unknown. */
struct peer *peer_table_add(struct peer_table *table, uint32_t node, enum peer_standing standing,
			    const char *peer_address, const char *client_address);
void peer_table_drop(struct peer_table *table, struct peer *peer);

size_t peer_table_count(const struct peer_table *table, enum peer_standing standing);
void peer_table_set_addresses(struct peer *peer, const char *peer_address, const char *client_address);
/* Where it is dialled. Members are at the address that the cluster has agreed on. If nobody answers there as that node
 * for a while, the one in our configuration file is tried in turn: machines may all have got other addresses while they
 * were down, and without a majority nothing can be agreed on. */
const char *peer_table_address(const struct peer *peer);
void peer_table_miss(struct peer *peer, raft_usec now);
void peer_table_reach(struct peer *peer);
void peer_table_leave(struct peer *peer, raft_usec now);
bool peer_table_find_member(const struct node *node, uint32_t id, struct node_member *ret);
/* The node is founded: its configuration says who is a member; everybody else is leaving. */
void peer_table_follow(struct peer_table *table, const struct node *node, uint32_t self, raft_usec now);

#endif
