lockd_get_layout(3)

# NAME

lockd_get_layout, lockd_layout_free, lockd_slot_of, lockd_group_of, lockd_grow, lockd_move, lockd_balance, lockd_force_move, lockd_force_balance, lockd_set_copies - manage Raft groups and the placement of locks

# SYNOPSIS

*#include <lockd/groups.h>*

```
uint32_t lockd_slot_of(const char *name);
uint32_t lockd_group_of(struct lockd_client *client, const char *name);

enum lockd_status lockd_get_layout(struct lockd_client *client, int timeout_ms, struct lockd_layout **ret);
void lockd_layout_free(struct lockd_layout *layout);

enum lockd_status lockd_grow(struct lockd_client *client, uint32_t groups, int timeout_ms);
enum lockd_status lockd_move(struct lockd_client *client, const uint32_t *slots, size_t n, uint32_t group,
                             int timeout_ms);
enum lockd_status lockd_balance(struct lockd_client *client, int timeout_ms);
enum lockd_status lockd_force_move(struct lockd_client *client, const uint32_t *slots, size_t n,
                                   uint32_t group, int timeout_ms);
enum lockd_status lockd_force_balance(struct lockd_client *client, int timeout_ms);
enum lockd_status lockd_set_copies(struct lockd_client *client, uint32_t copies, int timeout_ms);
```

# DESCRIPTION

Each lock name hashes permanently to one of 1,024 slots (*LOCKD_SLOTS*). Each slot belongs to one Raft group, and can
move to another while its locks are in use.

*lockd_slot_of*() computes the slot of a name locally. If the text between the first _{_ and the next _}_ is not empty,
only that text (the hash tag) is hashed.

*lockd_group_of*() returns the group of a name from the handle's copy of the slot map, without a request. It returns 1
before the first connection, and 0 if an argument is NULL or the handle is unusable.

*lockd_get_layout*() reads the layout from the leader of group 1. Per-group arrays start with group 1. Only the library
allocates these structs, and *lockd_layout_free*() frees them.

[[ *Member*
:< *Meaning*
|  _groups_
:  number of groups
|  _leaders_
:  node ID of each group's leader; 0 if unknown
|  _voters_
:  node IDs of each group's voters, terminated by 0
|  _copies_
:  configured replication factor
|  _moves_
:  total number of slot moves started
|  _settled_
:  nonzero if no move or replica change is pending or in progress
|  _slots_
:  one entry per slot

Each slot has these members:

[[ *Member*
:< *Meaning*
|  _group_
:  current group
|  _aim_
:  target group of a pending move, or 0
|  _hindrance_
:  why the last move was blocked
|  _locks_
:  number of grants and cooldowns
|  _load_
:  recent grants, decaying with a half-life of ten seconds

# CHANGING THE LAYOUT

*lockd_grow*() raises the number of groups to _groups_, at most 64 (*LOCKD_GROUPS_MAX*). New groups have no slots, and
groups cannot be removed. Limits on locks and waiters, and deadlock detection, apply per Raft group.

*lockd_move*() moves _n_ slots to _group_. *lockd_balance*() distributes busy slots by lock count and load, then uses
idle slots to even out the number of slots per group.

*lockd_force_move*() and *lockd_force_balance*() do the same, but override *LOCKD_HINDERED_BY_TRANSIT*. Holders can then
lose their locks.

*lockd_set_copies*() sets the replication factor of every group except group 1: 3 to 9, or 0 for all voters. The
remaining nodes are standby replicas, which take no part in the group's writes. A group is unavailable while a majority
of its own voters is down.

These six calls need the admin permission. They return once the desired layout is committed, and are safe to retry. The
cluster then moves the slots, one at a time per group, until _settled_ is nonzero.

Later versions may add values of _hindrance_. With these, the move must be requested again:

*LOCKD_HINDERED_BY_PROGRAM*
	A client without multi-group support holds or waits for a lock in the slot.

*LOCKD_HINDERED_BY_REQUEST*
	A multi-lock request, made while the cluster had only one group, spans this slot and another. The value is also
	used while *lockd_session_inherit*(3) is taking over a lock in the slot.

*LOCKD_HINDERED_BY_SIZE*
	The slot exceeds 32,768 rows or 16 MiB.

*LOCKD_HINDERED_BY_TARGET*
	The target group would exceed its capacity.

*LOCKD_HINDERED_BY_TRANSIT*
	Holders could lose their locks, because the target group's disks are too slow for a slot of this size, or
	because its leader lags behind the source group.

With these, _aim_ stays set, and the move continues when the quorum returns:

*LOCKD_HINDERED_BY_QUORUM*
	The source or the target group has no quorum.

*LOCKD_HINDERED_BY_MOVE*
	The source or the target group has an unfinished move with a group that has no quorum.

# ERRORS

CONVENTIONS in *lockd*(3) has the common errors.

*INVALID*
	_group_ does not exist, _groups_ is less than the current number, or _copies_ is out of range.

*UNSETTLED*
	*lockd_grow*() or *lockd_set_copies*() was called during a membership change.

*NOT_READY*
	Too few members respond: *lockd_set_copies*() needs a majority of each group's new voters.
	Also returned if an affected group has lost its quorum, is being recovered or, for a move, is in its waiting
	period. See *lockd_recover_group*(3).

# SEE ALSO

*lockd*(3), *lockd_session_open*(3), *lockctl-cluster*(1)
