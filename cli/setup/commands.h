/* SPDX-License-Identifier: Apache-2.0 */
/* The subcommands of `lockctl setup`. Each returns the exit status. */
#ifndef CLI_SETUP_COMMANDS_H
#define CLI_SETUP_COMMANDS_H

#include "cli/args/arguments.h"
#include "cli/setup/host_list.h"

int setup_hosts(const struct arguments *arguments);
int setup_user(const struct arguments *arguments);
int setup_merge(const struct arguments *arguments);
/* These two run on a host. */
int setup_install(const struct arguments *arguments);
int setup_export(const struct arguments *arguments);

/* Applies the choices for all hosts to the hosts that lack them, as after a merge. */
int setup_hosts_apply_choices(struct authority *authority, const struct host_list *list);
/* Fails if `setup hosts` has never run. */
int setup_require_hosts(const struct arguments *arguments);
/* Updates the hosts' directories after a change of certificates. Does nothing if `setup hosts` has never run. */
int setup_refresh(const char *directory);

#endif
