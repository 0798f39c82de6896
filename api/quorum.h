/* SPDX-License-Identifier: Apache-2.0 */
/* The failure tolerance of a Raft group: how many more voters can fail before the group cannot elect a leader and
 * commit. The nodes, the client library and the simulator all compute it here, from the leader's report. */
#ifndef API_QUORUM_H
#define API_QUORUM_H

#include <stdint.h>

enum { QUORUM_MEMBERS_MAX = 16 };

/* Only a voter that is OK counts towards a quorum. The numbers are part of both protocols and of the library's API. */
enum quorum_condition {
	QUORUM_UNKNOWN,
	QUORUM_OK,
	QUORUM_UNREACHABLE,  /* does not answer the leader */
	QUORUM_STOPPING,     /* is shutting down */
	QUORUM_DISK_STALLED, /* has not completed a write for several seconds */
	QUORUM_DISK_FULL,
	QUORUM_SNAPSHOT,     /* needs a snapshot, or is receiving one */
	QUORUM_CATCHING_UP,  /* has just begun to follow this leader, and still lacks entries */
	QUORUM_LAGGING,      /* takes several seconds to store an entry */
	QUORUM_DISCONNECTED, /* follows the leader, but cannot exchange messages with another voter */
	QUORUM_INELIGIBLE,   /* unused; reserved, because the library's API has it */
	QUORUM_DATA_MISSING, /* runs on files that were deleted, replaced or hidden */
};

/* The same flags as in enum raft_member_role. */
enum { QUORUM_VOTER = 1, QUORUM_OUTGOING = 2, QUORUM_LOST = 8 };

/* Why a voter with a higher priority than the leader does not take over. The same numbers as in enum lockd_takeover. */
enum quorum_takeover { QUORUM_TAKEOVER_UNHINDERED, QUORUM_TAKEOVER_UNSTEADY, QUORUM_TAKEOVER_AVOIDED };

struct quorum_member {
	uint32_t node;
	uint8_t roles;
	uint8_t condition;        /* enum quorum_condition */
	uint16_t unheard;         /* bit i: this member does not hear member i */
	uint32_t confirmed_ms;    /* age of the oldest evidence for `condition`; UINT32_MAX: none */
	uint32_t slow_write_ms;   /* the time for a write if its disk is slow, which does not exclude it; otherwise 0 */
	uint32_t takeover;        /* enum quorum_takeover */
	uint32_t missing_clients; /* the leader's clients that are still reconnecting to it; 0 if they are few */
};

struct quorum {
	uint32_t leader;
	uint16_t n;
	struct quorum_member members[QUORUM_MEMBERS_MAX];
};

/* Returns how many more voters can fail, or -1 if the group cannot commit. */
int quorum_tolerance(const struct quorum *quorum);

/* Returns whether a quorum remains without `node`. A voter counts only if its evidence is at most `within_ms` old. */
bool quorum_can_stop(const struct quorum *quorum, uint32_t node, uint32_t within_ms);

/* Returns the condition of the member at `position`, taking the links between followers into account. For DISCONNECTED,
 * *ret_peer is a voter to which the member has no link; otherwise it is 0. */
enum quorum_condition quorum_get_condition(const struct quorum *quorum, uint16_t position, uint32_t *ret_peer);

/* Returns a name for metrics and JSON, such as "disk-stalled". */
const char *quorum_condition_name(enum quorum_condition condition);

#endif
