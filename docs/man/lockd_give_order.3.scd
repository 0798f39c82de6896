lockd_give_order(3)

# NAME

lockd_give_order - recall or revoke a lock, end a cooldown, or end a session

# SYNOPSIS

*#include <lockd/admin.h>*

```
struct lockd_order {
	size_t size;
	enum lockd_order_kind kind;
	const char *name;
	uint64_t token;
	const char *session;
	const char *value;
};

enum lockd_status lockd_give_order(struct lockd_client *client, const struct lockd_order *order,
                                   int timeout_ms);
```

# DESCRIPTION

*lockd_give_order*() performs the admin operation selected by _kind_.

## Operations on a lock

Set _name_ to the lock and _token_ to its fencing token, as returned by *lockd_look*(3). The operation applies only to
the grant with this token, so a retry never affects a later holder. The holders of a shared lock have one token, so
the operation applies to all of them. Each holder of a semaphore has its own token, in _holders[i]->token_.

*LOCKD_ORDER_RECALL*
	Asks the holder to release the lock.

*LOCKD_ORDER_REVOKE*
	Revokes the lock safely. The holder is asked to release it and cannot renew its session until it does. The lock
	becomes free at the latest when the holder's lease expires, even if the session has a successor.

*LOCKD_ORDER_REVOKE_NOW*
	Revokes the lock immediately. The old holder may still be running when the next one starts, so this is safe only
	if the resource checks fencing tokens.

*LOCKD_ORDER_SWITCHOVER*
	Moves the waiter whose value is _value_ to the front of the queue, and recalls the holder. The call does not
	wait for the grant. The target of an earlier switchover returns to its original position. If the holder has this
	value and has not been recalled, the call succeeds without effect. In that case, and while the lock has no
	holder, as during a cooldown, _token_ is ignored.

*LOCKD_ORDER_WAKE*
	Ends the cooldown of the lock, and needs no token.

## Operations on a session

Set _session_ to the session ID. The operation applies in all Raft groups.

*LOCKD_ORDER_EVICT*
	Blocks renewal, so that the session ends when its lease expires. Its waiting and later acquires fail with
	*CANCELLED*.

*LOCKD_ORDER_END*
	Ends the session immediately. Use this only if its client is known to have stopped.

# RETURN VALUE

*OK* means that the operation has been applied, by this call or an earlier one. A resent request also returns *OK* if
the grant, cooldown or session no longer exists. A resent switchover instead returns *NOT_FOUND* or *NOT_HOLDER* if its
target has failed, although the holder may have been recalled.

# ERRORS

CONVENTIONS in *lockd*(3) has the common errors.

*NOT_HOLDER*
	The lock is not held with this token.

*NOT_FOUND*
	The lock is not in cooldown, or no waiter has _value_.

*MISMATCH*
	Several waiters have _value_.

*INVALID*
	The holder or the target of a switchover is not exclusive, or the target is a try-lock or needs further locks.

*SESSION_EXPIRED*
	The session does not exist.

*INCOMPLETE*
	The end of the session is recorded, but some Raft groups have not confirmed it. *lockd_last_error*(3) names
	them. The session may keep its locks in those groups until they have caught up. Repeat the call to confirm.

# SEE ALSO

*lockd*(3), *lockd_watch*(3), *lockctl-cluster*(1)
