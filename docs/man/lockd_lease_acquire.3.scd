lockd_lease_acquire(3)

# NAME

lockd_lease_acquire, lockd_lease_renew, lockd_lease_keep_alive, lockd_lease_update, lockd_lease_release, lockd_lease_withdraw, lockd_lease_acquire_async, lockd_lease_renew_async, lockd_lease_keep_alive_async, lockd_lease_update_async, lockd_lease_release_async, lockd_lease_withdraw_async, lockd_lease_cancel, lockd_lease_ttl_version, lockd_lease_ttl_for, lockd_lease_valid_for, lockd_lease_abandon - hold a lock without a session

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
	const char *host;
	uint32_t permits, of;
};

struct lockd_lease {
	uint64_t token, revision;
	int64_t lease_ms;
	uint32_t ttl_ms;
	int recalled;
};

struct lockd_lease_change {
	size_t size;
	const char *name;
	uint64_t token;
	const char *value;
	uint64_t ttl_version;
	uint32_t ttl_ms;
	uint64_t flags;
	uint32_t cooldown_ms;
	const char *request_id;
};

enum lockd_status lockd_lease_acquire(struct lockd_client *client, const struct lockd_lease_request *request,
                                      int timeout_ms, struct lockd_lease *ret);
enum lockd_status lockd_lease_renew(struct lockd_client *client, const char *name, uint64_t token,
                                    int timeout_ms, struct lockd_lease *ret);
enum lockd_status lockd_lease_keep_alive(struct lockd_client *client, const char *name,
                                         uint64_t token, int timeout_ms, struct lockd_lease *ret);
enum lockd_status lockd_lease_update(struct lockd_client *client, const struct lockd_lease_change *change,
                                     int timeout_ms, struct lockd_lease *ret);
enum lockd_status lockd_lease_release(struct lockd_client *client, const char *name, uint64_t token,
                                      uint32_t cooldown_ms, int timeout_ms);
enum lockd_status lockd_lease_withdraw(struct lockd_client *client, const char *name, const char *request_id,
                                       uint32_t cooldown_ms, int timeout_ms);

typedef void lockd_lease_fn(void *user, enum lockd_status status, const struct lockd_lease *lease);

enum lockd_status lockd_lease_acquire_async(struct lockd_client *client,
                                            const struct lockd_lease_request *request, int timeout_ms,
                                            lockd_lease_fn *done, void *user, uint64_t *ret_call);
enum lockd_status lockd_lease_renew_async(struct lockd_client *client, const char *name, uint64_t token,
                                          int timeout_ms, lockd_lease_fn *done, void *user);
enum lockd_status lockd_lease_keep_alive_async(struct lockd_client *client, const char *name,
                                               uint64_t token, int timeout_ms,
                                               lockd_lease_fn *done, void *user);
enum lockd_status lockd_lease_update_async(struct lockd_client *client,
                                           const struct lockd_lease_change *change, int timeout_ms,
                                           lockd_lease_fn *done, void *user);
enum lockd_status lockd_lease_release_async(struct lockd_client *client, const char *name, uint64_t token,
                                            uint32_t cooldown_ms, int timeout_ms, lockd_lease_fn *done,
                                            void *user);
enum lockd_status lockd_lease_withdraw_async(struct lockd_client *client, const char *name,
                                             const char *request_id, uint32_t cooldown_ms, int timeout_ms,
                                             lockd_lease_fn *done, void *user);
enum lockd_status lockd_lease_cancel(struct lockd_client *client, uint64_t call);

uint64_t lockd_lease_ttl_version(const struct lockd_lease *lease);
int64_t lockd_lease_ttl_for(struct lockd_client *client, uint32_t valid_ms);
int64_t lockd_lease_valid_for(struct lockd_client *client, uint32_t ttl_ms);
enum lockd_status lockd_lease_abandon(struct lockd_client *client, const char *name, const char *request_id,
                                      uint64_t call);
