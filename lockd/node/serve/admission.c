/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/serve/admission.h"

#include "api/share.h"
#include "lockd/node/replica.h"

#include <lockd/status.h>

/* The last eighth is kept for connections with little under way: one that floods leaves room for whoever does not. */
static bool admission_has_room(size_t used, size_t more, size_t max, bool modest) {
	size_t end = modest ? max : max - max / 8;

	return used <= end && more <= end - used;
}

/* A principal that uses little may use the reserve, however many requests its connection has. */
static inline bool admission_fits(const struct node *node, const struct client *client, enum usage_resource resource,
				  size_t max, size_t more) {
	size_t used = node->usages.used[resource];

	return admission_has_room(used, more, max, client->requests < LIMIT_REQUESTS_PER_CONNECTION_MODEST) ||
	       share_admits(max, used > max ? used : max, client->usage->used[resource], more);
}

static bool admission_is_within_bounds(const struct node *node, const struct client *client, size_t bytes) {
	return client->requests < LIMIT_REQUESTS_PER_CONNECTION_MAX &&
	       admission_fits(node, client, USAGE_REQUESTS, node->config.pending_requests_max, 1) &&
	       admission_fits(node, client, USAGE_REQUEST_BYTES, LIMIT_PENDING_BYTES_MAX, bytes);
}

static int admission_refuse(struct node *node, const struct client *client, size_t bytes) {
	if (!admission_fits(node, client, USAGE_REQUESTS, node->config.pending_requests_max, 1))
		usage_log_refusal(node, client->usage, USAGE_REQUESTS, node->config.pending_requests_max);
	else if (!admission_fits(node, client, USAGE_REQUEST_BYTES, LIMIT_PENDING_BYTES_MAX, bytes))
		usage_log_refusal(node, client->usage, USAGE_REQUEST_BYTES, LIMIT_PENDING_BYTES_MAX);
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

bool admission_admit_connection(struct node *node, struct client *client, uint32_t sockets) {
	const size_t max = node->config.connections_max, used = node->usages.used[USAGE_CONNECTIONS];
	const size_t base = 8 * node->config.connections_reserve; /* the limit that has a reserve of this size */

	tally_hello(node, client->usage);
	if (used + sockets > max &&
	    !share_admits(base, used + base - max, client->usage->used[USAGE_CONNECTIONS], sockets)) {
		usage_log_refusal(node, client->usage, USAGE_CONNECTIONS, max);
		client->usage->counters->refusals++;
		return false;
	}
	client->sockets = sockets;
	client->usage->counters->connections++;
	usage_add(node, client->usage, USAGE_CONNECTIONS, sockets);
	return true;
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
	if (admission_is_within_bounds(replica->node, client, bytes))
		return LOCKD_OK;
	return admission_refuse(replica->node, client, bytes);
}

int admission_retry_status(const Client__Request *request) {
	return request->body_case == CLIENT__REQUEST__BODY_LEASE ? LOCKD_MOVED : LOCKD_BUSY;
}

int admission_check_command(const struct replica *replica, const struct client *client, const Client__Request *request,
			    size_t bytes, bool *ret_reserved) {
	if (replica->node->stopping)
		return LOCKD_NOT_LEADER;
	if (replica->node->blocked)
		return LOCKD_DISK_FULL;
	if (!replica->leading)
		return LOCKD_NOT_LEADER;
	/* The log is held in memory: until a checkpoint makes room, nothing is added. */
	if (replica->cache.bytes >= LIMIT_RETAINED_LOG_BYTES_MAX)
		return LOCKD_BUSY;
	if (admission_is_within_bounds(replica->node, client, bytes))
		return LOCKD_OK;
	if (!admission_frees_locks(request))
		return admission_refuse(replica->node, client, bytes);
	/* These requests have a further 1/128 to themselves, so that neither reads nor acquires can crowd them out. */
	*ret_reserved = usage_admits(replica->node, client->usage, USAGE_RELEASES,
				     (replica->node->config.pending_requests_max + 127) / 128, asker_weight(bytes));
	return *ret_reserved ? LOCKD_OK : LOCKD_BUSY;
}
