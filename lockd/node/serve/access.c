/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/serve/access.h"

#include "lockd/node/replica.h"
#include "lockd/node/serve/admission.h"
#include "lockd/node/serve/read.h"
#include "lockd/state/access/authorize.h"

#include <lockd/status.h>
#include <stdio.h>

static const struct state_text access_all = {0};

static struct state_text access_text(ProtobufCBinaryData data) {
	return (struct state_text){.bytes = data.data, .n = (uint32_t)data.len};
}

static struct state_text access_name_of(const struct client *client) {
	struct node_bytes principal = client ? client_principal(client) : (struct node_bytes){0};

	return (struct state_text){.bytes = principal.bytes, .n = (uint32_t)principal.n};
}

bool access_rules_are_outdated(const struct replica *replica) {
	return state_applied(replica->state) < replica->rules_index;
}

struct state_text access_principal(const struct replica *replica, node_connection connection) {
	return access_name_of(client_find(replica->node, connection));
}

bool access_may_see(const struct replica *replica, node_connection connection, ProtobufCBinaryData name) {
	return !state_has_rules(replica->state) ||
	       state_may(replica->state, access_principal(replica, connection), STATE_MAY_SEE, access_text(name));
}

static bool access_is(struct state_text a, struct state_text b) {
	return a.n == b.n && (a.n == 0 || memcmp(a.bytes, b.bytes, a.n) == 0);
}

static bool access_is_named(struct state_text principal, const char *name) {
	return access_is(principal, (struct state_text){(const uint8_t *)name, (uint32_t)strlen(name)});
}

bool access_may_administer(const struct replica *replica, node_connection connection) {
	const struct state_text principal = access_principal(replica, connection);
	const char *local = replica->node->config.local_admin;

	if (state_has_rules(replica->state))
		return state_may_rule(replica->state, principal, access_all);
	return !*local || access_is_named(principal, local) || access_is_named(principal, "user:root");
}

bool access_awaits_rules(const struct replica *replica, node_connection connection) {
	const char *admin = replica->node->config.first_admin;

	return *admin && !state_has_rules(replica->state) &&
	       !access_is_named(access_principal(replica, connection), admin);
}

static bool access_is_owner(const struct replica *replica, struct state_text principal, state_session_id id) {
	struct state_session session;

	return !state_get_session(replica->state, id, &session) || session.principal.n == 0 ||
	       access_is(session.principal, principal);
}

bool access_owns(const struct replica *replica, node_connection connection, state_session_id session) {
	return !state_has_rules(replica->state) ||
	       access_is_owner(replica, access_principal(replica, connection), session);
}

/* ---- Commands ---- */

/* Assigns an anonymous session, such as one opened before the cluster switched to TLS, to the first authenticated
 * principal that uses it. The leader's own commands are proposed first, so the Claim precedes the client's request. */
static void access_claim(struct replica *replica, const struct client *client, state_session_id id) {
	struct state_text principal = access_name_of(client);
	Command__Claim claim = COMMAND__CLAIM__INIT;
	Command__As as = COMMAND__AS__INIT;
	struct state_session session;

	if (principal.n == 0 || !state_get_session(replica->state, id, &session) || session.principal.n > 0)
		return;
	claim.opened = id;
	as.principal = read_text(principal);
	as.body_case = COMMAND__AS__BODY_CLAIM;
	as.claim = &claim;
	(void)pending_push_own(replica, OWN_COMMAND(AS, .as = &as));
}

static bool access_is_administration(const Command__Command *command) {
	if (command->body_case == COMMAND__COMMAND__BODY_AS)
		return command->as->body_case == COMMAND__AS__BODY_ORDER ||
		       command->as->body_case == COMMAND__AS__BODY_SET_RULE;
	return command->body_case == COMMAND__COMMAND__BODY_ORDER;
}

/* The permissions for a session's request are checked only when it is applied. A duplicate of the request may already
 * be in the log and run under different rules, so a rejection here could not guarantee that the request is never
 * executed. */
int access_check_command(struct replica *replica, const struct client *client, const Command__Command *command,
			 const char **ret_limit) {
	struct state_text principal = access_name_of(client);

	if (!state_has_rules(replica->state))
		return access_is_administration(command) && !access_may_administer(replica, client->connection)
			       ? LOCKD_DENIED
			       : LOCKD_OK;
	if (!command->session)
		return judge_command(replica->state, principal, command, ret_limit);
	if (!access_is_owner(replica, principal, command->session->opened))
		return LOCKD_SESSION_EXPIRED;
	access_claim(replica, client, command->session->opened);
	return LOCKD_OK;
}

/* ---- Other requests ---- */

int access_check_read(const struct replica *replica, node_connection connection, const Client__Request *request) {
	bool allowed = true;

	switch (request->body_case) {
	case CLIENT__REQUEST__BODY_SHOW: allowed = access_may_see(replica, connection, request->show->name); break;
	case CLIENT__REQUEST__BODY_OBSERVE:
		allowed = access_may_see(replica, connection, request->observe->name);
		break;
	case CLIENT__REQUEST__BODY_HISTORY:
		allowed = access_may_see(replica, connection, request->history->name);
		break;
	case CLIENT__REQUEST__BODY_GROUPS:
	case CLIENT__REQUEST__BODY_SESSIONS:
		allowed = access_may_see(replica, connection, (ProtobufCBinaryData){0});
		break;
	case CLIENT__REQUEST__BODY_ATTEND: allowed = access_owns(replica, connection, request->session->opened); break;
	case CLIENT__REQUEST__BODY_ARRANGE:
	case CLIENT__REQUEST__BODY_RECOVER:
	case CLIENT__REQUEST__BODY_BACKUP:
	case CLIENT__REQUEST__BODY_CHANGE_MEMBERS:
	case CLIENT__REQUEST__BODY_TRANSFER_LEADER: allowed = access_may_administer(replica, connection); break;
	default: break;
	}
	return allowed ? LOCKD_OK : LOCKD_DENIED;
}

