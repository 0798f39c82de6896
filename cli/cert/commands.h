/* SPDX-License-Identifier: Apache-2.0 */
/* The subcommands of `lockctl cert`. Each returns the exit status. */
#ifndef CLI_CERT_COMMANDS_H
#define CLI_CERT_COMMANDS_H

#include "cli/args/arguments.h"

int cert_nodes(const struct arguments *arguments);
int cert_user(const struct arguments *arguments);
int cert_gateway(const struct arguments *arguments);
int cert_renew(const struct arguments *arguments);
int cert_revoke(const struct arguments *arguments);
int cert_reinstate(const struct arguments *arguments);
int cert_replace_ca(const struct arguments *arguments);
int cert_ls(const struct arguments *arguments);

#endif
