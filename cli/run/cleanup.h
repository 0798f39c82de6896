/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the command of --cleanup outside a term: at startup, after a failure, and after the death of the watchdog, which
 * otherwise runs it. */
#ifndef CLI_RUN_CLEANUP_H
#define CLI_RUN_CLEANUP_H

#include "cli/args/arguments.h"
#include "cli/base/signals.h"

/* Both return 0, or an exit status after a message. After a signal, they set *ret_signal and wait only until the
 * command has run for one TTL. The second repeats a failed command if --forever is given. */
int cleanup_run(const struct arguments *arguments, struct signals *signals, int *ret_signal);
int cleanup_before_campaign(const struct arguments *arguments, struct signals *signals, int *ret_signal);

#endif
