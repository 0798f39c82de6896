/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/output/table.h"
#include "cli/output/document.h"
#include "cli/output/wrap.h"
#include "common/text/duration.h"
#include "cli/base/report.h"
#include "cli/base/tty_foreground.h"
#include "common/text/escape.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <libsmartcols/libsmartcols.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	BATCH_LINES = 4096,
	WRAP_WIDTH_MIN = 8, /* narrower text is unreadable, so the table overflows instead */
};

static void print_batch(struct table *table);

static bool is_number(const struct column *column) {
	return column->kind != COLUMN_TEXT && column->kind != COLUMN_BOOL;
}

void table_init(struct table *table, const struct sheet *sheet, const char *output, bool json) {
	*table = (struct table){.sheet = sheet, .output = output, .json = json};
	if (json) {
		table->rows = json_array();
		return;
	}
	table->scols = scols_new_table();
	if (!table->scols) {
		table->failed = true;
		return;
	}
	/* Where the terminal shows UTF-8, put() knows better than smartcols what is invisible; elsewhere smartcols
	 * writes \xNN for all that is not ASCII. */
	(void)scols_table_enable_noencoding(table->scols, terminal_is_utf8());
	/* Nothing is cut before fit() has seen how wide the table is. */
	(void)scols_table_set_termforce(table->scols, SCOLS_TERMFORCE_NEVER);
	for (size_t i = 0; i < sheet->n; i++) {
		table->columns[i] = scols_table_new_column(table->scols, sheet->columns[i].title, 0,
							   is_number(&sheet->columns[i]) ? SCOLS_FL_RIGHT : 0);
		table->failed = table->failed || !table->columns[i];
	}
}

void table_deinit(struct table *table) {
	scols_unref_table(table->scols);
	json_decref(table->rest);
	json_decref(table->row);
	json_decref(table->rows);
}

void table_stream(struct table *table) {
	table->streamed = true;
}

/* Stores the current line, or prints it in the layout of document_print() if the table is streamed. */
static void end_row(struct table *table) {
	char *text = table->row && table->streamed && !table->failed ? json_dumps(table->row, JSON_INDENT(2)) : NULL;

	if (table->row && (table->streamed ? !text : json_array_append(table->rows, table->row) < 0))
		table->failed = true;
	json_decref(table->row);
	table->row = NULL;
	if (!text)
		return;
	if (table->printed++ == 0)
		printf("{\n  \"%s\": [", table->sheet->name);
	else
		(void)putchar(',');
	for (char *rest = text; rest;) {
		(void)fputs("\n    ", stdout);
		(void)fputs(strsep(&rest, "\n"), stdout);
	}
	free(text);
}

/* Takes the reference to `value`. */
static void put_json(struct table *table, json_t *value) {
	assert(table->filled < table->sheet->n);
	if (json_object_set_new_nocheck(table->row, table->sheet->columns[table->filled++].key, value) < 0)
		table->failed = true;
}

void table_begin_line(struct table *table) {
	assert(table->filled == 0 || table->filled == table->sheet->n);
	if (table->json)
		end_row(table);
	else if (table->streamed && !table->failed && scols_table_get_nlines(table->scols) == BATCH_LINES)
		print_batch(table);
	table->filled = 0;
	if (table->failed)
		return;
	if (table->json) {
		table->row = json_object();
		return;
	}
	table->line = scols_table_new_line(table->scols, NULL);
	table->failed = !table->line;
}

static void put(struct table *table, const char *text) {
	assert(table->filled < table->sheet->n);
	if (!table->failed && scols_line_set_column_data(table->line, table->columns[table->filled], text) != 0)
		table->failed = true;
	table->filled++;
}

static void put_visible(struct table *table, const char *text) {
	char *shown = visible_text(text);

	table->failed = table->failed || !shown;
	put(table, shown);
	free(shown);
}

void table_put_text(struct table *table, const char *text) {
	if (table->json)
		put_json(table, document_text(text));
	else if (text && *text && terminal_is_utf8())
		put_visible(table, text);
	else
		put(table, text && *text ? text : "-");
}

void table_put_number(struct table *table, uint64_t number) {
	enum column_kind kind = table->sheet->columns[table->filled].kind;
	char text[32];

	assert(table->filled < table->sheet->n);
	if (table->json) {
		put_json(table, kind == COLUMN_ID ? document_id(number) : json_integer((json_int_t)number));
		return;
	}
	if (kind == COLUMN_DURATION)
		duration_format(number, text, sizeof text);
	else if (kind == COLUMN_LATENCY)
		(void)snprintf(text, sizeof text, "%.2fms", (double)number / 1000);
	else
		(void)snprintf(text, sizeof text, "%" PRIu64, number);
	put(table, text);
}

