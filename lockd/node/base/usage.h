/* SPDX-License-Identifier: Apache-2.0 */
/* What each principal uses of this node's limited resources. Anonymous clients count as one principal. */
#ifndef LOCKD_NODE_BASE_USAGE_H
#define LOCKD_NODE_BASE_USAGE_H

#include "lockd/node/base/client.h"

enum usage_resource { USAGE_OBSERVERS, USAGE_WATCHES, USAGE_RESOURCES };

struct usage {
	UT_hash_handle hh;
	struct principal_reads reads;
	size_t references;
	size_t used[USAGE_RESOURCES];
	char principal[]; /* empty: anonymous */
};

struct usages {
	struct usage *by_principal;
	size_t used[USAGE_RESOURCES];
};

/* Returns a new reference to the principal's record, which usage_unref() gives up. */
struct usage *usage_open(struct node *node, const char *principal);
void usage_unref(struct node *node, struct usage *usage);

/* Applies share_admits(). */
bool usage_admits(struct node *node, const struct usage *usage, enum usage_resource resource, size_t limit, size_t n);
void usage_add(struct node *node, struct usage *usage, enum usage_resource resource, size_t n);
void usage_remove(struct node *node, struct usage *usage, enum usage_resource resource, size_t n);

#endif
