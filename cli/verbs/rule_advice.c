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

static bool is_recursive(const struct lockd_rule *rule) {
	return rule->rights & LOCKD_RULE_RECURSIVE;
}

static unsigned rights_of(const struct lockd_rule *rule) {
	return rule->rights & RULE_RIGHTS_ALL;
}

static bool is_above(const struct lockd_rule *rule, const char *prefix) {
	size_t n = strlen(prefix_of(rule));

	return n < strlen(prefix) && starts_with(prefix, prefix_of(rule), n);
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
	const bool grants_less = !has_limits(rule) && rights_of(rule) != rights_of(other) &&
				 (rule->rights & ~other->rights) == 0 && !(rule->rights & LOCKD_RULE_LOG);

	if (has_same_key(rule, other) || !covers(other, rule))
		return false;
	if (grants_less && is_recursive(other) && is_above(other, prefix)) {
		report("%s: the rule for %s under %s does not restrict that principal, because the recursive rule for "
		       "%s also applies and grants more permissions; reduce that rule, or set it without --recursive",
		       lead, rule->principal, prefix, other->principal);
		return true;
	}
	if (strcmp(prefix, prefix_of(other)) != 0)
		return false;
	if (grants_less)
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
	return rights_of(rule) != 0 && is_anybody(other) && rights_of(other) == RULE_RIGHTS_ALL && !has_limits(other);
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
	if (!has_limits(rule) && rights_of(rule) == 0 && rights_of(other) != 0 && !is_anybody(rule) &&
	    strcmp(rule->principal, other->principal) != 0 && starts_with(other_prefix, prefix, strlen(prefix)))
		report("%s: warning: %s can still access names under %s, because the rule for %s has a longer prefix "
		       "and takes precedence; remove the permissions from the rule with the longer prefix",
		       verb, rule->principal, other_prefix, other->principal);
	if (strcmp(verb, "rule set") == 0 && other->hold_ms > 0 && rule->hold_ms == 0 && !is_recursive(other) &&
	    (rule->rights & LOCKD_MAY_LOCK) && starts_with(prefix, other_prefix, strlen(other_prefix)))
		report("%s: warning: the new rule has no --max-hold and overrides the rule on the shorter prefix "
		       "'%s', so that rule's maximum hold time no longer applies under %s for %s; repeat --max-hold "
		       "in the new rule, or make the other rule recursive",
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

/* Evaluates the rules like the cluster, for the clients that `who` matches. The admin permission always extends to
 * longer prefixes. */
static unsigned rights_at(const char *name, const struct lockd_rule *who, const struct lockd_rules *stored) {
	unsigned rights = 0, inherited = 0;
	const char *longest = "";

	for (size_t i = 0; i < stored->n; i++) {
		const struct lockd_rule *rule = stored->rules[i];

		if (!starts_with(name, rule->prefix, strlen(rule->prefix)))
			continue;
		if (strcmp(rule->prefix, longest) != 0)
			rights = inherited;
		longest = rule->prefix;
		if (covers(rule, who)) {
			rights |= rule->rights;
			inherited |= is_recursive(rule) ? rule->rights : rule->rights & LOCKD_MAY_ADMINISTER;
		}
	}
	return stored->n > 0 ? rights & RULE_RIGHTS_ALL : RULE_RIGHTS_ALL;
}

static bool report_loss(const char *verb, const char *prefix, const struct lockd_rule *who,
			const struct lockd_rules *before, const struct lockd_rules *after) {
	const unsigned lost = rights_at(prefix, who, before) & ~rights_at(prefix, who, after);
	char text[RULE_RIGHTS_TEXT_BYTES];

	if (lost)
		report("%s: warning: %s has lost the permissions %s%s%s", verb, who->principal,
		       rule_rights_text(lost, false, text), *prefix ? " under " : "", prefix);
	return lost;
}

static bool is_logged(const char *prefix, const struct lockd_rules *stored) {
	for (size_t i = 0; i < stored->n; i++)
		if (stored->rules[i]->rights & LOCKD_RULE_LOG &&
		    starts_with(prefix, stored->rules[i]->prefix, strlen(stored->rules[i]->prefix)))
			return true;
	return false;
}

void rule_advice_warn_of_losses(const char *verb, const struct lockd_rule *rule, const struct lockd_rules *before,
				const struct lockd_rules *after) {
	const bool removed = strcmp(verb, "rule remove") == 0;
	const char *prefix = prefix_of(rule);
	bool displaces = false;

	if (is_logged(prefix, before) && !is_logged(prefix, after))
		report("%s: warning: grants%s%s are no longer logged; to log them, set a rule with --log", verb,
		       *prefix ? " under " : "", prefix);
	if (before->n == 0)
		(void)report_loss(verb, prefix, &(struct lockd_rule){.principal = "anybody"}, before, after);
	for (size_t i = 0; i < before->n; i++) {
		const struct lockd_rule *other = before->rules[i];
		const bool own = strcmp(other->principal, rule->principal) == 0;
		size_t first = 0;

		while (strcmp(before->rules[first]->principal, other->principal) != 0)
			first++;
		if (first == i && !(own && removed) && report_loss(verb, prefix, other, before, after))
			displaces |= !own && after->n > before->n;
		/* The rule may have been recursive. The rules are sorted by prefix, and each prefix is checked once. */
		if (!removed && i > 0 && strcmp(other->prefix, before->rules[i - 1]->prefix) != 0 &&
		    is_above(rule, other->prefix))
			(void)report_loss(verb, other->prefix, rule, before, after);
	}
	if (displaces)
		report("%s: the rules for %s replace those for shorter prefixes; to restore a principal's access, set "
		       "its rule again with --recursive, or add one for this prefix",
		       verb, prefix);
}
