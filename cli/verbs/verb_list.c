/* SPDX-License-Identifier: Apache-2.0 */
/* ls, show: which locks are held, by whom, and who waits. */
#include "cli/format/answer.h"
#include "cli/args/arguments.h"
#include "common/views/holder_process.h"
#include "cli/output/document.h"
#include "common/text/duration.h"
#include "common/views/lock_json.h"
#include "cli/base/report.h"
#include "cli/format/show.h"
#include "cli/output/partial_list.h"
#include "cli/output/table.h"
#include "common/text/escape.h"

#include <inttypes.h>
#include <stdio.h>

static const struct column lock_columns[] = {
	{"NAME", "name", COLUMN_TEXT, 0},
	{"HOLDER", "owner", COLUMN_TEXT, 0},
	{"HOST", "host", COLUMN_TEXT, 0},
	{"PID", "pid", COLUMN_COUNT, 1},
	{"TOKEN", "token", COLUMN_ID, 2},
	{"HELD", "held_ms", COLUMN_DURATION, 0},
	{"WAITING", "waiting", COLUMN_COUNT, 0},
	{"HOW", "how", COLUMN_TEXT, 0},
	{"SESSION", "session", COLUMN_TEXT, 5},
	{"LABEL", "label", COLUMN_TEXT, 4},
	{"VALUE", "value", COLUMN_TEXT, 3},
	{"REVISION", "revision", COLUMN_ID, 0},
	{"MINIMUM", "held_is_minimum", COLUMN_BOOL, 0},
};

const struct sheet lock_sheet = {"locks", lock_columns, sizeof lock_columns / sizeof *lock_columns};

/* How it is held, if not by one session alone; otherwise empty. */
static const char *describe_hold(const struct lockd_view *lock, bool for_programs, char text[40]) {
	*text = '\0';
	if (lock->shared)
		(void)snprintf(text, 40, "shared by %" PRIu32, lock->grants);
	else if (lock->of > 0)
		(void)snprintf(text, 40, "%" PRIu64 " of %" PRIu32 " permits", lock->taken, lock->of);
	else if (lock->kept)
		return for_programs ? "kept" : "cached";
	return text;
}

static void put_lock(struct table *table, const struct lockd_view *lock, const char *how) {
	const struct lockd_person *holder = lock->holders[0];

	table_begin_line(table);
	table_put_text(table, lock->name);
	table_put_holder(table, holder);
	table_put_number(table, lock->token);
	table_put_elapsed(table, lock->held_ms, lock->held_is_minimum);
	table_put_number(table, lock->waiting);
	table_put_text(table, how);
	table_put_text(table, holder->session);
	table_put_text(table, holder->label);
	table_put_text(table, lock->value);
	table_put_number(table, lock->revision);
	table_put_bool(table, lock->held_is_minimum);
}

/* Skips locks that are only in cooldown. Returns whether any lock is more than a plain exclusive lock. */
static bool put_locks(struct table *table, const struct lockd_views *page) {
	bool any_how = false;

	for (size_t i = 0; i < page->n; i++) {
		char text[40];
		const char *how = describe_hold(page->views[i], table_is_for_programs(table), text);

		if (page->views[i]->n_holders == 0)
			continue;
		put_lock(table, page->views[i], how);
		any_how = any_how || *how;
	}
	return any_how;
}

int verb_ls(struct lockd_client *client, const struct arguments *arguments) {
	struct lockd_cursor cursor = {.size = sizeof cursor, .prefix = arguments->operands[0], .read = &arguments->read};
	bool json = arguments_given(arguments, OPTION_JSON), any_how = false, withheld = false;
	enum lockd_status status = LOCKD_OK;
	struct table table;
	int r = 0;

	table_init(&table, &lock_sheet, arguments->output, json);
	table_stream(&table);
	table_hide(&table, "revision");
	table_hide(&table, "held_is_minimum");
	while (!cursor.done && !withheld && !ferror(stdout)) {
		struct lockd_views *page;

		status = lockd_look_next(client, &cursor, arguments->timeout_ms, &page);
		if (status)
			break;
		withheld = cursor.missing && !answer_may_be_partial(arguments);
		if (!withheld && put_locks(&table, page))
			any_how = true;
		lockd_views_free(page);
	}
	if (!any_how)
		table_hide(&table, "how");
	if (json)
		table_set_rest(&table,
			       partial_mark(json_pack("{s:o}", "answer", answer_document(&cursor.answer)), cursor.missing));
	if (status || withheld)
		table_deinit(&table);
	else
		r = table_print(&table);
	if (status)
		return report_status(client, "ls", status);
	if (cursor.missing && !r)
		r = partial_report(client, "ls", cursor.missing, withheld);
	answer_report(arguments, &cursor.answer);
	return r;
}

