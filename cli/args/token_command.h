/* SPDX-License-Identifier: Apache-2.0 */
/* Runs LOCKD_BEARER_TOKEN_COMMAND for the tokens of tunnels. A thread repeats it, so it never delays a renewal. */
#ifndef CLI_ARGS_TOKEN_COMMAND_H
#define CLI_ARGS_TOKEN_COMMAND_H

struct arguments;

/* The first call waits for the first token, and repeats a failed command for as long as the subcommand would wait for
 * the cluster. Stores the path of a file that always has the latest token, or NULL if the variable is not set. Returns
 * 0, or an exit status after a message. */
int token_command_start(const struct arguments *arguments, const char **ret_path);

#endif
