/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/rpc/command_builder.h"

#include "api/admin_operation.h"
#include "api/limits.h"
#include "client-lib/src/base/text.h"

#include <lockd/admin.h>
#include <sha2.h>
#include <stdlib.h>
#include <string.h>

static struct lockd__command command_of(Client__Request__BodyCase body_case, void *body) {
	return (struct lockd__command){.body_case = body_case, .body = body};
}

/* For a body that points to no other data. */
static struct lockd__command command_copy(Client__Request__BodyCase body_case, const ProtobufCMessage *body) {
	void *copy = malloc(body->descriptor->sizeof_message);

	return command_of(body_case, copy ? memcpy(copy, body, body->descriptor->sizeof_message) : NULL);
}

/* A Take body and the data that it points to. */
struct take {
	Command__Take body;
	Command__Part *pointers[LIMIT_NAMES_MAX];
	Command__Part parts[LIMIT_NAMES_MAX];
};

struct lockd__command lockd__command_take(const struct lockd_with *with, const char *const *names) {
	size_t bytes = with->value ? strlen(with->value) + 1 : 0;
	struct take *take;
	char *at;

	for (size_t i = 0; i < with->n_names; i++)
		bytes += strlen(names[i]) + 1;
	take = malloc(sizeof *take + bytes);
	if (!take)
		return (struct lockd__command){0};
	command__take__init(&take->body);
	at = (char *)(take + 1);
	take->body.parts = take->pointers;
	take->body.n_parts = with->n_names;
	for (size_t i = 0; i < with->n_names; i++) {
		command__part__init(&take->parts[i]);
		take->parts[i].name = text_of(put_text(&at, names[i]));
		take->parts[i].permits = with->flags & LOCKD_SHARED ? 1 : with->permits;
		take->parts[i].of = with->flags & LOCKD_SHARED ? UINT32_MAX : with->of;
		take->pointers[i] = &take->parts[i];
	}
	take->body.value = text_of(with->value ? put_text(&at, with->value) : NULL);
	take->body.wait_ms = with->wait_ms < 0 ? UINT32_MAX : (uint32_t)with->wait_ms;
	take->body.delay_ms = with->delay_ms;
	take->body.hold_ms = with->hold_ms;
	take->body.keep = (with->flags & LOCKD_CACHE) != 0;
	take->body.decline_rest = (with->flags & LOCKD_UNLESS_COOLDOWN) != 0;
	take->body.decline_circle = (with->flags & LOCKD_UNLESS_DEADLOCK) && with->wait_ms != LOCKD_TRY;
	return command_of(CLIENT__REQUEST__BODY_TAKE, &take->body);
}

struct lockd__command lockd__command_release_hold(uint64_t target, uint32_t rest_ms) {
	Command__Give body = COMMAND__GIVE__INIT;

	body.target = target;
	body.rest_ms = rest_ms;
	return command_copy(CLIENT__REQUEST__BODY_GIVE, &body.base);
}

struct lockd__command lockd__command_downgrade(uint64_t target) {
	Command__Downgrade body = COMMAND__DOWNGRADE__INIT;

	body.target = target;
	return command_copy(CLIENT__REQUEST__BODY_DOWNGRADE, &body.base);
}

struct lockd__command lockd__command_draw(uint64_t target) {
	Command__Draw body = COMMAND__DRAW__INIT;

	body.target = target;
	return command_copy(CLIENT__REQUEST__BODY_DRAW, &body.base);
}

struct lockd__command lockd__command_use(uint64_t target) {
	Command__Use body = COMMAND__USE__INIT;

	body.target = target;
	return command_copy(CLIENT__REQUEST__BODY_USE, &body.base);
}

struct lockd__command lockd__command_set_value(const char *name, uint64_t token, uint64_t target, const char *value) {
	Command__SetValue *body = malloc(sizeof *body + strlen(name) + 1 + strlen(value) + 1);
	char *at;

	if (!body)
		return (struct lockd__command){0};
	command__set_value__init(body);
	at = (char *)(body + 1);
	body->name = text_of(put_text(&at, name));
	body->value = text_of(put_text(&at, value));
	body->token = token;
	body->target = target;
	return command_of(CLIENT__REQUEST__BODY_SET_VALUE, body);
}

struct entrust {
	Command__Entrust body;
	uint8_t digest[SHA256_DIGEST_LENGTH];
};

struct lockd__command lockd__command_entrust_copy(const struct lockd__command *entrust) {
	struct entrust *copy = malloc(sizeof *copy);

	if (!copy)
		return (struct lockd__command){0};
	*copy = *(const struct entrust *)entrust->body;
	if (copy->body.digest.len > 0)
		copy->body.digest.data = copy->digest;
	return command_of(entrust->body_case, &copy->body);
}

/* Only a digest is sent, so that the cluster's log and backups do not contain the secret. */
struct lockd__command lockd__command_entrust(const char *secret, uint32_t linger_ms) {
	struct entrust *entrust = malloc(sizeof *entrust);
	SHA2_CTX context;

	if (!entrust)
		return (struct lockd__command){0};
	command__entrust__init(&entrust->body);
	if (secret) {
		SHA256Init(&context);
		SHA256Update(&context, (const uint8_t *)secret, strlen(secret));
		SHA256Final(entrust->digest, &context);
		entrust->body.digest = (ProtobufCBinaryData){.len = sizeof entrust->digest, .data = entrust->digest};
		entrust->body.linger_ms = linger_ms;
	}
	return command_of(CLIENT__REQUEST__BODY_ENTRUST, &entrust->body);
}

