/* SPDX-License-Identifier: Apache-2.0 */
/* Access rules. The rules with the longest matching prefix apply to a lock name, and so do the recursive rules with
 * shorter ones. A principal has the combined permissions of those that match it, and no others. If any rule exists, a
 * rule with an empty prefix must name an administrator. A change is accepted only if its author can undo it. */
#include "lockd/state/alloc/memory.h"
#include "lockd/state/machine.h"

#include <lockd/status.h>
#include <stddef.h>

static const char rule_anybody[] = "anybody";

static bool text_begins_with(struct state_text text, struct state_text prefix) {
	return text.n >= prefix.n && (prefix.n == 0 || memcmp(text.bytes, prefix.bytes, prefix.n) == 0);
}

static uint32_t text_common_length(struct state_text a, struct state_text b) {
	uint32_t n = 0;

	while (n < a.n && n < b.n && a.bytes[n] == b.bytes[n])
		n++;
	return n;
}

static bool text_is(struct state_text text, struct state_text other) {
	return text.n == other.n && text_begins_with(text, other);
}

static bool principal_is_anybody(struct state_text principal) {
	return text_is(principal, (struct state_text){(const uint8_t *)rule_anybody, sizeof(rule_anybody) - 1});
}

static bool principal_is_exact(struct state_text principal) {
	return !principal_is_anybody(principal) && principal.bytes[principal.n - 1] != '*';
}

bool state_rule_is_meant_for(const struct state_rule *rule, struct state_text principal) {
	struct state_text begin = {.bytes = rule->principal.bytes, .n = rule->principal.n - 1};

	if (principal_is_anybody(rule->principal))
		return true;
	return principal_is_exact(rule->principal) ? text_is(rule->principal, principal)
						   : text_begins_with(principal, begin);
}

static int rule_compare(const struct rule *a, const struct rule *b) {
	int order = text_compare(a->rule.prefix, b->rule.prefix);

	if (order != 0)
		return order;
	if (a->exact != b->exact)
		return a->exact ? 1 : -1;
	return text_compare(a->rule.principal, b->rule.principal);
}

RB_GENERATE(rules, rule, in_state, rule_compare)

/* ---- Evaluation ---- */

/* Returns the first rule whose prefix is greater than or equal to `prefix`. */
static const struct rule *rule_find_from(const struct state *state, struct state_text prefix) {
	const struct rule *rule = RB_ROOT(&state->rules), *found = NULL;

	while (rule) {
		bool behind = text_compare(rule->rule.prefix, prefix) >= 0;
		if (behind)
			found = rule;
		rule = behind ? RB_LEFT(rule, in_state) : RB_RIGHT(rule, in_state);
	}
	return found;
}

/* Returns a rule with the greatest prefix that is less than or equal to `text`. */
static const struct rule *rule_find_before(const struct state *state, struct state_text text) {
	const struct rule *rule = RB_ROOT(&state->rules), *found = NULL;

	while (rule) {
		bool before = text_compare(rule->rule.prefix, text) <= 0;
		if (before)
			found = rule;
		rule = before ? RB_RIGHT(rule, in_state) : RB_LEFT(rule, in_state);
	}
	return found;
}

/* Returns the first rule of the longest prefix of `name` that has rules, or NULL if there is none. Every string that
 * sorts between a prefix of the name and the name itself also begins with that prefix. If the nearest rule does not
 * match, the search therefore continues with the common prefix of that rule and the name. */
static const struct rule *rule_find_longest(const struct state *state, struct state_text name) {
	const struct rule *rule;

	while ((rule = rule_find_before(state, name)) && !text_begins_with(name, rule->rule.prefix))
		name.n = text_common_length(name, rule->rule.prefix);
	return rule ? rule_find_from(state, rule->rule.prefix) : NULL;
}

/* Returns the first rule of the longest prefix with rules that is shorter than the prefix of `rule`, or NULL. */
static const struct rule *rule_find_shorter(const struct state *state, const struct rule *rule) {
	const struct state_text prefix = rule->rule.prefix;

	return prefix.n > 0 ? rule_find_longest(state, (struct state_text){prefix.bytes, prefix.n - 1}) : NULL;
}

static struct rule *rule_find(const struct state *state, struct state_text prefix, struct state_text principal) {
	const struct rule key = {.rule = {.prefix = prefix, .principal = principal},
				 .exact = principal_is_exact(principal)};

