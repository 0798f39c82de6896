lockd_run(3)

# NAME

lockd_run, lockd_lead, lockd_run_async, lockd_lead_async, lockd_run_end, lockd_run_token, lockd_run_cancel - work under a lock, once or whenever elected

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
	const char *const *more_names;
	size_t n_more_names;
	unsigned flags;
	uint32_t permits, of;
	uint32_t once_per_ms;
	uint32_t lock_delay_ms;
	uint32_t max_hold_ms;
	uint32_t timeout_ms;
	unsigned progress;
	uint32_t release_timeout_ms;
};

typedef int lockd_run_fn(void *user, struct lockd_hold *hold);

int lockd_run(struct lockd_client *client, const char *name, int wait_ms,
              const struct lockd_run_options *options, lockd_run_fn *fn, void *user);
int lockd_lead(struct lockd_client *client, const char *name,
               const struct lockd_run_options *options, lockd_run_fn *fn, void *user);
void lockd_run_cancel(struct lockd_canceller *canceller);

struct lockd_run_event {
	enum lockd_run_event_kind kind;
	struct lockd_call *call;
	struct lockd_hold *hold;
	struct lockd_session *session;
	enum lockd_signal signal;
	enum lockd_status status;
	enum lockd_status release_status;
	const char *error;
};

typedef void lockd_run_event_fn(void *user, const struct lockd_run_event *event);

enum lockd_status lockd_run_async(struct lockd_client *client, const char *name, int wait_ms,
                                  const struct lockd_run_options *options,
                                  lockd_run_event_fn *fn, void *user, struct lockd_call **ret);
enum lockd_status lockd_lead_async(struct lockd_client *client, const char *name,
                                   const struct lockd_run_options *options,
                                   lockd_run_event_fn *fn, void *user, struct lockd_call **ret);
enum lockd_status lockd_run_end(struct lockd_call *call, enum lockd_end how,
                                uint32_t cooldown_ms);
