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

# DESCRIPTION

Open a *client* with *lockd_open*(3), and choose the calls by the kind of program:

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

# TUNNELS

A program that cannot reach the nodes, or has no certificate, can connect through *lockd-web --tunnels*. It needs only a
URL and a bearer token, and no change to its code. Set *LOCKD_ENDPOINTS* to the gateway's URL, such as
_https://locks.example.com:7680_, and *LOCKD_BEARER_TOKEN_FILE* to the file with the token. For a private CA, also set
*LOCKD_TLS_CA*.

The library then opens a WebSocket to each node, called a *tunnel*. Locks, elections, watches and reads work as usual,
but calls that manage the cluster or its access rules return *DENIED*. TUNNELS in *lockd_open*(3) has the details.

# LINKING

A program needs a C11 or C++17 compiler, and either pkg-config or CMake:

```
cc lock.c -o lock $(pkg-config --cflags --libs lockd)
```

```
find_package(lockd REQUIRED)
target_link_libraries(lock PRIVATE lockd::lockd)
```

If these do not find lockd in its directory P, set *PKG_CONFIG_PATH=P/lib/pkgconfig* or *-DCMAKE_PREFIX_PATH=P*. P must
be an absolute path without a comma, colon or dollar sign.

The archive's pkg-config file and a CMake build tree record _P/lib_ in the program, so link it again if you move P.
Otherwise, link with *-Wl,-rpath,P/lib*, set *CMAKE_INSTALL_RPATH_USE_LINK_PATH*, or run *ldconfig* for _/usr/local_ on
Debian and Ubuntu. A minimal image must include libgcc\_s.so.1, unless it has the archive's library and the program uses
neither exceptions nor thread cancellation.

## Static linking

With _liblockd-dev_ or an installation from source, use *cc -static* and *pkg-config --static*. The program still loads
glibc's name service modules and the TLS plug-in at run time. Set *LD_LIBRARY_PATH* if the plug-in is not under the
configured *CMAKE_INSTALL_PREFIX*, or if the program uses a sanitizer. A shared object that contains the static library
stays loaded after *dlclose*(3), because a DNS lookup can outlast its client.

## As part of a CMake project

*FetchContent* and *add_subdirectory* add the library _lockd::lockd_, which is static unless *BUILD_SHARED_LIBS* is set,
and its plug-in _lockd-tls_. The build needs GCC 16, CMake 4.4 and these Debian packages; without _libssl-dev_, it omits
the plug-in:

```
sudo apt install git make binutils libc6-dev pkg-config protobuf-c-compiler libprotobuf-c-dev libxxhash-dev \\
    libbsd-dev libmd-dev libssl-dev
```

To use TLS outside the build tree, add *install(TARGETS lockd lockd-tls DESTINATION lib)*, and set your program's
*INSTALL_RPATH* to _$ORIGIN/../lib_.

If your project exports a library that links lockd, its users must first call *find_package(lockd)*. *cmake --install
BUILD --component lockd* installs the files that they need.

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

The library measures a lease with CLOCK_BOOTTIME, which keeps running during suspend, and allows for clock drift. A
paused holder can still resume after its lease has expired. Send the fencing token with each operation, and have the
resource reject any token smaller than the greatest it has seen:

```
struct lockd_fence fence = {0};    /* stored with the resource */

if (!lockd_fence_admit(&fence, token))
	refuse();
```

Update the fence in the same transaction as the resource. Examples for files, SQLite, PostgreSQL and Redis are
installed in _share/doc/lockd/fencing_.

# CONVENTIONS

These rules apply to every call, unless its page says otherwise.

- A call stores its result in _ret_ on *OK*, and leaves _ret_ unchanged on error.
- Structs that begin with _size_ can grow. Set _size_ to the size of the struct, and zero the members that you do not
  use.
- The library copies options and strings. A handle is valid until it or its client is closed. The strings of a result
  are valid as long as the result, and a callback's event or result only during the callback. Functions that free, close
  or stop something ignore NULL.
- An *\_async* function returns immediately. Its _done_ is called exactly once if it returns *OK*, and otherwise never.
- Durations are in milliseconds, and *LOCKD_FOREVER* means no limit. A cooldown, lock-delay or maximum hold time must be
  shorter than 31 days.
- Strings are UTF-8 without control characters. A lock name has 1 to 512 bytes, a value at most 4096, a label or host at
  most 256, and an owner at most 128.

The common errors are *CLOSED*, *FORKED*, *NO_MEMORY* (also for a lack of threads or descriptors) and these:

*MISUSE*
	An argument is missing or invalid, or a callback has called a blocking function. The call has no effect, so a
	release or close frees no handle.

*DEADLINE*
	No response arrived in time, so the request may have taken effect.

*UNREACHABLE*, *DISK_FULL*
	The request could not be sent in time, and *lockd_last_error*(3) gives the cause. *DISK_FULL* means that full
	disks prevent the election of a leader.

