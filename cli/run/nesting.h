/* SPDX-License-Identifier: Apache-2.0 */
/* A command under a shared lock or a semaphore can request the same lock again. That succeeds until another request
 * queues between the two, so tests rarely reveal it. */
#ifndef CLI_RUN_NESTING_H
#define CLI_RUN_NESTING_H

#include "cli/args/arguments.h"

/* Prints a warning if the environment shows that an enclosing lockctl holds one of the requested locks. */
void nesting_warn(const struct arguments *arguments);

#endif
