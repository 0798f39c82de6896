/* SPDX-License-Identifier: Apache-2.0 */
/* Recall subscriptions. The leader notifies a session when one of its locks is recalled or revoked. After a leader
 * change the client subscribes again and first receives all outstanding recalls, so it misses none.
 * Revocations are not stored: the client detects them by comparing its locks with the grants in the reply. */
#ifndef LOCKD_NODE_SERVE_RECALL_H
#define LOCKD_NODE_SERVE_RECALL_H

#include "lockd/node/base/client.h"
#include "lockd/state/state.h"

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>

struct replica;

struct subscription {
	RB_ENTRY(subscription) by_session, by_connection;
	state_session_id session;
	node_connection connection;
	uint64_t id;                  /* frame id of the Attend */
	struct recall_replay *replay; /* NULL once all recalls that preceded the subscription have been sent */
};

RB_HEAD(subscriptions_by_session, subscription);
RB_HEAD(subscriptions_by_connection, subscription);

struct attentions {
	struct subscriptions_by_session by_session;
	struct subscriptions_by_connection by_connection;
};

/* Replies to the request, with a page of grants if it asks for one, and subscribes the session. */
void attend_begin(struct replica *replica, const struct asker *asker, const Client__Request *request);
/* After a rule change: recalls the cached locks whose sessions may no longer acquire them. */
void attentions_review(struct replica *replica);
/* Sends the event for a WANTED or TAKEN outcome. */
void attend_tell(struct replica *replica, const struct state_outcome *outcome);
/* Ends the subscription with MOVED after some of the session's locks were exported, so that the client also subscribes
 * in their new group. */
void attend_split(struct replica *replica, state_session_id session);
void attend_end_session(struct replica *replica, state_session_id session);
void attentions_forget_connection(struct replica *replica, node_connection connection);
/* Ends all subscriptions with NOT_LEADER after this node has lost leadership. */
void attentions_resign(struct replica *replica);
void attentions_clear(struct attentions *attentions);

#endif
