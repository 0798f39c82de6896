/* SPDX-License-Identifier: Apache-2.0 */
/* Detects a disk that hangs while the node has nothing to write. A probe rewrites and syncs one sector of a nameless
 * file in the data directory. It runs on a thread of its own, so that a save never waits behind it. */
#ifndef LOCKD_IO_DISK_DISK_PROBE_H
#define LOCKD_IO_DISK_DISK_PROBE_H

#include "lockd/io/event_loop/inbox.h"
#include "lockd/store/store.h"

struct disk_probe;

struct disk_probe *disk_probe_start(struct store *store, struct inbox *inbox);
/* Posts INBOX_DISK_PROBED once the disk has responded. After an I/O error, the probe is repeated until it succeeds. */
void disk_probe_request(struct disk_probe *probe);
/* Waits for a running probe, and frees `probe`. */
void disk_probe_stop(struct disk_probe *probe);

#endif
