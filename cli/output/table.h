/* SPDX-License-Identifier: Apache-2.0 */
/* Tables on stdout, for people or as JSON: one list of columns gives both. */
#ifndef CLI_TABLE_H
#define CLI_TABLE_H

#include "common/views/holder_process.h"
#include "cli/output/columns.h"

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct libscols_table;
struct libscols_line;
struct libscols_column;

struct table {
	const struct sheet *sheet;
	const char *output; /* the choice of columns, as sheet_choose() reads it; NULL: what is of use, and fits */
	uint32_t hidden;    /* bit per column */
	bool json;
	bool failed; /* out of memory; table_print() says so */
	struct libscols_table *scols;
	struct libscols_column *columns[SHEET_COLUMNS_MAX]; /* in the order of the sheet, whatever `output` says */
	struct libscols_line *line;
	size_t filled; /* cells of this line */
	json_t *rest;  /* what stands beside the array in JSON */
	bool streamed; /* see table_stream() */
	size_t printed; /* lines of a streamed table that are already printed */
	size_t wrap_width; /* of text columns on a narrow terminal; 0: no wrapping */
	json_t *row;    /* the current line of a JSON table */
	json_t *rows;   /* its earlier lines, unless it is streamed */
};

/* `output` was understood by sheet_choose(), or is NULL. table_print() or table_deinit() ends it. */
void table_init(struct table *table, const struct sheet *sheet, const char *output, bool json);
void table_deinit(struct table *table);

/* Makes the table print its lines as they come, so that its memory use is bounded. Text is printed in batches, and the
 * first batch fixes the choice of columns. JSON is incomplete until table_print(), so a reader cannot mistake a list
 * that table_deinit() broke off for a whole one. Call this before the first line. */
void table_stream(struct table *table);

/* Whether --json or --output is given. Programs compare such values, so they keep their older names. */
static inline bool table_is_for_programs(const struct table *table) {
	return table->json || table->output;
}

/* Lines are filled from left to right. Empty or missing text shows as "-" and is null in JSON. */
void table_begin_line(struct table *table);
void table_put_text(struct table *table, const char *text);
void table_put_number(struct table *table, uint64_t number);
/* Puts missing text unless `is_known`. */
void table_put_number_if(struct table *table, bool is_known, uint64_t number);
/* Fills three cells: owner, host and pid. The pid of a lease by name is 0 in JSON, and shows as "lease" otherwise. In text
 * with the default columns, a label that names a process provides the pid (holder_process.h). */
void table_put_holder(struct table *table, const struct lockd_person *holder);
/* In text, a lower bound shows as ">2m05s". */
void table_put_elapsed(struct table *table, uint64_t ms, bool is_minimum);

void table_put_bool(struct table *table, bool value);

/* Leaves the column with this key out, unless `output` names it or the table is JSON. Every line fills it all the same. */
void table_hide(struct table *table, const char *key);

/* JSON only: further members of the object around the array. Takes the reference; NULL, from a constructor that had no
 * memory, is an error. */
void table_set_rest(struct table *table, json_t *rest);

/* Prints and frees the table; without lines nothing, or an empty array. On a terminal it is made to fit: columns are left out, as
 * a message says, and text is wrapped where that is not enough. Whatever else reads it gets all. 0, or an exit status after a message. */
int table_print(struct table *table);

#endif
