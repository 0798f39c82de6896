/* SPDX-License-Identifier: Apache-2.0 */
/* Prepares text from users and from the cluster for display. The terminal never interprets it as control sequences. */
#ifndef CLI_TOP_DRAW_TEXT_H
#define CLI_TOP_DRAW_TEXT_H

#include <stddef.h>
#include <wchar.h>

enum { CELLS_MAX = 512 };

/* Makes characters of the text that take at most `width` cells, the last of them an ellipsis where some is left out. Bytes that the
 * locale does not know, and what visible_is() calls invisible, become \xNN. `width` is at most CELLS_MAX; `ret` has
 * room for twice as many, since accents take no cell of their own. Returns how many cells they take. */
size_t cells_of(const char *text, size_t width, wchar_t ret[2 * CELLS_MAX + 1]);

/* Like cells_of(), but omits the middle of a text that is too long, because lock names often differ only at the end. */
size_t cells_of_name(const char *text, size_t width, wchar_t ret[2 * CELLS_MAX + 1]);

#endif
