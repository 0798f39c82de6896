lockd(3)

# NAME

lockd - C client library for distributed locks and leader election

# SYNOPSIS

*#include <lockd/lockd.h>*++
*#include <lockd/fence.h>*++
*#include <lockd/admin.h>*++
*#include <lockd/groups.h>*

_cc ... $(pkg-config --cflags --libs lockd)_

# DESCRIPTION

liblockd is the client library of the lockd lock service. It has three main concepts:

- A *client* (_struct lockd_client_) keeps a connection to each node and follows leader changes automatically.
- A *session* (_struct lockd_session_) holds locks under a lease, which the library renews in the background. If the
  lease expires, the session loses its locks.
- A *lock* is identified by its name. Each grant of a lock to a session comes with a *fencing token*.

Most applications need only the calls shown in *EXAMPLE*.

# WHICH CALL TO USE

[[ *Call*
:< *Use it to*
|  *lockd_acquire*()
:  acquire one exclusive lock
|  *lockd_acquire_with*()
:  acquire a shared lock, semaphore permits or several locks; use cooldowns, caching, recalls or deadlock detection
|  *lockd_release*()
:  release a lock from *lockd_acquire*()
|  *lockd_hold_release*()
:  release locks from *lockd_acquire_with*()
|  *lockd_session_remaining_ms*()
:  check how long the lease is still valid
|  *lockd_grant_recall*()
:  check whether a lock from *lockd_acquire*() was recalled or revoked
|  *lockd_resolve*()
:  learn the outcome of a timed-out request
|  *lockd_lease_acquire*()
:  acquire a lock that any process can renew or release by its token
|  *lockd_campaign*()
:  become the leader of an election
|  *lockd_observe*()
:  follow the leader of one election
|  *lockd_watch*()
:  receive all lock events under a prefix
|  *lockd_show*()
:  read the holder and waiters of a lock
|  *lockd_look*()
:  also read its shared holders, permits, leases and cooldown
|  *lockd_list*()
:  list held locks
|  *lockd_look_below*()
:  list locks with their modes and cooldowns
|  *lockd_look_below_partial*()
:  list locks while a Raft group is unavailable
|  *lockd_look_next*()
:  list locks page by page
|  *lockd_session_entrust*()
:  hand locks over to another process
|  *lockd_give_order*()
:  recall or revoke another session's lock
|  *lockd_poll_fd*()
:  run callbacks in your own event loop

The calls that open a session, acquire and release have non-blocking variants whose names end in *\_async*.

# MANUAL PAGES

[[ *Page*
:< *Subject*
|  *lockd_open*(3)
:  clients, endpoints and TLS
|  *lockd_session_open*(3)
:  sessions and leases
|  *lockd_acquire*(3)
:  exclusive locks and elections
|  *lockd_acquire_with*(3)
:  locks with options; session handover
|  *lockd_lease_acquire*(3)
:  leases by name: locks without a session
|  *lockd_observe*(3)
:  following an election
|  *lockd_watch*(3)
:  lock events, history and detailed state
|  *lockd_list*(3)
:  listing locks, sessions and nodes; read consistency
|  *lockd_dispatch*(3)
:  event loop integration
|  *lockd_give_order*(3)
:  admin operations on locks and sessions
|  *lockd_set_rule*(3)
:  access rules (ACLs) and limits
|  *lockd_change_members*(3)
:  membership changes and leadership transfer
|  *lockd_get_layout*(3)
:  Raft groups, slots and the replication factor
|  *lockd_recover_group*(3)
:  recovery of a Raft group
|  *lockd_backup*(3)
:  online backups

# FENCING TOKENS

A holder can be paused until after its lease has expired, and then continue as if it still held the lock. Only the
protected resource can stop such a holder.

The fencing token of an exclusive grant is greater than every earlier token of that lock, even after nodes have failed,
been restored or been replaced. Send the token with each operation, and have the resource reject any token smaller than
the greatest it has seen:

```
struct lockd_fence fence = {0};    /* stored with the resource */

if (!lockd_fence_admit(&fence, token))
	refuse();
```

Update the fence in the same transaction as the resource. Examples for files, SQLite and PostgreSQL are installed in
_share/doc/lockd/fencing_.

# TIME

Durations are in milliseconds. A _timeout_ms_ of *LOCKD_FOREVER* means no timeout.

A session's lease is valid until *lockd_session_remaining_ms*() returns 0. Check it again after every blocking
operation. The library measures the lease with CLOCK_BOOTTIME, which keeps running during suspend. The cluster waits
longer, to allow for clock drift, before it grants the session's locks to another session.

# OUTCOMES

Calls return an _enum lockd_status_, which is *LOCKD_OK* (0) on success. *lockd_status_outcome*() maps a status to one
of three outcomes:

*done*
	The request took effect exactly once.

*not done*
	The request had no effect and never will. It is safe to retry.

*unknown*
	The request may have taken effect, or may do so later. A timeout (*DEADLINE*) has this outcome. For an acquire
	or release, *lockd_resolve*(3) returns the final result.

*lockd_status_name*() and *lockd_status_text*() return the name and meaning listed below. These pages omit the _LOCKD\__
prefix from status names.

[[ *Status*
:[ *Outcome*
:< *Meaning*
|  *OK*
:  done
:  done
|  *QUEUED*
:  done
:  waiting in the queue
|  *HELD*
:  not done
:  the lock is held or has waiters
|  *WAIT_EXPIRED*
:  not done
:  the wait ended before the lock was granted
|  *CANCELLED*
:  not done
:  the request was cancelled
|  *NOT_HOLDER*
:  not done
:  the session does not hold the lock under this token
|  *NOT_FOUND*
:  not done
:  no such lock
|  *SESSION_EXPIRED*
:  not done
:  the session has expired or never existed
|  *STALE*
:  unknown
:  the result of this request is no longer stored
|  *MISMATCH*
:  not done
:  the sequence number was used for a different request
|  *WINDOW*
:  not done
:  the session has too many outstanding requests
|  *INVALID*
:  not done
:  the request is invalid
|  *LIMIT*
:  not done
:  a resource limit has been reached
|  *BUSY*
:  not done
:  the node is overloaded
|  *NOT_LEADER*
:  not done
:  this node is not the leader
|  *LEADER_CHANGED*
:  unknown
:  the leader changed before the request was committed
|  *PROTOCOL*
:  not done
:  no common protocol version
|  *WRONG_CLUSTER*
:  not done
:  the node belongs to another cluster
|  *DISK_FULL*
:  not done
:  the node's disk is full
|  *UNSETTLED*
:  not done
:  another membership change or leadership transfer is in progress
|  *NOT_READY*
:  not done
:  the members are not ready for this change
|  *DEADLINE*
:  unknown
:  the request timed out before a reply arrived
|  *UNREACHABLE*
:  not done
:  no reachable node can serve the request
|  *CLOSED*
:  unknown
:  the client handle was closed before a reply arrived
|  *NO_MEMORY*
:  not done
:  out of memory
|  *FORKED*
:  not done
:  the client handle belongs to the parent process
|  *MISUSE*
:  not done
:  an argument is missing or out of range
|  *DAMAGED*
:  not done
:  the backup is corrupt
|  *RESTING*
:  not done
:  the lock is in cooldown and cannot be acquired yet
|  *DEADLOCK*
:  not done
:  waiting for the lock would cause a deadlock
|  *RECALLED*
:  not done
:  the session cannot be renewed until it releases its revoked locks
|  *TOO_OLD*
:  not done
:  a cluster member is too old for this request; upgrade all nodes
|  *DENIED*
:  not done
:  permission denied by the access rules
|  *LOCKED_OUT*
:  not done
:  this rule change would remove the caller's permission to undo it
|  *MOVED*
:  unknown
:  the lock has moved to another group of the cluster

No call returns *MOVED*, because the library retries in the lock's new group. A status that is not in the table comes
from a newer cluster, and its outcome is unknown.

# OWNERSHIP

The library copies the options and strings passed to it. A handle is valid until it is closed. Each result list has its
own free function, which also frees the strings in the list.

# THREADS

All functions are thread-safe, but do not start a call on a handle that is closed or being closed.

Each client has one I/O thread, and starts a second thread for its callbacks when the first one is due. These threads
block all signals. Resolving a host name uses a temporary thread.

Callbacks run one at a time per client. A callback may call *\_async* functions and accessors such as
*lockd_session_get_state*(), but no blocking function. Its requests are sent when no more callbacks are due. Callbacks
should return quickly: a slow one does not delay keep-alives or blocking calls, but it delays all other callbacks of the
client, including the report of an expired session. To run callbacks on your own thread, see *lockd_dispatch*(3).

After *fork*(2), calls on inherited handles return *FORKED*. The child must open its own client.

# ENVIRONMENT

*LOCKD_ENDPOINTS*
	Default endpoints for *lockd_open*(3).

*LOCKD_TLS_CA*, *LOCKD_TLS_CERT*, *LOCKD_TLS_KEY*, *LOCKD_TLS_CRL*
	Default TLS files; see *lockd_open*(3).

# EXAMPLE

```
struct lockd_client *client;
struct lockd_session *session;
struct lockd_grant grant;

if (lockd_open(NULL, &client) == LOCKD_OK) {
	if (lockd_session_open(client, NULL, 5000, &session) == LOCKD_OK) {
		if (lockd_acquire(session, "import", NULL, LOCKD_TRY, 5000, &grant) == LOCKD_OK)
			import(grant.token);
		lockd_session_close(session, 5000);
	}
	lockd_close(client);
}
```

# SEE ALSO

*lockctl*(1), *lockd*(8)
