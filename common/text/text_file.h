/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a whole configuration file into memory. */
#ifndef COMMON_TEXT_TEXT_FILE_H
#define COMMON_TEXT_TEXT_FILE_H

#include <stddef.h>

/* Returns a malloc'd buffer with one spare byte, as settings_init() requires. On failure, returns NULL and sets errno. */
char *text_file_read(const char *path, size_t *ret_n);
/* Describes the failure of text_file_read() that errno has. */
const char *text_file_error(void);

#endif
