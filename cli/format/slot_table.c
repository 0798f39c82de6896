/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/format/slot_table.h"
#include "cli/base/report.h"
#include "cli/output/table.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

static const struct column group_columns[] = {
	{"GROUP", "group", COLUMN_COUNT, 0},
	{"LEADER", "leader", COLUMN_COUNT, 0},
	{"SLOTS", "slots", COLUMN_COUNT, 0},
	{"LOCKS", "locks", COLUMN_COUNT, 0},
	{"LOAD", "load", COLUMN_COUNT, 0},
	/* The table shows this only while slots move. */
	{"INCOMING", "coming", COLUMN_COUNT, 0},
	{"OUTGOING", "going", COLUMN_COUNT, 0},
	/* Too long for a line, so shown only on request. */
	{"RANGES", "ranges", COLUMN_TEXT, 0},
	/* The table shows this only if the groups differ. */
	{"VOTERS", "voters", COLUMN_TEXT, 0},
};

const struct sheet group_sheet = {"groups", group_columns, sizeof group_columns / sizeof *group_columns};

enum { HINDERED_OTHERWISE = LOCKD_HINDERED_BY_TRANSIT + 1 };

static const struct {
	const char *word, *advice;
} hindrances[] = {
	[LOCKD_HINDERED_BY_PROGRAM] = {"program",
				       "a client without multi-group support holds or waits for a lock in the slot; "
				       "upgrade its liblockd, or retry after it releases the lock"},
	[LOCKD_HINDERED_BY_REQUEST] =
		{"request",
		 "a lock in the slot is part of a session handover, or of a multi-lock request made before groups "
		 "were added; retry after the handover or request has ended"},
	[LOCKD_HINDERED_BY_SIZE] =
		{"size", "the slot is too large to move (over 32,768 rows or 16 MiB); if many lock names share one "
			 "{tag}, spread them over several tags"},
	[LOCKD_HINDERED_BY_TARGET] =
		{"target", "the target group is full; choose another group, or add one with 'lockctl cluster grow'"},
	[LOCKD_HINDERED_BY_QUORUM] = {"quorum", "the source or target group has no quorum; "
						"the move continues when both have one"},
	[LOCKD_HINDERED_BY_MOVE] =
		{"move",
		 "an earlier move cannot finish, because its source or target group has no quorum; see 'lockctl "
		 "status'"},
	[LOCKD_HINDERED_BY_TRANSIT] =
		{"transit",
		 "holders could lose their locks, because the target group's disks are too slow for a slot of this "
		 "size or its leader lags; retry later, or move the slot anyway with --force"},
	[HINDERED_OTHERWISE] = {"other", "unrecognised reason; upgrade lockctl to see it"},
};

static unsigned hindrance_of(const struct lockd_slot *slot) {
	return slot->hindrance > LOCKD_HINDERED_BY_TRANSIT ? HINDERED_OTHERWISE : (unsigned)slot->hindrance;
}

static void put_voters(struct table *table, const uint32_t *voters) {
	char text[LOCKD_COPIES_MAX * sizeof "4294967295"] = "";

	for (size_t n = 0; *voters && n < sizeof text; voters++)
		n += (size_t)snprintf(text + n, sizeof text - n, "%s%" PRIu32, n > 0 ? "," : "", *voters);
	table_put_text(table, text);
}

static void put_group(struct table *table, const struct lockd_layout *layout, uint32_t group) {
	uint64_t locks = 0, load = 0, coming = 0, going = 0;
	char ranges[LOCKD_SLOTS * sizeof "1023"];
	struct slots own = {0};

	for (size_t i = 0; i < LOCKD_SLOTS; i++) {
		const struct lockd_slot *slot = layout->slots[i];

		if (slot->group != group) {
			coming += slot->aim == group;
			continue;
		}
		own.has[i] = true;
		locks += slot->locks;
		load += slot->load;
		going += slot->aim && slot->aim != group;
	}
	table_begin_line(table);
	table_put_number(table, group);
	table_put_number_if(table, layout->leaders[group - 1] || table->json, layout->leaders[group - 1]);
	table_put_number(table, slots_format(&own, ranges, sizeof ranges));
	table_put_number(table, locks);
	table_put_number(table, load);
	table_put_number(table, coming);
	table_put_number(table, going);
	table_put_text(table, ranges);
	put_voters(table, layout->voters[group - 1]);
}

