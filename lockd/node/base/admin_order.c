/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/base/admin_order.h"

#include "api/slot.h"
#include "lockd/node/replica.h"

#include <lockd/status.h>

/* Returns false for a request that cannot undo another, because it has a session or names a token or a session. */
static bool admin_order_find_target(const Client__Request *body, ProtobufCBinaryData *ret) {
	switch (body->body_case) {
	case CLIENT__REQUEST__BODY_SET_RULE: *ret = body->set_rule->rule->principal; return true;
	case CLIENT__REQUEST__BODY_ORDER:
		*ret = body->order->name;
		return body->order->kind == COMMAND__ORDER__KIND__WAKE ||
		       body->order->kind == COMMAND__ORDER__KIND__SWITCHOVER;
	case CLIENT__REQUEST__BODY_CHANGE_MEMBERS:
	case CLIENT__REQUEST__BODY_TRANSFER_LEADER:
	case CLIENT__REQUEST__BODY_ARRANGE:
	case CLIENT__REQUEST__BODY_RECOVER: *ret = (ProtobufCBinaryData){0}; return true;
	default: return false;
	}
}

bool admin_order_admit(struct replica *replica, node_connection connection, uint64_t id, const Client__Request *body) {
	const uint64_t first = replica->status.term << 40 | (uint64_t)replica->group << 32;
	struct admin_order *order = &replica->admin_order;
	Client__Reply reply = CLIENT__REPLY__INIT;
	ProtobufCBinaryData target;
	uint64_t *admitted, sequence;

	if (!admin_order_find_target(body, &target))
		return true;
	if (order->first != first)
		*order = (struct admin_order){.first = first, .issued = first};
	admitted = &order->admitted[target.len > 0 ? slot_of_name(target.data, target.len) % ADMIN_ORDER_BUCKETS : 0];
	sequence = body->admin_sequence > 0 ? body->admin_sequence : ++order->issued;
	if (sequence > first && sequence >= *admitted && sequence <= order->issued) {
		*admitted = sequence;
		return true;
	}
	reply.status = LOCKD_MISMATCH;
	reply.admin_sequence = ++order->issued;
	client_reply(replica->node, connection, id, &reply);
	return false;
}
