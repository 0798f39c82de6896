/* SPDX-License-Identifier: Apache-2.0 */
/* File operations that take several system calls. */
#ifndef COMMON_SYSTEM_FILES_H
#define COMMON_SYSTEM_FILES_H

#include <stddef.h>

/* Reads a small file with one read(), and terminates it. Returns the length, which is 0 if it cannot be read. */
size_t file_read_small(int directory, const char *path, char *text, size_t size);

/* Uses one write() if possible, so that a line does not mix with the output of other processes. It also waits if
 * another process has set O_NONBLOCK. Returns 0 or a negative errno. */
int file_write_all(int fd, const void *bytes, size_t n);

/* Removes a directory with its contents, and follows no symbolic links. Returns 0 or a negative errno. */
int file_remove_tree(const char *path);

#endif
