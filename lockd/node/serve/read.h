/* SPDX-License-Identifier: Apache-2.0 */
/* Answers from the state: locks, sessions, the node's own status. */
#ifndef LOCKD_NODE_READ_H
#define LOCKD_NODE_READ_H

#include "lockd/node/base/client.h"
#include "lockd/node/base/reply_fields.h"
#include "lockd/state/state.h"
#include "lockd/node/serve/query.h"

/* A session on the wire and the id that it points to. */
struct read_session {
	Client__Session session;
	Client__SessionId id, parent;
};

/* Fills *ret, which points to *holder. */
void read_fill_event(struct replica *replica, const struct state_event *event, Client__Event *ret,
		     struct read_session *holder);
/* Fills *ret and returns &ret->session. Of a session that ended long ago only the id is known. */
Client__Session *read_fill_session(struct replica *replica, state_session_id id, struct read_session *ret);

/* What every answer to a read says about itself. */
Client__Reply read_begin_reply(const struct replica *replica, Client__ReadLevel level);
/* A read that may be answered; the answer says at what level, by whom and how old it may be. Returns false, and does
 * not answer, if the read needs a proof first: a denial is final, and this node may be catching up with the rules. */
bool read_serve(struct replica *replica, const struct query *query);
/* Needs no proof: what this node knows, whether or not it leads. */
void read_status(struct replica *replica, node_connection connection, uint64_t id);

#endif
