/* SPDX-License-Identifier: Apache-2.0 */
/* rule set, rule remove, rule ls, rule test: subcommands that manage and test access rules (ACLs). */
#include "cli/args/arguments.h"
#include "cli/args/connection.h"
#include "cli/args/mistakes.h"
#include "cli/base/report.h"
#include "cli/base/scoped.h"
#include "cli/output/table.h"
#include "cli/verbs/rule_advice.h"
#include "cli/verbs/rule_leftovers.h"
#include "common/text/escape.h"

#include <lockd/admin.h>
#include <stdio.h>
#include <string.h>

static bool parse_rights(const struct arguments *arguments, unsigned *ret) {
	const char *unknown = rule_rights_parse(arguments->operands[1], ret);

	if (unknown)
		report("%s: '%.*s': unknown permission; " RULE_RIGHTS_EXPECTED, arguments->verb->name,
		       (int)strcspn(unknown, ","), unknown);
	return !unknown;
}

/* Reports a refusal. The library's last error has the details about the caller's identity. */
static int refuse(struct lockd_client *client, const struct arguments *arguments, enum lockd_status status) {
	const char *verb = arguments->verb->name;

	if (status == LOCKD_NOT_FOUND) {
		report("%s: no such rule; see 'lockctl rule ls'", verb);
		return EXIT_NOTHING;
	}
	if (status == LOCKD_DEADLINE) {
		int r = report_status(client, verb, status);

		report("%s: the change may still take effect; see 'lockctl health', and repeat the command to confirm",
		       verb);
		return r;
	}
	if (status == LOCKD_LOCKED_OUT)
		report("%s: refused: the change would lock you out or leave the cluster without an administrator; "
		       "you must keep the admin permission, so connect with a certificate or through the Unix socket and "
		       "run 'lockctl rule set PRINCIPAL all' for your own principal ('lockctl rule test me see x' "
		       "prints it)%s",
		       verb,
		       arguments->verb->run == verb_rule_remove
			       ? ". The last rule cannot be removed; the rule 'anybody all' opens the cluster"
			       : "");
	return status == LOCKD_LOCKED_OUT ? EXIT_DENIED : report_status(client, verb, status);
}

static int apply(struct lockd_client *client, const struct arguments *arguments, const struct lockd_rule *rule,
		 bool remove, const struct lockd_rules *before) {
	enum lockd_status status =
		remove ? lockd_remove_rule(client, rule->prefix, rule->principal, arguments->timeout_ms)
		       : lockd_set_rule(client, rule, arguments->timeout_ms);
	int r = status ? refuse(client, arguments, status) : 0;
	SCOPED(lockd_rules, after);

	/* The change is in force, so a failure to read the rules is not an error. */
	if (!status && before && lockd_get_rules(client, arguments->timeout_ms, &after) == LOCKD_OK) {
		if (!remove)
			rule_advice_warn(arguments->verb->name, rule, after);
		rule_advice_warn_of_losses(arguments->verb->name, rule, before, after);
	}
	if (remove && (status == LOCKD_OK || status == LOCKD_NOT_FOUND) && !(rule->prefix && *rule->prefix))
		rule_leftovers_warn(client, rule->principal, arguments->timeout_ms);
	return r;
}

static int change(const struct arguments *arguments, const struct lockd_rule *rule, bool remove) {
	SCOPED(lockd_rules, before);
	struct lockd_client *client;
	enum lockd_status status;
	int r = connection_open(arguments, &client);

	if (r)
		return r;
	status = lockd_get_rules(client, arguments->timeout_ms, &before);
	if (status && status != LOCKD_DENIED)
		r = report_status(client, arguments->verb->name, status);
	else if (before && !remove && !mistakes_are_allowed() && !rule_advice_accepts(rule, before))
		r = mistakes_refuse();
	else
		r = apply(client, arguments, rule, remove, before);
	lockd_close(client);
	return r;
}

int verb_rule_set(const struct arguments *arguments) {
	struct lockd_rule rule = {
		.size = sizeof rule,
		.principal = arguments->operands[0],
		.prefix = arguments->operands[2],
		.sessions = arguments->limits.sessions,
		.locks = arguments->limits.locks,
		.waiters = arguments->limits.waiters,
		.hold_ms = (uint32_t)arguments->max_hold_ms,
	};

	if (!parse_rights(arguments, &rule.rights))
		return EXIT_USAGE;
	rule.rights |= arguments_given(arguments, OPTION_RECURSIVE) ? LOCKD_RULE_RECURSIVE : 0;
	rule.rights |= arguments_given(arguments, OPTION_LOG) ? LOCKD_RULE_LOG : 0;
	if (strcmp(rule.principal, "*") == 0) {
		report("%s: '*' is not a principal; use 'anybody' to match all clients", arguments->verb->name);
		return EXIT_USAGE;
	}
	if (rule.prefix && *rule.prefix && arguments_given(arguments, OPTION_LIMIT)) {
		report("%s: --limit cannot be combined with a PREFIX; set limits in a rule without one",
		       arguments->verb->name);
		return EXIT_USAGE;
	}
	return change(arguments, &rule, false);
}

