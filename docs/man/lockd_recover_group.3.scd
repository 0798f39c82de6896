lockd_recover_group(3)

# NAME

lockd_recover_group, lockd_resume_grants, lockd_node_recovery - recover a Raft group that has lost its quorum

# SYNOPSIS

*#include <lockd/groups.h>*

```
enum lockd_status lockd_recover_group(struct lockd_client *client, uint32_t group, int timeout_ms);
enum lockd_status lockd_resume_grants(struct lockd_client *client, uint32_t group, int timeout_ms);
enum lockd_status lockd_node_recovery(const struct lockd_node_list *list, size_t row, uint32_t group,
                                      struct lockd_recovery *ret);
```

# DESCRIPTION

*lockd_recover_group*() starts the recovery of a group other than group 1. It cannot be cancelled. All sessions that use
the group expire; see *cluster recover* in *lockctl-cluster*(1). Repeating the call during the recovery has no effect.

*lockd_resume_grants*() ends the waiting period of _group_, or of all groups if _group_ is 0. It also applies to a
recovery that is still running, but not to a later one. See WAITING PERIOD in *lockd*(8) for the risk.

Both functions block until the leader of group 1 has recorded the request, and require the admin permission.

*lockd_node_recovery*() gets one node's view of a group from a result of *lockd_nodes*(3). Prefer the row of the leader.

_running_
	Nonzero while the group is being recovered. Otherwise the group is in its waiting period.

_wait_ms_
	The remaining waiting period. It is updated once per second.

_blocked_by_
	Another group without a quorum, or 0. A slot was moving between the two groups, so the recovery continues only
	when that group has a quorum or is being recovered too. Only the leader reports this field.

# ERRORS

CONVENTIONS in *lockd*(3) has the common errors.

*INVALID*
	The group does not exist, or *lockd_recover_group*() was called for a group that has a quorum.

*LIMIT*
	The group has had 100 recovery attempts.

*NOT_FOUND*
	From *lockd_node_recovery*(): the group is neither being recovered nor in its waiting period.

# SEE ALSO

*lockd*(3), *lockd_get_layout*(3), *lockctl-cluster*(1), *lockd*(8)
