/* SPDX-License-Identifier: Apache-2.0 */
/* Resets a data directory: moves the node's files to the subdirectory previous-<n>, so that the next start finds an
 * uninitialised node. The directory itself stays, because it may be a mount point or the target of a symbolic link.
 *
 * The files are collected in the subdirectory `resetting`, which gets its final name when all of them have arrived.
 * While it exists, only another reset accepts the directory. A crash therefore never leaves a part of the old store in
 * use, and previous-<n> is always a complete data directory.
 *
 * Clients may still hold the locks of the old data, which an empty cluster would grant again. A reset therefore leaves
 * the file `join-only`, with which a node can be added to a cluster or restored, but takes part in no bootstrap. The
 * file has no effect while the node has data. Only RESET_START_OVER removes it. */
#ifndef LOCKD_STORE_RESET_H
#define LOCKD_STORE_RESET_H

#include "lockd/store/folder.h"

enum { RESET_NAME_BYTES_MAX = 32 };

enum reset_mode { RESET_DRY_RUN, RESET_JOIN_ONLY, RESET_START_OVER };

/* Moves the files, or completes an interrupted reset. A dry run makes the same checks and moves nothing. Other files
 * than the node's stay in place. Returns 0 and the name of the subdirectory, or a negative errno:
 *
 *   -EBUSY     a process uses the directory or one of the subdirectories that would move
 *   -EALREADY  the directory has been reset, and no node has used it since; the mode has still been applied
 *   -ENOENT    the directory is missing or has never held a node's data */
int reset_directory(const char *path, enum reset_mode mode, char ret_name[RESET_NAME_BYTES_MAX],
		    struct store_error *error);

/* For a restore, which may fail. Creates the directory if necessary. Best effort. */
void reset_make_join_only(const char *path);

/* Returns -ECANCELED if a reset of the directory was interrupted. */
int reset_check_finished(const struct folder *folder, struct store_error *error);

#endif
