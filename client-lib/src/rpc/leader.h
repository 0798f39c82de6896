/* SPDX-License-Identifier: Apache-2.0 */
/* Who leads a group, as far as this handle knows. Requests go to the leader only; everybody else would refuse them.
 *
 * A refusal or a HELLO_REPLY may name the leader. The client also asks the connected nodes in turn while it knows none,
 * because one may be cut off, and while the leader's answers are overdue or its silence says nothing, because a leader
 * that hangs keeps its connections open. See rules 1, 2 and 6 in CONNECTIONS.md. */
#ifndef CLIENT_LEADER_H
#define CLIENT_LEADER_H

#include "client-lib/src/rpc/quorum_diagnosis.h"

#include "api/client.pb-c.h"

#include <stdbool.h>
#include <stdint.h>

struct lockd_client;
struct lockd__connection;
struct lockd__group;

struct lockd__leader {
	uint32_t node;     /* 0: not known. Otherwise it is connected */
	uint32_t expected; /* named as leader before it was connected; 0: none */
	uint64_t term_max; /* the greatest term that a node has told of */
	/* The term of the last leader that a node has named in its greeting or news. */
	uint64_t named_term;
	/* The last leader's silent connection, which still has the group's requests; NULL if `node` is set. */
	const struct lockd__connection *suspended;
	int64_t lost_us;  /* when `node` last became 0, or was first needed */
	int64_t cut_us;   /* when its connection last failed while other nodes named it; 0 after an election began */
	int64_t pause_us; /* is added to the pause before the next question */
	/* The question on its way: at most one. */
	struct lockd__connection *asked;
	uint64_t ask_id;
	int64_t asked_us; /* when it was sent */
	int64_t ask_us;   /* leader not known: when to ask next, or to stop waiting for the answer */
	unsigned asks;    /* in a row without finding out */
	unsigned hops;    /* hints followed since a node last answered as leader */
	unsigned turn;    /* whom to ask next */
	int64_t check_us; /* when to look for overdue answers */
	bool doubted;
	bool unwatched; /* no tick is scheduled that would notice an overdue answer */
	bool searching; /* the connected nodes have named no usable leader for a while, so the others are needed */
	struct lockd__voters voters;
};

/* All with the client's mutex held. */

/* The leader's connection; NULL: nowhere to send. */
struct lockd__connection *lockd__leader_connection(const struct lockd__group *group);

/* Somebody names `node` as leader (0: knows none). It becomes the leader if it is connected; what is outstanding
 * elsewhere is sent to it. */
void lockd__leader_hint(struct lockd__group *group, uint32_t node);

/* The leader is not the leader any more, or is out of reach. */
void lockd__leader_lost(struct lockd__group *group);

/* Takes a HELLO_REPLY, which is the connection's greeting or later news. */
void lockd__leader_take_greeting(struct lockd_client *client, struct lockd__connection *connection,
				 const Client__HelloReply *reply);

/* Handles the statuses by which a node says that it does not lead: NOT_LEADER and LEADER_CHANGED. */
void lockd__leader_refused(struct lockd__group *group, struct lockd__connection *connection,
			   const Client__Reply *reply);

/* A request of this group has been sent. Makes sure that a tick notices if its answer is overdue. */
void lockd__leader_watch(struct lockd__group *group, int64_t now_us);

/* The connection is dead or silent. */
void lockd__leader_gone(struct lockd_client *client, struct lockd__connection *connection);

bool lockd__leader_answered(struct lockd_client *client, struct lockd__connection *connection, uint64_t frame_id,
			    const Client__Reply *reply);

/* Asks when it is due. Returns when to come again. */
int64_t lockd__leader_tick(struct lockd_client *client, int64_t now_us);

#endif
