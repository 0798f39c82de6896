lockd_look(3)

# NAME

lockd_look, lockd_look_async, lockd_look_below, lockd_look_waits, lockd_views_free, lockd_sessions, lockd_session_list_free, lockd_session_principal, lockd_nodes, lockd_node_list_free, lockd_node_protection, lockd_node_group, lockd_node_sessions, lockd_node_replaced_voter, lockd_look_below_partial, lockd_sessions_partial, lockd_look_next - read locks, sessions and nodes

# SYNOPSIS

*#include <lockd/lockd.h>*

```
struct lockd_read {
	enum lockd_read_level level;
	uint64_t at_least;
	uint32_t node;
};

enum lockd_status lockd_look(struct lockd_client *client, const char *name,
                             const struct lockd_read *read, int timeout_ms, struct lockd_views **ret);
enum lockd_status lockd_look_below(struct lockd_client *client, const char *prefix,
                                   const struct lockd_read *read, int timeout_ms, struct lockd_views **ret);
enum lockd_status lockd_look_waits(struct lockd_client *client, int timeout_ms,
                                   struct lockd_views **ret, int *ret_incomplete);
void lockd_views_free(struct lockd_views *views);

typedef void lockd_view_fn(void *user, enum lockd_status status, const struct lockd_view *view);

enum lockd_status lockd_look_async(struct lockd_client *client, const char *name, int timeout_ms,
                                   lockd_view_fn *done, void *user);

enum lockd_status lockd_sessions(struct lockd_client *client,
                                 const struct lockd_read *read, int timeout_ms,
                                 struct lockd_session_list **ret);
void lockd_session_list_free(struct lockd_session_list *list);
const char *lockd_session_principal(const struct lockd_session_info *session);

enum lockd_status lockd_nodes(struct lockd_client *client, int timeout_ms,
                              struct lockd_node_list **ret);
void lockd_node_list_free(struct lockd_node_list *list);

#include <lockd/admin.h>

enum lockd_status lockd_node_protection(const struct lockd_node_list *list, size_t row,
                                        struct lockd_protection *ret);
enum lockd_status lockd_node_group(const struct lockd_node_list *list, size_t row,
                                   size_t position, struct lockd_group *ret);
```

*#include <lockd/groups.h>*

```
uint64_t lockd_node_sessions(const struct lockd_node_list *list, size_t row, uint32_t group);
uint32_t lockd_node_replaced_voter(const struct lockd_node_list *list, size_t row, uint32_t voter);
enum lockd_status lockd_look_below_partial(struct lockd_client *client, const char *prefix,
                                           const struct lockd_read *read, int wait_ms, int timeout_ms,
                                           struct lockd_views **ret, uint64_t *ret_missing);
enum lockd_status lockd_sessions_partial(struct lockd_client *client, const struct lockd_read *read,
                                         int wait_ms, int timeout_ms,
                                         struct lockd_session_list **ret, uint64_t *ret_missing);
enum lockd_status lockd_look_next(struct lockd_client *client, struct lockd_cursor *cursor, int timeout_ms,
                                  struct lockd_views **ret);
```

# DESCRIPTION

*lockd_look*() returns the full state of one lock:

- up to 1000 holders, with their fencing tokens and remaining leases, and how long the lock has been held;
- the locks that the first holder is itself waiting for;
- the waiters with their values and waiting times, in queue order;
- the remaining cooldown.

It returns *NOT_FOUND* if the lock is neither held nor in cooldown. *lockd_look_async*() is always linearizable, and its
_view_ is NULL after an error.

*lockd_look_below*() lists the locks whose names start with _prefix_, with at most one holder each. NULL matches all
locks.

*lockd_look_waits*() lists the oldest waiting requests, up to 4096 per Raft group and about 16384 in all. Each view has
only a name and one waiter. _ret_incomplete_ receives a nonzero value if a group has more, or has not responded
within half of the timeout.

*lockd_sessions*() returns the open sessions. *lockd_session_principal*() returns the authenticated identity of one,
such as "user:app", or "" for an anonymous client. Unlike _owner_, the principal is verified by the cluster.

Free each list with its *\_free* function. The header files describe the members of the results. _held_ms_ is for
display only, because the leader counts it from when it saw the grant. _held_is_minimum_ is nonzero if the grant may be
older.

# READ CONSISTENCY

