/* SPDX-License-Identifier: Apache-2.0 */
/* Direct calls, for bindings of languages with a global interpreter lock.
 *
 * Such a binding cannot block in C for long, because its signal handlers must run. However, a callback costs several
 * thread switches. A direct call starts an asynchronous request and waits briefly. If the result arrives in that time,
 * the call returns it. Otherwise the request continues, and its callback reports the result. */
#ifndef LOCKD_DIRECT_H
#define LOCKD_DIRECT_H

#include <lockd/lockd.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

enum lockd_direct_state {
	LOCKD_DIRECT_UNUSED = 0,
	LOCKD_DIRECT_STARTED = 1,  /* The call is in progress, or the callback reports the result. */
	LOCKD_DIRECT_FINISHED = 2, /* The struct contains the result, and there is no callback. */
};

/* Serves one request. The library does not use it after the call has returned. */
struct lockd_direct {
	size_t size;
	int timeout_ms; /* how long the call waits for the result; at least 0 */
	/* Release and reacquire the interpreter lock. The first returns the argument of the second. Both may be NULL.
	 * When unlock() is called, other threads may already close the session or the client. */
	void *(*unlock)(void);
	void (*relock)(void *state);
	lockd_grant_fn *done;
	lockd_hold_fn *hold_done; /* replaces `done` in lockd_direct_acquire_with() */
	void *user;
	/* The library sets the remaining members, which start as 0. It changes `state` only under the interpreter
	 * lock. */
	enum lockd_direct_state state;
	enum lockd_status status;
	uint64_t token, revision; /* of an acquire; for a hold, the token is that of the first name */
	struct lockd_hold *hold;
};

/* The other arguments are those of the corresponding asynchronous functions. Each function returns 1 if it has used
 * `call`. It returns 0 and has no effect if `call` is invalid or used, if a handle is NULL, if the client is closing or
 * belongs to the parent process, or if it is called from a callback. */
LOCKD_PUBLIC int lockd_direct_acquire(struct lockd_session *session, const char *name, const char *value, int wait_ms,
				      uint64_t *ret_sequence, struct lockd_direct *call);
LOCKD_PUBLIC int lockd_direct_acquire_with(struct lockd_session *session, const struct lockd_with *with,
					   uint64_t *ret_sequence, struct lockd_direct *call);
LOCKD_PUBLIC int lockd_direct_release(struct lockd_session *session, const char *name, uint64_t token,
				      struct lockd_direct *call);
/* Releases *hold without a cooldown, and sets it to NULL before unlock() is called. With LOCKD_RELEASE_NOWAIT, the
 * call finishes at once. */
LOCKD_PUBLIC int lockd_direct_hold_release(struct lockd_hold **hold, struct lockd_direct *call);

#ifdef __cplusplus
}
#endif

#endif
