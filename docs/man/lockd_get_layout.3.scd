lockd_get_layout(3)

# NAME

lockd_get_layout, lockd_layout_free, lockd_slot_of, lockd_grow, lockd_move, lockd_balance, lockd_set_copies - see and choose which Raft group has which locks

# SYNOPSIS

*#include <lockd/groups.h>*

```
uint32_t lockd_slot_of(const char *name);

enum lockd_status lockd_get_layout(struct lockd_client *client, int timeout_ms, struct lockd_layout **ret);
void lockd_layout_free(struct lockd_layout *layout);

enum lockd_status lockd_grow(struct lockd_client *client, uint32_t groups, int timeout_ms);
enum lockd_status lockd_move(struct lockd_client *client, const uint32_t *slots, size_t n, uint32_t group,
                             int timeout_ms);
enum lockd_status lockd_balance(struct lockd_client *client, int timeout_ms);
enum lockd_status lockd_set_copies(struct lockd_client *client, uint32_t copies, int timeout_ms);
```

# DESCRIPTION

A name falls into one of 1,024 slots (*LOCKD_SLOTS*), for ever. A slot lies in one Raft group, and can move to another while its locks are
held and waited for. Programs that take locks need none of these calls.

*lockd_slot_of*() returns the slot of a name, and asks nobody. Of a name with a non-empty text between its first _{_ and the next _}_ only that
text counts.

*lockd_get_layout*() asks the leader of the first group. The result has the number of _groups_, their _leaders_ from group 1 on (0: none is known),
the _voters_ of each (ids, ended by 0), the _copies_ that were set,
how many _moves_ have ever begun, whether the cluster has _settled_ (no move or change of copies is under way or due), and for each of the _slots_:

|[ _group_
:< where it lies
|  _aim_
:  where it shall lie; 0: there
|  _hindrance_
:  why its last move was declined
|  _locks_
:  its grants and rests
|  _load_
:  its grants of late: each counts half as much every ten seconds

*lockd_grow*() makes the number of groups _groups_, at most 64 (*LOCKD_GROUPS_MAX*). New ones have no slots; none is ever removed.

*lockd_move*() sends _n_ slots to a group.

*lockd_balance*() spreads the busy slots by their locks and load, and evens out the number of slots with the idle ones.

*lockd_set_copies*() lets each group but the first live on so many of the voters, 3 to 9, or with 0 on all. The other nodes are spared its work;
it stops when a majority of its own is down.

These four return when the cluster has written down what shall be, and may be repeated. The cluster then moves one slot after the other;
call *lockd_get_layout*() until it has _settled_. A slot that cannot move stays where it is, and is not tried again until somebody asks:

*LOCKD_HINDERED_BY_PROGRAM*
	A program whose library knows of one group only holds or waits there.

*LOCKD_HINDERED_BY_REQUEST*
	A request for several locks that was made while there was one group holds or waits there, and names another slot, too.

*LOCKD_HINDERED_BY_SIZE*
	It has more than 32,768 rows, or 16 MiB.

*LOCKD_HINDERED_BY_TARGET*
	The other group has no room for it.

# RETURN VALUE

*OK*: _ret_ is set, or what shall be is written down.

# ERRORS

*INVALID*
	There is no such group, there are more groups already, or _copies_ is out of range. *lockd_last_error*(3) has the reason.

*UNSETTLED*
	No group is added, and no copies are set, while members change.

*NOT_READY*
	No group is added while a member does not respond, and none is given voters of which no majority does.

*DENIED*
	A change takes the right to administer (*lockd_set_rule*(3)).

*TOO_OLD*
	A member of the cluster runs a version that does not know the call.

*DEADLINE*
	It may have been written down or not.

# OWNERSHIP

A layout is freed by *lockd_layout_free*(), which takes NULL, too. Its structs may grow at their end: make none yourself. _slots_ is copied.

# THREADS

Any. Of the calls that take a client, none from a callback.

# SEE ALSO

*lockd*(3), *lockd_session_open*(3), *lockctl*(1)
