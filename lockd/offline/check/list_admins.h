/* SPDX-License-Identifier: Apache-2.0 */
/* Names the principals that may administer a cluster, for operators who have only its data directory or a backup. */
#ifndef LOCKD_OFFLINE_LIST_ADMINS_H
#define LOCKD_OFFLINE_LIST_ADMINS_H

#include "lockd/node/node.h"

#include <stdio.h>

/* Returns the principals with the admin permission for all names, separated by ", ". The caller frees the result. It is
 * NULL if there are no access rules, or if out of memory. */
char *administrators_list(const struct node *node);
/* Explains that the access rules stay in force after a recovery or restore. Prints nothing if there are none. */
void administrators_describe(const struct node *node, FILE *out);

#endif
