/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a list from all groups. A complete scan reads them in order and fails at the first error. A partial scan first
 * requests one row from every group at once and reads the groups as they respond, so that a group without a quorum does
 * not use up the time of the others. */
#ifndef CLIENT_LIB_RPC_GROUP_SCAN_H
#define CLIENT_LIB_RPC_GROUP_SCAN_H

#include "client-lib/src/rpc/request.h"

/* In a set of groups, bit (g - 1) stands for group g. */
static_assert(LIMIT_GROUPS_MAX <= 64, "a set of groups fits into 64 bits");

struct lockd__partial {
	int64_t wait_until_us; /* deadline for a group's first response */
	uint64_t missing;      /* result: the groups that were not read */
};

struct lockd__scan {
	enum lockd__request_kind kind; /* LIST or SESSIONS */
	const char *prefix;
	const struct lockd_read *read;
	struct lockd__partial *partial; /* NULL: the list must be complete */
	/* Returns the groups that remain to be read. A slot move can add a group again. */
	uint64_t (*remaining)(struct lockd_client *client, void *user);
	enum lockd_status (*fetch)(struct lockd_client *client, uint32_t group, void *user);
	void *user;
};

/* Blocks. Requires the client's mutex. */
enum lockd_status lockd__scan_run(struct lockd_client *client, const struct lockd__scan *scan, int64_t deadline_us);

#endif
