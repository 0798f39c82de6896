/* SPDX-License-Identifier: Apache-2.0 */
/* why, history, check: subcommands that inspect one lock. */
#include "cli/args/arguments.h"
#include "cli/args/connection.h"
#include "cli/base/duration.h"
#include "cli/base/escape.h"
#include "cli/base/event_name.h"
#include "cli/base/holder_process.h"
#include "cli/base/lock_json.h"
#include "cli/base/report.h"
#include "cli/format/answer.h"
#include "cli/format/status/recovery_status.h"
#include "cli/output/document.h"
#include "cli/output/table.h"

#include <inttypes.h>
#include <stdio.h>

static const char *in_words(uint64_t ms, char text[16]) {
	duration_format(ms, text, 16);
	return text;
}

/* "alice on build1, pid 4242 (make)" */
static void print_person(const struct lockd_person *person) {
	visible_print("%s on %s, %s", person->owner, person->host, holder_process(person->pid).text);
	if (*holder_label(person->pid, person->label))
		visible_print(" (%s)", person->label);
	if (*person->principal)
		visible_print(", authenticated as %s", person->principal);
}

static void print_holder(const struct lockd_person *holder) {
	char text[16];

	printf("  held by ");
	print_person(holder);
	if (holder->detached)
		printf(", session handover pending");
	else if (holder->lease_ms > 0)
		printf(", lease %s%s", in_words(holder->lease_ms, text), holder->barred ? ", renewal blocked" : "");
	putchar('\n');
	for (size_t i = 0; i < holder->n_waits_for; i++)
		visible_print("    waiting for %s\n", holder->waits_for[i]);
}

static int print_view(const struct lockd_view *view) {
	const char *held = view->kept ? "held (cached by its client)" : "held";
	char text[16];

	if (view->n_holders == 0 && view->rest_ms == 0)
		visible_print("%s has no holder\n", view->name);
	else if (view->n_holders == 0)
		visible_print("%s is in cooldown or lock-delay for another %s\n", view->name,
			      in_words(view->rest_left_ms, text));
	else if (view->of > 0 && !view->shared)
		visible_print("%s has %" PRIu64 " of %" PRIu32 " permits taken\n", view->name, view->taken, view->of);
	else
		visible_print("%s is %s for %s, token %" PRIu64 "%s\n", view->name, view->shared ? "shared" : held,
			      in_words(view->held_ms, text), view->token, view->recalled ? ", recalled" : "");
	for (size_t i = 0; i < view->n_holders; i++)
		print_holder(view->holders[i]);
	if (view->grants > view->n_holders && view->n_holders > 0)
		printf("  and %" PRIu64 " more\n", (uint64_t)view->grants - view->n_holders);
	if (view->n_holders > 0 && view->rest_ms > 0)
		printf("  in cooldown or lock-delay for another %s\n", in_words(view->rest_left_ms, text));
	else if (view->waiting > 0 && !view->shared && view->taken < view->of)
		printf("  the first waiter blocks the queue: it wants more permits than are free, another mode, or a size "
		       "other than %" PRIu32 "\n",
		       view->of);
	for (size_t i = 0; i < view->n_waiters; i++) {
		printf("  %zu. in the queue: ", i + 1);
		print_person(view->waiters[i]);
		visible_print("%s%s\n", *view->waiters[i]->value ? ", " : "", view->waiters[i]->value);
	}
	if (view->waiting > view->n_waiters)
		printf("  and %" PRIu64 " more\n", view->waiting - view->n_waiters);
	return report_stdout();
}

static int print_view_document(const struct lockd_view *view, uint32_t waiting_period_ms) {
	json_t *document = lock_json_view(view, UNKNOWN_LEASE_ZERO);

	if (waiting_period_ms > 0)
		(void)json_object_set_new(document, "waiting_period_ms", json_integer(waiting_period_ms));
	return document_print(document, DOCUMENT_INDENTED);
}

/* `view` is NULL if the cluster has no record of the lock. Returns the exit status. */
static int explain(const struct arguments *arguments, struct lockd_client *client, const struct lockd_view *view) {
	const char *name = arguments->operands[0];
	const struct lockd_view unused = {.name = name, .value = ""};
	bool is_free = !view || (view->n_holders == 0 && view->rest_ms == 0);
	size_t index;
	uint32_t period_ms = is_free ? recovery_status_find_wait(client, &name, 1, &index) : 0;

	if (period_ms > 0) {
		recovery_status_report_wait("why", name, period_ms);
	} else if (!view) {
		report("why: %s: the lock is free", name);
		return EXIT_NOTHING;
	}
	if (arguments_given(arguments, OPTION_JSON))
		return print_view_document(view ? view : &unused, period_ms);
	return view ? print_view(view) : 0;
}

int verb_why(const struct arguments *arguments) {
	struct lockd_views *views = NULL; /* stays NULL after an error */
	struct lockd_client *client;
	enum lockd_status status;
	int r = connection_open(arguments, &client);

	if (r)
		return r;
	status = lockd_look(client, arguments->operands[0], NULL, arguments->timeout_ms, &views);
	if (status == LOCKD_OK || status == LOCKD_NOT_FOUND)
		r = explain(arguments, client, views ? views->views[0] : NULL);
	else
		r = report_status(client, "why", status);
	lockd_views_free(views);
	lockd_close(client);
	return r;
}

