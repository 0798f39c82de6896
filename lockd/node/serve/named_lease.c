/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/serve/named_lease.h"

#include "lockd/node/replica.h"
#include "lockd/node/serve/field.h"
#include "lockd/node/write/grant_reply.h"
#include "lockd/node/write/seat.h"

#include <lockd/status.h>

void named_lease_complete(const struct replica *replica, Command__Command *command) {
	uint32_t default_ms = field_ttl_ms_min(&replica->node->config.timing);
	Command__Lease *lease = command->lease;

	/* With a session, the command would bypass the permission check of admission. */
	command->session = NULL;
	if (lease->action != COMMAND__LEASE__ACTION__ACQUIRE)
		return;
	if (default_ms < LIMIT_LEASE_QUEUE_TTL_MS)
		default_ms = LIMIT_LEASE_QUEUE_TTL_MS;
	if (lease->ttl_ms == 0)
		lease->ttl_ms = default_ms;
	lease->queue_ttl_ms = lease->ttl_ms < default_ms ? lease->ttl_ms : default_ms;
}

bool named_lease_admit(struct replica *replica, node_connection connection, uint64_t id, const Command__Lease *lease) {
	Client__Reply reply = CLIENT__REPLY__INIT;

	if (lease->action != COMMAND__LEASE__ACTION__ACQUIRE || replica->group == NODE_GROUP_MEMBERS ||
	    lease->ttl_ms <= state_get_group(replica->node->replicas[0]->state)->longest_lease_ms)
		return true;
	reply.status = LOCKD_BUSY;
	reply.ttl_ms = lease->ttl_ms;
	client_reply(replica->node, connection, id, &reply);
	return false;
}

void named_lease_retry(struct replica *replica, const struct asker *asker) {
	client_reply_status(replica->node, asker->connection, asker->id, LOCKD_MOVED, NULL);
}

void named_lease_reply(struct replica *replica, const struct asker *asker, state_session_id id) {
	Client__Reply reply = CLIENT__REPLY__INIT;
	struct state_session session;

	if (!state_get_session(replica->state, id, &session)) {
		named_lease_retry(replica, asker);
		return;
	}
	if (!session.renewable) {
		client_reply_status(replica->node, asker->connection, asker->id, LOCKD_RECALLED, NULL);
		return;
	}
	reply.revision = replica_revision(replica);
	reply.ttl_ms = session.ttl_ms;
	held_fill_one(replica, id, &reply);
	client_reply(replica->node, asker->connection, asker->id, &reply);
}

/* A waiter relies on no lease, so this reply need not wait until its renewal is in the log. */
void named_lease_reply_queued(struct replica *replica, const struct asker *asker, const struct state_outcome *outcome,
			      uint32_t ttl_ms) {
	Client__Reply reply = CLIENT__REPLY__INIT;

	seat_wait(replica, asker, outcome);
	reply.status = LOCKD_QUEUED;
	reply.ttl_ms = ttl_ms;
	/* A try-lock waits only for the recall of a cached lock. */
	reply.parking = outcome->wait_ms == STATE_WAIT_FOREVER;
	client_reply(replica->node, asker->connection, asker->id, &reply);
}
