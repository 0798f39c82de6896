/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/serve/field.h"

#include "api/limits.h"
#include "api/text.h"
#include "lockd/state/state.h"

#include <raft/raft.h>
#include <stdio.h>
#include <string.h>

#define FIELD_FAULT(fault, ...) ((void)snprintf((fault)->text, sizeof(fault)->text, __VA_ARGS__), true)

static bool field_size(const char *name, size_t n, size_t min, size_t max, struct field_fault *ret) {
	if (n >= min && n <= max)
		return false;
	return FIELD_FAULT(ret, "%s: must be %zu to %zu bytes long, but is %zu", name, min, max, n);
}

static bool field_text(const char *name, const ProtobufCBinaryData *text, size_t min, size_t max,
		       struct field_fault *ret) {
	if (field_size(name, text->len, min, max, ret))
		return true;
	return !text_is_valid(text->data, text->len) &&
	       FIELD_FAULT(ret, "%s: must be UTF-8 without control characters", name);
}

static bool field_name(const ProtobufCBinaryData *name, struct field_fault *ret) {
	return field_text("name", name, 1, LIMIT_NAME_BYTES_MAX, ret);
}

static bool field_positive(const char *name, uint64_t value, struct field_fault *ret) {
	return value == 0 && FIELD_FAULT(ret, "%s: must be greater than 0", name);
}

/* What every command of a session carries. */
static bool field_session(const Client__Request *request, struct field_fault *ret) {
	if (!request->session || request->session->opened == 0)
		return FIELD_FAULT(ret, "session: missing");
	if (request->sequence > LIMIT_SEQUENCE_MAX)
		return FIELD_FAULT(ret, "sequence: must be less than 2^63");
	return field_positive("sequence", request->sequence, ret);
}

/* A holder that sends keep-alives every third of its TTL survives an election, of which the first vote was split, and
 * a round trip on top. A heartbeat is the bound that the configured times set to a round trip. */
uint32_t field_ttl_ms_min(const struct raft_timing *timing) {
	raft_usec election_ms = (timing->election_max / 2 + 999) / 1000, round_trip_ms = timing->heartbeat / 1000;
	raft_usec ttl_ms = 3 * (2 * election_ms + round_trip_ms);

	if (ttl_ms > LIMIT_TTL_MS_MAX)
		return LIMIT_TTL_MS_MAX;
	return ttl_ms < LIMIT_TTL_MS_MIN ? LIMIT_TTL_MS_MIN : (uint32_t)ttl_ms;
}

static bool field_ttl(uint32_t ttl_ms, const struct raft_timing *timing, struct field_fault *ret) {
	uint32_t min = field_ttl_ms_min(timing);

	if (ttl_ms < min)
		return FIELD_FAULT(ret, "ttl_ms: %u is below this cluster's minimum TTL of %u ms", ttl_ms, min);
	return ttl_ms > LIMIT_TTL_MS_MAX &&
	       FIELD_FAULT(ret, "ttl_ms: %u is out of range; expected %u to %d", ttl_ms, min, LIMIT_TTL_MS_MAX);
}

static bool field_persona(const ProtobufCBinaryData *nonce, const ProtobufCBinaryData *owner,
			  const ProtobufCBinaryData *host, const ProtobufCBinaryData *label, struct field_fault *ret) {
	return field_size("nonce", nonce->len, LIMIT_NONCE_BYTES, LIMIT_NONCE_BYTES, ret) ||
	       field_text("owner", owner, 0, LIMIT_OWNER_BYTES_MAX, ret) ||
	       field_text("host", host, 0, LIMIT_HOST_BYTES_MAX, ret) ||
	       field_text("label", label, 0, LIMIT_LABEL_BYTES_MAX, ret);
}

static bool field_slot(uint32_t slot, struct field_fault *ret) {
	return slot >= LIMIT_SLOTS &&
	       FIELD_FAULT(ret, "slot: %u is out of range; expected 0 to %d", slot, LIMIT_SLOTS - 1);
}

