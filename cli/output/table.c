/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/output/table.h"
#include "cli/output/document.h"
#include "cli/base/duration.h"
#include "cli/base/report.h"
#include "cli/base/terminal.h"
#include "cli/base/escape.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <libsmartcols/libsmartcols.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool is_number(const struct column *column) {
	return column->kind != COLUMN_TEXT && column->kind != COLUMN_BOOL;
}

static void add_column(struct table *table, const struct column *column) {
	struct libscols_column *made;

	made = scols_table_new_column(table->scols, table->json ? column->key : column->title, 0,
				      is_number(column) ? SCOLS_FL_RIGHT : 0);
	if (!made) {
		table->failed = true;
		return;
	}
	switch (column->kind) {
	case COLUMN_COUNT:
	case COLUMN_DURATION:
	case COLUMN_LATENCY:
	/* Numbers are printed as they are put, and null when they are not known; smartcols' booleans would be false. */
	case COLUMN_BOOL: (void)scols_column_set_json_type(made, SCOLS_JSON_NUMBER); break;
	case COLUMN_TEXT:
	case COLUMN_ID: break;
	}
}

void table_init(struct table *table, const struct sheet *sheet, const char *output, bool json) {
	*table = (struct table){.sheet = sheet, .output = output, .json = json, .scols = scols_new_table()};
	if (!table->scols) {
		table->failed = true;
		return;
	}
	(void)scols_table_set_name(table->scols, sheet->name);
	(void)scols_table_enable_json(table->scols, json);
	/* JSON is UTF-8 whatever the locale; the bytes were validated by the cluster. Where the terminal shows UTF-8, put() knows better
	 * than smartcols what is invisible; elsewhere smartcols writes \xNN for all that is not ASCII. */
	(void)scols_table_enable_noencoding(table->scols, json || terminal_is_utf8());
	/* Nothing is cut before fit() has seen how wide the table is. */
	(void)scols_table_set_termforce(table->scols, SCOLS_TERMFORCE_NEVER);
	for (size_t i = 0; i < sheet->n; i++)
		add_column(table, &sheet->columns[i]);
}

void table_deinit(struct table *table) {
	scols_unref_table(table->scols);
	table->scols = NULL;
	json_decref(table->rest);
	table->rest = NULL;
}

void table_begin_line(struct table *table) {
	assert(table->filled == 0 || table->filled == table->sheet->n);
	table->filled = 0;
	if (table->failed)
		return;
	table->line = scols_table_new_line(table->scols, NULL);
	table->failed = !table->line;
}

static void put(struct table *table, const char *text) {
	assert(table->filled < table->sheet->n);
	if (!table->failed && scols_line_set_data(table->line, table->filled, text) != 0)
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
	if (!text || !*text)
		text = table->json ? NULL : "-";
	if (table->json || !terminal_is_utf8())
		put(table, text);
	else
		put_visible(table, text);
}

void table_put_number(struct table *table, uint64_t number) {
	enum column_kind kind = table->sheet->columns[table->filled].kind;
	char text[32];

	assert(table->filled < table->sheet->n);
	if (kind == COLUMN_DURATION && !table->json)
		duration_format(number, text, sizeof text);
	else if (kind == COLUMN_LATENCY && !table->json)
		(void)snprintf(text, sizeof text, "%.2fms", (double)number / 1000);
	else
		(void)snprintf(text, sizeof text, "%" PRIu64, number);
	put(table, text);
}

void table_put_bool(struct table *table, bool value) {
	if (table->json)
		put(table, value ? "true" : "false");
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

/* Prints smartcols' object with the further members in front. */
static int print_with_rest(const char *text, json_t *rest) {
	json_t *document = json_loads(text, 0, NULL);

	if (!document || json_object_update(rest, document) < 0) {
		json_decref(document);
		return document_print(NULL, DOCUMENT_INDENTED);
	}
	json_decref(document);
	return document_print(json_incref(rest), DOCUMENT_INDENTED);
}

static bool is_hidden(const struct table *table, size_t i) {
	return table->hidden & UINT32_C(1) << i;
}

/* The columns that `output` names stand in its order, in front of the hidden ones. */
static void arrange(struct table *table) {
	struct libscols_column *columns[SHEET_COLUMNS_MAX], *last = NULL;
	size_t chosen[SHEET_COLUMNS_MAX];
	int n = table->output ? sheet_choose(table->sheet, table->output, chosen) : 0;

	for (size_t i = 0; i < table->sheet->n; i++)
		columns[i] = scols_table_get_column(table->scols, i);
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
	for (i = 0; i < table->sheet->n; i++)
		if (!is_hidden(table, i) && table->sheet->columns[i].kind == COLUMN_TEXT)
			(void)scols_column_set_flags(scols_table_get_column(table->scols, i), SCOLS_FL_WRAP);
	(void)scols_table_set_termforce(table->scols, SCOLS_TERMFORCE_ALWAYS);
	(void)scols_table_set_termwidth(table->scols, room);
	return true;
}

/* As text for people: in a pipe, or with columns that were asked for, as wide as it is. */
static char *print_for_people(struct table *table) {
	char *text = NULL;
	size_t room;

	arrange(table);
	if (scols_print_table_to_string(table->scols, &text) != 0)
		return NULL;
	room = table->output || table->filled == 0 ? 0 : terminal_width(STDOUT_FILENO);
	if (room == 0 || !fit(table, room))
		return text;
	free(text);
	text = NULL;
	return scols_print_table_to_string(table->scols, &text) == 0 ? text : NULL;
}

int table_print(struct table *table) {
	json_t *rest = json_incref(table->rest);
	char *text = NULL;
	int r = 0;

	assert(table->filled == 0 || table->filled == table->sheet->n);
	if (!table->failed && table->json && scols_print_table_to_string(table->scols, &text) != 0)
		table->failed = true;
	if (!table->failed && !table->json) {
		text = print_for_people(table);
		table->failed = !text;
	}
	table_deinit(table);
	if (table->failed) {
		r = report_resource_error("format the table", ENOMEM);
	} else if (rest) {
		r = print_with_rest(text, rest);
	} else if (text && *text) {
		(void)fputs(text, stdout);
		/* smartcols ends JSON with a newline, and a table without. */
		if (text[strlen(text) - 1] != '\n')
			(void)putchar('\n');
	}
	free(text);
	json_decref(rest);
	return r;
}