void table_put_number_if(struct table *table, bool is_known, uint64_t number) {
	if (is_known)
		table_put_number(table, number);
	else
		table_put_text(table, NULL);
}

void table_put_holder(struct table *table, const struct lockd_person *holder) {
	struct labelled_process process;
	const bool labelled = !table->json && !table->output && holder_process_parse(holder, &process);

	table_put_text(table, holder->owner);
	table_put_text(table, holder->host);
	if (holder->pid == 0 && *holder->owner && !labelled && !table->json)
		table_put_text(table, "lease");
	else
		table_put_number(table, labelled ? process.pid : holder->pid);
}

void table_put_elapsed(struct table *table, uint64_t ms, bool is_minimum) {
	char text[17] = ">";

	if (is_minimum && !table->json) {
		duration_format(ms, text + 1, sizeof text - 1);
		table_put_text(table, text);
	} else {
		table_put_number(table, ms);
	}
}

void table_put_bool(struct table *table, bool value) {
	if (table->json)
		put_json(table, json_boolean(value));
	else
		put(table, value ? "yes" : "no");
}

void table_hide(struct table *table, const char *key) {
	for (size_t i = 0; i < table->sheet->n; i++)
		if (!strcmp(table->sheet->columns[i].key, key))
			table->hidden |= UINT32_C(1) << i;
}

void table_set_rest(struct table *table, json_t *rest) {
	if (!rest)
		table->failed = true;
	table->rest = rest;
}

static bool is_hidden(const struct table *table, size_t i) {
	return table->hidden & UINT32_C(1) << i;
}

/* The columns that `output` names stand in its order, in front of the hidden ones. */
static void arrange(struct table *table) {
	struct libscols_column **columns = table->columns, *last = NULL;
	size_t chosen[SHEET_COLUMNS_MAX];
	int n = table->output ? sheet_choose(table->sheet, table->output, chosen) : 0;

	if (table->output)
		table->hidden = UINT32_MAX;
	for (int i = 0; i < n; i++) {
		table->hidden &= ~(UINT32_C(1) << chosen[i]);
		(void)scols_table_move_column(table->scols, last, columns[chosen[i]]);
		last = columns[chosen[i]];
	}
	for (size_t i = 0; i < table->sheet->n; i++)
		if (is_hidden(table, i))
			(void)scols_column_set_flags(columns[i], SCOLS_FL_HIDDEN);
}

/* The column to do without next; n: there is none. */
static size_t find_spare(const struct table *table) {
	size_t found = table->sheet->n;

	for (size_t i = 0; i < table->sheet->n; i++)
		if (!is_hidden(table, i) && table->sheet->columns[i].spare > 0 &&
		    (found == table->sheet->n ||
		     table->sheet->columns[i].spare > table->sheet->columns[found].spare))
			found = i;
	return found;
}

static bool is_shown_text(const struct table *table, size_t i) {
	return !is_hidden(table, i) && table->sheet->columns[i].kind == COLUMN_TEXT;
}

/* Returns the greatest width for text columns that saves `excess` characters. The widest columns thus shrink first. */
static size_t find_wrap_width(const struct table *table, size_t room, size_t excess) {
	for (size_t width = room; width > WRAP_WIDTH_MIN; width--) {
		size_t savings = 0;

		for (size_t i = 0; i < table->sheet->n; i++) {
			size_t natural = scols_column_get_width(table->columns[i]);
			size_t title = strlen(table->sheet->columns[i].title), wrapped = title > width ? title : width;

			if (is_shown_text(table, i) && natural > wrapped)
				savings += natural - wrapped;
		}
		if (savings >= excess)
			return width;
	}
	return WRAP_WIDTH_MIN;
}

static void wrap_column(struct table *table, struct libscols_column *column) {
	struct libscols_iter *lines = scols_new_iter(SCOLS_ITER_FORWARD);
	struct libscols_line *line;

	(void)scols_column_set_flags(column, SCOLS_FL_WRAP);
	(void)scols_column_set_wrapfunc(column, scols_wrapnl_chunksize, scols_wrapnl_nextchunk, NULL);
	if (!lines || scols_column_set_safechars(column, "\n") != 0)
		table->failed = true;
	while (!table->failed && scols_table_next_line(table->scols, lines, &line) == 0) {
		struct libscols_cell *cell = scols_line_get_column_cell(line, column);
		char *wrapped = wrap_text(scols_cell_get_data(cell), table->wrap_width);

		table->failed = !wrapped || scols_cell_set_data(cell, wrapped) != 0;
		free(wrapped);
	}
	scols_free_iter(lines);
}