static bool field_guest(const Command__Guest *guest, uint32_t stay, struct field_fault *ret) {
	if ((unsigned)guest->wish > COMMAND__GUEST__WISH__DETACH || guest->base.n_unknown_fields > 0)
		return FIELD_FAULT(ret, "guest: this field contains an option that is unknown to this version");
	return field_slot(guest->slot, ret) ||
	       (guest->stay >= stay &&
		FIELD_FAULT(ret, "guest: slot generation %u is out of range; expected less than %u", guest->stay,
			    stay));
}

static bool field_arrange(const Client__Arrange *arrange, struct field_fault *ret) {
	if (arrange->kind == CLIENT__ARRANGE__KIND__COPIES)
		return arrange->group > 0 && (arrange->group < LIMIT_COPIES_MIN || arrange->group > LIMIT_NODES_MAX) &&
		       FIELD_FAULT(ret, "copies: %u is out of range; expected %d to %d, or 0 for all nodes",
				   arrange->group, LIMIT_COPIES_MIN, LIMIT_NODES_MAX);
	if ((unsigned)arrange->kind > CLIENT__ARRANGE__KIND__BALANCE)
		return FIELD_FAULT(ret, "kind: %d is unknown to this version", (int)arrange->kind);
	for (size_t i = 0; i < arrange->n_slots; i++)
		if (field_slot(arrange->slots[i], ret))
			return true;
	return arrange->kind != CLIENT__ARRANGE__KIND__BALANCE &&
	       (arrange->group == 0 || arrange->group > LIMIT_GROUPS_MAX) &&
	       FIELD_FAULT(ret, "group: %u is out of range; expected 1 to %d", arrange->group, LIMIT_GROUPS_MAX);
}

static bool field_open(const Client__Open *open, const struct raft_timing *timing, struct field_fault *ret) {
	return field_ttl(open->ttl_ms, timing, ret) ||
	       field_persona(&open->nonce, &open->owner, &open->host, &open->label, ret);
}

static bool field_keep_alive(const Client__KeepAlive *keep_alive, struct field_fault *ret) {
	size_t n = keep_alive->n_sessions;

	return (n == 0 || n > LIMIT_SESSIONS_PER_KEEP_ALIVE) &&
	       FIELD_FAULT(ret, "sessions: the request lists %zu sessions; expected 1 to %d", n,
			   LIMIT_SESSIONS_PER_KEEP_ALIVE);
}

static bool field_acquire(const Client__Request *request, struct field_fault *ret) {
	return field_session(request, ret) || field_name(&request->acquire->name, ret) ||
	       field_text("value", &request->acquire->value, 0, LIMIT_VALUE_BYTES_MAX, ret);
}

static bool field_cancel(const Client__Request *request, struct field_fault *ret) {
	return field_session(request, ret) || field_positive("target", request->cancel->target, ret);
}

static bool field_release(const Client__Request *request, struct field_fault *ret) {
	return field_session(request, ret) || field_name(&request->release->name, ret) ||
	       field_positive("token", request->release->token, ret);
}

/* A prefix may end within a character, so only its size counts. */
static bool field_list(const Client__List *list, struct field_fault *ret) {
	return field_size("prefix", list->prefix.len, 0, LIMIT_NAME_BYTES_MAX, ret) ||
	       field_size("after", list->after.len, 0, LIMIT_NAME_BYTES_MAX, ret);
}

static bool field_is_read(const Client__Request *request) {
	return request->body_case == CLIENT__REQUEST__BODY_LIST || request->body_case == CLIENT__REQUEST__BODY_SHOW ||
	       request->body_case == CLIENT__REQUEST__BODY_SESSIONS ||
	       request->body_case == CLIENT__REQUEST__BODY_HISTORY ||
	       request->body_case == CLIENT__REQUEST__BODY_RULES || request->body_case == CLIENT__REQUEST__BODY_ACCESS;
}

/* ---- Since machine version 4 ---- */

static bool field_ms(const char *name, uint32_t ms, struct field_fault *ret) {
	return ms / (24 * 60 * 60 * 1000) >= LIMIT_REST_DAYS_MAX &&
	       FIELD_FAULT(ret, "%s: %u ms is too long; expected less than %d days", name, ms, LIMIT_REST_DAYS_MAX);
}

