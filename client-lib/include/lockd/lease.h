/* SPDX-License-Identifier: Apache-2.0 */
/* Leases by name: locks that are addressed by lock name and fencing token instead of a session. Any client handle, in
 * any process, can renew or release a lease once its acquire has returned. The library never renews one in the
 * background. <lockd/lockd.h> describes the conventions for all calls.
 *
 * Shared holders have a common token. A shared lease therefore needs a request ID, and is renewed and released by
 * lockd_lease_update() with both. The calls that take only a token return INVALID for it.
 *
 * These calls return TOO_OLD until every cluster member supports them. */
#ifndef LOCKD_LEASE_H
#define LOCKD_LEASE_H

#include <lockd/lockd.h>

#ifdef __cplusplus
extern "C" {
#endif

enum lockd_lease_flag {
	/* For gateways: the result goes to a caller that measures `lease_ms` on another clock. After a long wait, an
	 * acquire with an ID then returns QUEUED and must be repeated, and one without an ID gets a longer TTL. */
	LOCKD_LEASE_RELAYED = 1 << 16,
	/* For gateways whose callers can see each other's changes: the call takes effect at most once, and is never
	 * undone. STALE means that its outcome is unknown. An acquire must be a try-lock without an ID. A change needs
	 * a ttl_version, and gets MISMATCH for any other version. */
	LOCKD_LEASE_ONCE = 1 << 17,
	/* In a change without a TTL or a value: release the lease instead, like lockd_lease_release(). */
	LOCKD_LEASE_RELEASE = 1 << 18,
	/* As the only flag of a change without a TTL or a value: renew like lockd_lease_keep_alive(). */
	LOCKD_LEASE_KEEP_ALIVE = 1 << 19,
	/* Acquire `permits` of `of`. */
	LOCKD_LEASE_SEMAPHORE = 1 << 20,
};

/* Set `size` to sizeof(struct lockd_lease_request) and give a name. Other members may be 0. */
struct lockd_lease_request {
	size_t size;
	const char *name;
	const char *value; /* stored with the grant and shown to observers */
	const char *label; /* shown with the holder */
	/* Identifies one attempt to acquire the lock. A call with the same name and ID finds the grant or the queue
	 * position of an earlier call, and can raise its TTL and change the value of an exclusive lease. With another
	 * mode, it gets MISMATCH. Use a new random string, such as a UUID, for each attempt: two callers with the same
	 * ID are both told that they hold the lock. */
	const char *request_id;
	uint32_t ttl_ms;   /* 0: 10000, or the cluster's minimum if higher */
	int wait_ms;       /* maximum time in the queue, or LOCKD_TRY or LOCKD_FOREVER */
	unsigned flags;    /* LOCKD_SHARED, LOCKD_UNLESS_COOLDOWN, LOCKD_LEASE_SEMAPHORE, _RELAYED and _ONCE */
	uint32_t delay_ms; /* lock-delay: how long the lock stays unavailable if the lease expires */
	uint32_t hold_ms;  /* the lock is recalled after this time; 0: never */
	const char *host;  /* for gateways: shown with the holder in place of the handle's host */
	/* With LOCKD_LEASE_SEMAPHORE: as in struct lockd_with. `of` must be less than UINT32_MAX. */
	uint32_t permits, of;
};

struct lockd_lease {
	uint64_t token;    /* the fencing token */
	uint64_t revision; /* of the grant */
	/* The lease is valid for this long, counted from the start of the call. The value includes any time spent in
	 * the queue, and is reduced for clock drift. */
	int64_t lease_ms;
	uint32_t ttl_ms;
	int recalled; /* nonzero: an operator or hold_ms asks the holder to release the lock */
};

/* Acquires a lease. If wait_ms passes first, the result is WAIT_EXPIRED, or QUEUED for a request with an ID. Such a
 * request keeps its position if the call is repeated promptly; a caller that gives up calls lockd_lease_withdraw().
 * After DEADLINE, the library withdraws a request without an ID in the background. The result is RECALLED if the grant
 * is already recalled or revoked. */
LOCKD_PUBLIC enum lockd_status lockd_lease_acquire(struct lockd_client *client,
						   const struct lockd_lease_request *request, int timeout_ms,
						   struct lockd_lease *ret);

/* Restarts the TTL. Returns NOT_HOLDER if no lease holds the lock with this token, and RECALLED if an operator or an
 * access rule has revoked the lease, which then expires unless it is released first. */
LOCKD_PUBLIC enum lockd_status lockd_lease_renew(struct lockd_client *client, const char *name, uint64_t token,
						 int timeout_ms, struct lockd_lease *ret);

/* The same, but it needs no disk write if it is called more often than every quarter of the TTL, and then also succeeds
 * while the cluster's storage stalls. It does not supersede a failed update: after one that shortens the TTL, call
 * lockd_lease_renew() or lockd_lease_update() until one succeeds. */
LOCKD_PUBLIC enum lockd_status lockd_lease_keep_alive(struct lockd_client *client, const char *name, uint64_t token,
						      int timeout_ms, struct lockd_lease *ret);

/* Releases the lease. A nonzero cooldown_ms starts a cooldown. Returns NOT_HOLDER if no lease holds the lock with this
 * token. After DEADLINE, repeat the call. */
LOCKD_PUBLIC enum lockd_status lockd_lease_release(struct lockd_client *client, const char *name, uint64_t token,
						   uint32_t cooldown_ms, int timeout_ms);

/* Removes the request with this ID from the queue, or releases its lease. Returns OK also if there is neither. The ID
 * must not be used again. A nonzero cooldown_ms starts a cooldown if the request holds the lock. After DEADLINE, repeat the
 * call. */
LOCKD_PUBLIC enum lockd_status lockd_lease_withdraw(struct lockd_client *client, const char *name,
						    const char *request_id, uint32_t cooldown_ms, int timeout_ms);

/* Set `size` to sizeof(struct lockd_lease_change), and give a name and a token. Other members may be 0. */
struct lockd_lease_change {
	size_t size;
	const char *name;
	uint64_t token;
	const char *value; /* the new value of an exclusive lease; NULL: unchanged */
	/* 0: the library reads the current version first. A gateway passes on the version that its caller saw last, and
	 * gets MISMATCH if the lease has been renewed or changed since. */
	uint64_t ttl_version;
	uint32_t ttl_ms;      /* the new TTL; 0: unchanged */
	uint64_t flags;       /* LOCKD_LEASE_ONCE, LOCKD_LEASE_RELEASE, LOCKD_LEASE_KEEP_ALIVE */
	uint32_t cooldown_ms; /* if LOCKD_LEASE_RELEASE is the only flag: starts a cooldown */
	/* That of the acquire. A shared lease requires it. The result is NOT_HOLDER unless the token matches too. */
	const char *request_id;
};

/* Renews the lease like lockd_lease_renew(), and changes its TTL, its value or both. The fencing token stays the same.
 * A shorter TTL can take effect even if the call fails, so the caller must adopt the earlier deadline before the call.
 * The result of a renewal or update that begins after the call has ended is valid. */
LOCKD_PUBLIC enum lockd_status lockd_lease_update(struct lockd_client *client, const struct lockd_lease_change *change,
						  int timeout_ms, struct lockd_lease *ret);

/* All members of *lease are 0 unless an acquire or a renewal has succeeded. */
typedef void lockd_lease_fn(void *user, enum lockd_status status, const struct lockd_lease *lease);

/* If these functions return OK, `done` is called once with the result of the blocking function. Unless ret_call is NULL,
 * it receives the number to pass to lockd_lease_cancel(). */
LOCKD_PUBLIC enum lockd_status lockd_lease_acquire_async(struct lockd_client *client,
							 const struct lockd_lease_request *request, int timeout_ms,
							 lockd_lease_fn *done, void *user, uint64_t *ret_call);
LOCKD_PUBLIC enum lockd_status lockd_lease_renew_async(struct lockd_client *client, const char *name, uint64_t token,
						       int timeout_ms, lockd_lease_fn *done, void *user);
LOCKD_PUBLIC enum lockd_status lockd_lease_keep_alive_async(struct lockd_client *client, const char *name,
							    uint64_t token, int timeout_ms, lockd_lease_fn *done,
							    void *user);
LOCKD_PUBLIC enum lockd_status lockd_lease_release_async(struct lockd_client *client, const char *name, uint64_t token,
							 uint32_t cooldown_ms, int timeout_ms, lockd_lease_fn *done,
							 void *user);
LOCKD_PUBLIC enum lockd_status lockd_lease_withdraw_async(struct lockd_client *client, const char *name,
							  const char *request_id, uint32_t cooldown_ms, int timeout_ms,
							  lockd_lease_fn *done, void *user);
LOCKD_PUBLIC enum lockd_status lockd_lease_update_async(struct lockd_client *client,
							const struct lockd_lease_change *change, int timeout_ms,
							lockd_lease_fn *done, void *user);

/* Returns the lease's version for struct lockd_lease_change, or 0 if the cluster is too old for updates. `lease` must
 * be the pointer that a running lockd_lease_fn has received, not a copy. */
LOCKD_PUBLIC uint64_t lockd_lease_ttl_version(const struct lockd_lease *lease);

/* Converts between a lease's TTL and the time for which its holder can rely on it, which is shorter by the allowance
 * for clock drift. lockd_lease_ttl_for() returns a TTL that gives a `lease_ms` of at least `valid_ms` and is not below the
 * cluster's minimum. lockd_lease_valid_for() is the inverse, rounded down. Both return -1 until a node has answered. */
LOCKD_PUBLIC int64_t lockd_lease_ttl_for(struct lockd_client *client, uint32_t valid_ms);
LOCKD_PUBLIC int64_t lockd_lease_valid_for(struct lockd_client *client, uint32_t ttl_ms);

/* For a gateway whose caller has left before it could be told of the grant that the acquire number `call` reported.
 * Unless another call has found the same grant, the lease ends within seconds if the request is not repeated. Returns
 * at once; the library continues in the background. */
LOCKD_PUBLIC enum lockd_status lockd_lease_abandon(struct lockd_client *client, const char *name,
						   const char *request_id, uint64_t call);

/* Ends an asynchronous acquire as if its timeout had passed. Has no effect if the acquire has finished, so `done` can
 * still report OK. */
LOCKD_PUBLIC enum lockd_status lockd_lease_cancel(struct lockd_client *client, uint64_t call);

#ifdef __cplusplus
}
#endif

#endif
