/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the steps that follow a subcommand of `lockctl setup`. `directory` is the CA directory. No secret is printed. */
#ifndef CLI_CERT_SETUP_INSTRUCTIONS_H
#define CLI_CERT_SETUP_INSTRUCTIONS_H

#include "cli/cert/setup/host_list.h"

#define SETUP_ADMINISTRATOR "admin"

void instructions_to_install(const char *directory, const struct host_list *list);
void instructions_for_new_cluster(const char *directory);
/* The hosts from index `first` on are new. */
void instructions_for_new_nodes(const struct host_list *list, size_t first);
void instructions_for_user(const char *directory, const struct host_list *list, const char *name);

#endif