```

# DESCRIPTION

A *lease by name* is a lock that is addressed by its name and fencing token. Any client handle in any process can renew
or release it once the acquire has returned, and the library never renews it in the background. Use it in gateways, and
where the steps of a job are separate processes. A long-running program should use *lockd_run*(3).

Leases and sessions share the same queues. In listings and limits, a lease counts as a session with one lock and process
ID 0.

## Acquiring

*lockd_lease_acquire*() acquires the lock _name_.

_ttl_ms_
	The lease expires this long after its last renewal. The range and the default are those of a session. With a TTL
	above the default, the acquire takes a second commit.

_value_, _wait_ms_, _flags_, _delay_ms_, _hold_ms_
	As in *lockd_acquire_with*(3). The flags are *LOCKD_SHARED*, *LOCKD_UNLESS_COOLDOWN*, *LOCKD_LEASE_SEMAPHORE*
	and, for gateways, *LOCKD_LEASE_RELAYED* and *LOCKD_LEASE_ONCE*.

_permits_, _of_
	With *LOCKD_LEASE_SEMAPHORE*: acquire _permits_ of a semaphore of size _of_, which is less than UINT32_MAX.
	Without the flag, both must be 0.

_label_, _host_
	Texts that are shown with the holder. _host_ is for gateways, and defaults to that of the client handle.

_request_id_
	A string of 1 to 256 bytes that identifies this attempt. A later call with the same name and ID, on any handle,
	continues the attempt: it returns the earlier call's grant, or waits at its position in the queue. The later
	call also raises the TTL to its own _ttl_ms_, and gives an exclusive grant its _value_ unless that is NULL.
	After the first *lockd_lease_update*(), it changes neither.
	Use a new random string for each attempt. Two callers with the same ID are both told that they hold the lock.

*lockd_lease_cancel*() ends the asynchronous acquire with the number from _ret_call_ as if its timeout had passed.
_done_ can still report a grant that arrived first.

If _wait_ms_ passes, a request without an ID leaves the queue and returns *LOCKD_WAIT_EXPIRED*. A request with an ID
returns *LOCKD_QUEUED* and stays there. Repeat the call at once, or withdraw the request.

## Giving up

*lockd_lease_withdraw*() removes the request with this ID from the queue, or releases its lease. It also succeeds if
there is neither. Call it whenever you give up after *LOCKD_QUEUED* or *LOCKD_DEADLINE*, and do not use the ID again.
For one to two minutes, an acquire with that ID returns *LOCKD_CANCELLED*, even one that was sent earlier. A node
forgets the ID sooner if it restarts or sees more than 32,768 further withdrawals.

A request that is neither repeated nor withdrawn keeps its position for the *queue TTL*, which is the shorter of
_ttl_ms_ and the default TTL. If it is granted the lock, a call must claim the grant within the *claim period*: 2 s, or
two thirds of the cluster's minimum TTL if that is longer. The period counts from the end of the last call, or from the
grant if that call's process has failed. An unclaimed grant ends without a lock-delay, and a later call joins the end of
the queue.

## Holding

On success, _lease_ms_ says how long the caller may use the lock, *counted from the start of the call*. It includes the
time in the queue, and allows for clock drift. Read *CLOCK_BOOTTIME* before the call and add _lease_ms_.

*lockd_lease_renew*() restarts the TTL and returns a new _lease_ms_. Renew every fifth of the TTL. If a renewal fails
for any reason, the previous deadline still applies. _recalled_ is nonzero if an operator or _hold_ms_ asks the holder
to release the lock. A renewal costs one disk write. The cluster adds one for each quarter of the TTL that passes
without a renewal, so renewing less often saves little.

*lockd_lease_update*() is a renewal that also changes the TTL, the value or both. A _ttl_ms_ of 0 and a NULL _value_
mean unchanged. The fencing token stays the same. A shorter TTL can take effect even if the call fails. Adopt the
earlier deadline before the call, in every process that relies on the lease; half of the new TTL is safe with any drift
bound. The _lease_ms_ of a renewal or update that begins after the call has ended is valid.

*lockd_lease_keep_alive*() is a renewal that the leader answers from memory, unless the lease has been silent for a
quarter of its TTL. Called every fifth of the TTL, it costs no disk write and keeps the lease while the cluster's
storage stalls. It does not supersede a failed update, so after one that shortens the TTL, send no keep-alive until a
renewal or update has succeeded.

*lockd_lease_release*() ends the lease. A nonzero _cooldown_ms_ starts a cooldown. If the library had to send the
request again, it also returns *LOCKD_OK* for a lease that had already ended, unless the requested cooldown is missing.

Without access rules, any client that knows the token can renew, update or release the lease. With rules, only the
principal that acquired it can. Do not rely on a token that you have read from the lock: it can belong to a failed
acquire, which may still be undone.

## Shared leases

Shared holders have the same fencing token. An acquire with *LOCKD_SHARED* therefore requires a _request_id_, and the
functions that take only a token return *LOCKD_INVALID* for such a lease. Call *lockd_lease_update*() with both the
_token_ and the _request_id_, no TTL or value, and one of these _flags_:

0
	Renews like *lockd_lease_renew*(). With a _ttl_ms_, it also changes the TTL.

*LOCKD_LEASE_KEEP_ALIVE*
	Renews like *lockd_lease_keep_alive*(). The first keep-alive of a shared lease costs a disk write.

*LOCKD_LEASE_RELEASE*
	Releases like *lockd_lease_release*(), with the cooldown _cooldown_ms_. The ID of a shared lease then counts as
	withdrawn.

These calls work for a lease of any mode. A holder of permits has its own token, so its ID is optional. Without the ID,
each call takes time in proportion to the number of holders. Only an exclusive lease can change its value.

## Gateways

Only gateways need the following. Their callers have their own clocks, can leave at any time, and can repeat a request
through another gateway.

*LOCKD_LEASE_RELAYED* also reduces _lease_ms_ for the drift between the two clocks during the wait. If that would take
more than half of the lease, an acquire with an ID returns *LOCKD_QUEUED* early, and its repetition claims the grant.
An acquire without an ID gets a TTL that is longer by the drift.

Every successful acquire, renewal and update increments the lease's version; a keep-alive usually does not. Inside a
_done_ callback, *lockd_lease_ttl_version*() returns the version of the callback's _lease_. *lockd_look*(3) reports the
version of an exclusive holder. An update with a nonzero _ttl_version_ fails with *LOCKD_MISMATCH* if it would change a
lease that has another version, so a delayed request cannot undo a later one. With 0, the library reads the version
first.

*LOCKD_LEASE_ONCE* is for a gateway whose callers can see each other's changes. The call takes effect at most once, and
the library never undoes it. *LOCKD_STALE* means that the outcome is unknown. The leader recognizes a copy for one to
two minutes, unless it has restarted or has applied more than 32,768 further changes.

- An acquire must be a try-lock without an ID. It takes one commit if its TTL is at most 75 s. After *LOCKD_DEADLINE*,
  it can hold the lock for that TTL.
- An update needs a _ttl_version_, and gets *LOCKD_MISMATCH* for any other version, or while another change of the lease
  is being committed. With *LOCKD_LEASE_RELEASE* as well, it releases the lease instead, and takes no TTL or value.

A lease has version 1 until its grant is claimed. Such a grant can end long before its TTL.

*lockd_lease_ttl_for*() returns a TTL that gives a _lease_ms_ of at least _valid_ms_. The result is never below the
cluster's minimum TTL, but can exceed its maximum. *lockd_lease_valid_for*() is the inverse, rounded down. Neither
function blocks, and both return -1 until a node has answered.

If the gateway's caller has left when an acquire with an ID reports its grant, call *lockd_lease_abandon*() with the
number from _ret_call_. The grant becomes unclaimed again, and ends after the claim period.

# FAILED ACQUIRES

An acquire that has failed or timed out may still be granted. Such a grant blocks the lock for at most the queue TTL. In
these cases, it can last for the requested TTL unless the request is withdrawn:

- The cluster becomes unreachable after the grant.
- Two calls with the same ID have been given the grant, for example through two gateways. Neither call can then abandon
  it, because the other may have delivered it to the caller.
- A gateway fails after it has claimed the grant and before it has answered. The lock-delay then applies too, unless the
  caller repeats or withdraws the request through another gateway, as the language packages do.

A copy of an acquire can arrive late, for example from a proxy or a process that has exited. The leader refuses it if
the request was withdrawn, or if the same call had found a lease that was then released. The copy can acquire the lock
again, usually for the queue TTL, in these cases:

- The lease expired or was revoked instead of being released.
- The call never reached the leader, and another call with the same ID obtained the lease. To prevent this, withdraw the
  request after the release.
- The leader no longer remembers the request. Its memory covers a minute or 32,768 requests, and can have gaps after a
  restart, a snapshot or a slot move.

A call that reuses the ID of a lease that was released in the last two minutes gets *LOCKD_CANCELLED* if its own waiter
or grant expires during the call.

# ERRORS

CONVENTIONS in *lockd*(3) has the common errors.

*LOCKD_HELD*, *LOCKD_COOLDOWN*
	A try-lock found the lock held, awaited or in a cooldown.

*LOCKD_CANCELLED*
	The request was withdrawn, an operator ended it, or the process was paused for longer than the queue TTL.

*LOCKD_NOT_HOLDER*
	No lease holds the lock with this token and ID. These calls never affect a lock that a session holds.

*LOCKD_RECALLED*
	An operator, an access rule or a forced recovery has revoked the lease. Stop using the lock and release the
	lease. An acquire also returns this instead of a grant that is already recalled. Without an ID, it has released
	the grant; with one, call *lockd_lease_withdraw*().

*LOCKD_MISMATCH*
	The _ttl_version_ of an update is outdated. For an acquire, the ID already holds or waits for the lock in
	another mode.

*LOCKD_INVALID*
	The ID of a shared lease is missing, a cooldown is too long, or an update gives a value to a lease that is not
	exclusive.

*LOCKD_DEADLINE*
	The call can be repeated. For up to a minute, the library repeats a release in the background, and withdraws an
	acquire without an ID.

# SEE ALSO

*lockd*(3), *lockd_run*(3), *lockctl-lock*(1), *lockd-web*(1)
