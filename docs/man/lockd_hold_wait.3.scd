lockd_hold_wait(3)

# NAME

lockd_hold_wait, lockd_hold_wait_lost, lockd_hold_signal, lockd_hold_fd, lockd_hold_remaining_ms, lockd_hold_token, lockd_hold_set_value - use a hold and learn when to stop

# SYNOPSIS

*#include <lockd/lockd.h>*

```
enum lockd_signal lockd_hold_signal(struct lockd_hold *hold);
enum lockd_signal lockd_hold_wait(struct lockd_hold *hold, int timeout_ms);
enum lockd_signal lockd_hold_wait_lost(struct lockd_hold *hold, int timeout_ms);
enum lockd_status lockd_hold_fd(struct lockd_hold *hold, int *ret_fd);
int64_t lockd_hold_remaining_ms(struct lockd_hold *hold);

uint64_t lockd_hold_token(struct lockd_hold *hold, const char *name);
enum lockd_status lockd_hold_set_value(struct lockd_hold *hold, const char *name,
                                       const char *value, int timeout_ms);
```

# DESCRIPTION

A hold comes from *lockd_run*(3), *lockd_lead*(3) or *lockd_acquire_with*(3). Its *signal* tells the holder to stop, and
is unrelated to POSIX signals. These are its values, in ascending order. The signal of a hold never decreases.

*LOCKD_SIGNAL_NONE* (0)
	Continue.

*LOCKD_SIGNAL_RECALLED*
	Finish and release the lock soon. It is still held. *lockctl revoke* without *--now* also arrives as this value,
	and blocks renewal, so *LOCKD_SIGNAL_LOST* follows within the TTL.

*LOCKD_SIGNAL_CANCELLED*
	The program has called *lockd_run_cancel*(3). The lock is still held.

*LOCKD_SIGNAL_LOST*
	Stop at once. The session has ended, or less than its safety margin is left; see *lockd_session_set_margin*(3).
	This signal comes from a local timer and needs no network.

*LOCKD_SIGNAL_REVOKED*
	Stop at once. An operator revoked the lock (*lockctl revoke --now*), and another session may already hold it.

*lockd_hold_signal*() returns the signal without blocking. It reads the clock, so it is also correct directly after the
process was paused or the machine was suspended. Call it before each use of the protected resource.

*lockd_hold_wait*() waits up to _timeout_ms_ for a signal. *lockd_hold_wait_lost*() waits only for *LOCKD_SIGNAL_LOST*
or *LOCKD_SIGNAL_REVOKED*; use it while finishing work after a recall or cancellation. Both return *LOCKD_SIGNAL_NONE*
after the timeout, and *LOCKD_SIGNAL_LOST* if another thread releases the hold or closes its session or client. Several
threads may wait at once. In a callback, the functions do not wait.

*lockd_hold_fd*() stores in _ret_fd_ a nonblocking *eventfd*(2) for *poll*(2) or *epoll*(7). It becomes readable
whenever the signal changes. To wait for a further change, read 8 bytes and then call *lockd_hold_signal*(). After a
suspend, the descriptor and the waits can be one second late. The release of the hold closes the descriptor, so remove
it from the event loop first.

*lockd_hold_remaining_ms*() returns how long the locks are still guaranteed without a renewal. It returns 0 once they
are no longer valid, including after a revocation.

*lockd_hold_token*() returns the fencing token of the lock _name_, or 0 if the hold does not include it. NULL selects
the name that was passed to *lockd_run*(3) or *lockd_lead*(3), and otherwise the first name in sorted order.

## Changing the value

*lockd_hold_set_value*() replaces the value of the exclusive lock _name_ (NULL: as above). The fencing token stays
the same, and observers receive the new value (*lockd_observe*(3)). Setting the current value again causes no event. A
cached lock whose value was changed is released after that use.

Changes of one lock take effect in the order of the calls. After *DEADLINE*, the change continues in the background, and
later changes wait for it. After *UNREACHABLE*, it has no effect.

# ERRORS

*NOT_HOLDER*, *SESSION_EXPIRED*
	The lock whose value should change is no longer held, or is not exclusive.

*MISUSE*
	The hold does not include _name_. See also CONVENTIONS in *lockd*(3).

# SEE ALSO

*lockd*(3), *lockd_run*(3), *lockd_acquire_with*(3)
