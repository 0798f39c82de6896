/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/base/usage.h"

#include "api/log_quote.h"
#include "api/share.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/replica.h"

#include <assert.h>
#include <sys/param.h>

static struct usage *usage_open_bytes(struct node *node, const void *principal, size_t n) {
	struct usage *usage;

	HASH_FIND(hh, node->usages.by_principal, principal, n, usage);
	if (!usage) {
		usage = memory_new(sizeof *usage + n + 1);
		memcpy(usage->principal, principal, n);
		HASH_ADD_KEYPTR(hh, node->usages.by_principal, usage->principal, n, usage);
	}
	usage->references++;
	return usage;
}

struct usage *usage_open(struct node *node, const char *principal) {
	return usage_open_bytes(node, principal, strlen(principal));
}

void usage_unref(struct node *node, struct usage *usage) {
	if (--usage->references > 0)
		return;
	HASH_DELETE(hh, node->usages.by_principal, usage);
	free(usage);
}

void usages_deinit(struct node *node) {
	struct usage *usage = node->usages.by_principal, *next;

	HASH_CLEAR(hh, node->usages.by_principal);
	for (; usage; usage = next) {
		next = usage->hh.next;
		free(usage);
	}
}

bool usage_admits(struct node *node, const struct usage *usage, enum usage_resource resource, size_t limit, size_t n) {
	if (share_admits(limit, node->usages.used[resource], usage->used[resource], n))
		return true;
	usage_log_refusal(node, usage, resource, limit);
	return false;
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

static const char *usage_quote(const struct usage *usage, char ret[USAGE_QUOTED_BYTES]) {
	const char *name = usage->principal[0] ? usage->principal : "anybody";

	return log_quote(name, strlen(name), USAGE_QUOTED_BYTES, ret);
}

size_t usage_find_largest(const struct node *node, enum usage_resource resource, char ret_name[USAGE_QUOTED_BYTES]) {
	const struct usage *largest = node->usages.by_principal;

	for (const struct usage *usage = largest->hh.next; usage; usage = usage->hh.next)
		if (usage->used[resource] > largest->used[resource])
			largest = usage;
	(void)usage_quote(largest, ret_name);
	return largest->used[resource];
}

void usage_log_refusal(struct node *node, const struct usage *usage, enum usage_resource resource, size_t limit) {
	static const char *const names[USAGE_OBSERVERS + 1] = {"connections", "requests", "request-bytes", "releases",
							       "keep-alives", "backups",  "observers"};
	const char *name = resource >= USAGE_WATCHES ? "watches" : names[MIN(resource, USAGE_OBSERVERS)];
	char line[2 * USAGE_QUOTED_BYTES + 192], who[USAGE_QUOTED_BYTES], largest[USAGE_QUOTED_BYTES];

	if (node->clocks.mono < node->usages.quiet_until[resource])
		return;
	node->usages.quiet_until[resource] = node->clocks.mono + USAGE_LOG_PERIOD_MS * 1000ull;
	(void)snprintf(line, sizeof line,
		       "event=limit-reached resource=%s limit=%zu who=\"%s\" largest=\"%s\" largest_count=%zu", name,
		       limit, usage_quote(usage, who), largest, usage_find_largest(node, resource, largest));
	turn_trace(&node->turn, NODE_GROUP_MEMBERS, line);
}

/* Each event holds a reference, because the principal may have no connection. */
bool usage_count_event(struct node *node, struct node_bytes principal, enum usage_resource resource, size_t limit,
		       size_t lines) {
	struct usage *usage = usage_open_bytes(node, principal.n > 0 ? (const char *)principal.bytes : "", principal.n);

	usage_add(node, usage, resource, 1);
	return share_admits(limit, lines, usage->used[resource] - 1, 1);
}

void usage_clear_events(struct node *node, enum usage_resource resource) {
	struct usage *usage, *next;

	HASH_ITER (hh, node->usages.by_principal, usage, next) {
		if (usage->used[resource] == 0)
			continue;
		usage->references -= usage->used[resource] - 1;
		usage_remove(node, usage, resource, usage->used[resource]);
		usage_unref(node, usage);
	}
}
