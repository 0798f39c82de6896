/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the grant records of a group to its leader's log; see LOGGING in lockd(8). The node never waits for the log:
 * it hands out a batch of lines, and the next one after NODE_LOG_WRITTEN. Heartbeats tell the followers how far the log
 * is written, so a new leader repeats the later records, or reports those that it lacks. */
#ifndef LOCKD_NODE_WRITE_GRANT_LOG_H
#define LOCKD_NODE_WRITE_GRANT_LOG_H

#include <stdint.h>

struct node;
struct replica;

/* The lines of a batch are divided among the groups. While one is pending, the node takes a step in each period. */
enum { GRANT_LOG_BATCH_LINES = 256, GRANT_LOG_POLL_US = 1000 };

/* Numbers of records, each of which includes all earlier ones. */
struct grant_log {
	uint64_t written;   /* some node's log has a line or a gap record */
	uint64_t queued;    /* leader: handed to the driver */
	uint64_t inherited; /* leader: made before its takeover */
};

void grant_log_take_over(struct replica *replica);
/* Call in each step. */
void grant_log_advance(struct node *node);

#endif