/* Returns true if a holder has the token. Otherwise, prints the reason. */
static bool check_token(const struct lockd_view *view, uint64_t token) {
	size_t known = 0;

	if (view->token == token)
		return true;
	for (size_t i = 0; i < view->n_holders; i++) {
		if (view->holders[i]->token == token)
			return true;
		known += view->holders[i]->token != 0;
	}
	if (view->n_holders == 0)
		report("check: %s: not held", view->name);
	else if (view->kept)
		report("check: %s: cannot check a cached lock, because its client issues tokens locally; instead, "
		       "compare the token with the highest token that the protected resource has seen",
		       view->name);
	else if (view->shared || view->grants == 1)
		report("check: %s: token is not current; the current token is %" PRIu64, view->name, view->token);
	else if (known == view->grants)
		report("check: %s: token is not current; none of the %zu holders has this token", view->name, known);
	else if (known == 0)
		report("check: %s: cannot check a semaphore, because the node is too old to report its tokens; "
		       "upgrade the nodes",
		       view->name);
	else
		report("check: %s: cannot check the token, because the node reports only %zu of the %" PRIu32
		       " holders",
		       view->name, known, view->grants);
	return false;
}

int verb_check(const struct arguments *arguments) {
	const char *name = arguments->operands[0];
	struct lockd_views *views = NULL; /* stays NULL after an error */
	struct lockd_client *client;
	enum lockd_status status;
	int r = connection_open(arguments, &client);

	if (r)
		return r;
	status = lockd_look(client, name, NULL, arguments->timeout_ms, &views);
	if (status == LOCKD_NOT_FOUND && !recovery_status_explain(client, "check", &name, 1))
		report("check: %s: the lock is free", name);
	if (status != LOCKD_OK && status != LOCKD_NOT_FOUND)
		r = report_status(client, "check", status);
	else if (!views || !check_token(views->views[0], arguments->token))
		r = EXIT_NOTHING;
	lockd_views_free(views);
	lockd_close(client);
	return r;
}

static const struct column columns[] = {
	{"AGO", "age_ms", COLUMN_DURATION, 0},  {"EVENT", "event", COLUMN_TEXT, 0},
	{"TOKEN", "token", COLUMN_ID, 0},       {"WHO", "owner", COLUMN_TEXT, 0},
	{"HOST", "host", COLUMN_TEXT, 0},       {"PID", "pid", COLUMN_COUNT, 1},
	{"SESSION", "session", COLUMN_TEXT, 2}, {"NAME", "name", COLUMN_TEXT, 0},
	{"VALUE", "value", COLUMN_TEXT, 0},     {"REPLAYED", "age_is_minimum", COLUMN_BOOL, 0},
};

const struct sheet history_sheet = {"history", columns, sizeof columns / sizeof *columns};

static int print_history(const struct lockd_history *history, const struct arguments *arguments) {
	bool json = arguments_given(arguments, OPTION_JSON);
	struct table table;

	table_init(&table, &history_sheet, arguments->output, json);
	for (size_t i = 0; i < history->n; i++) {
		const struct lockd_news *news = history->news[i];
		char minimum[17] = ">";

		table_begin_line(&table);
		duration_format(news->age_ms, minimum + 1, sizeof minimum - 1);
		if (news->age_is_minimum && !json)
			table_put_text(&table, minimum);
		else
			table_put_number(&table, news->age_ms);
		table_put_text(&table, event_kind_name(news->kind));
		table_put_number(&table, news->token);
		table_put_text(&table, news->owner);
		table_put_text(&table, news->host);
		if (*news->owner)
			table_put_pid(&table, news->pid);
		else
			table_put_number(&table, news->pid);
		table_put_text(&table, news->session);
		table_put_text(&table, arguments->operands[0]);
		table_put_text(&table, news->value);
		table_put_bool(&table, news->age_is_minimum != 0);
	}
	table_hide(&table, "name");
	table_hide(&table, "value");
	table_hide(&table, "age_is_minimum");
	if (json)
		table_set_rest(&table,
			       json_pack("{s:I, s:b}", "node", (json_int_t)history->node, "more", history->more));
	return table_print(&table);
}

int verb_history(const struct arguments *arguments) {
	const char *name = arguments->operands[0];
	bool json = arguments_given(arguments, OPTION_JSON);
	struct lockd_history *history;
	struct lockd_client *client;
	enum lockd_status status;
	int r = connection_open(arguments, &client);

	if (r)
		return r;
	status = lockd_get_history(client, name, (size_t)arguments->count, arguments->timeout_ms, &history);
	if (status) {
		r = report_status(client, "history", status);
	} else {
		r = print_history(history, arguments);
		if (r == 0 && history->n == 0 && !json) {
			report("history: %s: node %" PRIu32 " has recorded no events for this lock since it started",
			       name, history->node);
			r = EXIT_NOTHING;
		}
		lockd_history_free(history);
	}
	lockd_close(client);
	return r;
}