uint64_t lockd_run_token(struct lockd_call *call);
```

# DESCRIPTION

*lockd_run*() acquires the lock _name_, calls _fn_ on the caller's thread and releases the lock. _wait_ms_ is
the maximum wait, or *LOCKD_TRY* or *LOCKD_FOREVER*. The call keeps its place in the queue through outages, as long as
the cluster keeps its session. If the cluster does not respond, the call ends one second after _wait_ms_, but no sooner
than 3 s after it began.

*lockd_lead*() does the same in a loop, and waits without a limit. It campaigns again after a recall or the loss of the
lock. *lockd*(3) has an example of each call.

All these calls manage their own sessions, so they work again after any outage.

_options_ may be NULL, which selects one exclusive lock.

_value_
	Text that other clients can read while the lock is held, such as the leader's address.

_label_, _ttl_ms_, _margin_ms_
	As for *lockd_session_open*(3) and *lockd_session_set_margin*(3). By default, the TTL is 10 s and the safety
	margin a tenth of it. Set the margin to the time that _fn_ needs to stop.

_more_names_, _n_more_names_
	Up to 63 further locks, which the call acquires in sorted order, all or none. The other options apply to every
	lock, and the signal fires if any is lost.

_flags_
	*LOCKD_SHARED* and *LOCKD_UNLESS_COOLDOWN*, as in *lockd_acquire_with*(3). No other flag is valid, and
	*LOCKD_SHARED* excludes _of_. Nested blocking calls for one shared lock or semaphore can deadlock, so each
	client warns about them once on standard error.

_permits_, _of_
	Acquires _permits_ permits of a semaphore of size _of_. With *lockd_lead*(), several candidates then lead at
	once. If a blocking call is not granted because the holders use another size, *lockd_last_error*(3) names both.

_lock_delay_ms_
	The locks stay unavailable for this time if the lease expires.

_max_hold_ms_
	*LOCKD_SIGNAL_RECALLED* fires when all locks have been held for this time.

_timeout_ms_, _release_timeout_ms_
	How long the cluster may take to open the first session, to answer a try, and to confirm the release or the end
	of the wait. _timeout_ms_ replaces the limits of 1, 3 and 5 s on this page, and _release_timeout_ms_ only that
	of the release. A longer _wait_ms_ still outlasts outages.

_progress_
	If nonzero, an asynchronous call reports three more events, and writes nothing to standard error.

## The function

_fn_ may block and call the library. It uses _hold_ as described in *lockd_hold_wait*(3), and returns when the signal
fires. The lease is renewed until _fn_ has returned, also after a signal. A lost lock is never reacquired while _fn_
runs.

_fn_ returns 0 on success. Use negative numbers for its own errors, because positive ones are values of
_enum lockd_status_. It must not release the hold or use it after returning, and must not leave by *longjmp*(3).

## Asynchronous calls

*lockd_run_async*() and *lockd_lead_async*() serve a program with an event loop. They store a handle in \*_ret_ unless
_ret_ is NULL. If they return *OK*, the callback _fn_ receives these values of _kind_:

*LOCKD_RUN_GRANTED*
	Start the work. A grant that is lost, revoked or cancelled before this callback is not reported. Events can be
	late, so call *lockd_run_token*() before each use of the protected resource. It returns the fencing token from
	this event until the hold has a signal or is ended, and otherwise 0, also for a NULL _call_.

*LOCKD_RUN_STOP*
	Stop the work. _signal_ says why, and the event is repeated if the signal becomes more severe.

*LOCKD_RUN_ENDED*
	The last event, which every call gets once. _status_ is what the blocking call would return if its function
	returned 0, and _error_ is NULL or names the cause. _release_status_ is the result of the release, or of leaving
	the queue: after *DEADLINE*, *UNREACHABLE* or *SESSION_EXPIRED*, the lock or the waiter may remain until the
	session expires.

*LOCKD_RUN_WAITING*
	With _progress_: the lock has been requested in _session_, and is not granted yet.

*LOCKD_RUN_RETRYING*
	With _progress_: an attempt has failed with _status_, or the leadership was lost. _error_ names the cause, and
	_signal_ is *LOCKD_SIGNAL_REVOKED* if an operator has ended the session. The next attempt begins after the
	callback.

*LOCKD_RUN_SESSION_STATE*
	With _progress_: the state of _session_ has changed, or its lease has run out.

The lock stays held until the program calls *lockd_run_end*(), from any thread or callback. It does not block, and takes
one of these values of _how_:

*LOCKD_END_DONE*
	Releases the lock and ends the call. A nonzero _cooldown_ms_ starts a cooldown, in place of that of
	_once_per_ms_.

*LOCKD_END_AGAIN*
	The same, but *lockd_lead_async*() campaigns again unless it was cancelled.

*LOCKD_END_CANCEL*
	Acts like *lockd_run_cancel*() on this call. It never releases a lock that the program has received, so it is
	safe while another thread receives the grant.

*LOCKD_END_ABANDON*
	The same, but the call awaits no confirmation from the cluster, so it does not delay *lockd_close*(3).

Answer each grant with one of the first two values. Without a hold, they return *MISUSE*. Inside the call's own
callback, the release begins when the callback returns.

## Once per period

If several hosts schedule the same job, _once_per_ms_ lets only one of them run it, like
*lockctl lock --try --once-per*. It requires *lockd_run*() with *LOCKD_TRY*, and excludes *LOCKD_SHARED* and _of_.

The call skips _fn_ and returns *HELD* or *COOLDOWN* if a lock is unavailable. After _fn_ has run, the locks have a
cooldown for the rest of the period. "Once per period" in _LANGUAGES.md_ explains how to choose the period, and what
follows a crash or an outage.

To let another host retry a failed job, _fn_ passes *LOCKD_RELEASE_NO_COOLDOWN* to *lockd_hold_set_release_mode*(3). A
lease that is lost after that starts no lock-delay either.

## Cancellation

The _canceller_ starts as zero, needs no destruction, and must outlive its calls. Any number of calls on any clients can
share one. *lockd_run_cancel*() cancels all of them, including those that begin later. The first use of a canceller
opens one file descriptor for the rest of the process's life.

A waiting call leaves the queue and returns *CANCELLED*. In an outage it returns after one second, and the withdrawal
continues in the background. A running _fn_ gets *LOCKD_SIGNAL_CANCELLED*, and keeps the lock until it returns.

With glibc, the release after thread cancellation or *pthread_exit*(3) requires unwind tables for _fn_ and the code that
it calls. They are the default on x86-64 and arm64.

## Sessions

A session serves one call at a time, so revoking a lock affects no other call. To save two requests per call, a loop of
*lockd_run*() with the same _ttl_ms_ and _label_ reuses each session for up to 2 s. *lockctl session end* can therefore
affect a later call than the operator saw; one that has only just begun queues again.

A client keeps at most 1024 idle sessions, each for at most 3 s, and *lockd_close*(3) closes them. They appear in
listings and count towards the _sessions_ limit of an access rule. If that limit refuses a session, the client closes
its idle sessions and tries again. If the process exits without *lockd_close*(), they count until their TTL has passed.

# RETURN VALUE

*lockd_run*() returns the result of _fn_ if that is nonzero. Otherwise it returns *OK*, or an error if the lock was lost
before _fn_ returned. A recall or a cancellation alone is no error. Neither is a release that the cluster has not
confirmed after 5 s: it continues in the background, and at worst the lease expires.

*lockd_lead*() campaigns again if _fn_ returns 0, *CANCELLED*, *NOT_HOLDER* or *SESSION_EXPIRED* after a signal, or
returns *CANCELLED* if its canceller was cancelled. In every other case it returns like *lockd_run*().

# ERRORS

When a lock is lost or revoked, *lockd_last_error*(3) gives its name and one of the causes of
*lockd_session_last_error*(3). A call that continues after a loss writes that text to standard error, unless the write
blocks for 100 ms.

These errors mean that _fn_ has run:

*NOT_HOLDER*
	An operator revoked the lock immediately.

*SESSION_EXPIRED*
	*LOCKD_SIGNAL_LOST* fired: the lease ended or reached the safety margin.

*DEADLINE*
	The cluster has not confirmed the cooldown of _once_per_ms_ within 5 s or the rest of the lease. The release
	continues in the background while the client is open. If the session expires first, the job can run again.

The following mean that _fn_ has not run. So do the other errors under CONVENTIONS in *lockd*(3), except *CLOSED* and
*FORKED*.

*HELD*, *WAIT_EXPIRED*
	The lock was not granted at once (*LOCKD_TRY*) or within _wait_ms_.

*COOLDOWN*
	With _once_per_ms_: the lock is in cooldown, or in the lock-delay of another client.

*CANCELLED*
	The call was cancelled. *lockd_run*() also returns this if an operator ends its session without *--now*, or
	revokes one of its locks, before _fn_ starts.

*UNREACHABLE*, *DISK_FULL*
	The cluster did not respond within a limited wait. *UNREACHABLE* also ends an unlimited wait if the TLS files
	are unusable, if the client trusts no node, or if *lockd_is_rejected*(3) returns 1.

*WRONG_CLUSTER*
	The cluster was replaced, or the local node is not in the cluster of _lockctl.conf_; see *lockd_open*(3).

*LIMIT*, *NO_MEMORY*
	A resource is exhausted. *lockd_lead*() retries instead, once it has started.

*INVALID*
	_ttl_ms_ is out of range.

*MISUSE*
	The options conflict, or belong to a later version of the library.

# OWNERSHIP

A blocking call borrows _name_ and the contents of _options_. The handle of an asynchronous call is freed when the
callback for *LOCKD_RUN_ENDED* returns. _hold_ and _session_ are valid from the grant until the program ends the hold or
closes the client, and during each callback that receives them. The program may query the session and change its margin
and values, but must not close it or acquire locks in it.

# THREADS

The blocking calls need no *lockd_dispatch*(3). Cancel them and wait for them before *lockd_close*(3). Otherwise
*lockd_close*() fires *LOCKD_SIGNAL_LOST*, waits for _fn_ to return and leaves the lock to expire. Inside _fn_, it does
nothing.

*lockd_close*() ends the asynchronous calls and delivers their last events. It waits up to 3 s for releases that have
begun, and waiters leave the queue with *CLOSED*. A holder gets *LOCKD_SIGNAL_LOST* and then *CLOSED*, and its lock is
left to expire.

# EXAMPLES

This wrapper reports the outcome, wait time and hold time to the program's own *record*(). Use a fixed _label_: lock
names that contain IDs would create a time series each.

```
#include <lockd/lockd.h>
#include <time.h>

