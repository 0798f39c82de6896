/* SPDX-License-Identifier: Apache-2.0 */
/* Raft groups and lock placement. Each lock name hashes permanently to one of LOCKD_SLOTS slots. Each slot belongs to
 * one group and can move to another while its locks are held. Clients that only use locks do not need this header. */
#ifndef LOCKD_GROUPS_H
#define LOCKD_GROUPS_H

#include <lockd/lockd.h>

#ifdef __cplusplus
extern "C" {
#endif

enum { LOCKD_SLOTS = 1024, LOCKD_GROUPS_MAX = 64, LOCKD_COPIES_MIN = 3, LOCKD_COPIES_MAX = 9 };

/* Returns the slot of a name. If the text between the first '{' and the next '}' is not empty, only that text is
 * hashed. Thread-safe. */
LOCKD_PUBLIC uint32_t lockd_slot_of(const char *name);

/* Returns the group that stores a name according to the handle's slot map, which the connected nodes keep up to date.
 * Does not block. Returns 1 before the first connection, and 0 if an argument is NULL or the handle is unusable. */
LOCKD_PUBLIC uint32_t lockd_group_of(struct lockd_client *client, const char *name);

/* Returns the number of sessions and leases by name that a group contributes to lockd_sessions(), according to the node
 * in a row of lockd_nodes(). Sub-sessions are not counted. Returns 0 if there is no such row or group. */
LOCKD_PUBLIC uint64_t lockd_node_sessions(const struct lockd_node_list *list, size_t row, uint32_t group);
/* Returns the node in whose place `voter` votes since it was promoted from a spare, according to the node in a row of
 * lockd_nodes(). Returns 0 if there is none, or no such row or voter. */
LOCKD_PUBLIC uint32_t lockd_node_replaced_voter(const struct lockd_node_list *list, size_t row, uint32_t voter);

/* Whether a member counts towards a quorum. Only a voter that is OK does. Later versions may add values. */
enum lockd_condition {
	LOCKD_CONDITION_OK = 1,
	LOCKD_CONDITION_UNREACHABLE,  /* does not answer the leader */
	LOCKD_CONDITION_STOPPING,     /* is shutting down */
	LOCKD_CONDITION_DISK_STALLED, /* has not completed a write for several seconds */
	LOCKD_CONDITION_DISK_FULL,
	LOCKD_CONDITION_SNAPSHOT,     /* needs a snapshot, or is receiving one */
	LOCKD_CONDITION_CATCHING_UP,  /* has just begun to follow this leader, and still lacks entries */
	LOCKD_CONDITION_LAGGING,      /* takes several seconds to store an entry */
	LOCKD_CONDITION_DISCONNECTED, /* follows the leader, but cannot exchange messages with another voter */
	LOCKD_CONDITION_INELIGIBLE,   /* never reported */
	LOCKD_CONDITION_DATA_MISSING, /* runs on files that were deleted, replaced or hidden */
};

/* Why a voter with a higher priority than the leader does not take over. Later versions may add values. */
enum lockd_takeover {
	LOCKD_TAKEOVER_UNHINDERED,
	LOCKD_TAKEOVER_UNSTEADY, /* its replies are repeatedly late or lost */
	LOCKD_TAKEOVER_AVOIDED,  /* its disk has recently been slow */
};

enum { LOCKD_QUORUM_MEMBERS_MAX = 16 };

struct lockd_quorum_member {
	uint32_t node;
	unsigned roles; /* enum lockd_role */
	enum lockd_condition condition;
	uint32_t peer;         /* DISCONNECTED: the other voter */
	uint32_t confirmed_ms; /* age of the oldest evidence for `condition`; UINT32_MAX: none */
};

/* Initialise with {.size = sizeof(struct lockd_quorum)}. */
struct lockd_quorum {
	size_t size;
	int tolerance; /* how many more voters can fail; -1: the group cannot commit */
	int estimated; /* always 0 */
	size_t n_members;
	struct lockd_quorum_member members[LOCKD_QUORUM_MEMBERS_MAX]; /* group 1: all members; otherwise the voters */
	/* For each of `members`: the time for a write if a quorum of the other voters is clearly faster; otherwise 0. */
	uint32_t slow_write_ms[LOCKD_QUORUM_MEMBERS_MAX];
	enum lockd_takeover takeover[LOCKD_QUORUM_MEMBERS_MAX]; /* for each of `members` */
	/* For each of `members`: about how many of the leader's clients are still reconnecting to it; 0 if they are few. */
	uint32_t missing_clients[LOCKD_QUORUM_MEMBERS_MAX];
};

/* Gets the failure tolerance of a group from a result of lockd_nodes(). Returns NOT_FOUND if no responding node leads
 * the group, and TOO_OLD if the leader has sent no assessment. The tolerance of the cluster is the minimum over its
 * groups. See lockd_group_quorum(3). */
LOCKD_PUBLIC enum lockd_status lockd_group_quorum(const struct lockd_node_list *list, uint32_t group,
						  struct lockd_quorum *ret);
/* Returns 1 if the group keeps a quorum without `node`, and otherwise 0. A voter counts only if its confirmed_ms is at
 * most `within_ms`. */
LOCKD_PUBLIC int lockd_group_can_stop(const struct lockd_node_list *list, uint32_t group, uint32_t node,
				      uint32_t within_ms);
/* Returns a static name such as "disk-stalled". Thread-safe. */
LOCKD_PUBLIC const char *lockd_condition_name(enum lockd_condition condition);

/* Why a slot did not move. */
enum lockd_hindrance {
	LOCKD_UNHINDERED,
	LOCKD_HINDERED_BY_PROGRAM, /* a client without multi-group support holds or waits for a lock in the slot */
	/* A multi-lock request, made while the cluster had only one group, spans this slot and another. */
	LOCKD_HINDERED_BY_REQUEST,
	LOCKD_HINDERED_BY_SIZE,   /* the slot exceeds 32,768 rows or 16 MiB */
	LOCKD_HINDERED_BY_TARGET, /* the target group would exceed its capacity */
	/* With the next two, the move stays pending and continues by itself. Later versions may add values. */
	LOCKD_HINDERED_BY_QUORUM, /* the source or the target group has no quorum */
	LOCKD_HINDERED_BY_MOVE,   /* one of them is reserved by another move, which is waiting for a quorum */
	/* The move was declined, because it would take so long that holders could lose their locks. */
	LOCKD_HINDERED_BY_TRANSIT,
};

/* Only the library allocates this struct and the next. Later versions may append members. */
struct lockd_slot {
	uint32_t group;
	uint32_t aim;                   /* target group of a pending move; 0: none */
	enum lockd_hindrance hindrance; /* why the last move was blocked */
	uint32_t locks;                 /* number of grants and cooldowns */
	uint32_t load;                  /* recent grants, decaying with a half-life of ten seconds */
};

struct lockd_layout {
	uint32_t groups;
	const uint32_t *leaders;               /* leader's node ID per group, starting with group 1; 0: unknown */
	const struct lockd_slot *const *slots; /* LOCKD_SLOTS entries */
	uint32_t moves;                        /* total number of moves started */
	int settled;                           /* no slot move or replica change is pending or in progress */
	uint32_t copies;                       /* replication factor set by lockd_set_copies() */
	/* Voters' node IDs per group, starting with group 1: ascending and 0-terminated. */
	const uint32_t *const *voters;
};

/* Reads the layout from the leader of group 1. Blocks. Free *ret with lockd_layout_free(), which accepts NULL. */
LOCKD_PUBLIC enum lockd_status lockd_get_layout(struct lockd_client *client, int timeout_ms, struct lockd_layout **ret);
LOCKD_PUBLIC void lockd_layout_free(struct lockd_layout *layout);

/* The next six calls block until the desired layout is committed, and are safe to retry. The cluster then applies it
 * in the background; lockd_get_layout() reports completion and blocked moves. They require the admin permission. They
 * return TOO_OLD if a member does not support them. After INVALID, lockd_last_error() gives the reason. */

/* Raises the number of groups to `groups`. New groups have no slots, and groups cannot be removed. Returns UNSETTLED
 * during a membership change. */
LOCKD_PUBLIC enum lockd_status lockd_grow(struct lockd_client *client, uint32_t groups, int timeout_ms);
LOCKD_PUBLIC enum lockd_status lockd_move(struct lockd_client *client, const uint32_t *slots, size_t n, uint32_t group,
					  int timeout_ms);
/* Distributes busy slots by lock count and load, then uses idle slots to even out the number of slots per group. */
LOCKD_PUBLIC enum lockd_status lockd_balance(struct lockd_client *client, int timeout_ms);
/* Like the previous two, but they override LOCKD_HINDERED_BY_TRANSIT, so holders can lose their locks. */
LOCKD_PUBLIC enum lockd_status lockd_force_move(struct lockd_client *client, const uint32_t *slots, size_t n,
						uint32_t group, int timeout_ms);
LOCKD_PUBLIC enum lockd_status lockd_force_balance(struct lockd_client *client, int timeout_ms);
/* Sets the replication factor of every group except group 1: 3 to 9, or 0 for all voters (the default). A group is
 * unavailable while a majority of its own replicas is down. Returns UNSETTLED during a membership change, and NOT_READY
 * if too few members respond. */
LOCKD_PUBLIC enum lockd_status lockd_set_copies(struct lockd_client *client, uint32_t copies, int timeout_ms);

/* Like lockd_look_below() and lockd_sessions(), but they omit groups that have not responded after `wait_ms`, or have
 * not been read completely after `timeout_ms`. On OK, bit (g - 1) of *ret_missing is set for each such group g, and the
 * list is complete only if *ret_missing is 0. If no group can be read, the call fails. */
LOCKD_PUBLIC enum lockd_status lockd_look_below_partial(struct lockd_client *client, const char *prefix,
							const struct lockd_read *read, int wait_ms, int timeout_ms,
							struct lockd_views **ret, uint64_t *ret_missing);
LOCKD_PUBLIC enum lockd_status lockd_sessions_partial(struct lockd_client *client, const struct lockd_read *read,
						      int wait_ms, int timeout_ms, struct lockd_session_list **ret,
						      uint64_t *ret_missing);

/* The position in a list of locks. Initialise with {.size = sizeof(struct lockd_cursor)}. */
struct lockd_cursor {
	size_t size;
	const char *prefix;            /* NULL: all locks */
	const struct lockd_read *read; /* NULL: linearizable */
	uint32_t limit;                /* approximate number of locks per page; 0: a few thousand at most */
	/* lockd_look_next() updates the members below. */
	int done;                   /* the last page has been returned */
	uint64_t missing;           /* as for lockd_look_below_partial(); later pages do not wait for these groups */
	struct lockd_answer answer; /* describes all pages so far */
	char after[513];            /* the next page has only greater names; the caller may change this to skip ahead */
};

/* Like lockd_look_below_partial(), but returns one page, so that memory use does not depend on the number of locks.
 * Names ascend across pages and groups. A lock that is held throughout appears exactly once, even if its slot moves. A
 * page can be empty before `done` is set. After an error the cursor is unchanged. */
LOCKD_PUBLIC enum lockd_status lockd_look_next(struct lockd_client *client, struct lockd_cursor *cursor, int timeout_ms,
					       struct lockd_views **ret);

/* The next two block until the cluster has recorded the request, and require the admin permission. lockd_node_recovery()
 * shows the progress. See lockd_recover_group(3). */

/* Starts the recovery of a group that has lost its quorum. All sessions that use the group expire. Returns INVALID if the
 * group has a quorum or does not exist. */
LOCKD_PUBLIC enum lockd_status lockd_recover_group(struct lockd_client *client, uint32_t group, int timeout_ms);
/* Ends the waiting period of a group (0: of all groups) early. This is safe only if all earlier holders have stopped. */
LOCKD_PUBLIC enum lockd_status lockd_resume_grants(struct lockd_client *client, uint32_t group, int timeout_ms);

/* Initialise with {.size = sizeof(struct lockd_recovery)}. */
struct lockd_recovery {
	size_t size;
	uint32_t group;
	int running;         /* 0: the recovery is complete, and the group is in its waiting period */
	uint32_t wait_ms;    /* the remaining waiting period */
	uint32_t blocked_by; /* from the leader of group 1: another lost group that must be recovered too; 0: none */
};

/* Gets one node's view of a group from a result of lockd_nodes(). Returns NOT_FOUND if the group is neither being
 * recovered nor in its waiting period, and MISUSE if the row does not exist. */
LOCKD_PUBLIC enum lockd_status lockd_node_recovery(const struct lockd_node_list *list, size_t row, uint32_t group,
						   struct lockd_recovery *ret);

#ifdef __cplusplus
}
#endif

#endif