If _read_ is NULL or zeroed, the leader serves a linearizable read. Otherwise _level_ selects the consistency:

*LOCKD_READ_LINEARIZABLE*
	The result includes every operation that completed before the call.

*LOCKD_READ_SESSION*
	Reads are monotonic: the result is at least as recent as every response that this client has received. To
	include a revision seen by another client, pass it as _at_least_. The call waits until the node has caught up.

*LOCKD_READ_STALE*
	The node returns its local state immediately, even without a quorum. The state can be arbitrarily old.
	A node that has a leader catches up before it returns *DENIED*. A node that stopped just after a change of the
	access rules serves no read until it has reached a leader.

A nonzero _node_ sends the read to that node. With 0, linearizable reads go to the leader, and others preferably to a
follower.

The _answer_ member of a result gives the level, node and revision of the read. For a stale or session read, its
_age_ms_ is the time since the node heard from the leader: -1 if it never has, and 0 on a leader whose leader lease is
valid. Any other leader reports the time since it heard from a quorum.

A long list is not an atomic snapshot. It is read in pages, each at its own revision. A list that spans several Raft
groups reports revision 0, and setting _at_least_ for it fails with *INVALID*.

A standby replica (see *lockd_set_copies*(3)) catches up before it responds, at any level. While its group has no
leader, it serves stale reads from its last state and reports the age of that state.

# NODE STATUS

*lockd_nodes*() asks every known member and configured endpoint for its local status. It succeeds if at least one node
responds, and returns at most one second after the latest response. Each row has a _status_, and a _reason_ if the node
could not be queried.

_machine_version_, the state machine version, shows the progress of a rolling upgrade (see *lockd*(8)). _disk_full_ and
_restoring_ show the state of the node's storage. _repairs_ counts how often its data directory was found corrupt, and
_damage_ describes the last case.

These functions return more about one row:

- *lockd_node_protection*() returns the node's TLS mode, its unencrypted connections and the state of its certificates.
  The members from _now_ on are 0 if TLS is off or they are not reported. _ignored_settings_ has one line for each
  setting of the node that conflicts with the replicated log. A line that begins with "node _ID_ cannot restart" reports
  invalid settings. _join_only_ is set if the node has no data since a reset or a failed restore, and therefore
  bootstraps no cluster. If the row's _status_ is not *OK*, _other_cluster_ is set if the node has another cluster ID,
  and _uninitialised_ if it belongs to no cluster yet.
- *lockd_node_group*() returns the node's status in a Raft group other than group 1, which the row itself describes.
  Increase _position_ from 0 until the call returns *NOT_FOUND*.
- *lockd_node_sessions*() returns the number of sessions and leases by name that a group contributes to
  *lockd_sessions*(), or 0 if there is no such row or group. Unlike the _sessions_ members, it excludes sub-sessions.
- *lockd_node_replaced_voter*() returns the node in whose place _voter_ votes since it was promoted from a spare, or 0.
  If that node has *LOCKD_ROLE_REPLACED*, the leader will swap the two back. Otherwise, an operator has removed it.

# PARTIAL LISTS

*lockd_look_below*() and *lockd_sessions*() fail if any Raft group is unavailable.
*lockd_look_below_partial*() and *lockd_sessions_partial*() return the rows of the other groups instead. A group counts
as missing if it has not responded after _wait_ms_, or has not been read completely after _timeout_ms_. Pass
*LOCKD_FOREVER* as _wait_ms_ to use only _timeout_ms_. At the level *LOCKD_READ_SESSION*, a group also counts as missing
if only its standby replicas can be reached.

On *OK*, bit _g_ - 1 of the value stored in _ret_missing_ is set for each missing group _g_. If no group can be read,
the call fails.

*lockd_look_next*() returns such a list one page at a time, so its memory use does not depend on the number of locks.
Set the cursor's optional _prefix_, _read_ and _limit_, and call the function until _done_ is set. Names ascend across
pages, and a lock that is held throughout appears exactly once. The cursor collects the missing groups in _missing_. To
skip ahead, store a greater name in _after_.

# ERRORS

CONVENTIONS in *lockd*(3) has the common errors. Reads are safe to retry, and stale reads work despite full disks.

*MISUSE*
	_at_least_ is set without *LOCKD_READ_SESSION*.

*UNREACHABLE*
	_node_ is unknown or cannot be reached.

# SEE ALSO

*lockd*(3), *lockctl*(1)
