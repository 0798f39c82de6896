/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the steps that follow a subcommand of `lockctl setup`. `directory` is the CA directory. No secret is printed. */
#ifndef CLI_SETUP_INSTRUCTIONS_H
#define CLI_SETUP_INSTRUCTIONS_H

#include "cli/setup/host_list.h"

void instructions_to_install(const char *directory, const struct host_list *list);
void instructions_for_new_cluster(const char *directory);
void instructions_for_root_access(void);
/* For the hosts that are active in `list`, but not in `before`. */
void instructions_for_new_nodes(const struct host_list *list, const struct host_list *before);
void instructions_to_restart(const struct host_list *list);
void instructions_for_metrics(const char *directory);
void instructions_for_user(const char *directory, const struct host_list *list, const char *name, bool has_token);
void instructions_for_clients(const char *directory);

/* Names what remains of the holders for which `revoked` is set. Returns 0, or an exit status after an error. */
int instructions_after_revocation(const struct authority *authority, const struct host_list *list,
				  const char *const *holders, const bool *revoked, size_t n);

#endif