struct lockd__command lockd__command_confirm(void) {
	struct lockd__command command = lockd__command_entrust(NULL, 0);

	if (command.body)
		((Command__Entrust *)command.body)->confirm = true;
	return command;
}

struct lockd__command lockd__command_inherit(const Command__Inherit *target, const char *secret) {
	Command__Inherit *body = malloc(sizeof *body + strlen(secret) + 1);

	if (!body)
		return (struct lockd__command){0};
	*body = *target;
	body->secret = text_of(memcpy(body + 1, secret, strlen(secret) + 1));
	return command_of(CLIENT__REQUEST__BODY_INHERIT, body);
}

struct lockd__command lockd__command_history(const char *name, uint32_t limit) {
	Client__History *body = malloc(sizeof *body + strlen(name) + 1);

	if (!body)
		return (struct lockd__command){0};
	client__history__init(body);
	body->name = text_of(memcpy(body + 1, name, strlen(name) + 1));
	body->limit = limit;
	return command_of(CLIENT__REQUEST__BODY_HISTORY, body);
}

struct lockd__command lockd__command_order(const struct lockd_order *order, uint64_t session) {
	Command__Order__Kind kind = (Command__Order__Kind)order->kind;
	size_t n = order->name && !admin_operation_ends_session(kind) ? strlen(order->name) : 0;
	const char *value = order->kind == LOCKD_ORDER_SWITCHOVER ? order->value : "";
	size_t value_bytes = strlen(value) + 1;
	Command__Order *body = malloc(sizeof *body + n + 1 + value_bytes);

	if (!body)
		return (struct lockd__command){0};
	command__order__init(body);
	body->kind = kind;
	body->name = text_of(memcpy(body + 1, n > 0 ? order->name : "", n + 1));
	body->value = text_of(memcpy((char *)(body + 1) + n + 1, value, value_bytes));
	body->token = order->token;
	body->session = session;
	return command_of(CLIENT__REQUEST__BODY_ORDER, body);
}

/* A body that refers to a rule, followed by the rule and its strings. */
struct ruling {
	union {
		Command__SetRule set;
		Client__Rules rules;
	} body;
	Record__Rule rule;
};

static struct ruling *ruling_of(const struct lockd_rule *rule) {
	size_t n = (rule->prefix ? strlen(rule->prefix) : 0) + 1;
	struct ruling *ruling = malloc(sizeof *ruling + n + strlen(rule->principal) + 1);
	char *at = (char *)(ruling + 1);

	if (!ruling)
		return NULL;
	record__rule__init(&ruling->rule);
	ruling->rule.prefix = text_of(put_text(&at, rule->prefix ? rule->prefix : ""));
	ruling->rule.principal = text_of(put_text(&at, rule->principal));
	ruling->rule.rights = rule->rights;
	ruling->rule.sessions = rule->sessions;
	ruling->rule.locks = rule->locks;
	ruling->rule.waiters = rule->waiters;
	ruling->rule.hold_ms = rule->hold_ms;
	return ruling;
}

struct lockd__command lockd__command_set_rule(const struct lockd_rule *rule, bool remove) {
	struct ruling *ruling = ruling_of(rule);

	if (!ruling)
		return (struct lockd__command){0};
	command__set_rule__init(&ruling->body.set);
	ruling->body.set.rule = &ruling->rule;
	ruling->body.set.remove = remove;
	return command_of(CLIENT__REQUEST__BODY_SET_RULE, ruling);
}

struct lockd__command lockd__command_rules(const struct lockd_rule *after) {
	static const struct lockd_rule none = {.principal = ""};
	struct ruling *ruling = ruling_of(after ? after : &none);

	if (!ruling)
		return (struct lockd__command){0};
	client__rules__init(&ruling->body.rules);
	ruling->body.rules.after = after ? &ruling->rule : NULL;
	return command_of(CLIENT__REQUEST__BODY_RULES, ruling);
}

struct lockd__command lockd__command_access(const char *principal, const char *name) {
	size_t n = (principal ? strlen(principal) : 0) + 1;
	Client__Access *body = malloc(sizeof *body + n + strlen(name) + 1);
	char *at = (char *)(body + 1);

	if (!body)
		return (struct lockd__command){0};
	client__access__init(body);
	body->principal = text_of(put_text(&at, principal ? principal : ""));
	body->name = text_of(put_text(&at, name));
	return command_of(CLIENT__REQUEST__BODY_ACCESS, body);
}

struct lockd__command lockd__command_arrange(Client__Arrange__Kind kind, uint32_t group, const uint32_t *slots,
					     size_t n) {
	Client__Arrange *body = malloc(sizeof *body + n * sizeof *slots);

	if (!body)
		return (struct lockd__command){0};
	client__arrange__init(body);
	body->kind = kind;
	body->group = group;
	body->n_slots = n;
	if (n > 0)
		body->slots = memcpy(body + 1, slots, n * sizeof *slots);
	return command_of(CLIENT__REQUEST__BODY_ARRANGE, body);
}

struct lockd__command lockd__command_groups(void) {
	Client__Groups body = CLIENT__GROUPS__INIT;

	return command_copy(CLIENT__REQUEST__BODY_GROUPS, &body.base);
}

struct lockd__command lockd__command_recover(uint32_t group, bool resume) {
	Client__Recover body = CLIENT__RECOVER__INIT;

	body.group = group;
	body.resume = resume;
	return command_copy(CLIENT__REQUEST__BODY_RECOVER, &body.base);
}
