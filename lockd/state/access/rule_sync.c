/* SPDX-License-Identifier: Apache-2.0 */
/* Copies of group 1's access rules. The whole set may exceed a log entry, so it arrives in parts. The parts are staged,
 * and the last one replaces the rules in one step: no request is authorized by a mixture of two versions. */
#include "lockd/state/machine.h"

#include <stdlib.h>

static void rules_remove_all(struct state *state, struct rules *rules) {
	struct rule *rule;

	while ((rule = RB_ROOT(rules))) {
		RB_REMOVE(rules, rules, rule);
		row_remove(state, &rule->row);
		free(rule);
	}
}

static bool rules_stage(struct state *state, const Command__SyncRules *sync) {
	if (sync->offset != state->tables[STATE_STAGED_RULE].n_rows || sync->offset + sync->n_rules > LIMIT_RULES_MAX)
		return false;
	for (size_t i = 0; i < sync->n_rules; i++) {
		struct state_rule from = rule_of(sync->rules[i]);
		struct rule *rule = rule_is_valid(sync->rules[i]) ? rule_insert(&state->staged_rules, &from) : NULL;

		if (!rule)
			return false;
		row_add(state, STATE_STAGED_RULE, &rule->row);
	}
	return true;
}

void rules_sync(struct state *state, const Command__SyncRules *sync) {
	struct rule *rule;

	if (sync->version < state->group.values.rules_version)
		return;
	if (sync->offset == 0)
		rules_remove_all(state, &state->staged_rules);
	if (!rules_stage(state, sync) || !sync->last || !rules_have_administrator(&state->staged_rules))
		return;

	rules_remove_all(state, &state->rules);
	state->rules = state->staged_rules;
	RB_INIT(&state->staged_rules);
	RB_FOREACH (rule, rules, &state->rules) {
		row_remove(state, &rule->row);
		row_add(state, STATE_RULE, &rule->row);
	}
	group_change(state)->rules_version = sync->version;
	grant_records_find_prefixes(state);
	outcome_note(state, STATE_RULED);
}

/* Version 1 stands for the rules that group 1 had before it became the source, so changes count from 2. */
void rules_count_change(struct state *state) {
	uint64_t version = state->group.values.rules_version;

	if (state_is_sync_source(state))
		group_change(state)->rules_version = version == 0 ? 2 : version + 1;
}

void rules_upgrade(struct state *state) {
	if (state_is_sync_source(state) && state_is_ruled(state))
		group_change(state)->rules_version = 1;
}
