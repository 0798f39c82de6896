/* SPDX-License-Identifier: Apache-2.0 */
/* The clocks of the machine. Nothing else in lockd reads one. The wall clock is read for the tokens of a new cluster, and
 * to tell people when the process began; nothing else rests on it. */
#ifndef LOCKD_IO_CLOCK_H
#define LOCKD_IO_CLOCK_H

#include <raft/raft.h>
#include <stdint.h>

void clock_read(struct raft_clocks *ret);
raft_usec clock_mono(void);
raft_usec clock_raw(void);
/* The CPU time of the calling thread. Unlike the other clocks, it costs a system call. */
raft_usec clock_thread_cpu(void);
/* Since 1970, UTC. */
raft_usec clock_wall(void);

/* The epoch of a cluster that is created at `wall`: units of 256 s since 2025-01-01 UTC, at least 1. */
uint32_t clock_epoch_at(raft_usec wall);
raft_usec clock_epoch_begins(uint32_t epoch);
/* token_floor_at() for a time on the wall clock. */
uint64_t clock_token_floor(uint32_t epoch, raft_usec wall);

#endif
