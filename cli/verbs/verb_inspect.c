/* SPDX-License-Identifier: Apache-2.0 */
/* why, history, check: subcommands that inspect one lock. */
#include "cli/args/arguments.h"
#include "cli/base/report.h"
#include "cli/base/scoped.h"
#include "cli/format/status/recovery_status.h"
#include "cli/output/document.h"
#include "cli/output/table.h"
#include "common/text/duration.h"
#include "common/text/escape.h"
#include "common/views/event_name.h"
#include "common/views/holder_process.h"
#include "common/views/lock_json.h"

#include <inttypes.h>
#include <stdio.h>

/* "alice on build1, pid 4242 (make)" */
static void print_person(const struct lockd_person *person) {
	visible_print("%s", holder_process(person).full);
	if (*person->principal)
		visible_print(", authenticated as %s", person->principal);
	if (person->connection_closed)
		printf(", connection closed");
	if (person->waited_ms > 0)
		printf(", waiting %s%s", duration_qualifier(person->waited_is_minimum),
		       duration_describe(person->waited_ms).text);
}

/* Whether print_person() ends with the word "lease". */
static bool ends_with_lease(const struct lockd_person *holder) {
	return holder->pid == 0 && !*holder_process(holder).note && !*holder->principal && !holder->connection_closed;
}

static void print_holder(const struct lockd_person *holder, const char *value) {
	printf("  held by ");
	print_person(holder);
	if (holder->detached)
		printf(", session handover pending");
	else if (holder->lease_ms > 0)
		printf("%s %s%s", ends_with_lease(holder) ? "" : ", lease", duration_describe(holder->lease_ms).text,
		       holder->barred ? ", renewal blocked" : "");
	putchar('\n');
	if (*value)
		visible_print("    value: %s\n", value);
	for (size_t i = 0; i < holder->n_waits_for; i++)
		visible_print("    waiting for %s\n", holder->waits_for[i]);
}

static void print_edges(const struct wait_graph *graph, bool in_cycle, const char *heading) {
	for (const struct wait_edge *edge = graph->edges; edge < graph->edges + graph->n_edges; edge++) {
		if (edge->in_cycle != in_cycle)
			continue;
		(void)fputs(heading, stdout);
		heading = "";
		visible_print("  the holder of %s waits for %s: ", graph->locks[edge->from]->name,
			      graph->locks[edge->to]->name);
		print_person(edge->waiter);
		putchar('\n');
	}
}

static void print_graph(const struct wait_graph *graph) {
	print_edges(graph, false, "waits by process:\n");
	print_edges(graph, true, "possible deadlock, unless another thread or holder releases one of these locks:\n");
	if (graph->incomplete)
		puts("some waits may be missing: the search reached its limit, or a Raft group did not respond");
}

static int print_view(const struct lockd_view *view, const struct wait_graph *graph) {
	const char *held = view->kept ? "held (cached by its client)" : "held";

	if (view->n_holders == 0 && view->rest_ms == 0)
		visible_print("%s has no holder\n", view->name);
	else if (view->n_holders == 0)
		visible_print("%s is in cooldown or lock-delay for another %s\n", view->name,
			      duration_describe(view->rest_left_ms).text);
	else if (view->of > 0 && !view->shared)
		visible_print("%s has %" PRIu64 " of %" PRIu32 " permits taken\n", view->name, view->taken, view->of);
	else
		visible_print("%s is %s for %s%s, token %" PRIu64 "%s\n", view->name, view->shared ? "shared" : held,
			      duration_qualifier(view->held_is_minimum), duration_describe(view->held_ms).text,
			      view->token, view->recalled ? ", recalled" : "");
	for (size_t i = 0; i < view->n_holders; i++)
		print_holder(view->holders[i], i == 0 ? view->value : "");
	if (view->grants > view->n_holders && view->n_holders > 0)
		printf("  and %" PRIu64 " more\n", (uint64_t)view->grants - view->n_holders);
	if (view->n_holders > 0 && view->rest_ms > 0)
		printf("  in cooldown or lock-delay for another %s\n", duration_describe(view->rest_left_ms).text);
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
	print_graph(graph);
	return report_stdout();
}

static int print_view_document(const struct lockd_view *view, const struct wait_graph *graph,
			       uint32_t waiting_period_ms) {
	json_t *document = lock_json_view(view, UNKNOWN_LEASE_ZERO);

	(void)json_object_update_new(document, lock_json_waits(graph, UNKNOWN_LEASE_ZERO));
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
	struct wait_graph graph;
	int r;

	if (period_ms > 0) {
		recovery_status_report_wait("why", name, period_ms);
	} else if (!view) {
		report("why: %s: the lock is free", name);
		return EXIT_NOTHING;
	}
	wait_graph_init(&graph, client, view ? view : &unused, arguments->timeout_ms);
	if (arguments_given(arguments, OPTION_JSON))
		r = print_view_document(view ? view : &unused, &graph, period_ms);
	else
		r = view ? print_view(view, &graph) : 0;
	wait_graph_deinit(&graph);
	return r;
}

