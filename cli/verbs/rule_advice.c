/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/verbs/rule_advice.h"

#include "cli/base/report.h"
#include "common/text/escape.h"
#include "common/text/rule_text.h"

#include <stdlib.h>
#include <string.h>

static const char *prefix_of(const struct lockd_rule *rule) {
	return rule->prefix ? rule->prefix : "";
}

static bool starts_with(const char *text, const char *start, size_t n) {
	return strncmp(text, start, n) == 0;
}

static bool ends_with_star(const char *text) {
	return *text && text[strlen(text) - 1] == '*';
}

static bool is_anybody(const struct lockd_rule *rule) {
	return strcmp(rule->principal, "anybody") == 0;
}

static bool has_same_key(const struct lockd_rule *a, const struct lockd_rule *b) {
	return strcmp(prefix_of(a), prefix_of(b)) == 0 && strcmp(a->principal, b->principal) == 0;
}

/* Returns true if `other` matches every client that `rule` matches. */
static bool covers(const struct lockd_rule *other, const struct lockd_rule *rule) {
	if (is_anybody(other) || strcmp(other->principal, rule->principal) == 0)
		return true;
	return !is_anybody(rule) && ends_with_star(other->principal) &&
	       starts_with(rule->principal, other->principal, strlen(other->principal) - 1);
}

/* The functions named report_* print a line that begins with `lead` for a mistake, and return whether there is one. */
static bool report_spelling(const char *lead, const struct lockd_rule *rule) {
	const char *prefix = prefix_of(rule), *star = strchr(rule->principal, '*');

	if (*prefix == '*')
		report("%s: '%s': a prefix does not support wildcards; omit PREFIX to cover all names", lead, prefix);
	else if (strchr(prefix, '*'))
		report("%s: '%s': a prefix does not support wildcards; use '%.*s', which covers all names that begin "
		       "with that text",
		       lead, prefix, (int)strcspn(prefix, "*"), prefix);
	else if (star && star[1])
		report("%s: in the principal '%s', '*' is a wildcard only as the last character; set a rule for each "
		       "principal instead",
		       lead, rule->principal);
	else if (strstr(rule->principal, ",user:") || strstr(rule->principal, ": ") ||
		 !strcmp(rule->principal, "user:"))
		report("%s: '%s' is taken literally as the name of one principal; set a separate rule for each "
		       "principal, in the form user:NAME",
		       lead, rule->principal);
	else
		return false;
	return true;
}

/* A name without a scheme is correct for certificates that have only common names, which slashes join. */
static void warn_of_common_name(const char *verb, const struct lockd_rule *rule, const struct lockd_rules *stored) {
	bool uses_user_names = false;

	for (size_t i = 0; i < stored->n; i++)
		uses_user_names = uses_user_names || starts_with(stored->rules[i]->principal, "user:", strlen("user:"));
	if (uses_user_names && !is_anybody(rule) && !strpbrk(rule->principal, ":/*"))
		report("%s: warning: the principal '%s' matches only a certificate with that common name and no URI; "
		       "for a local user or a certificate from 'lockctl cert', use 'user:%s'",
		       verb, rule->principal, rule->principal);
}

static bool is_overridden(uint32_t limit, uint32_t other) {
	return limit > 0 && other > limit;
}

static bool has_limits(const struct lockd_rule *rule) {
	return rule->sessions || rule->locks || rule->waiters || rule->hold_ms;
}

