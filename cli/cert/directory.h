/* SPDX-License-Identifier: Apache-2.0 */
/* Lists, creates and removes directories. Functions that can fail return 0, or print an error and return an exit
 * status. */
#ifndef CLI_CERT_DIRECTORY_H
#define CLI_CERT_DIRECTORY_H

#include "cli/cert/pem_files.h"

#include <dirent.h>
#include <sys/types.h>

/* The entries of a directory that are not hidden, in an order that does not depend on the locale. */
struct listing {
	struct dirent **entries;
	size_t n;
};

/* A missing directory has no entries. Call listing_free() also after a failure. */
int directory_list(const char *path, struct listing *ret);
void listing_free(struct listing *listing);

/* Succeeds if the directory exists. */
int directory_make(const char *path, mode_t mode);
/* Creates the private directory "parent/name" unless it exists, and gets its path. */
int directory_enter(const char *parent, const char *name, char ret[PATH_BYTES_MAX]);
/* Creates a hidden, private directory in `parent`. The caller fills it, and then renames or removes it. */
int directory_make_temporary(const char *parent, char ret[PATH_BYTES_MAX]);
/* Removes a temporary directory with its contents. It follows no symbolic links. */
void directory_remove(const char *path);

#endif
