/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/base/usage.h"

#include "api/share.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/replica.h"

#include <assert.h>

struct usage *usage_open(struct node *node, const char *principal) {
	const size_t n = strlen(principal);
	struct usage *usage;

	HASH_FIND(hh, node->usages.by_principal, principal, n, usage);
	if (!usage) {
		usage = memory_new(sizeof *usage + n + 1);
		memcpy(usage->principal, principal, n + 1);
		HASH_ADD_KEYPTR(hh, node->usages.by_principal, usage->principal, n, usage);
	}
	usage->references++;
	return usage;
}

void usage_unref(struct node *node, struct usage *usage) {
	if (--usage->references > 0)
		return;
	HASH_DELETE(hh, node->usages.by_principal, usage);
	free(usage);
}

bool usage_admits(struct node *node, const struct usage *usage, enum usage_resource resource, size_t limit, size_t n) {
	return share_admits(limit, node->usages.used[resource], usage->used[resource], n);
}

void usage_add(struct node *node, struct usage *usage, enum usage_resource resource, size_t n) {
	usage->used[resource] += n;
	node->usages.used[resource] += n;
}

void usage_remove(struct node *node, struct usage *usage, enum usage_resource resource, size_t n) {
	assert(usage->used[resource] >= n);
	usage->used[resource] -= n;
	node->usages.used[resource] -= n;
}
