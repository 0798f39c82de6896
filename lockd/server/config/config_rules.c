/* SPDX-License-Identifier: Apache-2.0 */
/* The access rules of a new cluster, from first-rule and first-admin. Each is stored as an encoded Configuration, and
 * protobuf merges concatenated messages, so the founder appends these bytes to the bootstrap entry. */
#include "api/wire.h"
#include "config_parse.h"

#include "api/command.pb-c.h"
#include "api/duration.h"
#include "api/text.h"
#include "common/text/rule_text.h"

#include <string.h>

enum { RULE_TEXT_BYTES_MAX = 1024 };

/* `spare` bytes must remain free. */
static bool append(struct config *config, Record__Rule *rule, size_t spare) {
	Command__Configuration entry = COMMAND__CONFIGURATION__INIT;

	entry.n_rules = 1;
	entry.rules = &rule;
	if (config->first_rules_bytes + command__configuration__get_packed_size(&entry) + spare >
	    sizeof config->first_rules)
		return false;
	config->first_rules_bytes +=
		command__configuration__pack(&entry, config->first_rules + config->first_rules_bytes);
	return true;
}

static const char *take_option(const char *name, const char *value, Record__Rule *rule, struct rule_limits *limits) {
	uint64_t ms;

	if (value && strcmp(name, "--limit") == 0)
		return rule_limits_parse(value, limits) ? NULL : "--limit: " RULE_LIMITS_EXPECTED;
	if (!value || strcmp(name, "--max-hold") != 0)
		return "the options are --recursive, --log, --limit LIST and --max-hold DURATION";
	if (duration_parse_up_to(value, LIMIT_COOLDOWN_MS_MAX, &ms) < 0 || ms == 0)
		return "--max-hold: expected a duration of less than 31 days, such as 1h";
	rule->hold_ms = (uint32_t)ms;
	return NULL;
}

const char *config_add_rule(struct config *config, const char *value) {
	char text[RULE_TEXT_BYTES_MAX], *rest;
	const char *operands[4] = {"", "", ""}, *fault;
	Record__Rule rule = RECORD__RULE__INIT;
	struct rule_limits limits = {};
	unsigned flags = 0;
	size_t n = 0;

	if (snprintf(text, sizeof text, "%s", value) >= (int)sizeof text)
		return "must be shorter than 1024 bytes";
	for (char *word = strtok_r(text, " \t", &rest); word && n < 4; word = strtok_r(NULL, " \t", &rest)) {
		char *argument = word;

		if (config_begins_with_quote(word) || !text_is_valid(word, strlen(word)))
			return "the words must be printable UTF-8, without quotes";
		if (strncmp(word, "--", 2) != 0) {
			operands[n++] = word;
			continue;
		}
		if (strcmp(word, "--recursive") == 0 || strcmp(word, "--log") == 0) {
			flags |= strcmp(word, "--log") == 0 ? LOCKD_RULE_LOG : LOCKD_RULE_RECURSIVE;
			continue;
		}
		(void)strsep(&argument, "=");
		if ((fault = take_option(word, argument ? argument : strtok_r(NULL, " \t", &rest), &rule, &limits)))
			return fault;
	}
	rule.principal = wire_text(operands[0]);
	rule.prefix = wire_text(operands[2]);
	rule.sessions = limits.sessions;
	rule.locks = limits.locks;
	rule.waiters = limits.waiters;
	if (n < 2 || n > 3 || rule.principal.len > LIMIT_PRINCIPAL_BYTES_MAX || rule.prefix.len > LIMIT_NAME_BYTES_MAX)
		return "must be PRINCIPAL PERMISSIONS [PREFIX] as for lockctl rule set, such as user:app see,lock app/";
	if (rule_rights_parse(operands[1], &rule.rights))
		return "unknown permission; " RULE_RIGHTS_EXPECTED;
	rule.rights |= flags;
	if (strcmp(operands[0], "*") == 0)
		return "'*' is not a principal; use anybody to match all clients";
	if (n == 3 && operands[2][rule.prefix.len - 1] == '*')
		return "a prefix is not a pattern; remove the *";
	if (n == 3 && (rule.sessions || rule.locks || rule.waiters))
		return "--limit cannot be combined with a PREFIX; set limits in a rule without one";
	return append(config, &rule, RULE_TEXT_BYTES_MAX)
		       ? NULL
		       : "the rules exceed 15 KiB; add the others with lockctl rule set";
}

/* The administrator's rule comes last, so that no other replaces it. */
void config_complete_rules(struct config *config) {
	Record__Rule rule = RECORD__RULE__INIT;

	rule.principal = wire_text(*config->node.first_admin ? config->node.first_admin : "user:admin");
	rule.rights = RULE_RIGHTS_ALL | LOCKD_RULE_RECURSIVE;
	if (config->tls == SECURITY_REQUIRE || *config->node.first_admin || config->first_rules_bytes > 0)
		(void)append(config, &rule, 0); /* config_add_rule() has left room */
}
