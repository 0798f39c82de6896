/* SPDX-License-Identifier: Apache-2.0 */
/* Preserves the ownership of a data directory when root runs an offline command on it. The node could not open a file
 * that belongs to root, and systemd corrects the ownership only if that of the directory itself is wrong. */
#ifndef LOCKD_OFFLINE_OWNER_H
#define LOCKD_OFFLINE_OWNER_H

#include "lockd/store/store.h"

/* If the caller is root, the files that it creates from now on belong to the node's user, so even an interrupted
 * command leaves none of root's. That user owns the directory, its file `lock`, or the parent of a missing directory.
 * The caller keeps its access to all files. Returns 0 or a negative errno. */
int owner_adopt(const char *data, struct store_error *error);

#endif