*DENIED*
	The access rules do not allow the request; see *lockd_set_rule*(3).

*LIMIT*
	A limit of the cluster has been reached, or the client has 65536 pending requests. If a node is only overloaded,
	the library retries.

*TOO_OLD*
	A node does not support the request. Upgrade all nodes.

# OUTCOMES

Calls return an _enum lockd_status_, which is *LOCKD_OK* (0) on success. *lockd_status_outcome*() maps a status to one
of three outcomes:

*done*
	The request took effect exactly once.

*not done*
	The request had no effect and never will. It is safe to retry.

*unknown*
	The request may have taken effect, or may do so later. After *DEADLINE*, the library cancels an acquire, or
	completes a release, in the background. The release of a lease and an admin operation also return *DEADLINE* if
	the access rules denied a repeated copy.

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

In a program, write *LOCKD_COOLDOWN* for *RESTING*. No call returns *MOVED*, because the library retries in the lock's
new group. A status that is not in the table comes from a newer cluster, and its outcome is unknown.

# LIBRARY VERSIONS

A program that was built with the previous release works with this library. Rebuild a program of an earlier release if
the dynamic loader refuses it, or if a call returns *MISUSE* for its struct.

The library refuses a node that is too old. If no other remains, calls return *UNREACHABLE*, and *lockd_last_error*(3)
names the node to upgrade.

# THREADS

All functions are thread-safe, but do not start a call on a handle that is closed or being closed.

Each client has one I/O thread, and starts a second thread for its callbacks with the first session or callback. These
threads block all signals. Resolving a host name uses a temporary thread.

Callbacks run one at a time per client. A callback may call *\_async* functions and accessors such as
*lockd_session_get_state*(), but no blocking function. Its requests are sent when no more callbacks are due. A slow
callback delays the client's other callbacks, but no keep-alive or blocking call. To run callbacks on your own thread,
see *lockd_dispatch*(3).

A hold's signal and its descriptor wait for no callback. They also work when the process is out of memory, threads or
descriptors. If the library then cannot track a revocation, the session expires.

# THREAD CANCELLATION

*pthread_cancel*(3) never affects the client or the locks of other threads. These calls are cancellation points while
they wait:

[[ *Call*
:< *Effect of cancellation*
|  *lockd_run*(), *lockd_lead*()
:  leaves the queue; at a cancellation point in the program's function, releases the lock
|  *lockd_acquire_with*(), *lockd_acquire*()
:  leaves the queue and releases a late grant
|  *lockd_lease_acquire*(), *lockd_session_open*()
:  as after a timeout
|  *lockd_hold_wait*(), *lockd_hold_wait_lost*()
:  the hold is unchanged

Every other call completes first. Callbacks always run with cancellation disabled, and must not enable it or leave by
*pthread_exit*(3) or *longjmp*(3). Asynchronous cancellation is not supported.

A hold or session that a cancelled thread has already received stays valid, and is renewed. Release it in a cleanup
handler (*pthread_cleanup_push*(3)), or use *lockd_run*().

# C++ EXCEPTIONS

An exception from the function of *lockd_run*() or *lockd_lead*() releases the lock as after a failed job, and one from
the function of *lockd_backup*() cancels the backup. Both reach the caller, and the client stays usable. An exception
from any other callback calls *std::terminate*(), on any thread.

# POSIX SIGNALS

The library installs no signal handlers and never raises SIGPIPE. A signal neither interrupts a call nor changes its
deadline.

Only *lockd_run_cancel*() is async-signal-safe. A handler must not call any other function of the library, or jump out
of one. This includes calling *exit*(3) if an exit handler uses the library, or if the program uses
*LOCKD_RELEASE_NOWAIT*.

# FORK

After *fork*(2) or *daemon*(3), the parent keeps its sessions and locks. In the child, calls on inherited handles return
*FORKED*, a hold's signal is *LOCKD_SIGNAL_LOST*, and closing has no effect. The child can open its own client. All
descriptors of the library are closed on *execve*(2).

With TLS, *fork*(2) waits until the library is outside OpenSSL. If the program initialises the system's shared OpenSSL
before liblockd does, it must not fork while a thread that has called the library is ending, because that thread takes
an OpenSSL lock.

# EXIT

A process may exit at any time, even while other threads are inside the library. Nothing is released automatically, so
its locks stay held until their leases expire. This also applies if the function of *lockd_run*() calls *exit*(3).

To release locks at once, close the session and then the client. This also works in an *atexit*(3) handler or the
destructor of a static C++ object. If the program initialises the system's shared OpenSSL 3 before liblockd does, it
must register the handler after that, or pass *OPENSSL_INIT_NO_ATEXIT*. Otherwise OpenSSL has shut down before the
handler runs.

# SEE ALSO

*lockctl*(1), *lockd*(8)
