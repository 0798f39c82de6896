/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a command against the access rules. The result depends only on the state and the command. Every replica runs
 * the check when it applies the command. The leader also checks commands without a session before proposing them, so
 * that unauthorized clients cannot fill the log. */
#ifndef LOCKD_STATE_AUTHORIZE_H
#define LOCKD_STATE_AUTHORIZE_H

#include "lockd/state/state.h"

#include "api/command.pb-c.h"

/* Returns LOCKD_OK, LOCKD_DENIED if the principal lacks the permission, or LOCKD_LIMIT if it has reached a limit.
 * Releases and the leader's own commands are always allowed. An As command is checked for the principal that it
 * names. With LOCKD_LIMIT, *ret_limit names the quota. */
int judge_command(const struct state *state, struct state_text principal, const Command__Command *command,
		  const char **ret_limit);

#endif
