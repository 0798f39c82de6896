lockd_lease_acquire(3)

# NAME

lockd_lease_acquire, lockd_lease_renew, lockd_lease_release, lockd_lease_acquire_async, lockd_lease_renew_async, lockd_lease_release_async, lockd_lease_cancel - hold a lock without a session

# SYNOPSIS

*#include <lockd/lease.h>*

```
struct lockd_lease_request {
	size_t size;
	const char *name, *value, *label, *request_id;
	uint32_t ttl_ms;
	int wait_ms;
	unsigned flags;
	uint32_t delay_ms, hold_ms;
};

struct lockd_lease {
	uint64_t token, revision;
	int64_t lease_ms;
	uint32_t ttl_ms;
	int recalled;
};

enum lockd_status lockd_lease_acquire(struct lockd_client *client, const struct lockd_lease_request *request,
                                      int timeout_ms, struct lockd_lease *ret);
enum lockd_status lockd_lease_renew(struct lockd_client *client, const char *name, uint64_t token,
                                    int timeout_ms, struct lockd_lease *ret);
enum lockd_status lockd_lease_release(struct lockd_client *client, const char *name, uint64_t token,
                                      uint32_t rest_ms, int timeout_ms);

typedef void lockd_lease_fn(void *user, enum lockd_status status, const struct lockd_lease *lease);

enum lockd_status lockd_lease_acquire_async(struct lockd_client *client,
                                            const struct lockd_lease_request *request, int timeout_ms,
                                            lockd_lease_fn *done, void *user, uint64_t *ret_call);
enum lockd_status lockd_lease_renew_async(struct lockd_client *client, const char *name, uint64_t token,
                                          int timeout_ms, lockd_lease_fn *done, void *user);
enum lockd_status lockd_lease_release_async(struct lockd_client *client, const char *name, uint64_t token,
                                            uint32_t rest_ms, int timeout_ms, lockd_lease_fn *done,
                                            void *user);
enum lockd_status lockd_lease_cancel(struct lockd_client *client, uint64_t call);
```

# DESCRIPTION

A *lease by name* is an exclusive lock that is addressed by its name and fencing token. Any client handle in any process
can renew or release it, and the library never renews it in the background. Use it in gateways, and where the steps of a
job are separate processes. A long-running program should use a session; see *lockd_acquire*(3).

Leases and sessions compete for the same locks in the same queues. A lease appears in listings as a session with one
lock and process ID 0, and counts as a session in the limits of access rules.

## Acquiring

*lockd_lease_acquire*() acquires the lock _name_. Set _size_ to _sizeof(struct lockd_lease_request)_. The other members
may be 0.

_ttl_ms_
	The lease expires this long after its last renewal. The range and the default are those of a session.

_wait_ms_
	The maximum time in the queue, *LOCKD_TRY* or *LOCKD_FOREVER*. Make _timeout_ms_ longer than this.

_value_, _flags_, _delay_ms_, _hold_ms_
	As in *lockd_acquire_with*(3). The only flag is *LOCKD_UNLESS_RESTING*.

_label_
	A text that is shown with the holder.

_request_id_
	A string of 1 to 256 bytes that identifies this attempt. A later call with the same name and ID, on any handle,
	finds the grant or the queue position of the earlier call. Use a new random string for each attempt. Two callers
	with the same ID are both told that they hold the lock.

If _wait_ms_ passes, a request without an ID leaves the queue and returns *LOCKD_WAIT_EXPIRED*. A request with an ID
returns *LOCKD_QUEUED*. It keeps its position if the call is repeated within half of the *queue TTL*, which is the
shorter of _ttl_ms_ and the default TTL. A waiter whose caller has gone is removed within the queue TTL. If it is
granted the lock in the meantime, the lock is freed at that time without a lock-delay.

## Holding

On success, _lease_ms_ says how long the caller may use the lock, *counted from the start of the call*. It includes the
time spent in the queue and is reduced for clock drift. Read *CLOCK_BOOTTIME* before the call and add _lease_ms_.

*lockd_lease_renew*() restarts the TTL and returns a new _lease_ms_. Renew after about a third of the TTL. If a renewal
fails for any reason, the previous deadline still applies. _recalled_ is nonzero if an operator or _hold_ms_ asks the
holder to release the lock.

*lockd_lease_release*() ends the lease. A nonzero _rest_ms_ starts a cooldown. If the library had to send the request
again, it also returns *LOCKD_OK* for a lease that had already ended; in that case no cooldown may have started.

Without access rules, any client that knows the token can renew or release the lease. With rules, only the principal
that acquired it can.

## Asynchronous calls

The functions that end in _async_ return immediately. If they return *LOCKD_OK*, they call _done_ exactly once.
*lockd_lease_cancel*() ends the acquire with the number from _ret_call_ as if its timeout had passed. _done_ can still
report a grant that arrived first.

# RETURN VALUE

*LOCKD_HELD*, *LOCKD_RESTING*
	A try-lock found the lock held, awaited or in a cooldown.

*LOCKD_WAIT_EXPIRED*, *LOCKD_QUEUED*
	The lock was not granted within _wait_ms_.

*LOCKD_CANCELLED*
	An operator ended the waiter, or the process was paused for longer than the queue TTL.

*LOCKD_NOT_HOLDER*
	No lease holds the lock with this token. These calls never affect a lock that a session holds.

*LOCKD_RECALLED*
	An operator, an access rule or a forced recovery has revoked the lease. Stop using the lock and release the lease.

*LOCKD_DEADLINE*
	The outcome is unknown. Repeat a renewal, a release, or an acquire with an ID. The library withdraws an acquire
	without an ID in the background for up to a minute. If that fails, or a delayed copy of the request arrives
	later, the lock can be unavailable for one TTL.

*LOCKD_TOO_OLD*
	A cluster member does not support leases by name.

*lockd*(3) describes the other statuses.

# SEE ALSO

*lockd*(3), *lockd_acquire*(3), *lockctl*(1), *lockd-web*(1)