int verb_why(struct lockd_client *client, const struct arguments *arguments) {
	SCOPED(lockd_views, views);
	enum lockd_status status = lockd_look(client, arguments->operands[0], NULL, arguments->timeout_ms, &views);

	if (status != LOCKD_OK && status != LOCKD_NOT_FOUND)
		return report_status(client, "why", status);
	return explain(arguments, client, views ? views->views[0] : NULL);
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
	else
		report("check: %s: cannot check the token, because the node reports only %zu of the %" PRIu32
		       " holders",
		       view->name, known, view->grants);
	return false;
}

int verb_check(struct lockd_client *client, const struct arguments *arguments) {
	const char *name = arguments->operands[0];
	SCOPED(lockd_views, views);
	enum lockd_status status = lockd_look(client, name, NULL, arguments->timeout_ms, &views);

	if (status == LOCKD_NOT_FOUND && !recovery_status_explain(client, "check", &name, 1))
		report("check: %s: the lock is free", name);
	if (status != LOCKD_OK && status != LOCKD_NOT_FOUND)
		return report_status(client, "check", status);
	return views && check_token(views->views[0], arguments->token) ? 0 : EXIT_NOTHING;
}

static const struct column columns[] = {
	{"AGO", "age_ms", COLUMN_DURATION, 0},  {"EVENT", "event", COLUMN_TEXT, 0},
	{"TOKEN", "token", COLUMN_ID, 1},       {"WHO", "owner", COLUMN_TEXT, 0},
	{"HOST", "host", COLUMN_TEXT, 0},       {"PID", "pid", COLUMN_COUNT, 1},
	{"SESSION", "session", COLUMN_TEXT, 2}, {"NAME", "name", COLUMN_TEXT, 0},
	{"VALUE", "value", COLUMN_TEXT, 0},     {"REPLAYED", "age_is_minimum", COLUMN_BOOL, 0},
	{"TIME", "time", COLUMN_TEXT, 0},       {"CAUSE", "cause", COLUMN_TEXT, 0},
	{"LABEL", "label", COLUMN_TEXT, 0},     {"REVOKED", "revoked", COLUMN_BOOL, 0},
};

const struct sheet history_sheet = {"history", columns, sizeof columns / sizeof *columns};

static int print_history(const struct lockd_history *history, const struct arguments *arguments) {
	bool json = arguments_given(arguments, OPTION_JSON);
	struct table table;

	table_init(&table, &history_sheet, arguments->output, json);
	for (size_t i = 0; i < history->n; i++) {
		const struct lockd_news *news = history->news[i];
		char time[EVENT_TIME_BYTES];

		table_begin_line(&table);
		table_put_elapsed(&table, news->age_ms, news->age_is_minimum);
		table_put_text(&table, (table_is_for_programs(&table) ? event_kind_name : event_kind_term)(news->kind));
		table_put_number(&table, news->token);
		table_put_holder(&table, HOLDER_OF(news));
		table_put_text(&table, news->session);
		table_put_text(&table, arguments->operands[0]);
		table_put_text(&table, news->value);
		table_put_bool(&table, news->age_is_minimum != 0);
		table_put_text(&table, event_time(news, json, time));
		table_put_text(&table, news->cause);
		table_put_text(&table, news->label);
		table_put_bool(&table, news->revoked != 0);
	}
	table_hide(&table, "revoked");
	table_hide(&table, "name");
	table_hide(&table, "value");
	table_hide(&table, "age_is_minimum");
	if (json)
		table_set_rest(&table, json_pack("{s:I, s:b, s:b}", "node", (json_int_t)history->node, "more",
						 history->more, "incomplete", history->incomplete));
	return table_print(&table);
}

/* Returns the exit status. */
static int report_history_extent(const char *name, const struct lockd_history *history) {
	if (history->incomplete && !history->more)
		report("history: %s: older events may be missing, because node %" PRIu32
		       " keeps only the recent events "
		       "of all locks, in memory; for a lost lock, search the nodes' logs",
		       name, history->node);
	else if (history->n == 0)
		report("history: %s: node %" PRIu32 " has recorded no events for this lock since it started", name,
		       history->node);
	return history->n == 0 ? EXIT_NOTHING : 0;
}

int verb_history(struct lockd_client *client, const struct arguments *arguments) {
	const char *name = arguments->operands[0];
	bool json = arguments_given(arguments, OPTION_JSON);
	SCOPED(lockd_history, history);
	enum lockd_status status;
	int r;

	status = lockd_get_history(client, name, (size_t)arguments->count, arguments->timeout_ms, &history);
	if (status)
		return report_status(client, "history", status);
	r = print_history(history, arguments);
	return r || json ? r : report_history_extent(name, history);
}
