/* SPDX-License-Identifier: Apache-2.0 */
/* Startup checks of the addresses that a node listens on and advertises. */
#ifndef LOCKD_SERVER_ADDRESS_CHECK_H
#define LOCKD_SERVER_ADDRESS_CHECK_H

#include "lockd/server/config/config.h"
#include "lockd/server/loop.h"

/* Returns -1 and fills in `error` if a peer line contains a wildcard host, to which nothing can connect. */
int address_check_peer_lines(const struct config *config, struct loop_error *error);

/* Refuses wildcard peer lines on a new node that has peers. Any other node only logs a warning, so that an upgrade
 * cannot stop it. Also warns if the membership has a wildcard address for this node. */
int address_check_advertised(const struct config *config, const struct node *node, struct loop_error *error);

/* Returns the remedy for an error of listener_open(). The text is static. */
const char *address_check_remedy(const struct config *config, const char *address, int error);

#endif
