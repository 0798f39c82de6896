lockd_acquire(3)

# NAME

lockd_acquire, lockd_acquire_async, lockd_release, lockd_release_async, lockd_set_value, lockd_set_value_async, lockd_resolve, lockd_campaign, lockd_resign, lockd_session_on_recall, lockd_grant_recall, lockd_list, lockd_show, lockd_lock_list_free - older calls for locks

# SYNOPSIS

*#include <lockd/lockd.h>*

```
struct lockd_grant {
	uint64_t token;
	uint64_t revision;
	uint64_t sequence;
};

typedef void lockd_grant_fn(void *user, enum lockd_status status,
                            const struct lockd_grant *grant);

enum lockd_status lockd_acquire(struct lockd_session *session, const char *name,
                                const char *value, int wait_ms, int timeout_ms,
                                struct lockd_grant *ret_grant);
enum lockd_status lockd_acquire_async(struct lockd_session *session, const char *name,
                                      const char *value, int wait_ms,
                                      lockd_grant_fn *done, void *user,
                                      uint64_t *ret_sequence);
enum lockd_status lockd_release(struct lockd_session *session, const char *name,
                                uint64_t token, int timeout_ms);
enum lockd_status lockd_release_async(struct lockd_session *session, const char *name,
                                      uint64_t token, lockd_grant_fn *done,
                                      void *user, uint64_t *ret_sequence);
enum lockd_status lockd_set_value(struct lockd_session *session, const char *name,
                                  uint64_t token, const char *value, int timeout_ms);
enum lockd_status lockd_set_value_async(struct lockd_session *session, const char *name,
                                        uint64_t token, const char *value,
                                        lockd_grant_fn *done, void *user);
enum lockd_status lockd_resolve(struct lockd_session *session, uint64_t sequence,
                                int timeout_ms, struct lockd_grant *ret_grant);
enum lockd_status lockd_campaign(struct lockd_session *session, const char *election,
                                 const char *value, int wait_ms, int timeout_ms,
                                 struct lockd_grant *ret_grant);
enum lockd_status lockd_resign(struct lockd_session *session, const char *election,
                               uint64_t token, int timeout_ms);

typedef void lockd_grant_recall_fn(void *user, const char *name, uint64_t token,
                                   enum lockd_recall recall);

enum lockd_status lockd_session_on_recall(struct lockd_session *session,
                                          lockd_grant_recall_fn *on_recall, void *user);
int lockd_grant_recall(struct lockd_session *session, const char *name, uint64_t token);

enum lockd_status lockd_list(struct lockd_client *client, const char *prefix,
                             const struct lockd_read *read, int timeout_ms,
                             struct lockd_lock_list **ret);
enum lockd_status lockd_show(struct lockd_client *client, const char *name,
                             const struct lockd_read *read, int timeout_ms,
                             struct lockd_lock_list **ret);
void lockd_lock_list_free(struct lockd_lock_list *list);
```

# DESCRIPTION

These calls remain supported, but new programs should use the calls on the right, whose locks have a signal.

[[ *Older call*
:< *Replacement*
|  *lockd_acquire*(), *lockd_release*()
:  *lockd_run*(3), or *lockd_acquire_with*(3) and *lockd_hold_release*(3)
|  *lockd_campaign*(), *lockd_resign*()
:  *lockd_lead*(3)
|  *lockd_set_value*()
:  *lockd_hold_set_value*(3)
|  *lockd_grant_recall*(), *lockd_session_on_recall*()
:  *lockd_hold_signal*(3), *lockd_hold_wait*(3), *lockd_hold_fd*(3)
|  *lockd_show*(), *lockd_list*()
:  *lockd_look*(3), *lockd_look_below*(3)

*lockd_acquire*() acquires the exclusive lock _name_ for a session. The queue, _value_, _wait_ms_ and _timeout_ms_ work
as in *lockd_acquire_with*(3).

*lockd_release*() releases the grant identified by _name_ and _token_. If the lock belongs to a hold, the whole hold
signals a loss, but keeps its other locks until *lockd_hold_release*(3) frees it. The token of an earlier use of a
cached lock gives *NOT_HOLDER*.

Prefer *lockd_hold_release*(3) for shared holds. They can have the same token, so each call of *lockd_release*()
releases the session's oldest one, which may be another thread's. This can also cancel or end the session's other shared
requests for the lock.

*lockd_campaign*() and *lockd_resign*() are aliases of these two calls. *lockd_set_value*() works like
*lockd_hold_set_value*(3), for the exclusive lock with this name and token.

## Timeouts

After a release returns *DEADLINE*, stop using the lock. To wait for the confirmation, repeat the call, unless the
session may have another shared hold of the lock. Both *OK* and *NOT_HOLDER* mean that the grant has ended.

*lockd_resolve*() waits for the final result of the request with the given sequence number. For a timed-out acquire,
*CANCELLED* confirms that the request neither holds the lock nor waits for it.

## Recalls

After *lockd_session_on_recall*(), the library calls _on_recall_, unless it is NULL, with *LOCKD_WANTED* or
*LOCKD_TAKEN*; see RECALLS in *lockd_acquire_with*(3).

*lockd_grant_recall*() returns the same value, or 0 if there has been no recall. It also returns *LOCKD_TAKEN* if the
session has expired or does not hold the lock with this token. It never blocks. Until the program has called either
function, an immediate revocation causes *lockd_session_abandon*(3).

## Reading locks

*lockd_list*() returns the held locks whose names start with _prefix_ (NULL: all), sorted by name. *lockd_show*()
returns one lock with its waiters in queue order. Both report one holder per lock; see also *lockd_look*(3).
*lockd_lock_list_free*() frees the result.

# RETURN VALUE

On *OK*, _ret_grant_ contains the fencing token, the revision of the grant and the sequence number of the request. On
any error except *MISUSE*, it contains the sequence number, and also the token and revision if the session already holds
the lock through one of its last 1024 requests.

# ERRORS

Those of *lockd_acquire_with*(3), and:

*NOT_HOLDER*
	The session does not hold the lock with this token, or tried to change the value of a shared lock or a
	semaphore.

*STALE*
	The request passed to *lockd_resolve*() is so old that its result has been discarded.

*NOT_FOUND*
	The lock passed to *lockd_show*() is not held.

*MISUSE*
	The session already has a recall callback.

# SEE ALSO

*lockd*(3), *lockd_run*(3), *lockd_acquire_with*(3), *lockd_look*(3)
