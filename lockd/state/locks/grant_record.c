/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/state/locks/grant_record.h"

#include "lockd/state/alloc/memory.h"
#include "lockd/state/machine.h"

static int compare_with_prefix(const void *name, const void *prefix) {
	const struct state_text *a = name, *b = prefix;

	return text_compare((struct state_text){a->bytes, a->n < b->n ? a->n : b->n}, *b);
}

void grant_records_find_prefixes(struct state *state) {
	struct grant_records *records = &state->grant_records;
	struct rule *rule;
	size_t n = 0;

	RB_FOREACH (rule, rules, &state->rules) {
		if (!(rule->rule.rights & STATE_LOGGED) ||
		    (n > 0 && compare_with_prefix(&rule->rule.prefix, &records->prefixes[n - 1]) == 0))
			continue;
		records->prefixes = memory_grow(records->prefixes, (n + 1) * sizeof *records->prefixes);
		records->prefixes[n++] = rule->rule.prefix;
	}
	records->n_prefixes = n;
	memset(records->initials, n > 0 && records->prefixes[0].n == 0, sizeof records->initials);
	for (size_t i = 0; i < n && records->prefixes[i].n > 0; i++)
		records->initials[records->prefixes[i].bytes[0]] = true;
}

bool grant_records_cover(const struct grant_records *records, struct state_text name) {
	return bsearch(&name, records->prefixes, records->n_prefixes, sizeof name, compare_with_prefix) != nullptr;
}

void grant_records_add(struct state *state, struct state_event event) {
	struct grant_records *records = &state->grant_records;
	struct state_session holder = {};
	struct state_text *const texts[] = {&event.name, &holder.principal, &holder.owner, &holder.host, &holder.label};
	size_t bytes = sizeof(struct grant_record);

	(void)state_get_session(state, event.session, &holder);
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		bytes += texts[i]->n;

	struct grant_record *record = memory_new(bytes);
	const size_t place = ++group_change(state)->grant_records % GRANT_RECORDS_MAX;
	uint8_t *at = record->texts;

	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		*texts[i] = text_copy(&at, *texts[i]);
	record->event = event;
	record->event.revision = state->revision;
	record->event.applied_us = state_clock_us(state);
	record->holder = holder;
	if (!records->ring)
		records->ring = (struct grant_record **)memory_new(GRANT_RECORDS_MAX * sizeof *records->ring);
	free(records->ring[place]);
	records->ring[place] = record;
	records->kept += records->kept < GRANT_RECORDS_MAX;
}

void grant_records_deinit(struct grant_records *records) {
	for (size_t i = 0; records->ring && i < GRANT_RECORDS_MAX; i++)
		free(records->ring[i]);
	free((void *)records->ring);
	free(records->prefixes);
}

const struct grant_records *state_get_grant_records(const struct state *state) {
	return &state->grant_records;
}
