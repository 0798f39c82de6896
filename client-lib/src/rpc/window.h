/* SPDX-License-Identifier: Apache-2.0 */
/* The sequence window of a sub-session. The cluster accepts LIMIT_SEQUENCE_WINDOW sequences, starting at the first one
 * that is outstanding. An acquire can wait indefinitely, so the cluster parks it outside the window (ADR 30). */
#ifndef CLIENT_LIB_RPC_WINDOW_H
#define CLIENT_LIB_RPC_WINDOW_H

#include "client-lib/src/rpc/request.h"

struct lockd__window {
	uint64_t next_sequence;
	struct lockd__requests open, parked; /* the outstanding requests, each list in order of sequence */
	bool parking;                        /* the group is known to park requests */
	uint64_t *finished;                  /* parked requests whose result has not been acknowledged yet */
	uint32_t n_finished, finished_max;
};

/* All functions require the client's mutex. */

void lockd__window_init(struct lockd__window *window);
void lockd__window_deinit(struct lockd__window *window);

/* Whether there is room for a request that has no sequence yet. */
bool lockd__window_admits(const struct lockd__window *window, const struct lockd__request *request);
/* Gives the request its sequence. */
void lockd__window_add(struct lockd__window *window, struct lockd__request *request);
/* `answered`: the cluster has executed the request. */
void lockd__window_remove(struct lockd__window *window, struct lockd__request *request, bool answered);
/* Call when the cluster reports that it has parked the request. */
void lockd__window_park(struct lockd__window *window, struct lockd__request *request);

/* Returns a waiting acquire that holds the window back behind the `answered` sequence, or NULL. The caller must send it
 * again, and it then asks to be parked. */
struct lockd__request *lockd__window_take_blocker(struct lockd__window *window, uint64_t answered);

/* Returns the outstanding request with this sequence, or NULL. */
struct lockd__request *lockd__window_find(const struct lockd__window *window, uint64_t sequence);

/* Moves the requests in `slot` to the empty window of a migrated session. */
void lockd__window_split(struct lockd__window *from, struct lockd__window *to, uint32_t slot);

/* Sets the fields of `message` that describe the request's place in the window. */
void lockd__window_fill(const struct lockd__window *window, const struct lockd__request *request,
			Client__Request *message);

#endif
