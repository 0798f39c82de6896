/* SPDX-License-Identifier: Apache-2.0 */
/* Records the successors of its cluster for which a node has stopped (ADR 51).
 *
 *   superseded   the current stop: "ADDRESS\nCLUSTER-ID ROUND\n". Release 0.4.0 writes and reads only the first line.
 *   successors   the latest stops, oldest first: one line "ADDRESS CLUSTER-ID ROUND" for each
 *
 * The operator undoes a stop by deleting `superseded`. On a node that serves, `successors` therefore lists the stops
 * that were undone, including those that it has learnt from its peers. If that file is lost or incomplete, the node only stops more readily. */
#ifndef LOCKD_STORE_SUCCESSORS_H
#define LOCKD_STORE_SUCCESSORS_H

#include "api/limits.h"
#include "lockd/store/store.h"

enum { SUCCESSORS_MAX = 16 };

/* The address in an entry that a peer has passed on. */
#define SUCCESSOR_ADDRESS_UNKNOWN "-"

struct successor {
	char address[LIMIT_DIAL_ADDRESS_BYTES_MAX + 1]; /* the member's peer address at which it was found */
	struct node_uuid cluster;
	/* 1 at first, and higher whenever it is found again after the stop was undone. 0: an earlier release has
	 * reported it, so `cluster` is zero. */
	uint32_t round;
};

struct successors {
	struct successor all[SUCCESSORS_MAX];
	size_t n;
};

/* `path` is the data directory, which the caller has locked. Both functions leave out what they cannot read. */
void successors_read(const char *path, struct successors *ret);
void successors_read_marker(const char *path, struct successor *ret);

/* Both return as folder_write_line(). Add a successor only after the marker is durable: otherwise a crash would undo
 * the stop. */
int successors_write_marker(const char *path, const struct successor *successor, struct store_error *error);
int successors_add(const char *path, const struct successor *successor, struct store_error *error);

#endif
