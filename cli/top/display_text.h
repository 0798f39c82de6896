/* SPDX-License-Identifier: Apache-2.0 */
/* Prepares text from users and from the cluster for display. The terminal never interprets it as control sequences. */
#ifndef CLI_TOP_DISPLAY_TEXT_H
#define CLI_TOP_DISPLAY_TEXT_H

#include <stddef.h>
#include <wchar.h>

enum { CELLS_MAX = 512 };

/* Converts the text to wide characters that occupy at most `width` cells, ending in an ellipsis if truncated. Bytes
 * that are invalid in the locale, and characters that visible_is() rejects, become \xNN. `width` is at most CELLS_MAX;
 * `ret` holds twice as many characters, because combining marks occupy no cell. Returns the number of cells used. */
size_t cells_of(const char *text, size_t width, wchar_t ret[2 * CELLS_MAX + 1]);

/* Like cells_of(), but omits the middle of a text that is too long, because lock names often differ only at the end. */
size_t cells_of_name(const char *text, size_t width, wchar_t ret[2 * CELLS_MAX + 1]);

#endif