int verb_rule_remove(const struct arguments *arguments) {
	const struct lockd_rule rule = {.principal = arguments->operands[0], .prefix = arguments->operands[1]};

	return change(arguments, &rule, true);
}

/* ---- Listing and testing ---- */

static const struct column columns[] = {
	{"PREFIX", "prefix", COLUMN_TEXT, 0},
	{"PRINCIPAL", "principal", COLUMN_TEXT, 0},
	{"PERMISSIONS", "rights", COLUMN_TEXT, 0},
	{"SESSIONS", "sessions", COLUMN_COUNT, 1},
	{"LOCKS", "locks", COLUMN_COUNT, 1},
	{"WAITERS", "waiters", COLUMN_COUNT, 1},
	{"HOLD", "max_hold_ms", COLUMN_DURATION, 1},
	{"RECURSIVE", "recursive", COLUMN_BOOL, 0},
	{"LOG", "log", COLUMN_BOOL, 0},
};

const struct sheet rule_sheet = {"rules", columns, sizeof columns / sizeof *columns};

/* A limit of 0 means that there is none. JSON keeps the 0. */
static void put_limit(struct table *table, uint32_t limit) {
	table_put_number_if(table, limit != 0 || table->json, limit);
}

static int print_rules(const struct lockd_rules *rules, const char *output, bool json) {
	char text[RULE_RIGHTS_TEXT_BYTES];
	unsigned flags = 0;
	struct table table;

	table_init(&table, &rule_sheet, output, json);
	for (size_t i = 0; i < rules->n; i++) {
		const struct lockd_rule *rule = rules->rules[i];

		table_begin_line(&table);
		table_put_text(&table, rule->prefix);
		table_put_text(&table, rule->principal);
		table_put_text(&table, rule_rights_text(rule->rights, table_is_for_programs(&table), text));
		put_limit(&table, rule->sessions);
		put_limit(&table, rule->locks);
		put_limit(&table, rule->waiters);
		put_limit(&table, rule->hold_ms);
		table_put_bool(&table, rule->rights & LOCKD_RULE_RECURSIVE);
		table_put_bool(&table, rule->rights & LOCKD_RULE_LOG);
		flags |= rule->rights;
	}
	if (!(flags & LOCKD_RULE_LOG))
		table_hide(&table, "log");
	if (!(flags & LOCKD_RULE_RECURSIVE))
		table_hide(&table, "recursive");
	return table_print(&table);
}

int verb_rule_ls(struct lockd_client *client, const struct arguments *arguments) {
	SCOPED(lockd_rules, rules);
	enum lockd_status status;
	int r;

	status = lockd_get_rules(client, arguments->timeout_ms, &rules);
	if (status)
		return report_status(client, arguments->verb->name, status);
	r = print_rules(rules, arguments->output, arguments_given(arguments, OPTION_JSON));
	for (size_t i = 0; i < rules->n; i++)
		rule_advice_warn(arguments->verb->name, rules->rules[i], rules);
	return r;
}

/* Prints a line such as "user:ann may lock payroll/june, by the rules for payroll/", followed by those rules. */
static int print_access(const struct arguments *arguments, const struct lockd_decision *access, unsigned asked) {
	const char *name = arguments->operands[2];
	bool may = (access->rights & asked) == asked;
	bool inherits = access->rules.n > 0 && strcmp(access->rules.rules[0]->prefix, access->prefix) != 0;

	if (!access->ruled) {
		visible_print("%s may %s %s: there are no rules\n", access->principal, arguments->operands[1], name);
		return 0;
	}
	visible_print("%s may %s%s %s, by the rules for %s%s\n", access->principal, may ? "" : "not ",
		      arguments->operands[1], name, *access->prefix ? access->prefix : "every name",
		      inherits ? " and the recursive rules for shorter prefixes" : "");
	if (access->rules.n == 0)
		visible_print("none of these rules applies to %s\n", access->principal);
	(void)print_rules(&access->rules, NULL, false);
	return may ? 0 : EXIT_NOTHING;
}

int verb_rule_test(const struct arguments *arguments) {
	const char *principal = arguments->operands[0];
	struct lockd_client *client;
	struct lockd_decision *access;
	enum lockd_status status;
	unsigned asked;
	int r;

	if (!parse_rights(arguments, &asked))
		return EXIT_USAGE;
	r = connection_open(arguments, &client);
	if (r)
		return r;
	status = lockd_get_decision(client, strcmp(principal, "me") ? principal : NULL, arguments->operands[2],
				    arguments->timeout_ms, &access);
	if (status) {
		r = report_status(client, arguments->verb->name, status);
	} else {
		r = print_access(arguments, access, asked);
		lockd_decision_free(access);
	}
	lockd_close(client);
	return r;
}