/* Rules only add permissions, so a rule that grants less than a broader one restricts nothing. */
static bool report_no_effect(const char *lead, const struct lockd_rule *rule, const struct lockd_rule *other) {
	const char *prefix = prefix_of(rule);

	if (has_same_key(rule, other) || !covers(other, rule) || strcmp(prefix, prefix_of(other)) != 0)
		return false;
	if (!has_limits(rule) && rule->rights != other->rights && (rule->rights & ~other->rights) == 0)
		report("%s: the rule for %s%s%s does not restrict that principal, because the broader rule for %s also "
		       "applies and grants more permissions; move the extra permissions from the broader rule to rules "
		       "for individual principals",
		       lead, rule->principal, *prefix ? " under " : "", prefix, other->principal);
	else if (is_overridden(rule->sessions, other->sessions) || is_overridden(rule->locks, other->locks) ||
		 is_overridden(rule->waiters, other->waiters) || is_overridden(rule->hold_ms, other->hold_ms))
		report("%s: a --limit or --max-hold value for %s%s%s has no effect, because the higher value in the "
		       "rule for %s takes precedence; lower or remove the value for %s",
		       lead, rule->principal, *prefix ? " under " : "", prefix, other->principal, other->principal);
	else
		return false;
	return true;
}

/* The first rules give each principal its permissions while `anybody all` keeps the clients working. */
static bool prepares_removal(const struct lockd_rule *rule, const struct lockd_rule *other) {
	return rule->rights != 0 && is_anybody(other) && other->rights == RULE_RIGHTS_ALL && !has_limits(other);
}

bool rule_advice_accepts(const struct lockd_rule *rule, const struct lockd_rules *stored) {
	const struct lockd_rule *old = NULL;

	for (size_t i = 0; i < stored->n; i++)
		old = has_same_key(stored->rules[i], rule) ? stored->rules[i] : old;
	if (old && old->rights == rule->rights && old->sessions == rule->sessions && old->locks == rule->locks &&
	    old->waiters == rule->waiters && old->hold_ms == rule->hold_ms)
		return true;
	for (size_t i = 0; i < stored->n; i++)
		if (!prepares_removal(rule, stored->rules[i]) && report_no_effect("rule set", rule, stored->rules[i]))
			return false;
	return old || !report_spelling("rule set", rule);
}

static void warn_of_overlap(const char *verb, const struct lockd_rule *rule, const struct lockd_rule *other) {
	const char *prefix = prefix_of(rule), *other_prefix = prefix_of(other);

	if (strcmp(prefix, other_prefix) == 0 || !covers(other, rule))
		return;
	if (!has_limits(rule) && rule->rights == 0 && other->rights != 0 && !is_anybody(rule) &&
	    strcmp(rule->principal, other->principal) != 0 && starts_with(other_prefix, prefix, strlen(prefix)))
		report("%s: warning: %s can still access names under %s, because the rule for %s has a longer prefix "
		       "and takes precedence; remove the permissions from the rule with the longer prefix",
		       verb, rule->principal, other_prefix, other->principal);
	if (strcmp(verb, "rule set") == 0 && other->hold_ms > 0 && rule->hold_ms == 0 &&
	    (rule->rights & LOCKD_MAY_LOCK) && starts_with(prefix, other_prefix, strlen(other_prefix)))
		report("%s: warning: the new rule has no --max-hold and overrides the rule on the shorter prefix "
		       "'%s', so that rule's maximum hold time no longer applies under %s for %s; repeat --max-hold "
		       "in the new rule",
		       verb, other_prefix, prefix, rule->principal);
}

void rule_advice_warn(const char *verb, const struct lockd_rule *rule, const struct lockd_rules *stored) {
	char lead[32];

	(void)snprintf(lead, sizeof lead, "%s: warning", verb);
	if (!report_spelling(lead, rule))
		warn_of_common_name(verb, rule, stored);
	for (size_t i = 0; i < stored->n; i++)
		if (!report_no_effect(lead, rule, stored->rules[i]))
			warn_of_overlap(verb, rule, stored->rules[i]);
}

