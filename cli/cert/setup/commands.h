/* SPDX-License-Identifier: Apache-2.0 */
/* The subcommands of `lockctl setup` that work on the CA directory. Each returns the exit status. */
#ifndef CLI_CERT_SETUP_COMMANDS_H
#define CLI_CERT_SETUP_COMMANDS_H

#include "cli/args/arguments.h"

int setup_hosts(const struct arguments *arguments);
int setup_user(const struct arguments *arguments);

/* Updates the hosts' directories after a change of certificates. Does nothing if `setup hosts` has never run. */
int setup_refresh(const char *directory);

#endif
