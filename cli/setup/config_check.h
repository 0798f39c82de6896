/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a service's --check-config on the files that an installation would leave: the new ones, and those that the host
 * keeps. They are assembled in a temporary directory, so the service's own files do not change. */
#ifndef CLI_SETUP_CONFIG_CHECK_H
#define CLI_SETUP_CONFIG_CHECK_H

#include "cli/setup/parts.h"

/* Returns 0, or prints an error and returns an exit status. */
int config_check(const struct part *part, const struct history *history);

#endif
