/* SPDX-License-Identifier: Apache-2.0 */
/* Compares a host's directory with what the host has, before `setup install` changes anything. */
#ifndef CLI_SETUP_CONFLICTS_H
#define CLI_SETUP_CONFLICTS_H

#include "cli/setup/parts.h"

/* Returns 0, or prints an error and returns an exit status. `force` accepts files that come from an older copy of the CA
 * directory, or that skip a step of a replacement of the CA. */
int conflicts_check(const struct delivery *delivery, bool force);

#endif
