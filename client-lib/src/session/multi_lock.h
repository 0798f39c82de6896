/* SPDX-License-Identifier: Apache-2.0 */
/* Multi-lock requests in a cluster with several groups. Names are acquired in sorted order, in stages; a stage is a
 * run of consecutive names in one slot. The order does not depend on the slot map, so two such requests cannot
 * deadlock, and each stage can move with its slot. The request passes from one sub-session to the next and keeps its
 * number. If it fails, the locks of earlier stages are released. */
#ifndef CLIENT_LIB_SESSION_MULTI_LOCK_H
#define CLIENT_LIB_SESSION_MULTI_LOCK_H

#include "client-lib/src/rpc/request.h"

#include <lockd/hold.h>
#include <stddef.h>

struct lockd__stages;

/* All functions require the client's mutex. */

/* Returns the slot that contains all the names, or LOCKD__NO_SLOT. */
uint32_t lockd__multi_lock_slot(const char *const *names, size_t n);
/* Returns the number of names in the next stage. */
size_t lockd__multi_lock_count(const struct lockd_client *client, const char *const *names, size_t n);

/* Makes `request` the first stage, covering `n_first` names, and copies `with` for later stages. Returns false if
 * out of memory. */
bool lockd__multi_lock_begin(struct lockd__request *request, const struct lockd_with *with, size_t n_first);

/* Call when a stage is granted. Returns false if it was the last one. Otherwise starts the next stage, or ends the
 * request if it was `cancelled` or has lost a lock, and returns true. */
bool lockd__multi_lock_advance(struct lockd__request *request, bool cancelled);

/* Restarts in stages a request that was sent whole to a single-group cluster and refused because a slot has moved. */
void lockd__multi_lock_restart(struct lockd__request *request);

#endif
