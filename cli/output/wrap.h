/* SPDX-License-Identifier: Apache-2.0 */
/* Breaks the text of a table cell into lines. */
#ifndef CLI_OUTPUT_WRAP_H
#define CLI_OUTPUT_WRAP_H

#include <stddef.h>

/* Returns a copy of `text` with newlines inserted, so that no line is wider than `width` terminal cells. A line ends
 * after a separator, such as a slash, if one is near its end. The caller frees the copy; NULL: out of memory. */
char *wrap_text(const char *text, size_t width);

#endif
