/* SPDX-License-Identifier: Apache-2.0 */
/* Rewrites, at startup, the data that the previous process may not have made durable.
 *
 * After a failed sync, Linux marks the pages as clean. The next process can read them although the disk may lack them,
 * and a successful sync of its own does not write them. A process that was killed before its sync leaves a directory
 * that looks the same. Such data is therefore written again and synced before the node relies on it. A process exits at
 * its first failed sync, so little data is affected:
 *
 *   superblock      the whole file: a slot or lowered watermarks
 *   raft.db-wal     the last transaction, which began after the earlier ones were durable
 *   state.db-wal    likewise
 *
 * Each rewrite has its own sync. If it shared one with the next write, a power failure could persist only that write.
 * Pages that SQLite copied from a WAL into its database are still in the WAL, and the next process copies them again.
 * Directory entries that could not be made durable are written by the directory's next sync. */
#ifndef LOCKD_STORE_REWRITE_UNSYNCED_H
#define LOCKD_STORE_REWRITE_UNSYNCED_H

#include "lockd/store/folder.h"

/* Rewrites and syncs the bytes [from, to) of a file, stopping at the end of the file. */
int renewal_write(const struct folder *folder, const char *name, uint64_t from, uint64_t to, struct store_error *error);
/* Rewrites and syncs the last transaction of a WAL that has been verified as intact. A missing WAL is not an error. */
int renewal_write_wal(const struct folder *folder, const char *name, struct store_error *error);

#endif
