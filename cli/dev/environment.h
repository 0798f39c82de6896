/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the settings of a real cluster out of `lockctl dev`, and gives clients those of the temporary one. */
#ifndef CLI_DEV_ENVIRONMENT_H
#define CLI_DEV_ENVIRONMENT_H

#include "cli/dev/service.h"

/* Removes the variables that refer to another cluster from this process. */
void dev_environment_clear(void);

/* Sets the clients' variables in this process. `token` may be empty. Returns 0, or an exit status after a message. */
int dev_environment_set(const struct dev_service services[DEV_SERVICES], const char *token);

/* Prints the variables that dev_environment_set() has set, as shell commands. */
void dev_environment_print(void);

/* Warns if LOCKD_ENDPOINTS or lockctl.conf leads to another cluster. */
void dev_environment_warn(const struct dev_service services[DEV_SERVICES]);

#endif
