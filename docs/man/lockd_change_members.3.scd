lockd_change_members(3)

# NAME

lockd_change_members, lockd_transfer_leader - change cluster membership or transfer leadership

# SYNOPSIS

*#include <lockd/admin.h>*

```
struct lockd_member_change {
	enum lockd_member_kind kind;
	uint32_t node;
	int set_priority;
	uint32_t priority;
	const char *peer_address, *client_address;
};

enum lockd_status lockd_change_members(struct lockd_client *client,
                                       const struct lockd_member_change *changes,
                                       size_t n, int timeout_ms);
enum lockd_status lockd_transfer_leader(struct lockd_client *client, uint32_t node,
                                        int timeout_ms);
```

# DESCRIPTION

*lockd_change_members*() applies _n_ changes, from 1 to 18, as one membership change. Each entry names a different node,
and _kind_ gives its desired role:

*LOCKD_MEMBER_VOTER*
	Makes the node a voter. A joining node must already be running and have connected to the cluster. It starts as a
	learner and is promoted when it has caught up.

*LOCKD_MEMBER_LEARNER*
	Makes the node a learner, which receives the log but does not count towards a quorum.

*LOCKD_MEMBER_SPARE*
	Makes a learner or a joining node a spare, which replaces a dead voter automatically; see *cluster spare* in
	*lockctl-cluster*(1). In *lockd_nodes*(3), its _roles_ are *LOCKD_ROLE_LEARNER* and *LOCKD_ROLE_SPARE*. A voter
	that a spare has replaced also has *LOCKD_ROLE_REPLACED*. *LOCKD_MEMBER_VOTER* and *LOCKD_MEMBER_LEARNER* remove
	the mark. A request that changes any role or the set of members, or that names a role for either node of a swap,
	makes all swaps permanent and clears *LOCKD_ROLE_REPLACED*.

*LOCKD_MEMBER_ABSENT*
	Removes the node.

*LOCKD_MEMBER_SAME*
	Keeps the role. Use this to change only the priority or addresses.

If _set_priority_ is nonzero, the node's election priority becomes _priority_ (0 to 255). Nodes with a higher priority
are preferred as leader. A NULL or empty address keeps the current one; for a joining node, it selects the address that
the node advertises.

The call is idempotent. If the leader fails, the library retries with the next leader until _timeout_ms_ has passed.

*lockd_transfer_leader*() transfers leadership to _node_, or to the most up-to-date voter if _node_ is 0. Requests are
delayed by a few milliseconds during the transfer.

Both calls can take minutes, but do not delay other requests of the client. *lockd_nodes*(3) lists the members and the
joining nodes (_candidates_).

*OK* means that the requested membership or leader is in effect. If the leader rejects the request,
*lockd_last_error*(3) starts with its reason.

# ERRORS

CONVENTIONS in *lockd*(3) has the common errors.

*UNSETTLED*
	Another membership change or leadership transfer is in progress.

*NOT_READY*
	A node has not connected, runs a release that is too old, does not respond or did not catch up. The voters are
	unchanged, but a node that did not catch up remains a learner. For a transfer, the target is not a voter, is not
	eligible to lead, or did not take over in time.

*INVALID*, *LIMIT*
	The resulting membership would be invalid or too large. A spare is *INVALID* if the node is a voter, or if the
	replication factor is reduced.

*DEADLINE*
	The change may still complete, or may stop with a joining node left as a learner. Repeat the call to complete
	it.

# SEE ALSO

*lockd*(3), *lockd_nodes*(3), *lockctl-cluster*(1)
