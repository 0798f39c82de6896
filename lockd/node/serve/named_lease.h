/* SPDX-License-Identifier: Apache-2.0 */
/* The leader's part in leases by name (docs/adr/0032-leases-by-name.md): admission and replies. */
#ifndef LOCKD_NODE_SERVE_NAMED_LEASE_H
#define LOCKD_NODE_SERVE_NAMED_LEASE_H

#include "api/command.pb-c.h"
#include "lockd/node/base/client.h"
#include "lockd/state/state.h"

struct query;
struct replica;

/* Sets the fields of a Lease command that the leader controls. */
void named_lease_complete(const struct replica *replica, const Client__Request *request, Command__Command *command);

/* Treats an admitted renewal like a session's keep-alive. Returns false if it needs a log entry instead. */
bool named_lease_queue_keep_alive(struct replica *replica, const struct asker *asker, const Command__Lease *lease);
/* Answers such a keep-alive after the leadership has been confirmed. */
void named_lease_serve_keep_alive(struct replica *replica, const struct query *query);

/* The last step before the command is queued. Returns false after replying, which happens if the request was withdrawn,
 * has been executed, has an outdated version, does not suit the lease's mode, or if group 1 must record the lease's TTL
 * first. */
bool named_lease_admit(struct replica *replica, node_connection connection, uint64_t id,
		       const Client__Request *request);

/* Whether the lease's timer restarts when the command succeeds. Records the command as pending, and describes
 * it in `asker`. */
bool named_lease_restarts_timer(struct replica *replica, const Client__Request *request, struct asker *asker);

/* Replies after the timer of a lease that holds its lock has been restarted. */
void named_lease_reply(struct replica *replica, const struct asker *asker, state_session_id id, raft_usec arrived);
void named_lease_reply_queued(struct replica *replica, const struct asker *asker, const struct state_outcome *outcome,
			      uint32_t ttl_ms);
/* Replies for a lease that has ended or moved since the command. Repeating the request shows which. */
void named_lease_retry(struct replica *replica, const struct asker *asker);

#endif
