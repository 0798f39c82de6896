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

*lockd_look_async*() starts a linearizable *lockd_look*() and returns immediately. If it returns *OK*, it calls _done_
exactly once, with *CLOSED* if the handle is closed first. _view_ is NULL unless the status is *OK*, and is valid only
during the callback.

*lockd_look_below*() lists the locks whose names start with _prefix_, with at most one holder each. NULL matches all
locks. The holder of an election's lock is its leader.

*lockd_look_waits*() lists the oldest waiting requests, up to 4096 per Raft group and about 16384 in all. Each view has
only a name and one waiter. _ret_incomplete_ receives a nonzero value if a group has more, or has not responded
within half of the timeout.

*lockd_sessions*() returns the open sessions.

*lockd_session_principal*() returns the authenticated identity of a session in such a list, such as "user:app".
It returns "" for an anonymous client. Unlike _owner_, the principal is verified by the cluster.

The header file describes the members of the results. _held_ms_ is for display only, because the leader counts it from
when it saw the grant. _held_is_minimum_ is nonzero if the grant may be older.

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

A nonzero _node_ sends the read to that node, at any level. With 0, linearizable reads go to the leader, and other reads
go to any connected member, preferably a follower.

The _answer_ member of a result gives the level, node and revision of the read. For a stale or session read, its
_age_ms_ is the time since the node heard from the leader: -1 if it never has, and 0 on a leader whose leader lease is
valid. Any other leader reports the time since it heard from a quorum.

A long list is not an atomic snapshot. It is read in pages, each at its own revision.

Each Raft group has its own revisions. A list that spans several groups reports revision 0, and setting _at_least_ for
it fails with *INVALID*.

A standby replica (see *lockd_set_copies*(3)) catches up before it responds, at any level. While its group has no
leader, it serves stale reads from its last state and reports the age of that state.

# NODE STATUS

*lockd_nodes*() asks every known member and configured endpoint for its local status. The result is not linearizable.
Each row has a _status_, and a human-readable _reason_ if the node could not be queried. Once a node has responded, the
call returns at most one second after the latest response, so a hung node does not use up _timeout_ms_.

_machine_version_, the state machine version, shows the progress of a rolling upgrade (see *lockd*(8)). _disk_full_ and
_restoring_ show the state of the node's storage. _repairs_ counts how often its data directory was found corrupt, and
_damage_ describes the last case.

These functions return more about one row. For the first two, set the _size_ member of _ret_ before the call.

- *lockd_node_protection*() returns the node's TLS mode and its unencrypted connections. It also returns when the
  node's certificate, its CAs and its clients' certificates expire, and whether its TLS files are revoked, rejected or
  behind. These members begin with _now_, and are 0 if TLS is off or they are not reported. _ignored_settings_ has
  one line for each setting of the node that conflicts with the replicated log. A line that begins with
  "node _ID_ cannot restart" reports invalid settings. _join_only_ is set if the node has no data since a reset or a
  failed restore, and therefore bootstraps no cluster. If the row's _status_ is not *OK*, _other_cluster_ is set if the
  node has another cluster ID, and _uninitialised_ if it belongs to no cluster yet.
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

On *OK*, bit _g_ - 1 of the value stored in _ret_missing_ is set for each missing group _g_. The list is complete only
if the value is 0. If no group can be read, the call fails.

*lockd_look_next*() returns such a list one page at a time, so its memory use does not depend on the number of locks.
Zero the cursor, set _size_ and optionally _prefix_, _read_ and _limit_, and call the function until _done_ is set. Free
each page with *lockd_views_free*(). Names ascend across pages, and a lock that is held throughout appears exactly once.
The cursor collects the missing groups in _missing_. To skip ahead, store a greater name in _after_.

# RETURN VALUE

On *OK*, the result is stored in _ret_. On error, _ret_ is unchanged. *lockd_nodes*() returns *OK* if at least one node
responded.

# ERRORS

*NOT_FOUND*
	The lock passed to *lockd_look*() is neither held nor in cooldown.

*TOO_OLD*
	The cluster does not support this yet.

*MISUSE*
	An argument is missing. _name_ or _prefix_ exceeds 512 bytes. _name_ is empty or contains invalid UTF-8 or a
	control character. _level_ is unknown, or _at_least_ is set without *LOCKD_READ_SESSION*.

*DEADLINE*, *UNREACHABLE*
	No response arrived. *UNREACHABLE* is also returned if _node_ is unknown or cannot be reached. Reads are safe to
	retry.

*LIMIT*
	The handle has too many unfinished calls to start *lockd_look_async*().

*DISK_FULL*
	Full disks prevent the election of a leader. Stale reads still work.

*CLOSED*, *NO_MEMORY*, *FORKED*
	See *lockd*(3).

# OWNERSHIP

Free each list with its *\_free* function, which ignores NULL. Rows and strings, including principals, are valid as long
as their list.

# THREADS

These functions are thread-safe. Do not call the blocking ones from a callback.

# SEE ALSO

*lockd*(3), *lockctl*(1)
