lockd(3)

# NAME

lockd - locks, leases and elections from a lockd cluster

# SYNOPSIS

*#include <lockd/lockd.h>*++
*#include <lockd/fence.h>*++
*#include <lockd/admin.h>*++
*#include <lockd/groups.h>*

_cc ... $(pkg-config --cflags --libs lockd)_

# DESCRIPTION

A *client* (_struct lockd_client_) keeps one warm connection to each node and
follows the leader by itself. A *session* (_struct lockd_session_) is a lease: while
it is kept alive, which happens in the background, what it holds stays held. A
*lock* is granted to a session together with a *token*.

|[ *lockd_open*(3)
:< client: open, close, last error
|  *lockd_session_open*(3)
:  session: open, close, state, time left, id
|  *lockd_acquire*(3)
:  lock: acquire, release, cancel, resolve; campaign, resign
|  *lockd_observe*(3)
:  election: follow its leader
|  *lockd_list*(3)
:  looking: locks, sessions, nodes
|  *lockd_change_members*(3)
:  the cluster: members and leader
|  *lockd_get_layout*(3)
:  the cluster: Raft groups, and which locks lie in which
|  *lockd_backup*(3)
:  the cluster: copies of all that it knows

# TOKENS

The token of a grant is greater than every earlier token of that lock, also
after nodes failed, were restored or replaced. Hand it to the resource that the
lock protects, and let the resource refuse smaller ones:

```
struct lockd_fence fence = {0};    /* stored with the resource */

if (!lockd_fence_admit(&fence, token))
	refuse();
```

Nothing else protects a resource from a holder that was paused past its deadline
and goes on when it thaws. Keep the fence in the same transaction as the resource.
Recipes for files, SQLite and PostgreSQL are installed in _share/doc/lockd/fencing_.

# TIME

A session is safe until *lockd_session_remaining_ms*() is 0, by the holder's own
clock, which goes on while the machine sleeps (CLOCK_BOOTTIME). The cluster
waits longer than that, by the error that it allows clocks, before it grants the
lock to anybody else. A call that waits uses up time: ask again after each.

# OUTCOMES

Calls return _enum lockd_status_; 0 is success. Of any other status
*lockd_status_outcome*() says what became of the request:

*done*
	It has taken effect, once.

*not done*
	It has had no effect and never will: it is safe to send it again.

*unknown*
	It may have taken effect, or may still. A time-out is unknown, never failed. *lockd_resolve*(3) asks with the same
	sequence.

*lockd_status_name*() gives the name below and *lockd_status_text*() the sentence. The
constants begin with _LOCKD\__.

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
:  the lock is held or waited for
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
:  the sequence is below the session's floor: its result is forgotten
|  *MISMATCH*
:  not done
:  the sequence was used for another request
|  *WINDOW*
:  not done
:  the sequence is too far above the session's floor
|  *INVALID*
:  not done
:  the request is malformed
|  *LIMIT*
:  not done
:  a limit of the service is reached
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
:  another change of members or leader is under way
|  *NOT_READY*
:  not done
:  the members are not ready for this change
|  *DEADLINE*
:  unknown
:  the deadline passed before an answer came
|  *UNREACHABLE*
:  not done
:  no node of the cluster could be reached
|  *CLOSED*
:  unknown
:  the client handle was closed before an answer came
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
:  the backup is damaged
|  *RESTING*
:  not done
:  the lock rests: it was used, and is granted to nobody for a while
|  *DEADLOCK*
:  not done
:  to wait would close a circle of sessions that wait for each other
|  *RECALLED*
:  not done
:  the session is not renewed until it has given back what was taken from it
|  *TOO_OLD*
:  not done
:  a member of the cluster runs a version that does not know this request
|  *DENIED*
:  not done
:  the rules of the cluster do not allow it
|  *LOCKED_OUT*
:  not done
:  whoever asks for this change of the rules could not undo it
|  *MOVED*
:  unknown
:  the lock has moved to another group of the cluster

No call returns *MOVED*: the library follows the lock. A status outside the table comes from a newer cluster and counts as unknown.

# OWNERSHIP

Handles belong to the library until they are closed. Lists are freed by the
function of their kind; strings in them live as long as they do. Options and
strings that are passed in are copied.

# THREADS

All calls may be made from any thread at any time, except that a handle must not
be used after or while it is closed. Callbacks run on threads of the library, one at
a time per client; they may call functions that end in *\_async* and queries, and must
not block: the same few threads, two per processor, bring the answers to all handles
of the program. What a callback asks for is sent when it has returned. A
program with an event loop has them run there: *lockd_dispatch*(3). A handle belongs to the process that opened it: in a forked child
every call on it returns *FORKED*, and the child opens one of its own. Block the signals that the program handles before
*lockd_open*(3), so that the library's threads do not get them.

# ENVIRONMENT

*LOCKD_ENDPOINTS*
	Nodes to ask when *lockd_open*(3) is given none.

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