/* Returns the number of slots that still have to leave their group. */
static size_t slot_table_count_due(const struct lockd_layout *layout) {
	size_t n = 0;

	for (size_t i = 0; i < LOCKD_SLOTS; i++)
		n += layout->slots[i]->aim && layout->slots[i]->aim != layout->slots[i]->group;
	return n;
}

static json_t *slot_document(const struct lockd_layout *layout, uint32_t number) {
	const struct lockd_slot *slot = layout->slots[number];

	return json_pack("{s:I, s:I, s:I, s:s?, s:I, s:I}", "slot", (json_int_t)number, "group",
			 (json_int_t)slot->group, "aim", (json_int_t)slot->aim, "hindrance",
			 hindrances[hindrance_of(slot)].word, "locks", (json_int_t)slot->locks, "load",
			 (json_int_t)slot->load);
}

static json_t *rest_document(const struct lockd_layout *layout, const char *name) {
	json_t *hindered = json_array();

	for (uint32_t i = 0; i < LOCKD_SLOTS; i++)
		if (layout->slots[i]->hindrance)
			(void)json_array_append_new(hindered, slot_document(layout, i));
	return json_pack("{s:b, s:I, s:I, s:I, s:o, s:s*, s:o*}", "settled", layout->settled, "copies",
			 (json_int_t)layout->copies, "moves", (json_int_t)layout->moves, "due",
			 (json_int_t)slot_table_count_due(layout), "hindered", hindered, "name", name, "place",
			 name ? slot_document(layout, lockd_slot_of(name)) : NULL);
}

/* The voters of every group are a subset of group 1's. */
static bool has_same_voters(const struct lockd_layout *layout) {
	for (uint32_t group = 1; group < layout->groups; group++)
		for (size_t i = 0; layout->voters[0][i]; i++)
			if (layout->voters[group][i] != layout->voters[0][i])
				return false;
	return true;
}

int slot_table_print(const struct lockd_layout *layout, const char *name, const struct arguments *arguments) {
	const struct lockd_slot *slot = name ? layout->slots[lockd_slot_of(name)] : NULL;
	bool json = arguments_given(arguments, OPTION_JSON);
	struct table table;
	int r;

	if (slot && !json && !arguments->output) {
		printf("slot %" PRIu32 " (locks %" PRIu32 ", load %" PRIu32 ") is in group %" PRIu32,
		       lockd_slot_of(name), slot->locks, slot->load, slot->group);
		if (slot->aim && slot->aim != slot->group)
			printf(" and will move to group %" PRIu32, slot->aim);
		puts("\n");
	}
	table_init(&table, &group_sheet, arguments->output, json);
	for (uint32_t group = 1; group <= layout->groups; group++)
		if (!slot || slot->group == group)
			put_group(&table, layout, group);
	table_hide(&table, "ranges");
	if (has_same_voters(layout))
		table_hide(&table, "voters");
	if (slot_table_count_due(layout) == 0) {
		table_hide(&table, "coming");
		table_hide(&table, "going");
	}
	if (json)
		table_set_rest(&table, rest_document(layout, name));
	r = table_print(&table);
	if (r == 0 && !json && !arguments->output && isatty(STDOUT_FILENO))
		puts("\nLOCKS counts a lock once per holder, and includes locks in cooldown.");
	return r;
}

size_t slot_table_report_hindered(const struct lockd_layout *layout, const struct slots *among, const char *verb) {
	bool needs_quorum = false;
	size_t all = 0;

	(void)fflush(stdout); /* Print the table first. A write error stays set on the stream. */
	for (unsigned hindrance = LOCKD_HINDERED_BY_PROGRAM; hindrance <= HINDERED_OTHERWISE; hindrance++) {
		struct slots stayed;
		char text[256];
		size_t n;

		for (size_t i = 0; i < LOCKD_SLOTS; i++)
			stayed.has[i] = (!among || among->has[i]) && hindrance_of(layout->slots[i]) == hindrance;
		n = slots_format(&stayed, text, sizeof text);
		if (n > 0)
			report("%s: slot%s %s not moved: %s", verb, n > 1 ? "s" : "", text,
			       hindrances[hindrance].advice);
		all += n;
		needs_quorum |= n > 0 && (hindrance == LOCKD_HINDERED_BY_QUORUM || hindrance == LOCKD_HINDERED_BY_MOVE);
	}
	for (uint32_t group = 1; needs_quorum && group <= layout->groups; group++)
		if (layout->leaders[group - 1] == 0)
			report("%s: group %" PRIu32 " has no leader; start a majority of its voters", verb, group);
	return all;
}
