/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a whole configuration file into memory. */
#ifndef CLI_BASE_TEXT_FILE_H
#define CLI_BASE_TEXT_FILE_H

#include <stddef.h>

/* malloc'd, with room for one byte more, as settings_init() wants it. NULL: errno says why; EFBIG where it is no file of settings. */
char *text_file_read(const char *path, size_t *ret_n);

#endif
