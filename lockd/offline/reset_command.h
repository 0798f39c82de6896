/* SPDX-License-Identifier: Apache-2.0 */
/* The command `lockd reset`. lockd/store/reset.h describes how the files move. */
#ifndef LOCKD_OFFLINE_RESET_COMMAND_H
#define LOCKD_OFFLINE_RESET_COMMAND_H

/* Prints the outcome and returns an exit status of sysexits.h. Changes nothing unless `confirmed` is set. */
int reset_command_run(const char *data, bool confirmed, bool starts_over);

#endif
