/* SPDX-License-Identifier: Apache-2.0 */
/* HTTP sessions: cluster sessions that lockd-web keeps alive while an HTTP client keeps sending requests.
 *
 * Responses report `lease_ms`, the lease time remaining when the response was built. The client counts it from when it
 * *sent* the request, so its deadline passes before lockd-web closes the session:
 *
 *   sent + lease_ms <= responded + lease_ms < responded + TTL
 *
 * The lease is shorter than the TTL by the permitted clock drift. If lockd-web crashes or is partitioned, the session
 * expires in the cluster after every reported lease has ended. A clean shutdown also leaves sessions to expire, because
 * closing them would cut those leases short.
 *
 * Each hold has a key within its session, which the client may choose. An acquire with an existing key joins the
 * earlier request, so retries are idempotent. An acquire returns QUEUED after WEB_ACQUIRE_MS_MAX or a quarter of the
 * TTL, whichever is shorter. The client then repeats it and keeps its queue position. Only requests keep a session
 * alive; the state of the connection is irrelevant. A granted hold lasts until it is released or the session ends,
 * whether or not an acquire has returned it. */
#ifndef GATEWAYS_HTTP_HANDLERS_SESSION_H
#define GATEWAYS_HTTP_HANDLERS_SESSION_H

#include <bsd/sys/queue.h>
#include <jansson.h>
#include <lockd/lockd.h>

struct http_session;
struct request;
struct user;

bool http_sessions_start(void);
/* Stops the expiry thread. The sessions stay open. */
void http_sessions_stop(void);
/* Call after lockd_close(), when no callback can run. */
void http_sessions_free(void);

/* Returns whether the key has this instance's prefix. Sessions opened by other instances are unknown here. */
bool http_sessions_issued(const char *key);

/* Takes ownership of `handle` and stores a pinned session in *ret. On failure (LIMIT if the table is full), the caller
 * still owns `handle`. */
enum lockd_status http_session_add(struct user *user, struct lockd_session *handle, const char *host, const char *label,
				   struct http_session **ret);
/* Finds a session and pins it, so that it is not freed during the request. Returns NULL if the key is unknown, the
 * lease has expired, or the session belongs to another user or to a cluster that was replaced. */
struct http_session *http_session_find(const struct user *user, const char *key);
/* Drops the pin and restarts the session's TTL. */
void http_session_unpin(struct http_session *session);
/* Ends the session's other requests, then closes it. Consumes the pin. */
enum lockd_status http_session_close(struct http_session *session, int timeout_ms);

/* Returns the remaining lease time, or 0 if the lease has expired. */
int64_t http_session_lease_ms(struct http_session *session);
/* Returns the session with its lease and holds. */
json_t *http_session_document(struct http_session *session);
/* Returns one hold with the session's lease, or NULL if it is not held. */
json_t *http_session_hold_document(struct http_session *session, const char *key);

enum { HOLD_KEY_BYTES_MAX = 64 };

/* An HTTP request that waits for the result of an acquire. The caller sets `request` and `key`. */
struct hold_poll {
	struct request *request;
	char key[HOLD_KEY_BYTES_MAX + 1]; /* an empty key is replaced by a generated one */
	struct http_session *session;
	int wait_ms; /* how long the request may wait */
	struct hold *hold;
	LIST_ENTRY(hold_poll) next;
};

/* Starts an acquire, or joins the one with this key. On OK, the request is woken when there is a result, and the caller
 * must call http_session_end_poll(). Returns MISMATCH if the key is in use for a different request. */
enum lockd_status http_session_acquire(struct http_session *session, const struct lockd_with *with,
				       struct hold_poll *poll);
/* Returns the result of the acquire, or QUEUED if it is still waiting. */
enum lockd_status http_session_end_poll(struct hold_poll *poll);
/* Releases the hold or cancels its wait. Returns QUEUED if `done` will be called with the result, and NOT_HOLDER if the
 * key is unknown. */
enum lockd_status http_session_release(struct http_session *session, const char *key, uint32_t cooldown_ms,
				       lockd_grant_fn *done, void *user);
/* Downgrades the hold to shared mode, which gives it a new fencing token. */
enum lockd_status http_session_share(struct http_session *session, const char *key, int timeout_ms);
/* Changes the value of each lock of the hold, and stops at the first error. */
enum lockd_status http_session_set_value(struct http_session *session, const char *key, const char *value,
					 int timeout_ms);

#endif