static bool field_target(const Client__Request *request, uint64_t target, struct field_fault *ret) {
	return field_session(request, ret) || field_positive("target", target, ret) ||
	       (target == request->sequence &&
		FIELD_FAULT(ret, "target: must be the sequence number of another request, not of this one"));
}

static bool field_permits(uint32_t permits, uint32_t of, struct field_fault *ret) {
	return (permits > of || (permits == 0 && of > 0)) &&
	       FIELD_FAULT(ret, "permits: %u is out of range; expected 1 to the semaphore's size (%u)", permits, of);
}

static bool field_part(const Command__Part *part, const Command__Part *before, struct field_fault *ret) {
	if (field_name(&part->name, ret) || field_permits(part->permits, part->of, ret))
		return true;
	if (!before || field_compare(before->name, part->name) < 0)
		return false;
	return FIELD_FAULT(ret, "parts: the lock names of a request must be sorted and distinct");
}

static bool field_take(const Client__Request *request, struct field_fault *ret) {
	const Command__Take *take = request->take;
	size_t bytes = 0;

	if (field_session(request, ret) || field_text("value", &take->value, 0, LIMIT_VALUE_BYTES_MAX, ret) ||
	    field_ms("delay_ms", take->delay_ms, ret) || field_ms("hold_ms", take->hold_ms, ret))
		return true;
	if (take->n_parts == 0 || take->n_parts > LIMIT_NAMES_MAX)
		return FIELD_FAULT(ret, "parts: the request lists %zu locks; expected 1 to %d", take->n_parts,
				   LIMIT_NAMES_MAX);
	for (size_t i = 0; i < take->n_parts; i++) {
		if (field_part(take->parts[i], i > 0 ? take->parts[i - 1] : NULL, ret))
			return true;
		bytes += take->parts[i]->name.len;
	}
	if (bytes > LIMIT_NAMES_BYTES_MAX)
		return FIELD_FAULT(ret, "parts: the lock names total %zu bytes; the maximum is %d", bytes,
				   LIMIT_NAMES_BYTES_MAX);
	return take->keep && (take->n_parts > 1 || take->parts[0]->of > 1) &&
	       FIELD_FAULT(ret, "keep: this flag (lock caching) is allowed only when acquiring a single exclusive "
				"lock");
}

static bool field_entrust(const Client__Request *request, struct field_fault *ret) {
	const Command__Entrust *entrust = request->entrust;

	if (field_session(request, ret))
		return true;
	if (entrust->digest.len == 0)
		return entrust->linger_ms > 0 && FIELD_FAULT(ret, "linger_ms: must be 0 unless the digest field is set");
	if (entrust->linger_ms < LIMIT_TTL_MS_MIN || entrust->linger_ms > LIMIT_TTL_MS_MAX)
		return FIELD_FAULT(ret, "linger_ms: %u is out of range; expected %d to %d", entrust->linger_ms,
				   LIMIT_TTL_MS_MIN, LIMIT_TTL_MS_MAX);
	return field_size("digest", entrust->digest.len, 32, 32, ret);
}

static bool field_inherit(const Command__Inherit *inherit, const struct raft_timing *timing, struct field_fault *ret) {
	const Command__Open *open = inherit->open;

	if (!open)
		return FIELD_FAULT(ret, "open: missing");
	if (open->guest)
		return FIELD_FAULT(ret, "guest: this field is not allowed in a session handover request");
	return field_ttl(open->ttl_ms, timing, ret) ||
	       field_persona(&open->nonce, &open->owner, &open->host, &open->label, ret) ||
	       field_positive("from", inherit->from, ret) ||
	       field_size("secret", inherit->secret.len, 1, LIMIT_SECRET_BYTES_MAX, ret);
}

