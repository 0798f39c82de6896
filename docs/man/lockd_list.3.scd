lockd_list(3)

# NAME

lockd_list, lockd_show, lockd_lock_list_free, lockd_sessions, lockd_session_list_free, lockd_session_principal, lockd_nodes, lockd_node_list_free, lockd_node_protection, lockd_node_group - look at locks, sessions and nodes

# SYNOPSIS

*#include <lockd/lockd.h>*

```
struct lockd_read {
	enum lockd_read_level level;
	uint64_t at_least;
	uint32_t node;
};

enum lockd_status lockd_list(struct lockd_client *client, const char *prefix,
                             const struct lockd_read *read, int timeout_ms,
                             struct lockd_lock_list **ret);
enum lockd_status lockd_show(struct lockd_client *client, const char *name,
                             const struct lockd_read *read, int timeout_ms,
                             struct lockd_lock_list **ret);
void lockd_lock_list_free(struct lockd_lock_list *list);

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

# DESCRIPTION

*lockd_list*() lists the held locks whose name begins with _prefix_ (NULL: all), in
order of name. *lockd_show*() gives one lock with its waiters in the order of the queue, as
a list of one; it is also the way to ask who leads an election.
*lockd_sessions*() lists the sessions.
*lockd_session_principal*() says whose a session of either list is, by what the nodes know rather than by what its program says:
"user:ann", or "" for anybody's; it lives as long as the list. _read_ says how to read; NULL and zeroes are linearizable,
at the leader. A long list is read in pages, each at a revision of its own.

*LOCKD_READ_LINEARIZABLE*
	Shows every operation that was answered before the call.

*LOCKD_READ_SESSION*
	Never goes back: shows at least what this handle has been answered so far, and
	at least the revision _at_least_, which another handle or process has seen.
	Waits until the asked node is that far.

*LOCKD_READ_STALE*
	Shows what the asked node has applied, however old, at once, also without a majority.

_node_ asks one node, at any level; 0 asks the leader, or for the two weaker levels any
connected member, rather a follower. The _answer_ of each list says at which level, by
which node and at which revision it was read, and for stale ones how many milliseconds
ago the node last heard of its leader (0: it leads; -1: it never has). Where the cluster has several groups, revisions are those of
one group: a list that comes from all of them has none (0) and takes no _at_least_ (*INVALID*). A node on which a group does not live
(*lockd_set_copies*(3)) catches up before it answers, at any level. While that group has no leader it answers a stale read from
what it had last, with the age of that.

*lockd_nodes*() asks every node that it knows of, members and configured endpoints, for its own view, which is not linearizable by
nature. Each row has the status of asking that node, and, when it is not *OK*, the
reason for people. Once a node has answered, those that are silent are waited for until a
second after the latest answer; a node that hangs does not use up _timeout_ms_.

The fields are described in the header. _machine_version_ tells how far an upgrade of the
cluster is (*lockd*(8), UPGRADING). _disk_full_, _restoring_, _repairs_ and _damage_ tell how the
node's disk is: _repairs_ counts how often its data folder was found damaged, _damage_ says what
was found the last time. _held_ms_ is for display: the leader
counts it from when it saw the grant.

*lockd_node_protection*() tells of a row of *lockd_nodes*() whether the node uses TLS, and who is connected to it without. Begin
_ret_ with its _size_.

A row tells of the node's part in the first Raft group. *lockd_node_group*() tells of the others, where a cluster has several:
_position_ counts from 0, and behind the last one it returns *NOT_FOUND*. Begin _ret_ with its _size_.

# RETURN VALUE

*OK* and a list in _ret_, or a status and _ret_ is left alone. *lockd_nodes*()
returns *OK* if at least one node answered.

# ERRORS

*NOT_FOUND*
	From *lockd_show*(): nobody holds the lock.

*MISUSE*
	Name or prefix is longer than 512 bytes, or the name is empty or not UTF-8
	without control characters, or an argument is missing, or the level does not exist, or _at_least_ was given at
	another level than *LOCKD_READ_SESSION*.

*DEADLINE*, *UNREACHABLE*, *DISK_FULL*
	No answer; nothing has changed, so it is safe to ask again. *UNREACHABLE* also
	when the node that _node_ names is not known or cannot be reached. *DISK_FULL* when none can lead for want of
	space: a stale read is answered even then.

*CLOSED*, *NO_MEMORY*, *FORKED*
	See *lockd*(3).

# OWNERSHIP

The caller frees each list by the function of its kind, which ignores NULL. Strings and
rows belong to the list.

# THREADS

Any, but not from a callback.

# SEE ALSO

*lockd*(3), *lockctl*(1)
