/* SPDX-License-Identifier: Apache-2.0 */
/* campaign, leader: taking and asking for the seat of an election. */
#include "cli/args/arguments.h"
#include "cli/output/document.h"
#include "cli/run/hold.h"
#include "cli/format/show.h"
#include "cli/output/table.h"

int verb_campaign(const struct arguments *arguments) {
	return hold_run(arguments, arguments->operands[1]);
}

static const struct column columns[] = {
	{"VALUE", "value", COLUMN_TEXT, 0}, {"TOKEN", "token", COLUMN_ID, 0}, {"OWNER", "owner", COLUMN_TEXT, 0},
	{"HOST", "host", COLUMN_TEXT, 0},   {"PID", "pid", COLUMN_COUNT, 0},
};

const struct sheet leader_sheet = {"leader", columns, sizeof columns / sizeof *columns};

static int print_leader(const struct arguments *arguments, const struct lockd_views *list) {
	const struct lockd_view *lock = list->views[0];
	struct table table;

	if (arguments_given(arguments, OPTION_JSON))
		return document_print(document_lock(lock), DOCUMENT_LINE);
	table_init(&table, &leader_sheet, arguments->output, false);
	table_begin_line(&table);
	table_put_text(&table, lock->value);
	table_put_number(&table, lock->token);
	table_put_holder(&table, lock->holders[0]);
	return table_print(&table);
}

int verb_leader(struct lockd_client *client, const struct arguments *arguments) {
	return show_lock(client, arguments, "the election has no leader", print_leader);
}
