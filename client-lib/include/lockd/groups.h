/* SPDX-License-Identifier: Apache-2.0 */
/* The Raft groups of a cluster, and which locks lie in which. A name falls into one of LOCKD_SLOTS slots, for ever; a slot lies
 * in one group, and can move to another while its locks are held. Programs that take locks need nothing of this. */
#ifndef LOCKD_GROUPS_H
#define LOCKD_GROUPS_H

#include <lockd/lockd.h>

#ifdef __cplusplus
extern "C" {
#endif

enum { LOCKD_SLOTS = 1024, LOCKD_GROUPS_MAX = 64, LOCKD_COPIES_MIN = 3, LOCKD_COPIES_MAX = 9 };

/* Of a name with a non-empty text between its first '{' and the next '}' only that text counts. Any thread. */
LOCKD_PUBLIC uint32_t lockd_slot_of(const char *name);

/* Why a slot did not move. */
enum lockd_hindrance {
	LOCKD_UNHINDERED,
	LOCKD_HINDERED_BY_PROGRAM, /* one whose library knows of one group only holds or waits there */
	LOCKD_HINDERED_BY_REQUEST, /* one that was made while there was one group holds or waits there and in another slot */
	LOCKD_HINDERED_BY_SIZE,   /* it has more than 32,768 rows, or 16 MiB */
	LOCKD_HINDERED_BY_TARGET, /* that group has no room for it */
};

/* This struct and the next are the library's, and may grow at their end. */
struct lockd_slot {
	uint32_t group;
	uint32_t aim;                   /* the group that shall have it; 0: it is where it shall be */
	enum lockd_hindrance hindrance; /* of its last move */
	uint32_t locks;                 /* grants and rests */
	uint32_t load;                  /* grants of late: each counts half as much every ten seconds */
};

struct lockd_layout {
	uint32_t groups;
	const uint32_t *leaders;               /* of group 1, 2, …; 0: none is known */
	const struct lockd_slot *const *slots; /* LOCKD_SLOTS of them */
	uint32_t moves;                        /* that have begun, ever */
	int settled;     /* none is under way or due, and groups have the copies that they shall */
	uint32_t copies; /* as lockd_set_copies() was given it */
	const uint32_t *const
		*voters; /* of group 1, 2, …: ids of nodes, ascending, ended by 0; older nodes name none */
};

/* Asks the controller. Blocks; *ret is freed by lockd_layout_free(), which takes NULL, too. */
LOCKD_PUBLIC enum lockd_status lockd_get_layout(struct lockd_client *client, int timeout_ms, struct lockd_layout **ret);
LOCKD_PUBLIC void lockd_layout_free(struct lockd_layout *layout);

/* The four below block until the controller has written down what shall be, and may be repeated. The cluster does the rest by
 * itself: lockd_get_layout() says when it has settled, and what hindered a slot. They take the right to administer. TOO_OLD: a member
 * does not know them; INVALID: lockd_last_error() has the reason. */

/* There shall be so many groups; new ones have no slots, and none is ever removed. UNSETTLED while members change. */
LOCKD_PUBLIC enum lockd_status lockd_grow(struct lockd_client *client, uint32_t groups, int timeout_ms);
LOCKD_PUBLIC enum lockd_status lockd_move(struct lockd_client *client, const uint32_t *slots, size_t n, uint32_t group,
					  int timeout_ms);
/* Spreads the busy slots by their locks and load, and evens out the number of slots with the idle ones. */
LOCKD_PUBLIC enum lockd_status lockd_balance(struct lockd_client *client, int timeout_ms);
/* Each group but the first shall live on so many of the voters, 3 to 9; 0: on all, as at the founding. The others are spared its
 * work, and it stops when a majority of its own are lost. UNSETTLED while members change; NOT_READY: too few of them respond. */
LOCKD_PUBLIC enum lockd_status lockd_set_copies(struct lockd_client *client, uint32_t copies, int timeout_ms);

#ifdef __cplusplus
}
#endif

#endif
