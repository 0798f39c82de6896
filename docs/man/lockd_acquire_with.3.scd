lockd_acquire_with(3)

# NAME

lockd_acquire_with, lockd_acquire_with_async, lockd_hold_release, lockd_hold_release_async, lockd_hold_share, lockd_hold_token, lockd_hold_revision, lockd_hold_name, lockd_hold_age_ms, lockd_hold_recall, lockd_session_next_hold, lockd_session_entrust, lockd_session_detach, lockd_session_inherit - shared, counted, several, resting and kept locks

# SYNOPSIS

*#include <lockd/lockd.h>*

```
struct lockd_with {
	size_t size;
	const char *const *names;
	size_t n_names;
	const char *value;
	int wait_ms;
	unsigned flags;
	uint32_t permits, of;
	uint32_t delay_ms, hold_ms;
	lockd_recall_fn *on_recall;
	void *user;
};

enum lockd_status lockd_acquire_with(struct lockd_session *session, const struct lockd_with *with,
                                     int timeout_ms, struct lockd_hold **ret);
enum lockd_status lockd_acquire_with_async(struct lockd_session *session, const struct lockd_with *with,
                                           lockd_hold_fn *done, void *user, uint64_t *ret_sequence);
enum lockd_status lockd_hold_release(struct lockd_hold *hold, uint32_t rest_ms, int timeout_ms);
enum lockd_status lockd_hold_release_async(struct lockd_hold *hold, uint32_t rest_ms);
enum lockd_status lockd_hold_share(struct lockd_hold *hold, int timeout_ms);

uint64_t lockd_hold_token(struct lockd_hold *hold, const char *name);
uint64_t lockd_hold_revision(struct lockd_hold *hold);
const char *lockd_hold_name(struct lockd_hold *hold, size_t i);
uint64_t lockd_hold_age_ms(struct lockd_hold *hold);
int lockd_hold_recall(struct lockd_hold *hold);
struct lockd_hold *lockd_session_next_hold(struct lockd_session *session, struct lockd_hold *hold);

enum lockd_status lockd_session_entrust(struct lockd_session *session, const char *secret,
                                        uint32_t linger_ms, int timeout_ms);
enum lockd_status lockd_session_detach(struct lockd_session *session, int timeout_ms);
enum lockd_status lockd_session_inherit(struct lockd_client *client,
                                        const struct lockd_session_options *options, const char *id,
                                        const char *secret, int timeout_ms, struct lockd_session **ret);
```

# DESCRIPTION

*lockd_acquire_with*() acquires what _with_ describes and returns a hold: the handle of all
that the request holds. *lockd_hold_release*() gives it back and frees it.

_size_ is _sizeof(struct lockd_with)_; every other member may be 0. _names_, _value_ and
_wait_ms_ are as for *lockd_acquire*(3), with up to 64 names.

*Several names*
	They are taken one after the other in order of name, so that two programs that want the
	same ones never wait for each other. The call returns when all are held; any other end
	gives back what was reached. Where a cluster has several groups, each name takes a request of its own, unless
	they share a tag: _{order-7}/a_ and _{order-7}/b_.

*LOCKD_SHARED*
	Any number of sessions hold the lock at the same time, and nobody alone. All of them have
	the same token. A session that waits to hold it alone is not overtaken.

_permits_, _of_
	Takes so many of so many permits of each lock, as of a semaphore. Who asks for another
	size waits until the lock is free. Permits are not fenced.

*LOCKD_KEEP*
	The session keeps the lock when it is released, for up to a minute, until another session
	wants it. To acquire it again meanwhile costs no message, and gives a greater token each
	time. Use it where one program takes a lock over and over: another session that wants the
	lock waits about twice as long as for a free one.

_delay_ms_
	For so long nobody is granted the locks if the session is lost. For resources that check no
	tokens: whatever the lost program had sent has arrived by then.

_rest_ms_ of *lockd_hold_release*()
	For so long nobody is granted the locks: what they protect has been done, and is not to be
	done again so soon. *LOCKD_UNLESS_RESTING* returns *RESTING* instead of waiting for the end.

_hold_ms_
	After so long the locks are asked back.

*LOCKD_UNLESS_CIRCLE*
	Returns *DEADLOCK* where the wait could never end, because the holder waits for this
	session, itself or through others. Threads that share a session can make circles that are
	none. A circle through several groups of the cluster, or through a lock that has moved while it was held, is not seen.

*lockd_hold_share*() lets others in that share the lock. Whoever held it alone until then has an older
token.

A hold is asked back because a session waits for a lock that is kept, because _hold_ms_ has passed, or
because an operator wants it (*lockd_give_order*(3)). _on_recall_ is called, and *lockd_hold_recall*()
says so:

*LOCKD_WANTED*
	Give it back soon. A kept lock that is not in use is given back by the library.

*LOCKD_TAKEN*
	An operator took it, and another session may hold it. Release the hold.

# HANDING A SESSION ON

*lockd_session_entrust*() lets whoever knows _secret_ go on with what the session holds. The secret is a
string of 16 bytes or more that nobody can guess; the cluster keeps a digest of it. When the session is
over, its locks wait for _linger_ms_, and are granted to nobody else.

*lockd_session_detach*() ends the session at once, and leaves its locks to the heir.
*lockd_session_inherit*() opens a session with them. While the other session's lease runs, it waits: two
programs never hold the locks at the same time. *lockd_session_next_hold*() lists what came with it. Where the cluster has several
groups and its rules hide the other program's sessions from the heir, only those that were taken in the first group and have not moved do. A lock
that moves between the take-over and its answer is not listed, and is free a TTL later.

# RETURN VALUE

*OK*, and the hold in _ret_. Any other status leaves _ret_ alone, and nothing is held; after *DEADLINE*
the library gives back what is granted later.

# ERRORS

*HELD*, *WAIT_EXPIRED*, *CANCELLED*, *SESSION_EXPIRED*
	As for *lockd_acquire*(3). *lockd_session_inherit*(): the other session has ended, and nothing waits.

*RESTING*, *DEADLOCK*
	See above.

*NOT_HOLDER*
	*lockd_hold_release*(): an operator had taken the lock. *lockd_hold_share*(): the hold is not that of a
	single lock that is held alone. *lockd_session_inherit*(): the secret is another one.

*TOO_OLD*
	A member of the cluster runs a version that does not know these requests. Until it is upgraded only
	*lockd_acquire*(3) works.

*MISUSE*
	A name is missing, invalid or there twice, a flag is unknown, or *LOCKD_KEEP* is set for several or
	shared locks.

# OWNERSHIP

The hold is the library's until it is released, or its session ends. Its names live as long as it does. The
library copies _with_ and what it points to.

# THREADS

Any. _done_ and _on_recall_ run on the library's thread and must not block; they may release the hold by
*lockd_hold_release_async*().

# SEE ALSO

*lockd*(3), *lockd_acquire*(3), *lockd_session_open*(3), *lockd_watch*(3), *lockd_give_order*(3)
