/* SPDX-License-Identifier: Apache-2.0 */
/* A corrected copy of a command line, which the user can paste into a shell. The edits refer to indexes in argv. */
#ifndef COMMON_TEXT_CORRECTION_H
#define COMMON_TEXT_CORRECTION_H

#include <stddef.h>

struct correction {
	int argc;
	char *const *argv;
	struct correction_edit *edits; /* one per word; NULL before the first edit */
	bool failed;                   /* an edit ran out of memory */
};

void correction_deinit(struct correction *correction);

/* Returns the word with the edits so far. The text is valid until the word's next edit. */
const char *correction_word(const struct correction *correction, int index);
void correction_replace(struct correction *correction, int index, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* Inserts `word`, which is borrowed, before the word at `index`. */
void correction_insert(struct correction *correction, int index, const char *word);
void correction_remove(struct correction *correction, int first, int last);

/* Writes the command, quoted for a shell and with `program` in place of argv[0]. Words that look like credentials are
 * replaced by REDACTED, because messages end up in logs. Returns false if there is no edit or the text does not fit. */
bool correction_format(const struct correction *correction, const char *program, char *text, size_t n);

#endif
