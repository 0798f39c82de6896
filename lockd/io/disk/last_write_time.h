/* SPDX-License-Identifier: Apache-2.0 */
/* The file `write-time` in the data directory holds an upper bound on the time of the last log write, on the monotonic
 * clock. After a process restart, it provides node_config.log_written_by. The file is never synced, because it is valid
 * only until the machine reboots. If it is missing or invalid, timers do not count the downtime. */
#ifndef LOCKD_IO_LAST_WRITE_TIME_H
#define LOCKD_IO_LAST_WRITE_TIME_H

#include <raft/raft.h>

struct write_time {
	int directory;     /* borrowed; its path may lead elsewhere by now */
	uint64_t clock_id; /* identifies the boot and the time namespace; 0: unknown */
	raft_usec until;   /* the time in the file; 0: none */
};

/* Reads the file. The caller holds the lock on the directory. */
void write_time_load(struct write_time *file, int directory);
/* Must precede every write of entries or of a snapshot. Returns a negative errno if an outdated time remains in the file. */
int write_time_advance(struct write_time *file, raft_usec now);

#endif