	return RB_FIND(rules, (struct rules *)&state->rules, (struct rule *)&key);
}

static void rule_add_up(const struct state_rule *rule, uint32_t flags, struct state_rule *sum) {
	if ((rule->rights & flags) != flags)
		return;
	sum->rights |= rule->rights & STATE_MAY_ALL;
	sum->sessions = rule->sessions > sum->sessions ? rule->sessions : sum->sessions;
	sum->locks = rule->locks > sum->locks ? rule->locks : sum->locks;
	sum->waiters = rule->waiters > sum->waiters ? rule->waiters : sum->waiters;
	sum->hold_ms = rule->hold_ms > sum->hold_ms ? rule->hold_ms : sum->hold_ms;
}

/* Combines the rules of one prefix that match the principal and have `flags` in their rights. `first` is the prefix's
 * first rule. Wildcard rules sort first, and at most one exact rule can match. */
static struct state_rule rule_sum(const struct state *state, const struct rule *first, struct state_text principal,
				  uint32_t flags) {
	struct state_rule sum = {.prefix = first->rule.prefix, .principal = principal};
	const struct rule *rule = first;

	state_count_work(state, STATE_WORK_SEARCH);
	while (rule && !rule->exact && text_is(rule->rule.prefix, sum.prefix)) {
		state_count_work(state, STATE_WORK_ENTRY);
		if (state_rule_is_meant_for(&rule->rule, principal))
			rule_add_up(&rule->rule, flags, &sum);
		rule = RB_NEXT(rules, NULL, (struct rule *)rule);
	}
	rule = principal.n > 0 ? rule_find(state, sum.prefix, principal) : NULL;
	if (rule && rule->exact)
		rule_add_up(&rule->rule, flags, &sum);
	return sum;
}

bool state_has_rules(const struct state *state) {
	return state_is_ruled(state);
}

bool state_has_rule(const struct state *state, const struct state_rule *rule) {
	const struct rule *found = rule_find(state, rule->prefix, rule->principal);

	return found && found->rule.rights == rule->rights && found->rule.sessions == rule->sessions &&
	       found->rule.locks == rule->locks && found->rule.waiters == rule->waiters &&
	       found->rule.hold_ms == rule->hold_ms;
}

void state_get_access(const struct state *state, struct state_text principal, struct state_text name,
		      struct state_access *ret) {
	const struct rule *first = rule_find_longest(state, name);

	*ret = (struct state_access){.rights = state_is_ruled(state) ? 0 : STATE_MAY_ALL,
				     .ruled = state_is_ruled(state),
				     .prefix = first ? first->rule.prefix : (struct state_text){0}};
	for (const struct rule *at = first; at; at = rule_find_shorter(state, at)) {
		const struct state_rule sum = rule_sum(state, at, principal, at == first ? 0 : STATE_RECURSIVE);

		ret->rights |= sum.rights;
		if (ret->hold_ms == 0)
			ret->hold_ms = sum.hold_ms;
	}
}

bool state_may(const struct state *state, struct state_text principal, enum state_right right, struct state_text name) {
	struct state_access access;

	if (!state_is_ruled(state))
		return true;
	state_get_access(state, principal, name, &access);
	return access.rights & right;
}

/* Whether the waiter's principal has lost the permission for any lock of its request since it was queued. */
bool rule_bars(const struct state *state, const struct seat *seat) {
	struct state_text principal = principal_name(seat->session->principal);
	const struct claim *claim = seat->claim;

	if (state->version < STATE_MACHINE_VERSION_TURNS)
		return false;
	/* The waiter's row omits the names already acquired, so a restored replica finds them only in its grants. */
	for (struct grant *grant = grant_find(seat->session, seat->sequence); grant; grant = grant_next(grant))
		if (!state_may(state, principal, STATE_MAY_LOCK, lock_name(grant_lock(grant))))
			return true;
	for (uint32_t i = claim ? claim->next : 0; claim && i < claim->n; i++)
		if (!state_may(state, principal, STATE_MAY_LOCK, claim->parts[i].name))
			return true;
	return !state_may(state, principal, STATE_MAY_LOCK, lock_name(seat->lock));
}

bool state_may_rule(const struct state *state, struct state_text principal, struct state_text prefix) {
	for (const struct rule *at = rule_find_longest(state, prefix); at; at = rule_find_shorter(state, at))
		if (rule_sum(state, at, principal, STATE_MAY_ADMINISTER).rights)
			return true;
	return !state_is_ruled(state);
}

