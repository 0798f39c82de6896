/* SPDX-License-Identifier: Apache-2.0 */
/* What may stand in names, values and labels. */
#ifndef API_TEXT_H
#define API_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Well-formed UTF-8 (no overlong forms, no surrogates, nothing above U+10FFFF) without control characters (U+0000–001F,
 * U+007F–009F). The empty text is valid. */
bool text_is_valid(const void *bytes, size_t n);
/* Decodes the first character of `n` > 0 bytes. Returns its length, or 0 unless it is valid text. */
size_t text_decode(const void *bytes, size_t n, uint32_t *ret);

/* Whether the string is valid text of at most `bytes_max` bytes. NULL counts as empty. */
bool text_fits(const char *text, size_t bytes_max);
bool text_is_lock_name(const char *name);

#endif
