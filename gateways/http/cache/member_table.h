/* SPDX-License-Identifier: Apache-2.0 */
/* The members of the cluster with their resolved client addresses, which are all that a tunnel may dial. Names are
 * resolved in the background, so a tunnel never waits for DNS. All functions are thread-safe. */
#ifndef GATEWAYS_HTTP_CACHE_MEMBER_TABLE_H
#define GATEWAYS_HTTP_CACHE_MEMBER_TABLE_H

#include "api/limits.h"
#include "common/discovery/lookup.h"

#include <lockd/admin.h>

/* A member that completes no handshake for MEMBER_SLOW_MS loses its turn. The gateway is cut off if no member has sent
 * anything for MEMBER_CUT_OFF_MS. While one member is silent, the polls are 1,250 ms apart. */
enum { MEMBER_SLOW_MS = 500, MEMBER_CUT_OFF_MS = 1250 + MEMBER_SLOW_MS };
extern _Atomic int64_t member_table_heard_ms; /* the latest update, or input on any tunnel */

struct member {
	uint32_t node;
	char address[LIMIT_ADDRESS_BYTES_MAX + 1]; /* "host:port" */
	struct lookup_answer resolved;
};

/* Takes the members from a node's status. Only one thread may call it. */
void member_table_update(const struct lockd_node_info *from);
/* For `node` 0, it prefers the leader among the members that have not failed lately. Returns false if there is none. */
bool member_table_find(uint32_t node, struct member *ret);
/* Records that a handshake with the member has succeeded, or that one has failed or is slow. */
void member_table_note(uint32_t node, bool has_succeeded);

#endif
