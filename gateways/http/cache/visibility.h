/* SPDX-License-Identifier: Apache-2.0 */
/* The part of the name space that the access rules let one client see.
 *
 * Only the rules with the longest matching prefix apply to a name. The prefixes of all rules therefore divide the names
 * into partitions, and a client sees each partition either completely or not at all. A client can read only its own
 * rules, so it knows the prefixes of its partitions, but not the longer prefixes that are cut out of them. Nothing is
 * cut out of the partition of a recursive rule, so it differs from the ordinary one with the same prefix. */
#ifndef GATEWAYS_HTTP_CACHE_VISIBILITY_H
#define GATEWAYS_HTTP_CACHE_VISIBILITY_H

#include <lockd/lockd.h>

struct partition {
	char *prefix;
	bool recursive;
};

struct visibility {
	struct partition *partitions; /* the visible ones, sorted by prefix; only "" if the cluster has no rules */
	size_t n;
	uint64_t rules_hash; /* of all rules that the client can read; 0: the cluster has no rules */
	bool authenticated;
};

/* Needs a quorum in group 1. Call visibility_deinit() after OK. */
enum lockd_status visibility_read(struct lockd_client *client, int timeout_ms, struct visibility *ret);
void visibility_deinit(struct visibility *visibility);

/* Returns the partition of a name that the cluster has shown to this client, or NULL if none matches. */
const struct partition *visibility_partition(const struct visibility *visibility, const char *name);

#endif
