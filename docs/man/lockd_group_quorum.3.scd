lockd_group_quorum(3)

# NAME

lockd_group_quorum, lockd_group_can_stop, lockd_condition_name - find out how many more nodes can fail

# SYNOPSIS

*#include <lockd/groups.h>*

```
enum lockd_status lockd_group_quorum(const struct lockd_node_list *list, uint32_t group,
                                     struct lockd_quorum *ret);
int lockd_group_can_stop(const struct lockd_node_list *list, uint32_t group, uint32_t node,
                         uint32_t within_ms);
const char *lockd_condition_name(enum lockd_condition condition);
```

# DESCRIPTION

These functions evaluate a result of *lockd_nodes*(3), as *lockctl health* does, and do not block. Groups are numbered
from 1, and *lockd_node_group*(3) lists the groups after the first.

*lockd_group_quorum*() gets the leader's assessment of a group.

_tolerance_
	How many more voters can fail, or -1 if the group cannot commit. The tolerance of the cluster is the minimum
	over its groups.

_estimated_
	Always 0.

_members_, _n_members_
	All members of group 1, or the voters of another group. Only a voter whose _condition_ is
	*LOCKD_CONDITION_OK* counts towards a quorum. _confirmed_ms_ bounds the age of the oldest evidence for the
	condition.

_slow_write_ms_
	For each of _members_, the time that its disk takes for a write if that disk is slow, and otherwise 0. A slow
	voter counts towards a quorum, but hands over leadership; see *lockd*(8).

_takeover_
	For each of _members_, why it does not take over although its priority is higher than the leader's:
	*LOCKD_TAKEOVER_UNSTEADY* if its replies are repeatedly late or lost, or *LOCKD_TAKEOVER_AVOIDED* if its disk
	has recently been slow. Otherwise it is *LOCKD_TAKEOVER_UNHINDERED*. Later versions may add values.

_missing_clients_
	For each of _members_, about how many of the leader's clients are still reconnecting to it after its restart. It
	is 0 if they are fewer than 128, or if fewer than 128 have arrived in the last 5 s, as with idle clients.

*lockd_group_can_stop*() returns 1 if the group keeps a quorum without _node_, and 0 otherwise or after an error. A
voter counts only if its _confirmed_ms_ is at most _within_ms_. Nodes take several seconds to notice a failure. To
exclude every failure that began before some moment, pass the time from that moment to the call of *lockd_nodes*(3), and
repeat both calls until all groups approve. This takes up to 3 s in a healthy cluster.

*lockd_condition_name*() returns a static name such as "disk-stalled". FAILURE TOLERANCE in *lockd*(8) lists the
conditions.

# ERRORS

*NOT_FOUND*
	No responding node leads the group.

*TOO_OLD*
	The leader has sent no assessment. Upgrade that node.

# SEE ALSO

*lockd*(3), *lockd_look*(3), *lockctl-cluster*(1), *lockd*(8)