static bool field_order(const Command__Order *order, struct field_fault *ret) {
	if (order->kind < COMMAND__ORDER__KIND__SWITCHOVER && order->value.len > 0)
		return FIELD_FAULT(ret, "value: only a switchover has one");
	switch (order->kind) {
	case COMMAND__ORDER__KIND__SWITCHOVER:
		return field_name(&order->name, ret) ||
		       field_text("value", &order->value, 1, LIMIT_VALUE_BYTES_MAX, ret);
	case COMMAND__ORDER__KIND__RECALL:
	case COMMAND__ORDER__KIND__SEIZE:
	case COMMAND__ORDER__KIND__BREAK:
		return field_name(&order->name, ret) || field_positive("token", order->token, ret);
	case COMMAND__ORDER__KIND__WAKE: return field_name(&order->name, ret);
	case COMMAND__ORDER__KIND__EVICT:
	case COMMAND__ORDER__KIND__END: return field_positive("session", order->session, ret);
	default: return FIELD_FAULT(ret, "kind: %d is unknown to this version", (int)order->kind);
	}
}

/* ---- Since machine version 5 ---- */

/* "anybody" is everybody already, and what begins like that is meant for one who is called so. */
static bool field_rule(const Record__Rule *rule, struct field_fault *ret) {
	if (!rule)
		return FIELD_FAULT(ret, "rule: missing");
	if (field_text("prefix", &rule->prefix, 0, LIMIT_NAME_BYTES_MAX, ret) ||
	    field_text("principal", &rule->principal, 1, LIMIT_PRINCIPAL_BYTES_MAX, ret) ||
	    field_ms("hold_ms", rule->hold_ms, ret))
		return true;
	if (rule->principal.len == 1 && rule->principal.data[0] == '*')
		return FIELD_FAULT(ret, "principal: '*' is not allowed; use 'anybody' to match all clients");
	if (rule->rights > (STATE_MAY_ALL | STATE_RULE_FLAGS))
		return FIELD_FAULT(ret, "rights: %u is out of range; expected 0 to 63", rule->rights);
	return rule->prefix.len > 0 && (rule->sessions > 0 || rule->locks > 0 || rule->waiters > 0) &&
	       FIELD_FAULT(ret, "sessions, locks, waiters: these limits apply per principal, so a rule that sets them "
				"must have an empty prefix");
}

static bool field_access(const Client__Access *access, struct field_fault *ret) {
	return field_size("principal", access->principal.len, 0, LIMIT_PRINCIPAL_BYTES_MAX, ret) ||
	       field_size("name", access->name.len, 0, LIMIT_NAME_BYTES_MAX, ret);
}

static bool field_attend(const Client__Request *request, struct field_fault *ret) {
	return (!request->session || request->session->opened == 0) && FIELD_FAULT(ret, "session: missing");
}

/* ---- Since machine version 10 ---- */

static bool field_lease(const Command__Lease *lease, const struct raft_timing *timing, struct field_fault *ret) {
	if (field_name(&lease->name, ret) || field_permits(lease->permits, lease->of, ret))
		return true;
	switch (lease->action) {
	case COMMAND__LEASE__ACTION__ACQUIRE:
		return (lease->ttl_ms > 0 && field_ttl(lease->ttl_ms, timing, ret)) ||
		       field_persona(&lease->nonce, &lease->owner, &lease->host, &lease->label, ret) ||
		       field_text("value", &lease->value, 0, LIMIT_VALUE_BYTES_MAX, ret) ||
		       field_ms("delay_ms", lease->delay_ms, ret) || field_ms("hold_ms", lease->hold_ms, ret);
	case COMMAND__LEASE__ACTION__RENEW:
		return field_positive("token", lease->token, ret) || field_size("nonce", lease->nonce.len, 0, 0, ret) ||
		       (lease->set_value && (field_positive("ttl_version", lease->ttl_version, ret) ||
					     field_text("value", &lease->value, 0, LIMIT_VALUE_BYTES_MAX, ret))) ||
		       (lease->ttl_version > 0 && lease->ttl_ms > 0 && field_ttl(lease->ttl_ms, timing, ret));
	case COMMAND__LEASE__ACTION__ABANDON:
		return field_size("nonce", lease->nonce.len, LIMIT_NONCE_BYTES, LIMIT_NONCE_BYTES, ret);
	case COMMAND__LEASE__ACTION__RELEASE:
		return field_ms("rest_ms", lease->rest_ms, ret) ||
		       (lease->nonce.len > 0 ? field_size("nonce", lease->nonce.len, LIMIT_NONCE_BYTES, LIMIT_NONCE_BYTES, ret)
					     : field_positive("token", lease->token, ret));
	case COMMAND__LEASE__ACTION__DECLARE: return field_ttl(lease->ttl_ms, timing, ret);
	default: return FIELD_FAULT(ret, "action: %d is unknown to this version", (int)lease->action);
	}
}

