/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a whole configuration file into memory. */
#ifndef COMMON_TEXT_TEXT_FILE_H
#define COMMON_TEXT_TEXT_FILE_H

#include <stddef.h>

/* Returns a malloc'd buffer with one spare byte, as settings_init() requires. On failure, returns NULL and sets errno;
 * EFBIG means that the file is too large to be a configuration file. */
char *text_file_read(const char *path, size_t *ret_n);

#endif
