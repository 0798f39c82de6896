lockd(3)

# NAME

lockd - C client library for distributed locks and leader election

# SYNOPSIS

*#include <lockd/lockd.h>*++
*#include <lockd/fence.h>*++
*#include <lockd/lease.h>*++
*#include <lockd/admin.h>*++
*#include <lockd/groups.h>*++
*#include <lockd/direct.h>*

_cc ... $(pkg-config --cflags --libs lockd)_

# DESCRIPTION

liblockd is the client library of the lockd lock service. Open a *client* with *lockd_open*(3), and choose the calls by
the kind of program:

[[ *Program*
:< *Calls*
|  It can block a thread
:  *lockd_run*(3) runs a function under a lock, and *lockd_lead*(3) whenever the program is elected.
|  It has an event loop
:  *lockd_run_async*(3) and *lockd_lead_async*(3) report to a callback in *lockd_dispatch*(3). *lockd_run_token*(3) says whether the program may work, and *lockd_run_end*(3) releases the lock.
|  Its lock outlives the process
:  *lockd_lease_acquire*(3) returns a token, with which any process can call *lockd_lease_renew*(3) and *lockd_lease_release*(3).

The calls of the first two rows renew the lease, wait through outages, and give the program a *hold*. The hold provides
the fencing token, and a *signal* that tells the program to stop: on a recall, on a revocation, and before the lease
ends. _CONCEPTS.md_ in _share/doc/lockd_ explains these terms, and _LANGUAGES.md_ the kinds of locks. Examples of the
first row follow, and *lockd_dispatch*(3) has one of the second.

## Run a function under a lock

```
#include <lockd/lockd.h>
#include <stdio.h>

/* Runs while the lock is held. A signal means that the lock was recalled or is being lost. */
static int work(void *user, struct lockd_hold *hold) {
	(void)user;
	printf("token %llu\\n", (unsigned long long)lockd_hold_token(hold, NULL)); /* pass it to the resource */
	for (int step = 1; step <= 3; step++) {
		if (lockd_hold_signal(hold))
			return LOCKD_CANCELLED;
		printf("step %d\\n", step);
	}
	return 0;
}

int main(void) {
	struct lockd_client *client;
	int result = lockd_open(NULL, &client);

	if (result == LOCKD_OK) {
		result = lockd_run(client, "jobs/nightly", 30000, NULL, work, NULL); /* waits up to 30 s for the lock */
		lockd_close(client);
	}
	if (result != LOCKD_OK)
		fprintf(stderr, "jobs/nightly: %s\\n", lockd_status_text(result));
	return result != LOCKD_OK;
}
```

*lockd_run*(3) releases the lock when the function returns. It reports an error if the lock was lost before that.

## Lead whenever elected

```
#include <lockd/lockd.h>
#include <signal.h>
#include <stdio.h>

static struct lockd_canceller stop;

static void on_signal(int number) {
	(void)number;
	lockd_run_cancel(&stop);
}

static int lead(void *user, struct lockd_hold *hold) {
	(void)user;
	do
		fprintf(stderr, "leading with token %llu\\n", (unsigned long long)lockd_hold_token(hold, NULL));
	while (!lockd_hold_wait(hold, 1000));
	return 0;
}

int main(void) {
	struct lockd_run_options options = {.size = sizeof options, .value = "10.0.0.1:80", .canceller = &stop};
	struct lockd_client *client;
	int result = lockd_open(NULL, &client);

	signal(SIGTERM, on_signal);
	if (result == LOCKD_OK) {
		result = lockd_lead(client, "service/api", &options, lead, NULL);
		lockd_close(client);
	}
	if (result != LOCKD_CANCELLED)
		fprintf(stderr, "service/api: %s\\n", lockd_status_text(result));
	return result != LOCKD_CANCELLED;
}
```

*lockd_lead*(3) campaigns again after a recall, a revocation or any outage. The lease is renewed until the function has
returned, so a leader can finish its work.

# OTHER CALLS

A program needs a session of its own only for cached locks, deadlock detection or session handover, or to keep many
locks under one lease. It must then replace that session after an outage.

[[ *Page*
:< *Subject*
|  *lockd_hold_wait*(3)
:  the signal, fencing token and value of a hold
|  *lockd_hold_set_release_mode*(3)
:  releasing without waiting
|  *lockd_observe*(3)
:  following an election
|  *lockd_watch*(3)
:  lock events and history
|  *lockd_look*(3)
:  reading locks, sessions and nodes; read consistency
|  *lockd_session_open*(3), *lockd_acquire_with*(3)
:  a session of your own, and its holds
|  *lockd_direct_acquire*(3)
:  calls for language bindings
|  *lockd_give_order*(3)
:  recalling and revoking locks; ending sessions
|  *lockd_set_rule*(3)
:  access rules (ACLs) and limits
|  *lockd_change_members*(3)
:  membership changes and leadership transfer
|  *lockd_get_layout*(3)
:  Raft groups, slots and the replication factor
|  *lockd_group_quorum*(3)
:  how many more nodes can fail
|  *lockd_recover_group*(3)
:  recovery of a Raft group
|  *lockd_backup*(3)
:  online backups
|  *lockd_acquire*(3)
:  older calls, which remain supported

# FENCING TOKENS

A paused holder can resume after its lease has expired. Send the fencing token with each operation, and have the
resource reject any token smaller than the greatest it has seen:

```
struct lockd_fence fence = {0};    /* stored with the resource */

if (!lockd_fence_admit(&fence, token))
	refuse();
```

Update the fence in the same transaction as the resource. Examples for files, SQLite, PostgreSQL and Redis are
installed in _share/doc/lockd/fencing_.

# TIME

Durations are in milliseconds. A _timeout_ms_ of *LOCKD_FOREVER* means no timeout.

A hold is valid until *lockd_hold_remaining_ms*() returns 0, and its signal fires before that. Check the signal after
every blocking operation. The library measures the lease with CLOCK_BOOTTIME, which keeps running during suspend. The
cluster waits longer, to allow for clock drift, before it grants the session's locks to another session.

# OUTCOMES

Calls return an _enum lockd_status_, which is *LOCKD_OK* (0) on success. *lockd_status_outcome*() maps a status to one
of three outcomes:

*done*
	The request took effect exactly once.

*not done*
	The request had no effect and never will. It is safe to retry.

*unknown*
	The request may have taken effect, or may do so later. A timeout (*DEADLINE*) has this outcome. The library
	then cancels an acquire, or completes a release, in the background. The release of a lease and an admin
	operation also return *DEADLINE* if the library had to send them again and the access rules denied that copy.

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
:  the session has expired or was ended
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
|  *INCOMPLETE*
:  unknown
:  the change is recorded, but is not yet in force in every group

In a program, write *LOCKD_COOLDOWN* for *RESTING*.

No call returns *MOVED*, because the library retries in the lock's new group. A status that is not in the table comes
from a newer cluster, and its outcome is unknown.

# OWNERSHIP

The library copies the options and strings passed to it. A handle is valid until it is closed. Each result list has its
own free function, which also frees the strings in the list.

# LIBRARY VERSIONS

A program that was built with the previous release works with this library. Structs that begin with _size_ can grow, so
set _size_ to the size of the whole struct, and zero all members that the program does not set. Rebuild a program of an
earlier release if the dynamic loader refuses it, or if a call returns *MISUSE* for its struct.

The library refuses a node that is too old, and tries the other endpoints. If none remains, calls return *UNREACHABLE*,
and *lockd_last_error*(3) names the node to upgrade. _COMPATIBILITY.md_ in _share/doc/lockd_ lists the supported
releases.

# THREADS

All functions are thread-safe, but do not start a call on a handle that is closed or being closed.

Each client has one I/O thread, and starts a second thread for its callbacks with the first session or callback. If
that fails, opening the session returns *NO_MEMORY*. These threads block all signals. Resolving a host name uses a
temporary thread.

Callbacks run one at a time per client. A callback may call *\_async* functions and accessors such as
*lockd_session_get_state*(), but no blocking function. Its requests are sent when no more callbacks are due. Callbacks
should return quickly: a slow one does not delay keep-alives or blocking calls, but it delays all other callbacks of the
client, including the report of an expired session. To run callbacks on your own thread, see *lockd_dispatch*(3).

A hold's signal and its descriptor wait for no callback. Like the report of an expired session, they need no memory, new
thread or new descriptor. Renewal resumes when such a shortage ends. If memory is too short to track or report
a revocation, the session expires instead.

# THREAD CANCELLATION

*pthread_cancel*(3) never affects the client or the locks of other threads. These calls are cancellation points while
they wait:

[[ *Call*
:< *Effect of cancellation*
|  *lockd_run*(), *lockd_lead*()
:  leaves the queue; at a cancellation point in the program's function, releases the lock
|  *lockd_acquire_with*(), *lockd_acquire*()
:  leaves the queue and releases a late grant
|  *lockd_lease_acquire*()
:  as after a timeout
|  *lockd_session_open*()
:  as after a timeout
|  *lockd_hold_wait*(), *lockd_hold_wait_lost*()
:  the hold is unchanged

Every other call completes first, within its timeout. Callbacks run with cancellation disabled, also in
*lockd_dispatch*(3) and *lockd_backup*(3). They must not enable it or leave by *pthread_exit*(3) or *longjmp*(3).
Asynchronous cancellation is not supported.

A hold or session that a cancelled thread has already received stays valid, and is renewed. Release it in a cleanup
handler (*pthread_cleanup_push*(3)), or use *lockd_run*().

# C++ EXCEPTIONS

[[ *Thrown by*
:< *Effect*
|  the function of *lockd_run*() or *lockd_lead*()
:  releases the lock as after a failed job, and reaches the caller
|  the function of *lockd_backup*()
:  cancels the backup, and reaches the caller
|  any other callback
:  calls *std::terminate*(); the locks expire with their leases

In the first two cases, the client stays usable. The last case applies on the library's threads, and also on the
program's thread in *lockd_dispatch*(3) or while a session or client is closed. Catch exceptions inside these callbacks.
The _unlock_ and _relock_ functions of a direct call must not throw.

# POSIX SIGNALS

The library installs no signal handlers and never raises SIGPIPE. A signal handler does not interrupt a call: the call
continues afterwards with its original deadline.

Only *lockd_run_cancel*() is async-signal-safe. A handler must not call any other function of the library, or jump out
of one. This includes calling *exit*(3) if an exit handler uses the library, or if the program uses
*LOCKD_RELEASE_NOWAIT*.

# FORK

After *fork*(2) or *daemon*(3), the parent keeps its sessions and locks. In the child, calls on inherited handles return
*FORKED*, a hold's signal is *LOCKD_SIGNAL_LOST*, and closing has no effect. The child can open its own client. All
descriptors of the library are closed on *execve*(2).

With TLS, *fork*(2) waits until the library is outside OpenSSL, so that the child inherits none of its locks. OpenSSL
also takes a lock when a thread that has used it ends. If the program initialises the system's shared OpenSSL before
liblockd does, it must not fork while one of its own threads that has called the library is ending.

# EXIT

A process may exit at any time, even while other threads are inside the library. Nothing is released automatically, so
its locks stay held until their leases expire. This also applies if the function of *lockd_run*() calls *exit*(3).

To release locks at once, close the session and then the client. This also works in an *atexit*(3) handler or the
destructor of a static C++ object, with or without TLS. If the program itself initialises the system's shared OpenSSL 3
before liblockd does, it must register the handler after that, or pass *OPENSSL_INIT_NO_ATEXIT*. Otherwise OpenSSL has
shut down before the handler runs.

# ENVIRONMENT

*LOCKD_ENDPOINTS*
	Default endpoints for *lockd_open*(3).

*LOCKD_TLS_CA*, *LOCKD_TLS_CERT*, *LOCKD_TLS_KEY*, *LOCKD_TLS_CRL*
	Default TLS files; see *lockd_open*(3).

# SEE ALSO

*lockctl*(1), *lockd*(8)
