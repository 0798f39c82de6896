/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/serve/routing.h"

#include "lockd/node/boot/groups.h"
#include "lockd/node/replica.h"

#include "api/slot.h"

#include <lockd/status.h>

static uint32_t routing_group(const Client__Request *request) {
	if (request->session)
		return request->session->group;
	if (request->body_case == CLIENT__REQUEST__BODY_KEEP_ALIVE)
		return request->keep_alive->group;
	return request->group;
}

/* Returns lock name number `i` of the request, or NULL after the last one. */
static const ProtobufCBinaryData *routing_name(const Client__Request *request, size_t i) {
	if (request->body_case == CLIENT__REQUEST__BODY_TAKE)
		return i < request->take->n_parts ? &request->take->parts[i]->name : NULL;
	if (i > 0)
		return NULL;
	switch (request->body_case) {
	case CLIENT__REQUEST__BODY_ACQUIRE: return &request->acquire->name;
	case CLIENT__REQUEST__BODY_RELEASE: return &request->release->name;
	case CLIENT__REQUEST__BODY_SET_VALUE: return &request->set_value->name;
	case CLIENT__REQUEST__BODY_SHOW: return &request->show->name;
	case CLIENT__REQUEST__BODY_OBSERVE: return &request->observe->name;
	case CLIENT__REQUEST__BODY_HISTORY: return &request->history->name;
	case CLIENT__REQUEST__BODY_LEASE:
		return request->lease->action != COMMAND__LEASE__ACTION__DECLARE ? &request->lease->name : NULL;
	case CLIENT__REQUEST__BODY_ORDER: return request->order->name.len > 0 ? &request->order->name : NULL;
	default: return NULL;
	}
}

#define ROUTING_FAULT(fault, status, ...) ((void)snprintf((fault)->text, sizeof(fault)->text, __VA_ARGS__), (status))

static bool routing_is_first(const Client__Request *request) {
	return request->body_case == CLIENT__REQUEST__BODY_CHANGE_MEMBERS ||
	       request->body_case == CLIENT__REQUEST__BODY_ARRANGE ||
	       request->body_case == CLIENT__REQUEST__BODY_RECOVER ||
	       request->body_case == CLIENT__REQUEST__BODY_GROUPS;
}

int destination_find(const struct node *node, const Client__Request *request, struct replica **ret,
		     struct field_fault *ret_fault) {
	uint32_t group = routing_group(request);
	struct replica *replica = group > NODE_GROUP_MEMBERS ? node_find_replica(node, group) : node->replicas[0];

	if (!replica && group <= LIMIT_GROUPS_MAX)
		return ROUTING_FAULT(ret_fault, LOCKD_NOT_LEADER, "group %u is not known to this node", group);
	/* A session of another group is treated like any unknown session. */
	if (!replica && node->n_replicas == 1 && (request->group <= NODE_GROUP_MEMBERS || node_is_blank(node)))
		replica = node->replicas[0];
	if (!replica)
		return ROUTING_FAULT(ret_fault, LOCKD_INVALID, "group: %u does not exist; expected 1 to %zu", group,
				     node->n_replicas);
	if (replica->group != NODE_GROUP_MEMBERS && routing_is_first(request))
		return ROUTING_FAULT(ret_fault, LOCKD_INVALID,
				     "group: only group 1 accepts this request, but it was sent to group %u", group);
	*ret = replica;
	return LOCKD_OK;
}

/* A new group must not allow everything while it waits for its access rules. It is empty, so listing it is safe. */
static bool routing_needs_rules(const Client__Request *request) {
	return request->body_case != CLIENT__REQUEST__BODY_LIST &&
	       request->body_case != CLIENT__REQUEST__BODY_SESSIONS &&
	       request->body_case != CLIENT__REQUEST__BODY_WATCH;
}

/* If a request spans several slots, the state machine refuses those that have moved and stores that result. */
static int routing_check_multi_slot(const struct replica *replica, const Client__Request *request) {
	const ProtobufCBinaryData *name;

	for (size_t i = 0; (name = routing_name(request, i)); i++) {
		uint32_t slot = slot_of_name(name->data, name->len);

		if (slot_map_find_in(replica, slot) != replica->group &&
		    state_get_place(replica->state, slot)->stay == 0)
			return LOCKD_MOVED;
	}
	return LOCKD_OK;
}

int destination_check(const struct replica *replica, const Client__Request *request, uint32_t *ret_stay) {
	const Command__Guest *guest = request->body_case == CLIENT__REQUEST__BODY_OPEN ? request->open->guest : NULL;
	const ProtobufCBinaryData *name, *further;
	uint32_t slot, stay;

	if (replica->node->n_replicas == 1 && request->stay == 0 && !guest)
		return LOCKD_OK;
	if (!groups_serves(replica) && routing_needs_rules(request))
		return LOCKD_BUSY;
	name = routing_name(request, 0);
	if (!name && !guest)
		return request->stay > state_get_moves(replica->state)->done ? LOCKD_MOVED : LOCKD_OK;

	slot = guest ? guest->slot : slot_of_name(name->data, name->len);
	for (size_t i = 1; (further = routing_name(request, i)); i++)
		if (slot_of_name(further->data, further->len) != slot)
			return routing_check_multi_slot(replica, request);
	stay = state_get_place(replica->state, slot)->stay;
	if (slot_map_find_in(replica, slot) != replica->group || request->stay != stay)
		return LOCKD_MOVED;
	*ret_stay = stay;
	return LOCKD_OK;
}