void access_deny(struct replica *replica, node_connection connection, uint64_t id, const Client__Request *request) {
	if (group_sync_rules_are_stale(replica) || access_awaits_rules(replica, connection)) {
		client_reply_status(replica->node, connection, id, admission_retry_status(request), NULL);
		return;
	}
	denial_log_request(replica, connection, request);
	reply_denied(replica->node, connection, id);
}

/* ---- Queries about the rules ---- */

static Record__Rule *access_make_room(struct replica *replica, Client__Reply *reply) {
	Record__Rule *rows =
		turn_scratch(&replica->node->turn, LIMIT_RULES_MAX * (sizeof *rows + sizeof *reply->rules));

	reply->rules = (Record__Rule **)(rows + LIMIT_RULES_MAX);
	return rows;
}

static void access_audit_read(struct replica *replica, struct client *client) {
	if (!client->has_read_rules)
		audit_log_action(replica, client, "read-rules");
	client->has_read_rules = true;
}

void access_list_rules(struct replica *replica, const struct query *query, const Client__Rules *rules) {
	struct state_text principal = access_principal(replica, query->asker.connection);
	Client__Reply reply = read_begin_reply(replica, query->level);
	Record__Rule *rows = access_make_room(replica, &reply);
	struct state_rule rule = {0};
	size_t bytes = 0;
	bool more;

	if (rules->after) {
		rule.prefix = access_text(rules->after->prefix);
		rule.principal = access_text(rules->after->principal);
	}
	more = state_next_rule(replica->state, rules->after ? &rule : NULL, &rule);
	for (; more && bytes <= READ_PAGE_BYTES_MAX; more = state_next_rule(replica->state, &rule, &rule)) {
		if (!state_rule_is_meant_for(&rule, principal) &&
		    !state_may_rule(replica->state, principal, rule.prefix))
			continue;
		if (!state_rule_is_meant_for(&rule, principal))
			access_audit_read(replica, client_find(replica->node, query->asker.connection));
		reply.rules[reply.n_rules] = reply_fill_rule(&rule, &rows[reply.n_rules]);
		bytes += record__rule__get_packed_size(&rows[reply.n_rules++]);
	}
	reply.more = more;
	client_reply(replica->node, query->asker.connection, query->asker.id, &reply);
}

/* A client may ask about another principal only if it may change the rules of the deciding prefix. */
void access_decide(struct replica *replica, const struct query *query, const Client__Request *request) {
	const Client__Access *access = request->access;
	/* lockd-web 0.9.0 asks this before it shares a user's list of locks with others, which a recursive rule makes
	 * unsafe. After a refusal, it keeps the list private. Only later libraries send admin_sequence. */
	const bool is_old_gateway = request->admin_sequence == 0 && access->principal.len == 0 && access->name.len == 0;
	struct state_text asker = access_principal(replica, query->asker.connection);
	struct state_text principal = access->principal.len > 0 ? access_text(access->principal) : asker;
	Client__Reply reply = read_begin_reply(replica, query->level);
	Client__Decision decision = CLIENT__DECISION__INIT;
	struct state_access found;
	struct state_rule rule = {0};
	Record__Rule *rows;

	if (access_is_named(principal, "anybody"))
		principal = (struct state_text){0};
	state_get_access(replica->state, principal, access_text(access->name), &found);
	if (!access_is(principal, asker) && !state_may_rule(replica->state, asker, found.prefix)) {
		denial_log_write(replica, query->asker.connection, "access",
				 (struct node_bytes){.bytes = access->name.data, .n = access->name.len});
		reply_denied(replica->node, query->asker.connection, query->asker.id);
		return;
	}
	if (!access_is(principal, asker))
		access_audit_read(replica, client_find(replica->node, query->asker.connection));
	decision.principal = read_text(principal);
	decision.rights = found.rights;
	decision.ruled = found.ruled;
	decision.prefix = read_text(found.prefix);
	reply.decision = &decision;
	rows = access_make_room(replica, &reply);
	for (bool more = state_next_rule(replica->state, NULL, &rule); more;
	     more = state_next_rule(replica->state, &rule, &rule)) {
		struct state_text scope = found.prefix;

		if (rule.rights & STATE_RECURSIVE && is_old_gateway && state_rule_is_meant_for(&rule, principal)) {
			client_reply_status(replica->node, query->asker.connection, query->asker.id, LOCKD_INVALID,
					    "this principal has a recursive rule; upgrade the program that asks");
			return;
		}
		if (rule.rights & STATE_RECURSIVE && rule.prefix.n < scope.n)
			scope.n = rule.prefix.n;
		if (access_is(rule.prefix, scope) && state_rule_is_meant_for(&rule, principal)) {
			reply.rules[reply.n_rules] = reply_fill_rule(&rule, &rows[reply.n_rules]);
			reply.n_rules++;
		}
	}
	client_reply(replica->node, query->asker.connection, query->asker.id, &reply);
}