void rule_advice_warn_of_closed_prefix(const struct lockd_rule *rule, const struct lockd_rules *stored) {
	const char *prefix = prefix_of(rule);
	unsigned granted = 0;

	for (size_t i = 0; i < stored->n; i++)
		if (strcmp(prefix_of(stored->rules[i]), prefix) == 0)
			granted |= stored->rules[i]->rights;
	if (granted == 0 && *prefix && !is_anybody(rule))
		report("rule set: warning: no principal can now access names under %s: the rule for %s grants "
		       "nothing and overrides all rules with shorter prefixes; add rules with this prefix for the "
		       "principals that need access",
		       prefix, rule->principal);
}

static bool is_above(const struct lockd_rule *rule, const char *prefix) {
	size_t n = strlen(prefix_of(rule));

	return n < strlen(prefix) && starts_with(prefix, prefix_of(rule), n);
}

/* Returns the permissions that the rules with exactly this prefix give to the principal of `rule`. */
static unsigned rights_at(const char *prefix, const struct lockd_rule *rule, const struct lockd_rules *stored) {
	unsigned rights = 0;

	for (size_t i = 0; i < stored->n; i++)
		if (strcmp(prefix_of(stored->rules[i]), prefix) == 0 && covers(stored->rules[i], rule))
			rights |= stored->rules[i]->rights;
	return rights;
}

static bool administers(const struct lockd_rule *rule, const char *prefix) {
	return (rule->rights & LOCKD_MAY_ADMINISTER) && is_above(rule, prefix);
}

/* Whether rule i is the first that makes its principal an administrator of the prefix. A principal with a rule of its
 * own for the prefix has the permissions that were chosen for it, and is left out. */
static bool is_implicit_administrator(const struct lockd_rules *stored, size_t i, const char *prefix) {
	const struct lockd_rule *rule = stored->rules[i];

	for (size_t j = 0; j < stored->n; j++) {
		const struct lockd_rule *other = stored->rules[j];

		if (strcmp(other->principal, rule->principal) == 0 &&
		    (strcmp(prefix_of(other), prefix) == 0 || (j < i && administers(other, prefix))))
			return false;
	}
	/* To restore the access of every client would defeat the new rule. A host needs none for its backups. */
	return administers(rule, prefix) && !is_anybody(rule) &&
	       !starts_with(rule->principal, "host:", strlen("host:"));
}

static void warn_of_loss(const char *principal, const char *prefix, unsigned before, unsigned lost) {
	char text[RULE_RIGHTS_TEXT_BYTES], *command = NULL;
	size_t n;
	FILE *stream = open_memstream(&command, &n);

	if (!stream)
		return;
	(void)fputs(*principal == '-' || *prefix == '-' ? "-- " : "", stream);
	shell_word_print(stream, principal);
	(void)fprintf(stream, " %s ", before == RULE_RIGHTS_ALL ? "all" : rule_rights_text(before, false, text));
	shell_word_print(stream, prefix);
	if (fclose(stream) == 0)
		report("rule set: warning: the administrator %s has lost the permissions %s under %s, because only the "
		       "longest matching prefix applies; to restore them, run: lockctl rule set %s",
		       principal, rule_rights_text(lost, false, text), prefix, command);
	free(command);
}

void rule_advice_warn_of_administrators(const struct lockd_rule *rule, const struct lockd_rules *stored) {
	const char *prefix = prefix_of(rule), *parent = "";

	for (size_t i = 0; i < stored->n; i++)
		if (is_above(stored->rules[i], prefix) && strlen(prefix_of(stored->rules[i])) > strlen(parent))
			parent = prefix_of(stored->rules[i]);
	for (size_t i = 0; i < stored->n; i++) {
		const struct lockd_rule *administrator = stored->rules[i];
		unsigned before, lost;

		if (!is_implicit_administrator(stored, i, prefix))
			continue;
		before = rights_at(parent, administrator, stored);
		/* The admin permission extends to longer prefixes, so it is never lost. */
		lost = before & ~rights_at(prefix, administrator, stored) & ~(unsigned)LOCKD_MAY_ADMINISTER;
		if (lost)
			warn_of_loss(administrator->principal, prefix, before, lost);
	}
}