bool field_is_unknown(const ProtobufCMessage *message) {
	const ProtobufCMessageDescriptor *schema = message->descriptor;

	if (message->n_unknown_fields > 0)
		return true;
	for (unsigned i = 0; i < schema->n_fields; i++) {
		const ProtobufCFieldDescriptor *field = &schema->fields[i];
		const uint8_t *at = (const uint8_t *)message + field->offset;
		size_t n = 1;

		if (field->type != PROTOBUF_C_TYPE_MESSAGE)
			continue;
		if (field->label == PROTOBUF_C_LABEL_REPEATED)
			memcpy(&n, (const uint8_t *)message + field->quantifier_offset, sizeof n);
		for (size_t k = 0; k < n; k++) {
			const ProtobufCMessage *const *list = field->label == PROTOBUF_C_LABEL_REPEATED
								      ? *(const ProtobufCMessage *const *const *)at
								      : (const ProtobufCMessage *const *)at;

			if (list[k] && field_is_unknown(list[k]))
				return true;
		}
	}
	return false;
}

static bool field_read_level(const Client__Request *request, struct field_fault *ret) {
	int level = (int)request->read_level, max = CLIENT__READ_LEVEL__STALE;

	if (level == CLIENT__READ_LEVEL__LINEARIZABLE)
		return false;
	if (!field_is_read(request))
		return FIELD_FAULT(ret, "read_level: must be 0 in a request that is not a read, but is %d", level);
	return (level < 0 || level > max) &&
	       FIELD_FAULT(ret, "read_level: %d is out of range; expected 0 to %d", level, max);
}

/* "host:port", or nothing. */
static bool field_address(const char *name, const ProtobufCBinaryData *address, struct field_fault *ret) {
	size_t digits = 0, port = 0;

	if (address->len == 0)
		return false;
	if (field_text(name, address, 3, LIMIT_DIAL_ADDRESS_BYTES_MAX, ret))
		return true;
	for (size_t at = address->len; at-- > 0 && address->data[at] >= '0' && address->data[at] <= '9'; digits++)
		;
	for (size_t i = address->len - digits; i < address->len && port <= UINT16_MAX; i++)
		port = 10 * port + (size_t)(address->data[i] - '0');
	return (digits == 0 || address->len < digits + 2 || address->data[address->len - digits - 1] != ':' ||
		port == 0 || port > UINT16_MAX) &&
	       FIELD_FAULT(ret, "%s: must be host:port", name);
}

static bool field_member_change(const Client__MemberChange *change, struct field_fault *ret) {
	if (change->kind < CLIENT__MEMBER_CHANGE__KIND__VOTER || change->kind > CLIENT__MEMBER_CHANGE__KIND__SPARE)
		return FIELD_FAULT(ret, "kind: %d is unknown to this version", (int)change->kind);
	if (change->priority > UINT8_MAX)
		return FIELD_FAULT(ret, "priority: %u is out of range; expected 0 to %d", change->priority, UINT8_MAX);
	return field_positive("node", change->node, ret) || field_address("peer_address", &change->peer_address, ret) ||
	       field_address("client_address", &change->client_address, ret);
}

static bool field_change_members(const Client__ChangeMembers *change, struct field_fault *ret) {
	size_t n = change->n_changes;

	if (n == 0 || n > RAFT_MEMBERS_MAX)
		return FIELD_FAULT(ret, "changes: the request lists %zu changes; expected 1 to %d", n,
				   RAFT_MEMBERS_MAX);
	for (size_t i = 0; i < n; i++) {
		if (field_member_change(change->changes[i], ret))
			return true;
		for (size_t j = 0; j < i; j++) {
			if (change->changes[j]->node == change->changes[i]->node)
				return FIELD_FAULT(ret, "changes: node %u is listed twice", change->changes[i]->node);
		}
	}
	return false;
}

