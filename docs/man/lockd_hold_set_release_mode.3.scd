lockd_hold_set_release_mode(3)

# NAME

lockd_hold_set_release_mode - release a hold without waiting, or without a cooldown

# SYNOPSIS

*#include <lockd/lockd.h>*

```
enum lockd_status lockd_hold_set_release_mode(struct lockd_hold *hold,
                                              enum lockd_release_mode mode);
```

# DESCRIPTION

*lockd_hold_set_release_mode*() chooses how _hold_ will be released. It sends no request and does not block. Every hold
starts with *LOCKD_RELEASE_WAIT*: *lockd_hold_release*(3) returns when the cluster has committed the release.

*LOCKD_RELEASE_NO_COOLDOWN* also waits, and makes *lockd_run*(3) omit the cooldown of _once_per_ms_, so that another
host can retry the job. The last call of this function applies. The rest of this page describes *LOCKD_RELEASE_NOWAIT*.

In this mode, *lockd_hold_release*(3) returns *OK* at once, and the library retries the release until the cluster
confirms it. An acquire that follows immediately can share the release's log entry, so a loop that locks and unlocks
needs one commit per iteration instead of two. The function of *lockd_run*(3) or *lockd_lead*(3) can set this mode too.
That call then waits neither for the release nor for the end of its session. It does not reuse the session, so a loop of
such calls is no faster than one that waits.

In a tight loop, the library delays the release by up to 0.3 ms to send it with the next request.

## What other clients observe

The locks stay held until the release is committed. Until then, a try-lock of another session can return *HELD*, and a
read of another client shows the old holder. Mutual exclusion and fencing tokens are unaffected.

The release does not report *NOT_HOLDER*. To learn of a revocation, call *lockd_hold_signal*(3) before the release. The
release still returns *SESSION_EXPIRED* if the lease has already ended.

## What is ordered after the release

These rules also hold after retries, leader changes and slot moves, and between Raft groups.

- A later acquire in the same session returns its result only after the release is committed, and never fails because of
  the released locks. An acquire of a cached lock needs no request, and does not wait.
- A later change of a value, downgrade or *lockd_session_entrust*(3) in the same session is sent after the release is
  committed.
- A later read of these locks by the same client, such as *lockd_look*(3), sees the release, unless its level is
  *LOCKD_READ_STALE*.
- A later *lockd_run*(3) on the same client does not find the lock held by an earlier one.

Releases, cancellations, other sessions and leases by name are not ordered. An acquire in another Raft group than the
release's cannot share its commit, and waits for it.

## Closing and exiting

*OK* from *lockd_session_close*(3) or *lockd_session_detach*(3) confirms the release, and a successor does not inherit
the locks. *lockd_close*(3), *exit*(3) and a return from *main*() wait up to 3 s for unconfirmed releases. If that time
passes, or the process ends by *\_exit*(2), *execve*(2) or a signal, the locks can stay held until the session expires,
and a lock-delay or handover then applies to them.

## Other options

A lock with *LOCKD_CACHE* is cached as usual. A release with a cooldown ignores the mode and waits, because only a
committed release guarantees the cooldown. The asynchronous releases get the same ordering and the same waits at exit,
and their callback still receives the cluster's result.

If a session has more than 64 unconfirmed releases, *lockd_hold_release*(3) waits until it has 64, or for _timeout_ms_.
It returns *OK* in both cases, and no release is dropped.

# SEE ALSO

*lockd*(3), *lockd_acquire_with*(3), *lockd_run*(3)
