/* SPDX-License-Identifier: Apache-2.0 */
/* What each principal uses of this node's limited resources. Anonymous clients count as one principal. */
#ifndef LOCKD_NODE_BASE_USAGE_H
#define LOCKD_NODE_BASE_USAGE_H

#include "lockd/node/base/client.h"

enum { USAGE_EXPIRY_CLASSES = 6, USAGE_LOG_PERIOD_MS = 10000, USAGE_QUOTED_BYTES = LIMIT_PRINCIPAL_BYTES_MAX + 5 };

enum usage_resource {
	USAGE_CONNECTIONS, /* one that this node proxies counts twice */
	USAGE_REQUESTS,
	USAGE_REQUEST_BYTES,
	USAGE_RELEASES,    /* releases and renewals beyond the limits on requests, by asker_weight() */
	USAGE_KEEP_ALIVES, /* the sessions that queued keep-alives name */
	USAGE_BACKUPS,
	USAGE_OBSERVERS,                                    /* plus the group number, minus 1 */
	USAGE_WATCHES = USAGE_OBSERVERS + LIMIT_GROUPS_MAX, /* likewise */
	/* The following count events in the current period of their log. */
	USAGE_DENIALS = USAGE_WATCHES + LIMIT_GROUPS_MAX,
	USAGE_EXPIRIES, /* plus an enum expiry_class */
	USAGE_RESOURCES = USAGE_EXPIRIES + USAGE_EXPIRY_CLASSES
};

struct usage {
	UT_hash_handle hh;
	struct principal_reads reads;
	struct node_principal *counters; /* in node.tally; NULL before its first HELLO */
	size_t references;
	size_t used[USAGE_RESOURCES];
	char principal[]; /* empty: anonymous */
};

struct usages {
	struct usage *by_principal;
	size_t used[USAGE_RESOURCES];
	raft_usec quiet_until[USAGE_DENIALS]; /* mono; no refusal is logged before */
};

/* Returns a new reference to the principal's record, which usage_unref() gives up. */
struct usage *usage_open(struct node *node, const char *principal);
void usage_unref(struct node *node, struct usage *usage);
void usages_deinit(struct node *node);

/* Applies share_admits(), and logs a refusal. */
bool usage_admits(struct node *node, const struct usage *usage, enum usage_resource resource, size_t limit, size_t n);
void usage_add(struct node *node, struct usage *usage, enum usage_resource resource, size_t n);
void usage_remove(struct node *node, struct usage *usage, enum usage_resource resource, size_t n);

/* Logs at most one line for each resource in USAGE_LOG_PERIOD_MS. */
void usage_log_refusal(struct node *node, const struct usage *usage, enum usage_resource resource, size_t limit);
/* Returns how much the largest user has, and its name as escaped for a log line. There must be a record. */
size_t usage_find_largest(const struct node *node, enum usage_resource resource, char ret_name[USAGE_QUOTED_BYTES]);

/* Counts an event, and returns whether the principal may add a line to the `lines` of this period. */
bool usage_count_event(struct node *node, struct node_bytes principal, enum usage_resource resource, size_t limit,
		       size_t lines);
void usage_clear_events(struct node *node, enum usage_resource resource);

#endif