bool rule_gives_anywhere(const struct state *state, struct state_text principal, enum state_right right) {
	struct rule *rule;

	RB_FOREACH (rule, rules, (struct rules *)&state->rules)
		if ((rule->rule.rights & right) && state_rule_is_meant_for(&rule->rule, principal))
			return true;
	return RB_EMPTY(&state->rules);
}

/* Returns the principal's limits, combined from the rules with an empty prefix. A limit of 0 means unlimited. */
struct state_rule rule_limits(const struct state *state, struct state_text principal) {
	const struct rule *first = rule_find_longest(state, (struct state_text){0});

	return first ? rule_sum(state, first, principal, 0) : (struct state_rule){0};
}

/* Returns the max-hold time that the rules set for this session and lock name, or 0 if there is none. */
uint32_t rule_hold_ms(const struct state *state, const struct session *session, struct state_text name) {
	struct state_access access;

	if (!state_is_ruled(state))
		return 0;
	state_get_access(state, principal_name(session->principal), name, &access);
	return access.hold_ms;
}

/* ---- Changes ---- */

bool rule_is_valid(const Record__Rule *rule) {
	bool counts = rule->sessions > 0 || rule->locks > 0 || rule->waiters > 0;

	return rule->prefix.len <= LIMIT_NAME_BYTES_MAX && rule->principal.len > 0 &&
	       rule->principal.len <= LIMIT_PRINCIPAL_BYTES_MAX && rule->rights <= (STATE_MAY_ALL | STATE_RULE_FLAGS) &&
	       (!counts || rule->prefix.len == 0) && rule->hold_ms / (24 * 60 * 60 * 1000) < LIMIT_REST_DAYS_MAX;
}

struct state_rule rule_of(const Record__Rule *rule) {
	return (struct state_rule){
		.prefix = text_of(rule->prefix),
		.principal = text_of(rule->principal),
		.rights = rule->rights,
		.sessions = rule->sessions,
		.locks = rule->locks,
		.waiters = rule->waiters,
		.hold_ms = rule->hold_ms,
	};
}

/* Inserts a rule with copies of the texts. The caller must register it as a row. Returns NULL if a rule with that
 * prefix and principal exists. */
struct rule *rule_insert(struct rules *rules, const struct state_rule *from) {
	struct rule *rule = memory_new(sizeof(*rule) + from->prefix.n + from->principal.n);
	uint8_t *texts = (uint8_t *)(rule + 1);

	rule->rule = *from;
	rule->rule.prefix = text_copy(&texts, from->prefix);
	rule->rule.principal = text_copy(&texts, from->principal);
	rule->exact = principal_is_exact(from->principal);
	if (!RB_INSERT(rules, rules, rule))
		return rule;
	free(rule);
	return NULL;
}

/* Whether some principal may change every rule. */
bool rules_have_administrator(const struct rules *rules) {
	const struct rule *rule = RB_MIN(rules, (struct rules *)rules);

	for (; rule && rule->rule.prefix.n == 0; rule = RB_NEXT(rules, NULL, (struct rule *)rule))
		if (rule->rule.rights & STATE_MAY_ADMINISTER)
			return true;
	return RB_EMPTY(rules);
}

/* Changes the tree first, and reverts the change if it would lock out its author or leave no administrator. This way
 * the ordinary functions can evaluate the new permissions. */
static int rule_change(struct state *state, struct state_text principal, const Command__SetRule *set) {
	struct state_rule to;
	struct rule *old, *new = NULL;

	if (!set->rule || !rule_is_valid(set->rule) ||
	    (set->rule->rights & STATE_RULE_FLAGS && state->version < STATE_MACHINE_VERSION_CLOSED))
		return LOCKD_INVALID;
	to = rule_of(set->rule);
	old = rule_find(state, to.prefix, to.principal);
	if (set->remove && !old)
		return LOCKD_NOT_FOUND;
	if (!old && state->tables[STATE_RULE].n_rows >= LIMIT_RULES_MAX)
		return REFUSE_AT("the cluster's limit on access rules; remove a rule first", &state->outcomes.limit);
	if (old)
		RB_REMOVE(rules, &state->rules, old);
	if (!set->remove)
		new = rule_insert(&state->rules, &to);
	if (!rules_have_administrator(&state->rules) || !state_may_rule(state, principal, to.prefix) ||
	    (RB_EMPTY(&state->rules) && state->version >= STATE_MACHINE_VERSION_CLOSED)) {
		if (new)
			RB_REMOVE(rules, &state->rules, new);
		free(new);
		if (old)
			RB_INSERT(rules, &state->rules, old);
		return LOCKD_LOCKED_OUT;
	}
	if (old)
		row_remove(state, &old->row);
	free(old);
	if (new)
		row_add(state, STATE_RULE, &new->row);
	grant_records_find_prefixes(state);
	return LOCKD_OK;
}

