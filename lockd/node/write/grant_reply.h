/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the replies that list a session's grants. */
#ifndef LOCKD_NODE_WRITE_GRANT_REPLY_H
#define LOCKD_NODE_WRITE_GRANT_REPLY_H

#include "lockd/node/base/client.h"
#include "lockd/state/state.h"

struct replica;

/* Replies to a command with its fencing token, and with all of its grants unless it acquired a single plain lock. */
void held_reply(struct replica *replica, const struct asker *asker, const struct state_outcome *outcome);
/* Adds a page of the grants of the requests after sequence `after`, and sets `more` if further grants exist. */
void held_fill_page(struct replica *replica, state_session_id session, uint64_t after, Client__Reply *reply);
/* Adds the grant of a session that has only one. */
void held_fill_one(struct replica *replica, state_session_id session, Client__Reply *reply);

#endif
