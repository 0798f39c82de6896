/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the faults of a disk that saves do not show. It runs on a thread of its own, so that a save never waits for it.
 *
 * - A disk that hangs while the node has nothing to write. A probe rewrites and syncs one sector of a nameless file.
 * - Files that were deleted, replaced or hidden. Writes to them succeed, but a restart would not find them.
 * - A disk that cannot take a snapshot. */
#ifndef LOCKD_IO_DISK_DISK_PROBE_H
#define LOCKD_IO_DISK_DISK_PROBE_H

#include "lockd/io/event_loop/inbox.h"
#include "lockd/store/store.h"

struct disk_probe;

/* INBOX_DISK_PROBED. Posted for each request, and when the condition changes. The receiver frees it. */
struct disk_report {
	struct inbox_item item;
	bool requested;
	enum quorum_condition condition; /* as in NODE_DISK_CONDITION */
};

struct disk_probe *disk_probe_start(struct store *store, struct inbox *inbox);
void disk_probe_request(struct disk_probe *probe);
/* A snapshot could not be written or read. The disk counts as full for some seconds, and then until it can take a new
 * file of this size. Any thread. */
void disk_probe_note_failed_snapshot(struct disk_probe *probe, uint64_t bytes);
/* Waits for a running probe, and frees `probe`. */
void disk_probe_stop(struct disk_probe *probe);

#endif
