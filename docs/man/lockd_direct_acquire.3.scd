lockd_direct_acquire(3)

# NAME

lockd_direct_acquire, lockd_direct_acquire_with, lockd_direct_release, lockd_direct_hold_release - calls for language bindings

# SYNOPSIS

*#include <lockd/direct.h>*

```
int lockd_direct_acquire(struct lockd_session *session, const char *name,
        const char *value, int wait_ms, uint64_t *ret_sequence,
        struct lockd_direct *call);
int lockd_direct_acquire_with(struct lockd_session *session,
        const struct lockd_with *with, uint64_t *ret_sequence,
        struct lockd_direct *call);
int lockd_direct_release(struct lockd_session *session, const char *name,
        uint64_t token, struct lockd_direct *call);
int lockd_direct_hold_release(struct lockd_hold **hold,
        struct lockd_direct *call);
```

# DESCRIPTION

These functions serve bindings of languages with a global interpreter lock, such as the Python package.

Each starts the same request as *lockd_acquire_async*(3), *lockd_acquire_with_async*(3), *lockd_release_async*(3) or
*lockd_hold_release_async_with*(3), and waits for up to _call->timeout_ms_. The timeout does not cancel the request.
Afterwards, _call->state_ is one of these:

*LOCKD_DIRECT_FINISHED*
	The members _status_, _token_, _revision_ and _hold_ contain the result. No callback runs.

*LOCKD_DIRECT_STARTED*
	The callback _done_ receives the result, with the argument _user_. *lockd_direct_acquire_with*() uses
	_hold_done_ instead.

Each struct serves one request, and the library does not use it after the function has returned.
*lockd_direct_hold_release*() frees the hold and sets the caller's pointer to NULL.

# RETURN VALUE

The functions return 1 if they have used _call_. They return 0 and have no effect if _call_ is invalid or already used,
if a handle is NULL, if the client is closing or belongs to the parent process, or if they are called from a callback.

# THREADS

Call the functions with the interpreter lock held. They release it with _call->unlock_ once other threads can safely
close the session or the client, and reacquire it with _call->relock_. Both may be NULL, and must not throw a C++
exception. The state and the pointer to the released hold change only under the interpreter lock.

Many threads take turns to call _relock_. A thread may end in _relock_ or never return from it, which delays the others
by 100 to 200 ms. While at least 8 threads need _relock_, a request waits up to 8 ms for theirs, so that they share a
commit.

# SEE ALSO

*lockd*(3), *lockd_acquire*(3), *lockd_acquire_with*(3)
