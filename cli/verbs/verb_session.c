/* SPDX-License-Identifier: Apache-2.0 */
/* session ls: who is connected, and with how much at stake. */
#include "cli/format/answer.h"
#include "cli/args/arguments.h"
#include "cli/base/report.h"
#include "cli/output/partial_list.h"
#include "cli/output/table.h"

static const struct column columns[] = {
	{"SESSION", "session", COLUMN_TEXT, 0},
	{"OWNER", "owner", COLUMN_TEXT, 0},
	{"HOST", "host", COLUMN_TEXT, 0},
	{"PID", "pid", COLUMN_COUNT, 0},
	{"TTL", "ttl_ms", COLUMN_DURATION, 2},
	{"HELD", "held", COLUMN_COUNT, 0},
	{"WAITING", "waiting", COLUMN_COUNT, 0},
	{"LABEL", "label", COLUMN_TEXT, 1},
	{"PRINCIPAL", "principal", COLUMN_TEXT, 1},
	{"ID", "id", COLUMN_TEXT, 0}, /* the same, as JSON first called it */
};

const struct sheet session_sheet = {"sessions", columns, sizeof columns / sizeof *columns};

static int print_sessions(const struct lockd_session_list *list, uint64_t missing, const struct arguments *arguments) {
	bool json = arguments_given(arguments, OPTION_JSON);
	struct table table;

	table_init(&table, &session_sheet, arguments->output, json);
	table_stream(&table);
	table_hide(&table, "id");
	for (size_t i = 0; i < list->n; i++) {
		const struct lockd_session_info *session = &list->sessions[i];

		table_begin_line(&table);
		table_put_text(&table, session->id);
		table_put_holder(&table, HOLDER_OF(session));
		table_put_number(&table, session->ttl_ms);
		table_put_number(&table, session->held);
		table_put_number(&table, session->waiting);
		table_put_text(&table, session->label);
		table_put_text(&table, lockd_session_principal(session));
		table_put_text(&table, session->id);
	}
	if (json)
		table_set_rest(&table, partial_mark(json_pack("{s:o}", "answer", answer_document(&list->answer)), missing));
	return table_print(&table);
}

int verb_session_ls(struct lockd_client *client, const struct arguments *arguments) {
	struct lockd_session_list *list;
	enum lockd_status status;
	uint64_t missing;
	bool withheld;
	int r;

	status = lockd_sessions_partial(client, &arguments->read, LOCKD_FOREVER,
					arguments->timeout_ms, &list, &missing);
	if (status)
		return report_status(client, "session ls", status);
	withheld = missing && !answer_may_be_partial(arguments);
	r = withheld ? 0 : print_sessions(list, missing, arguments);
	if (missing && !r)
		r = partial_report(client, "session ls", missing, withheld);
	answer_report(arguments, &list->answer);
	lockd_session_list_free(list);
	return r;
}