static int print_lock_document(const struct lockd_view *lock, const struct lockd_answer *answer) {
	json_t *document = lock_json_view(lock, UNKNOWN_LEASE_ZERO);
	char how[40];

	(void)json_object_update_new(document, json_pack("{s:o, s:o, s:o, s:o}", "granted_revision",
							 document_id(lock->revision), "how",
							 document_text(describe_hold(lock, true, how)), "holder",
							 lock_json_participant(lock->holders[0], UNKNOWN_LEASE_ZERO),
							 "answer", answer_document(answer)));
	return document_print(document, DOCUMENT_INDENTED);
}

static const struct column holder_columns[] = {
	{"NUMBER", "number", COLUMN_COUNT, 0}, {"HOLDER", "owner", COLUMN_TEXT, 0}, {"HOST", "host", COLUMN_TEXT, 0},
	{"PID", "pid", COLUMN_COUNT, 0},       {"SESSION", "id", COLUMN_TEXT, 0},   {"LABEL", "label", COLUMN_TEXT, 0},
};

static const struct column waiter_columns[] = {
	{"POSITION", "position", COLUMN_COUNT, 0}, {"WAITER", "owner", COLUMN_TEXT, 0}, {"HOST", "host", COLUMN_TEXT, 0},
	{"PID", "pid", COLUMN_COUNT, 0},           {"SESSION", "id", COLUMN_TEXT, 0},   {"LABEL", "label", COLUMN_TEXT, 0},
};

static const struct sheet holder_sheet = {"holders", holder_columns, sizeof holder_columns / sizeof *holder_columns};
static const struct sheet waiter_sheet = {"waiters", waiter_columns, sizeof waiter_columns / sizeof *waiter_columns};

/* A node reports only the first `n` of `total`. */
static int print_people(const struct sheet *sheet, const struct lockd_person *const *people, size_t n, uint64_t total) {
	struct table table;
	int r;

	(void)putchar('\n');
	table_init(&table, sheet, NULL, false);
	for (size_t i = 0; i < n; i++) {
		table_begin_line(&table);
		table_put_number(&table, i + 1);
		table_put_holder(&table, people[i]);
		table_put_text(&table, people[i]->session);
		table_put_text(&table, people[i]->label);
	}
	r = table_print(&table);
	if (total > n)
		printf("and %" PRIu64 " more\n", total - n);
	return r;
}

static void print_field(const char *name, const char *value) {
	if (value && *value)
		visible_print("%-10s%s\n", name, value);
}

static int print_lock(const struct lockd_view *lock) {
	const struct lockd_person *holder = lock->holders[0];
	char text[40];
	int r = 0;

	print_field("Name:", lock->name);
	print_field("Value:", lock->value);
	printf("%-10s%" PRIu64 "\n", "Token:", lock->token);
	print_field("Mode:", describe_hold(lock, false, text));
	print_field("Holder:", holder_process(holder).text);
	print_field("Known as:", holder->principal);
	print_field("Session:", holder->session);
	print_field("Label:", holder->label);
	print_field("TTL:", duration_describe(holder->ttl_ms).text);
	printf("%-10s%s%s\n", "Held:", duration_qualifier(lock->held_is_minimum),
	       duration_describe(lock->held_ms).text);
	printf("%-10s%" PRIu64 "\n", "Granted:", lock->revision);
	printf("%-10s%" PRIu64 "\n", "Waiting:", lock->waiting);
	if (lock->grants > 1)
		r = print_people(&holder_sheet, lock->holders, lock->n_holders, lock->grants);
	if (r == 0 && lock->n_waiters > 0)
		r = print_people(&waiter_sheet, lock->waiters, lock->n_waiters, lock->waiting);
	return r;
}

static int print_shown(const struct arguments *arguments, const struct lockd_views *list) {
	return arguments_given(arguments, OPTION_JSON) ? print_lock_document(list->views[0], &list->answer)
						       : print_lock(list->views[0]);
}

int verb_show(struct lockd_client *client, const struct arguments *arguments) {
	return show_lock(client, arguments, "not held", print_shown);
}
