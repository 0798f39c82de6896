lockd_run(3)

# NAME

lockd_run, lockd_lead, lockd_run_cancel - run a function under a lock, once or whenever elected

# SYNOPSIS

*#include <lockd/lockd.h>*

```
struct lockd_run_options {
	size_t size;
	const char *value;
	const char *label;
	uint32_t ttl_ms;
	uint32_t margin_ms;
	struct lockd_canceller *canceller;
};

typedef int lockd_run_fn(void *user, struct lockd_hold *hold);

int lockd_run(struct lockd_client *client, const char *name, int wait_ms,
              const struct lockd_run_options *options, lockd_run_fn *fn, void *user);
int lockd_lead(struct lockd_client *client, const char *name,
               const struct lockd_run_options *options, lockd_run_fn *fn, void *user);
void lockd_run_cancel(struct lockd_canceller *canceller);
```

# DESCRIPTION

*lockd_run*() acquires the exclusive lock _name_, calls _fn_ on the caller's thread and releases the lock. _wait_ms_ is
the maximum wait, or *LOCKD_TRY* or *LOCKD_FOREVER*. The wait continues through outages. If the cluster does not
respond, the call ends one second after _wait_ms_, but no sooner than 3 s after it began.

*lockd_lead*() does the same in a loop, and waits without a limit. It campaigns again whenever _fn_ has stopped because
of a recall or the loss of the lock. *lockd*(3) has an example of each call.

Both calls open a session for each attempt and close it afterwards, so they work again after any outage. This costs two
requests. For thousands of acquires per second, or for other kinds of locks, see *lockd_acquire_with*(3).

_options_ may be NULL. Otherwise set _size_ to _sizeof(struct lockd_run_options)_. The other members may be 0.

_value_
	Text that other clients can read while the lock is held, such as the leader's address.

_label_, _ttl_ms_
	As for *lockd_session_open*(3). The default TTL is 10 s.

_margin_ms_
	The safety margin: *LOCKD_SIGNAL_LOST* fires when this much of the lease is left. Set it to the time that _fn_
	needs to stop. The default is a tenth of the TTL, and the maximum is half of it. A greater margin lets a shorter
	outage cost the lock.

_canceller_
	See *Cancellation*.

## The function

_fn_ may block and call the library. It uses _hold_ as described in *lockd_hold_wait*(3): it passes the fencing token to
the protected resource, and returns when the hold's signal fires. The lease is renewed until _fn_ has returned, also
after a signal. A lost lock is never reacquired while _fn_ runs.

_fn_ returns 0 on success. Use negative numbers for its own errors, because positive ones are values of
_enum lockd_status_. It must not release the hold or use it after returning, and must not leave by *longjmp*(3) or a C++
exception.

## Cancellation

A _struct lockd_canceller_ starts as zero, for example as a static variable, and needs no destruction. Any number of
calls on any clients can share one. *lockd_run_cancel*() cancels all of them, including those that begin later. It does
not block and is async-signal-safe.

A waiting call leaves the queue and returns *CANCELLED*. In an outage it returns after one second, and the withdrawal
continues in the background. A running _fn_ gets *LOCKD_SIGNAL_CANCELLED*, and keeps the lock until it returns.

If the thread is cancelled or calls *pthread_exit*(3), the call also leaves the queue or releases the lock.

# RETURN VALUE

*lockd_run*() returns the result of _fn_ if that is nonzero. Otherwise it returns *OK*, or an error if the lock was lost
before _fn_ returned. A recall or a cancellation alone is no error. Neither is a release that the cluster has not
confirmed after 5 s: it continues in the background, and at worst the lease expires. If _fn_ calls
*lockd_hold_set_release_mode*(3), the call does not wait for the release at all.

*lockd_lead*() campaigns again if _fn_ returns 0, *CANCELLED*, *NOT_HOLDER* or *SESSION_EXPIRED* after a signal, or
returns *CANCELLED* if its canceller was cancelled. In every other case it returns like *lockd_run*().

# ERRORS

These two errors mean that _fn_ has run:

*NOT_HOLDER*
	An operator revoked the lock immediately.

*SESSION_EXPIRED*
	*LOCKD_SIGNAL_LOST* fired: the lease ended or reached the safety margin.

The following mean that _fn_ has not run. *lockd_last_error*(3) gives details.

*HELD*, *WAIT_EXPIRED*
	The lock was not granted at once (*LOCKD_TRY*) or within _wait_ms_.

*CANCELLED*
	The call was cancelled. *lockd_run*() also returns this if an operator removes it from the queue.

*UNREACHABLE*, *DISK_FULL*
	The cluster did not respond within a limited wait. *UNREACHABLE* also ends an unlimited wait if the TLS files
	are missing or cannot be loaded, or if either side does not trust the other's certificate.

*WRONG_CLUSTER*
	The cluster was replaced, and the program must open a new client; see *lockd_is_replaced*(3).

*LIMIT*, *NO_MEMORY*
	A resource is exhausted. *lockd_lead*() retries instead, once it has started.

*DENIED*, *INVALID*, *TOO_OLD*
	The access rules forbid the request, _ttl_ms_ is out of range, or a node is too old.

*MISUSE*
	An argument is missing or invalid, _margin_ms_ exceeds half of the TTL, or the call came from a callback.

*CLOSED* and *FORKED* can occur before or after _fn_; see *lockd*(3).

# OWNERSHIP

_name_, the strings in _options_ and the canceller must stay valid until the call returns. The first use of a canceller
opens one file descriptor for the rest of the process's life.

# THREADS

Any number of threads may run these calls on one client. The calls need no *lockd_dispatch*(3).

Cancel the calls and wait for them before *lockd_close*(3). Otherwise *lockd_close*() fires *LOCKD_SIGNAL_LOST*, waits
for _fn_ to return and leaves the lock to expire. Inside _fn_, it does nothing.

# SEE ALSO

*lockd*(3), *lockd_hold_wait*(3), *lockd_observe*(3)