static void wrap_columns(struct table *table) {
	for (size_t i = 0; i < table->sheet->n && table->wrap_width > 0; i++)
		if (is_shown_text(table, i))
			wrap_column(table, table->columns[i]);
}

/* Makes a table that was printed once, so that its widths are known, fit into `room`. Returns whether anything has changed. */
static bool fit(struct table *table, size_t room) {
	char left_out[512] = "";
	size_t wide = 0, used = 0, i;

	for (i = 0; i < table->sheet->n; i++)
		if (!is_hidden(table, i))
			wide += scols_column_get_width(scols_table_get_column(table->scols, i)) + 1;
	if (wide <= room + 1)
		return false;
	while (wide > room + 1 && (i = find_spare(table)) < table->sheet->n) {
		struct libscols_column *column = scols_table_get_column(table->scols, i);

		wide -= scols_column_get_width(column) + 1;
		table->hidden |= UINT32_C(1) << i;
		(void)scols_column_set_flags(column, SCOLS_FL_HIDDEN);
		if (used < sizeof left_out)
			used += (size_t)snprintf(left_out + used, sizeof left_out - used, "%s%s", used ? ", " : "",
						 table->sheet->columns[i].title);
	}
	if (used)
		report("columns omitted to fit %zu characters: %s; use '-o all' to show them", room, left_out);
	if (wide <= room + 1)
		return true;
	table->wrap_width = find_wrap_width(table, room, wide - room - 1);
	wrap_columns(table);
	return true;
}

/* As text for people: in a pipe, or with columns that were asked for, as wide as it is. */
static char *print_for_people(struct table *table) {
	char *text = NULL;
	size_t room;

	if (table->printed == 0)
		arrange(table);
	wrap_columns(table);
	if (scols_print_table_to_string(table->scols, &text) != 0)
		return NULL;
	room = table->output || table->filled == 0 || table->printed > 0 ? 0 : terminal_width(STDOUT_FILENO);
	if (room == 0 || !fit(table, room))
		return text;
	free(text);
	text = NULL;
	return !table->failed && scols_print_table_to_string(table->scols, &text) == 0 ? text : NULL;
}

/* Later batches have no headings, and their columns are at least as wide as these. */
static void print_batch(struct table *table) {
	char *text = print_for_people(table);

	table->failed = !text;
	if (text)
		(void)puts(text);
	free(text);
	table->printed += BATCH_LINES;
	for (size_t i = 0; i < table->sheet->n; i++)
		(void)scols_column_set_whint(table->columns[i], (double)scols_column_get_width(table->columns[i]));
	(void)scols_table_enable_noheadings(table->scols, true);
	scols_table_remove_lines(table->scols);
}

static int end_json_stream(struct table *table) {
	char *rest = json_object_size(table->rest) > 0 ? json_dumps(table->rest, JSON_INDENT(2)) : strdup("{\n}");

	end_row(table);
	table->failed = table->failed || !rest;
	if (!table->failed) {
		if (table->printed == 0)
			printf("{\n  \"%s\": []", table->sheet->name);
		else
			(void)fputs("\n  ]", stdout);
		printf("%s%s\n", json_object_size(table->rest) > 0 ? "," : "", rest + 1);
	}
	free(rest);
	table_deinit(table);
	return table->failed ? report_resource_error("format the table", ENOMEM) : 0;
}

/* The further members precede the array. */
static int print_json(struct table *table) {
	json_t *document = table->rest ? json_incref(table->rest) : json_object();

	end_row(table);
	table->failed = table->failed || json_object_set(document, table->sheet->name, table->rows) < 0;
	table_deinit(table);
	if (!table->failed)
		return document_print(document, DOCUMENT_INDENTED);
	json_decref(document);
	return report_resource_error("format the table", ENOMEM);
}

int table_print(struct table *table) {
	char *text;

	assert(table->filled == 0 || table->filled == table->sheet->n);
	if (table->json)
		return table->streamed ? end_json_stream(table) : print_json(table);
	text = table->failed ? NULL : print_for_people(table);
	table_deinit(table);
	if (!text)
		return report_resource_error("format the table", ENOMEM);
	if (*text)
		printf("%s%s", text, text[strlen(text) - 1] == '\n' ? "" : "\n");
	free(text);
	return 0;
}
