/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/write/audit_log.h"

#include "lockd/node/base/reply_fields.h"
#include "lockd/node/replica.h"

#include "api/admin_operation.h"
#include "api/log_quote.h"

#include <assert.h>
#include <lockd/status.h>
#include <stdarg.h>
#include <stdio.h>

void audit_log_add(struct deed *record, const char *format, ...) {
	size_t space = sizeof record->text - record->n;
	va_list args;
	int n;

	va_start(args, format);
	n = vsnprintf(record->text + record->n, space, format, args);
	va_end(args);
	assert(n >= 0);
	record->n += (size_t)n < space ? (size_t)n : space - 1;
}

/* Quotes the text so that it cannot forge further fields. field.c and client_meet() reject control characters. */
static void audit_log_add_text(struct deed *record, const char *key, const uint8_t *text, size_t n) {
	audit_log_add(record, " %s=\"", key);
	for (size_t i = 0; i < n; i++)
		audit_log_add(record, text[i] == '"' || text[i] == '\\' ? "\\%c" : "%c", text[i]);
	audit_log_add(record, "\"");
}

/* A value can exceed a whole record. It is shortened between UTF-8 characters, so that the closing quote fits. */
static void audit_log_add_value(struct deed *record, const char *key, ProtobufCBinaryData value) {
	enum { VALUE_BYTES_MAX = 256 };
	size_t n = value.len < VALUE_BYTES_MAX ? value.len : VALUE_BYTES_MAX;

	while (n > 0 && n < value.len && (value.data[n] & 0xc0) == 0x80)
		n--;
	audit_log_add_text(record, key, value.data, n);
}

static void audit_log_add_session(const struct replica *replica, struct deed *record, state_session_id id) {
	struct state_session session;

	/* Its sub-sessions in other groups can outlive a session. */
	if (!state_get_session(replica->state, id, &session))
		session = (struct state_session){.epoch = replica->node->epoch, .group = replica->group};
	audit_log_add(record, " session=%u.%u.%llu", session.epoch, session.group, (unsigned long long)id);
}

void audit_log_add_field(struct deed *record, const char *key, struct state_text text) {
	char quoted[2 * LIMIT_NAME_BYTES_MAX + 5];
	size_t n = strlen(log_quote(text.bytes, text.n, sizeof quoted, quoted));

	if (n > 0 && record->n + strlen(key) + n + sizeof " =\"\"" <= sizeof record->text)
		audit_log_add(record, " %s=\"%s\"", key, quoted);
}

/* A sub-session appears under the ID of its session, as in the replies to reads. */
void audit_log_add_holder(const struct replica *replica, struct deed *record, const struct state_session *session) {
	if (session->parent > 0)
		audit_log_add_session(replica->node->replicas[0], record, session->parent);
	else
		audit_log_add(record, " session=%u.%u.%llu", session->epoch, session->group,
			      (unsigned long long)session->id);
	audit_log_add_field(record, "who", session->principal);
	audit_log_add_field(record, "owner", session->owner);
	audit_log_add_field(record, "host", session->host);
	if (session->pid > 0)
		audit_log_add(record, " pid=%u", session->pid);
	audit_log_add_field(record, "label", session->label);
}

static void audit_log_add_admin_operation(const struct replica *replica, struct deed *record,
					  const Command__Order *order) {
	static const char *const names[] = {
		[COMMAND__ORDER__KIND__RECALL] = "recall",         [COMMAND__ORDER__KIND__SEIZE] = "seize",
		[COMMAND__ORDER__KIND__BREAK] = "break",           [COMMAND__ORDER__KIND__WAKE] = "wake",
		[COMMAND__ORDER__KIND__EVICT] = "evict",           [COMMAND__ORDER__KIND__END] = "end",
		[COMMAND__ORDER__KIND__SWITCHOVER] = "switchover",
	};

	audit_log_add(record, " did=%s", names[order->kind]);
	if (admin_operation_ends_session(order->kind)) {
		audit_log_add_session(replica, record, order->session);
		return;
	}
	audit_log_add_text(record, "lock", order->name.data, order->name.len);
	if (order->token > 0)
		audit_log_add(record, " token=%llu", (unsigned long long)order->token);
	if (order->kind == COMMAND__ORDER__KIND__SWITCHOVER)
		audit_log_add_value(record, "to", order->value);
}