void record(const char *label, const char *outcome, double wait_s, double hold_s);

struct timed { lockd_run_fn *fn; void *user; double granted; int lost; };

static double now(void) {
	struct timespec t;
	clock_gettime(CLOCK_MONOTONIC, &t);
	return t.tv_sec + t.tv_nsec / 1e9;
}

static int timed_fn(void *user, struct lockd_hold *hold) {
	struct timed *t = user;
	t->granted = now();
	int result = t->fn(t->user, hold);
	enum lockd_signal signal = lockd_hold_signal(hold);
	t->lost = signal == LOCKD_SIGNAL_LOST || signal == LOCKD_SIGNAL_REVOKED;
	return result;
}

int run_timed(struct lockd_client *client, const char *name, const char *label,
              int wait_ms, lockd_run_fn *fn, void *user) {
	struct timed t = {.fn = fn, .user = user};
	double start = now();
	int r = lockd_run(client, name, wait_ms, NULL, timed_fn, &t);

	if (t.granted)
		record(label, t.lost || r == LOCKD_NOT_HOLDER || r == LOCKD_SESSION_EXPIRED
		       ? "lost" : "released", t.granted - start, now() - t.granted);
	else
		record(label, r == LOCKD_HELD || r == LOCKD_WAIT_EXPIRED ? "taken"
		       : r == LOCKD_UNREACHABLE || r == LOCKD_DISK_FULL ? "unavailable"
		       : "refused", now() - start, 0);
	return r;
}
```

# SEE ALSO

*lockd*(3), *lockd_hold_wait*(3), *lockd_acquire_with*(3), *lockd_observe*(3)
