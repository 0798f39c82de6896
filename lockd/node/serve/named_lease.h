/* SPDX-License-Identifier: Apache-2.0 */
/* The leader's part in leases by name (docs/adr/0032-leases-by-name.md): admission and replies. */
#ifndef LOCKD_NODE_SERVE_NAMED_LEASE_H
#define LOCKD_NODE_SERVE_NAMED_LEASE_H

#include "api/command.pb-c.h"
#include "lockd/node/base/client.h"
#include "lockd/state/state.h"

struct replica;

/* Sets the fields of a Lease command that the leader controls. */
void named_lease_complete(const struct replica *replica, Command__Command *command);

/* Returns false, after replying, if group 1 must record the lease's TTL first. */
bool named_lease_admit(struct replica *replica, node_connection connection, uint64_t id, const Command__Lease *lease);

/* Replies after the timer of a lease that holds its lock has been restarted. */
void named_lease_reply(struct replica *replica, const struct asker *asker, state_session_id id);
void named_lease_reply_queued(struct replica *replica, const struct asker *asker, const struct state_outcome *outcome,
			      uint32_t ttl_ms);
/* Replies for a lease that has ended or moved since the command. Repeating the request shows which. */
void named_lease_retry(struct replica *replica, const struct asker *asker);

#endif