static void audit_log_add_rule(struct deed *record, const char *action, const Record__Rule *rule, bool key_only) {
	static const char *const names[] = {"see", "lock", "break", "admin", "recursive", "log"};

	audit_log_add(record, " did=%s", action);
	audit_log_add_text(record, "prefix", rule->prefix.data, rule->prefix.len);
	audit_log_add_text(record, "principal", rule->principal.data, rule->principal.len);
	if (key_only)
		return;
	audit_log_add(record, " rights=%s", rule->rights == 0 ? "none" : "");
	for (unsigned i = 0; i < sizeof names / sizeof *names; i++)
		if (rule->rights & 1u << i)
			audit_log_add(record, "%s%s", rule->rights & ((1u << i) - 1) ? "," : "", names[i]);
	audit_log_add(record, " sessions=%u locks=%u waiters=%u hold_ms=%u", rule->sessions, rule->locks, rule->waiters,
		      rule->hold_ms);
}

static void audit_log_add_members(struct deed *record, const Client__ChangeMembers *change) {
	static const char *const names[] = {
		[CLIENT__MEMBER_CHANGE__KIND__VOTER] = "voter",   [CLIENT__MEMBER_CHANGE__KIND__LEARNER] = "learner",
		[CLIENT__MEMBER_CHANGE__KIND__ABSENT] = "absent", [CLIENT__MEMBER_CHANGE__KIND__SAME] = "same",
		[CLIENT__MEMBER_CHANGE__KIND__SPARE] = "spare",
	};

	audit_log_add(record, " did=change-members members=");
	for (size_t i = 0; i < change->n_changes; i++) {
		const Client__MemberChange *member = change->changes[i];

		audit_log_add(record, "%s%u:%s", i > 0 ? "," : "", member->node, names[member->kind]);
		if (member->set_priority)
			audit_log_add(record, ":%u", member->priority);
	}
}

static void audit_log_add_group_change(struct deed *record, const Client__Arrange *arrange) {
	if (arrange->kind == CLIENT__ARRANGE__KIND__MOVE)
		audit_log_add(record, " did=move slots=%zu to=%u", arrange->n_slots, arrange->group);
	else if (arrange->kind == CLIENT__ARRANGE__KIND__GROW)
		audit_log_add(record, " did=grow groups=%u", arrange->group);
	else if (arrange->kind == CLIENT__ARRANGE__KIND__COPIES)
		audit_log_add(record, " did=set-copies copies=%u", arrange->group);
	else
		audit_log_add(record, " did=balance");
	if (arrange->force)
		audit_log_add(record, " force=1");
}

static void audit_log_begin(const struct client *client, struct deed *ret) {
	struct node_bytes principal = client_principal(client);

	ret->n = 0;
	audit_log_add(ret, "event=audit");
	if (principal.n > 0)
		audit_log_add_text(ret, "who", principal.bytes, principal.n);
	else
		audit_log_add(ret, " who=anybody");
	audit_log_add(ret, " from=%s", client->address ? client->address : "unknown");
}

void audit_log_action(struct replica *replica, const struct client *client, const char *action) {
	struct deed record;

	audit_log_begin(client, &record);
	audit_log_add(&record, " did=%s revision=%llu", action, (unsigned long long)replica_revision(replica));
	turn_trace(&replica->node->turn, replica->group, record.text);
}

void deed_write(const struct replica *replica, const struct client *client, const Client__Request *request,
		struct deed *ret) {
	audit_log_begin(client, ret);
	if (request->body_case == CLIENT__REQUEST__BODY_ORDER)
		audit_log_add_admin_operation(replica, ret, request->order);
	else if (request->body_case == CLIENT__REQUEST__BODY_SET_RULE)
		audit_log_add_rule(ret, request->set_rule->remove ? "remove-rule" : "set-rule", request->set_rule->rule,
				   request->set_rule->remove);
	else if (request->body_case == CLIENT__REQUEST__BODY_RECOVER)
		audit_log_add(ret, " did=%s target=%u", request->recover->resume ? "resume-grants" : "recover-group",
			      request->recover->group);
	else if (request->body_case == CLIENT__REQUEST__BODY_ARRANGE)
		audit_log_add_group_change(ret, request->arrange);
	else
		audit_log_add_members(ret, request->change_members);
}

void deed_tell(struct replica *replica, struct node_bytes text, state_revision revision, int status) {
	char line[AUDIT_LOG_BYTES_MAX + 64];

	if (status != LOCKD_OK && status != LOCKD_LEADER_CHANGED)
		return;
	(void)snprintf(line, sizeof line, "%.*s revision=%llu%s", (int)text.n, (const char *)text.bytes,
		       (unsigned long long)revision, status == LOCKD_OK ? "" : " outcome=unknown");
	turn_trace(&replica->node->turn, replica->group, line);
}

void audit_log_reconciled_rule(struct replica *replica, const char *action, const struct state_rule *rule) {
	struct deed record = {0};
	Record__Rule fields;

	audit_log_add(&record, "event=rule-reconciled");
	audit_log_add_rule(&record, action, reply_fill_rule(rule, &fields), false);
	turn_trace(&replica->node->turn, replica->group, record.text);
}
