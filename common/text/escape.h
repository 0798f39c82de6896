/* SPDX-License-Identifier: Apache-2.0 */
/* Escapes untrusted text for display. Each byte of an invisible or direction-changing character becomes \xNN, so
 * that such characters cannot disguise a name. JSON output does not use this escaping. */
#ifndef COMMON_TEXT_ESCAPE_H
#define COMMON_TEXT_ESCAPE_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/* Whether `character` is visible after `before`, which is 0 at the start of the text. Control characters never are. */
bool visible_is(uint32_t character, uint32_t before);

enum { VISIBLE_GROWTH = 4 }; /* maximum output bytes per input byte */

/* Copies and escapes `text`, including invalid UTF-8. `ret` must hold VISIBLE_GROWTH * strlen(text) + 1 bytes. */
void visible_copy(const char *text, char *ret);

/* Whether the text needs no escaping. */
bool visible_is_whole(const char *text);

/* Returns an escaped copy that the caller must free, or NULL if out of memory. */
char *visible_text(const char *text);

/* Like printf(), but escapes up to 16 KiB of output. Only a newline at the end of the format is left unescaped. */
void visible_print(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Writes `text` as one word of a shell command. Invisible characters are written in the $'\xNN' form. */
void shell_word_print(FILE *out, const char *text);

#endif
