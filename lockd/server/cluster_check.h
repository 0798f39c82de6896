/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that this node's data directory and configuration are consistent with its cluster. */
#ifndef LOCKD_SERVER_CLUSTER_CHECK_H
#define LOCKD_SERVER_CLUSTER_CHECK_H

#include "loop.h"

/* Checks this node's timing against the values fixed at bootstrap (see struct raft_timing). Returns 0, or -1 with a
 * message in *error. */
int fit_timing(const struct loop *loop, struct loop_error *error);
/* The same for a reloaded configuration and the given values. */
int fit_promise(const struct config *config, uint32_t promise_ms, uint32_t drift_ppm, struct loop_error *error);
/* The same for --check-config. It passes if the data directory is empty or unreadable. */
int fit_stored_timing(const struct config *config, struct loop_error *error);
/* Checks that the data directory belongs to the configured node ID. Returns 0, or -1 with a message in *error. */
int fit_identity(struct loop *loop, struct loop_error *error);
/* Returns the member with this node's store ID, or NULL if the local log lists none. */
const struct raft_member *fit_find_self(const struct loop *loop, raft_index *ret_index);

#endif
