/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/serve/admission.h"

#include "lockd/node/replica.h"

#include <lockd/status.h>

/* The last eighth is kept for connections with little under way: one that floods leaves room for whoever does not. */
static bool admission_has_room(size_t used, size_t more, size_t max, bool modest) {
	size_t end = modest ? max : max - max / 8;

	return used <= end && more <= end - used;
}

static int admission_check_bounds(const struct replica *replica, const struct client *client, size_t bytes) {
	const struct node *node = replica->node;
	bool modest = client->requests < LIMIT_REQUESTS_PER_CONNECTION_MODEST;

	if (client->requests < LIMIT_REQUESTS_PER_CONNECTION_MAX &&
	    admission_has_room(node->pending_requests, 1, node->config.pending_requests_max, modest) &&
	    admission_has_room(node->pending_bytes, bytes, LIMIT_PENDING_BYTES_MAX, modest))
		return LOCKD_OK;
	return LOCKD_BUSY;
}

static bool admission_frees_locks(const Client__Request *request) {
	switch (request->body_case) {
	case CLIENT__REQUEST__BODY_RELEASE:
	case CLIENT__REQUEST__BODY_GIVE:
	case CLIENT__REQUEST__BODY_DOWNGRADE:
	case CLIENT__REQUEST__BODY_CANCEL:
	case CLIENT__REQUEST__BODY_CLOSE:
	case CLIENT__REQUEST__BODY_DETACH: return true;
	case CLIENT__REQUEST__BODY_LEASE: /* a renewal must not be crowded out either */
		return request->lease->action != COMMAND__LEASE__ACTION__ACQUIRE;
	case CLIENT__REQUEST__BODY_OPEN:
		return request->open->guest && request->open->guest->wish >= COMMAND__GUEST__WISH__CLOSE;
	default: return false;
	}
}

/* Requests that free locks may exceed each limit by 1/128, so that acquires cannot crowd them out. */
static size_t admission_with_reserve(size_t max) {
	return max + max / 128;
}

static bool admission_has_reserve(const struct node *node, const struct client *client, size_t bytes) {
	bool modest = client->requests < LIMIT_REQUESTS_PER_CONNECTION_MODEST;

	return client->requests < admission_with_reserve(LIMIT_REQUESTS_PER_CONNECTION_MAX) &&
	       admission_has_room(node->pending_requests, 1, admission_with_reserve(node->config.pending_requests_max),
				  modest) &&
	       admission_has_room(node->pending_bytes, bytes, admission_with_reserve(LIMIT_PENDING_BYTES_MAX), modest);
}

/* What is applied here says nothing while the cluster goes on without this node, or does not count on it yet. */
static bool admission_is_member(const struct replica *replica) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);

	return members && !node_is_blank(replica->node) && members_name_us(replica->node, members);
}

int admission_check_read(const struct replica *replica, const struct client *client, const Client__Request *request,
			 size_t bytes, const char **ret_text) {
	if (replica->node->stopping)
		return LOCKD_NOT_LEADER;
	if (!replica->leading &&
	    (request->body_case == CLIENT__REQUEST__BODY_OBSERVE || request->body_case == CLIENT__REQUEST__BODY_WATCH ||
	     request->body_case == CLIENT__REQUEST__BODY_ATTEND))
		return LOCKD_NOT_LEADER;
	if (!replica->leading && !admission_is_member(replica)) {
		*ret_text = node_is_blank(replica->node) ? "the node belongs to no cluster yet"
							 : "the node is not a member of the cluster";
		return LOCKD_NOT_LEADER;
	}
	return admission_check_bounds(replica, client, bytes);
}

int admission_retry_status(const Client__Request *request) {
	return request->body_case == CLIENT__REQUEST__BODY_LEASE ? LOCKD_MOVED : LOCKD_BUSY;
}

int admission_check_command(const struct replica *replica, const struct client *client, const Client__Request *request,
			    size_t bytes) {
	if (replica->node->stopping)
		return LOCKD_NOT_LEADER;
	if (replica->node->blocked)
		return LOCKD_DISK_FULL;
	if (!replica->leading)
		return LOCKD_NOT_LEADER;
	/* The log is held in memory: until a checkpoint makes room, nothing is added. */
	if (replica->cache.bytes >= LIMIT_RETAINED_LOG_BYTES_MAX)
		return LOCKD_BUSY;
	if (admission_check_bounds(replica, client, bytes) == LOCKD_OK)
		return LOCKD_OK;
	return admission_frees_locks(request) && admission_has_reserve(replica->node, client, bytes) ? LOCKD_OK : LOCKD_BUSY;
}
