/* SPDX-License-Identifier: Apache-2.0 */
/* The command `lockd reset`. lockd/store/reset.h describes how the files move. */
#ifndef LOCKD_OFFLINE_RESET_COMMAND_H
#define LOCKD_OFFLINE_RESET_COMMAND_H

#include <stddef.h>

/* Prints the plan or the result, and returns the exit status. Unless `confirmed`, this is a dry run. `peers` has
 * the peer address of each configured node. */
int reset_command_run(const char *data, bool confirmed, const char *const *peers, size_t n_peers);

#endif