/* authorize.c has checked that the principal may change the rules of this prefix. */
void rule_set(struct state *state, struct state_text principal, const Command__SetRule *set) {
	/* An older client writes the rule to every group. Only its write to group 1 counts. */
	bool follows = !state_is_sync_source(state) && state->group.values.rules_version > 0;
	int status = follows ? LOCKD_OK : rule_change(state, principal, set);

	outcome_answer(state, 0, 0, status, state->revision);
	if (status == LOCKD_OK && !follows) {
		rules_count_change(state);
		outcome_note(state, STATE_RULED);
	}
}

void state_add_first_rule(struct state *state, const Record__Rule *rule) {
	const struct state_rule from = rule_of(rule);
	struct rule *old;

	if (!rule_is_valid(rule))
		return;
	if ((old = rule_find(state, from.prefix, from.principal))) {
		RB_REMOVE(rules, &state->rules, old);
		row_remove(state, &old->row);
		free(old);
	}
	row_add(state, STATE_RULE, &rule_insert(&state->rules, &from)->row);
	grant_records_find_prefixes(state);
}

void rules_free_all(struct rules *rules) {
	struct rule *rule;

	while ((rule = RB_ROOT(rules))) {
		RB_REMOVE(rules, rules, rule);
		free(rule);
	}
}

/* ---- Queries ---- */

bool state_next_rule(const struct state *state, const struct state_rule *after, struct state_rule *ret) {
	const struct rule *rule = RB_MIN(rules, (struct rules *)&state->rules);
	struct rule key;

	state_count_work(state, STATE_WORK_SEARCH);
	if (after) {
		key.rule = *after;
		key.exact = principal_is_exact(after->principal);
		rule = RB_NFIND(rules, (struct rules *)&state->rules, &key);
		if (rule && rule_compare(rule, &key) == 0)
			rule = RB_NEXT(rules, NULL, (struct rule *)rule);
	}
	if (rule)
		*ret = rule->rule;
	return rule != NULL;
}

/* Finds the first rule prefix that sorts after `name`. Returns false if there is none. */
static bool rule_next_prefix(const struct state *state, struct state_text name, struct state_text *ret) {
	const struct rule *rule = rule_find_from(state, name);

	while (rule && text_is(rule->rule.prefix, name))
		rule = RB_NEXT(rules, NULL, (struct rule *)rule);
	if (rule)
		*ret = rule->rule.prefix;
	return rule != NULL;
}

/* No rule has more bytes in common with the name than its two neighbours. */
uint32_t state_uniform_prefix(const struct state *state, struct state_text name) {
	const struct rule *before = rule_find_before(state, name);
	uint32_t n = before ? text_common_length(name, before->rule.prefix) : 0;
	struct state_text after;

	state_count_work(state, STATE_WORK_SEARCH);
	n += before && n < before->rule.prefix.n;
	if (rule_next_prefix(state, name, &after) && text_common_length(name, after) >= n)
		n = text_common_length(name, after) + 1;
	return n;
}

/* Returns the next lock after `name` to which other rules may apply. `prefix` is the deciding prefix of `name`. The
 * same rules apply to all following names that begin with `prefix`, up to the next rule prefix. The cost of skipping
 * hidden locks in a listing is therefore bounded by the number of rules, however many locks are hidden. */
struct lock *rule_skip(const struct state *state, struct state_text name, struct state_text prefix) {
	struct lock *beyond = lock_find_beyond(state, prefix), *next = NULL;
	struct state_text behind;

	if (rule_next_prefix(state, name, &behind))
		next = lock_find_from(state, behind);
	if (!next || !beyond)
		return next ? next : beyond;
	return text_compare(lock_name(next), lock_name(beyond)) < 0 ? next : beyond;
}