static bool field_backup(const Client__Backup *backup, struct field_fault *ret) {
	return backup->backup == 0 && backup->offset > 0 &&
	       FIELD_FAULT(ret, "offset: must be 0 for a new backup, but is %llu", (unsigned long long)backup->offset);
}

bool field_find_fault(const Client__Request *request, const struct raft_timing *timing, struct field_fault *ret) {
	if (field_read_level(request, ret))
		return true;
	switch (request->body_case) {
	case CLIENT__REQUEST__BODY_OPEN:
		return field_open(request->open, timing, ret) ||
		       (request->open->guest && field_guest(request->open->guest, request->stay, ret));
	case CLIENT__REQUEST__BODY_KEEP_ALIVE: return field_keep_alive(request->keep_alive, ret);
	case CLIENT__REQUEST__BODY_CLOSE: return field_session(request, ret);
	case CLIENT__REQUEST__BODY_ACQUIRE: return field_acquire(request, ret);
	case CLIENT__REQUEST__BODY_CANCEL: return field_cancel(request, ret);
	case CLIENT__REQUEST__BODY_RELEASE: return field_release(request, ret);
	case CLIENT__REQUEST__BODY_LIST: return field_list(request->list, ret);
	case CLIENT__REQUEST__BODY_SHOW: return field_name(&request->show->name, ret);
	case CLIENT__REQUEST__BODY_OBSERVE: return field_name(&request->observe->name, ret);
	case CLIENT__REQUEST__BODY_CHANGE_MEMBERS: return field_change_members(request->change_members, ret);
	case CLIENT__REQUEST__BODY_BACKUP: return field_backup(request->backup, ret);
	case CLIENT__REQUEST__BODY_TAKE: return field_take(request, ret);
	case CLIENT__REQUEST__BODY_GIVE:
		return field_target(request, request->give->target, ret) ||
		       field_ms("rest_ms", request->give->rest_ms, ret);
	case CLIENT__REQUEST__BODY_DOWNGRADE: return field_target(request, request->downgrade->target, ret);
	case CLIENT__REQUEST__BODY_DRAW: return field_target(request, request->draw->target, ret);
	case CLIENT__REQUEST__BODY_USE: return field_target(request, request->use->target, ret);
	case CLIENT__REQUEST__BODY_SET_VALUE:
		return field_session(request, ret) || field_name(&request->set_value->name, ret) ||
		       field_text("value", &request->set_value->value, 0, LIMIT_VALUE_BYTES_MAX, ret);
	case CLIENT__REQUEST__BODY_ENTRUST: return field_entrust(request, ret);
	case CLIENT__REQUEST__BODY_DETACH: return field_session(request, ret);
	case CLIENT__REQUEST__BODY_INHERIT: return field_inherit(request->inherit, timing, ret);
	case CLIENT__REQUEST__BODY_ORDER: return field_order(request->order, ret);
	case CLIENT__REQUEST__BODY_ATTEND: return field_attend(request, ret);
	case CLIENT__REQUEST__BODY_WATCH:
		return field_size("prefix", request->watch->prefix.len, 0, LIMIT_NAME_BYTES_MAX, ret);
	case CLIENT__REQUEST__BODY_HISTORY: return field_name(&request->history->name, ret);
	case CLIENT__REQUEST__BODY_SET_RULE: return field_rule(request->set_rule->rule, ret);
	case CLIENT__REQUEST__BODY_RULES:
		return request->rules->after && request->rules->after->principal.len == 0 &&
		       FIELD_FAULT(ret, "after: the principal in this pagination cursor must not be empty");
	case CLIENT__REQUEST__BODY_ACCESS: return field_access(request->access, ret);
	case CLIENT__REQUEST__BODY_LEASE:
		return field_lease(request->lease, timing, ret) ||
		       (request->lease_holder.len > 0 &&
			field_size("lease_holder", request->lease_holder.len, LIMIT_NONCE_BYTES, LIMIT_NONCE_BYTES, ret));
	case CLIENT__REQUEST__BODY_ARRANGE: return field_arrange(request->arrange, ret);
	default: return false;
	}
}
