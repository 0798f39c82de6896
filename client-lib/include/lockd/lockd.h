/* SPDX-License-Identifier: Apache-2.0 */
/* liblockd: locks, leases and elections from a lockd cluster.
 *
 * Start with lockd_run() and lockd_lead() in <lockd/run.h>, and the holds in <lockd/hold.h>. lockd(3) has examples, and
 * the rules for thread cancellation, signals, fork and exit.
 *
 * A client handle (struct lockd_client) keeps one warm connection to each node and follows the leader by itself.
 * Sessions (struct lockd_session) are leases: while one is kept alive, which happens in the background, what it holds
 * stays held. A lock is granted to a session together with a token that is greater than every earlier token of that
 * lock; hand the token to the resource that the lock protects and let it refuse smaller ones (<lockd/fence.h>): nothing
 * else protects it from a holder that was paused past its deadline.
 *
 * Every blocking call takes a time-out in milliseconds (LOCKD_FOREVER: none). To open a session, to acquire and to release
 * there are calls ending in _async, which return at once and tell the result by a callback. Results are enum
 * lockd_status: 0 is success, and lockd_status_outcome() says of any other whether the request was done, was not done, or
 * may have been. UNKNOWN is resolved by lockd_resolve() with the same sequence: the library goes on asking in the
 * background (an acquire that was given up is cancelled).
 *
 * Threads: all calls may be made from any thread at any time, but do not start a call on a handle that is closed or
 * being closed. Calls that are already in progress return CLOSED.
 * Each client has one I/O thread, and starts a second thread for its callbacks with the first session. Callbacks
 * run one at a time per client. They may call _async functions and accessors, but no blocking function. A slow callback
 * delays other callbacks and the requests that callbacks have made, but no keep-alive. A program with an event loop can
 * run the callbacks itself: see lockd_poll_fd().
 *
 * Fork: a handle belongs to the process that opened it; in a child every call on it returns LOCKD_FORKED, and what it holds
 * stays the parent's. The child can open its own handle, which works as in any other process.
 *
 * Times are CLOCK_BOOTTIME; strings are UTF-8 without control characters. */
#ifndef LOCKD_LOCKD_H
#define LOCKD_LOCKD_H

#include <lockd/status.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

struct lockd_client;
struct lockd_session;
struct lockd_observation;

enum { LOCKD_FOREVER = -1, LOCKD_TRY = 0 };

/* ---- Client ----------------------------------------------------------------------------------------------------- */

struct lockd_options {
	const char *endpoints; /* "host:port,host:port"; a bare host means port 7600, and what begins with a slash is the path
				  of a node's Unix socket. NULL: LOCKD_ENDPOINTS, lockctl.conf, or 127.0.0.1:7600 */
	const char *owner;     /* shown with every session; NULL: the user's name */
	const char *host;      /* NULL: the host's name */
};

/* Opens a handle. Does not wait for the cluster: an unreachable one shows in the first call that needs it. `options`
 * may be NULL and is not kept. MISUSE: malformed endpoints. NO_MEMORY. */
LOCKD_PUBLIC enum lockd_status lockd_open(const struct lockd_options *options, struct lockd_client **ret);

/* The same, with certificates for TLS. Begin with {.size = sizeof(struct lockd_access)}; all else may be NULL.
 *
 * tls_ca: PEM file with the authorities that sign certificates of nodes; tls_cert, tls_key: this program's own certificate and
 * its key. Those that are not named come from LOCKD_TLS_CA, LOCKD_TLS_CERT and LOCKD_TLS_KEY, then from tls-ca, tls-cert and
 * tls-key in ~/.config/lockd/lockctl.conf, then in /etc/lockd/lockctl.conf: so for lockd_open(), too. If nobody names any,
 * connections are plain, and they are where tls_ca is "off".
 *
 * tls_crl (LOCKD_TLS_CRL, tls-crl): an optional PEM file with certificate revocation lists, or "off". The client
 * refuses nodes whose certificate chain is revoked. Changed files are reloaded within seconds, and connections to nodes
 * that are no longer trusted are closed.
 *
 * If the endpoints are https:// URLs of lockd-web, the client connects through tunnels. It then needs no certificate,
 * and signs in with the token in bearer_token_file, LOCKD_BEARER_TOKEN_FILE or LOCKD_BEARER_TOKEN. It reads the file
 * every second. tls_ca verifies the gateways, and defaults to the system's CAs. */
struct lockd_access {
	size_t size;
	const char *endpoints, *owner, *host; /* as in struct lockd_options */
	const char *tls_ca, *tls_cert, *tls_key;
	const char *tls_crl;
	const char *bearer_token_file;
};

/* What is wrong with certificates shows like an unreachable cluster; lockd_last_error() says what it is. */
LOCKD_PUBLIC enum lockd_status lockd_open_with(const struct lockd_access *access, struct lockd_client **ret);

/* Ends the handle, its sessions and observations: outstanding calls get LOCKD_CLOSED and what they wait for is given up.
 * If the leader is unreachable, a waiter stays queued and can be granted the lock until its session expires.
 * Sessions are left to expire unless lockd_session_close() was called. Returns when all callbacks have run. NULL is
 * ignored. Not from a callback. */
LOCKD_PUBLIC void lockd_close(struct lockd_client *client);

/* A sentence about the most recent failure to reach or to speak with the cluster ("10.0.0.1:7600: connection refused;
 * …"), for people. What the cluster said when it refused a request stands in front, followed by "no quorum: …"
 * if too few voters are up, or "no connection to the leader: …". Copied into `text`, cut to `n` bytes, always
 * terminated; empty when there was none. */
LOCKD_PUBLIC void lockd_last_error(struct lockd_client *client, char *text, size_t n);

/* Returns 1 if no node is connected, and most nodes reject the client's certificate or one reports it as revoked.
 * Watches and observations then get no events. A rejection that a wrong clock explains does not count. Does not block.
 * The client keeps reconnecting. */
LOCKD_PUBLIC int lockd_is_rejected(struct lockd_client *client);

/* Returns 1 if a restore or forced recovery has replaced the client's cluster, and otherwise 0. A client never changes
 * its cluster, so the program must open a new one. Does not block. */
LOCKD_PUBLIC int lockd_is_replaced(struct lockd_client *client);

/* For programs with an event loop of their own: *ret_fd is readable while callbacks are due, and from here on they run in
 * lockd_dispatch() alone. Poll it, for reading; it is the handle's, and goes with it. To be asked for before sessions,
 * observations and watches are opened, or MISUSE; again at any time. NO_MEMORY: no descriptor is to be had. */
LOCKD_PUBLIC enum lockd_status lockd_poll_fd(struct lockd_client *client, int *ret_fd);

/* Runs the callbacks that are due, on this thread, and does not wait; of very many some, and the descriptor stays readable.
 * Everything else, keep-alives too, goes on without it. Calls that end something (lockd_session_close(), lockd_close())
 * call back themselves what that ends. MISUSE: from a callback, or without lockd_poll_fd(). */
LOCKD_PUBLIC enum lockd_status lockd_dispatch(struct lockd_client *client);

/* While batching is enabled, the asynchronous acquires and releases of sessions, and the asynchronous calls of
 * <lockd/lease.h>, wait for up to 2 ms, so that they share a write and a commit. Disabling it sends them. Enable it for
 * a burst of such calls. Does not block. */
LOCKD_PUBLIC enum lockd_status lockd_set_batching(struct lockd_client *client, int enabled);

/* Sets the timeout of later asynchronous calls that have no argument for one. For an acquire it begins at the end of
 * wait_ms. 0 restores the default, which lockd_dispatch(3) describes. Does not block. */
LOCKD_PUBLIC enum lockd_status lockd_set_async_timeout(struct lockd_client *client, int timeout_ms);

/* ---- Sessions --------------------------------------------------------------------------------------------------- */

enum lockd_session_state {
	LOCKD_SAFE,     /* the lease is running; nobody else is granted what the session holds */
	LOCKD_JEOPARDY, /* keep-alives go unanswered for a third of the TTL; the lease still runs, prepare to stop */
	LOCKD_EXPIRED,  /* the lease has run out here, or the cluster has ended the session. Final: stop using what it
			   held, then release that or close the session, so that others need not wait until the cluster's
			   clock says the same */
};

typedef void lockd_session_fn(void *user, struct lockd_session *session, enum lockd_session_state state);

struct lockd_session_options {
	uint32_t ttl_ms;            /* 0: 10000, or the cluster's minimum if higher. Below the minimum: INVALID */
	const char *label;          /* shown with the session; NULL: none */
	lockd_session_fn *on_state; /* every change of state; NULL: none */
	void *user;
};

/* Opens a session and keeps it alive until it is closed. `options` may be NULL. DEADLINE leaves nothing behind: if
 * the session was opened after all, it expires after its TTL. */
LOCKD_PUBLIC enum lockd_status lockd_session_open(struct lockd_client *client,
						  const struct lockd_session_options *options, int timeout_ms,
						  struct lockd_session **ret);

/* For gateways: the same, but the session is shown with `host` and without a process ID, unless `host` is NULL. */
LOCKD_PUBLIC enum lockd_status lockd_session_open_for(struct lockd_client *client,
						      const struct lockd_session_options *options, const char *host,
						      int timeout_ms, struct lockd_session **ret);

/* `session` is NULL unless the status is OK. */
typedef void lockd_session_done_fn(void *user, enum lockd_status status, struct lockd_session *session);

/* The same without waiting: on OK `done` is called exactly once, and not otherwise. See lockd_set_async_timeout();
 * lockd_close() ends it with CLOSED. No other callback of the session comes before `done` has returned. */
LOCKD_PUBLIC enum lockd_status lockd_session_open_async(struct lockd_client *client,
							const struct lockd_session_options *options,
							lockd_session_done_fn *done, void *user);

/* Ends the session: releases all it holds, gives up all it waits for; outstanding calls get CLOSED. Whatever the
 * result, the handle is freed, its keep-alives stop and none of its callbacks will run. OK: the cluster has ended it.
 * Otherwise the library tells the cluster as soon as it can, for as long as `client` is open; without that the cluster
 * ends the session after its TTL. SESSION_EXPIRED: the lease is over; the call never waits for longer than that. NULL is
 * ignored. Not from a callback. */
LOCKD_PUBLIC enum lockd_status lockd_session_close(struct lockd_session *session, int timeout_ms);

LOCKD_PUBLIC enum lockd_session_state lockd_session_get_state(struct lockd_session *session);

/* Milliseconds of lease left, by the clock of the holder: until t_send + TTL·(1−ρ)/(1+ρ) − margin of the last
 * keep-alive that was answered. 0: none, stop. The answer ages: ask again behind every wait. */
LOCKD_PUBLIC int64_t lockd_session_remaining_ms(struct lockd_session *session);

/* Declares that the program stops its work when `margin_ms` of the lease remain, at most half of the TTL; 0 restores the
 * default. LOCKD_SIGNAL_LOST fires at that time, and the library does not delay a reconnection beyond it. */
LOCKD_PUBLIC enum lockd_status lockd_session_set_margin(struct lockd_session *session, uint32_t margin_ms);

/* Like lockd_last_error(), but describes why the session has expired, or else why its renewal is or last was overdue. */
LOCKD_PUBLIC void lockd_session_last_error(struct lockd_session *session, char *text, size_t n);

/* "epoch.group.opened" as lockctl shows it; lives as long as the session. */
LOCKD_PUBLIC const char *lockd_session_id(struct lockd_session *session);

/* Returns the TTL with which the session was opened. The default depends on the cluster's timing settings. */
LOCKD_PUBLIC uint32_t lockd_session_ttl_ms(struct lockd_session *session);

/* ---- Locks ------------------------------------------------------------------------------------------------------ */
/* These older calls and lockd_campaign() remain supported. New programs use holds, which tell the holder when to
 * stop. */

struct lockd_grant {
	uint64_t token;    /* for the protected resource */
	uint64_t revision; /* of the grant */
	uint64_t sequence; /* of the request in its session; 0 if it was refused at once. For lockd_resolve() */
};

typedef void lockd_grant_fn(void *user, enum lockd_status status, const struct lockd_grant *grant);

/* Acquires the lock `name` for the session.
 *
 * wait_ms: LOCKD_TRY: only if it is free and nobody waits (else HELD); LOCKD_FOREVER: as long as it takes; otherwise
 * the maximum time in the queue (then WAIT_EXPIRED). The cluster runs this timer, which continues across leader changes
 * and slot moves.
 *
 * value: carried by the holder and shown to observers; NULL: empty.
 *
 * timeout_ms: how long this call waits for the answer; DEADLINE cancels the seat in the background. Give it more than
 * wait_ms, or LOCKD_FOREVER.
 *
 * OK: ret_grant says with which token. Waiters are served in the order in which they queued, other requests of the
 * holder's session among them. A session that asks in vain for a lock that it holds is told the token and revision of the
 * grant that it has, as far as its last 1024 requests tell; otherwise the token is 0.
 *
 * A session can have 4096 waiting acquires in each Raft group, and they delay none of its other requests. A further
 * acquire in that group returns LIMIT only if it would have to wait. Every acquire returns LIMIT while the client has
 * 65536 outstanding requests. The library retries requests that a busy node refuses. */
LOCKD_PUBLIC enum lockd_status lockd_acquire(struct lockd_session *session, const char *name, const char *value,
					     int wait_ms, int timeout_ms, struct lockd_grant *ret_grant);
LOCKD_PUBLIC enum lockd_status lockd_acquire_async(struct lockd_session *session, const char *name, const char *value,
						   int wait_ms, lockd_grant_fn *done, void *user,
						   uint64_t *ret_sequence);

/* Gives the lock back. NOT_HOLDER: it was not held under this token any more. After DEADLINE the library goes on
 * asking until the cluster confirms the release; the same release again finds out: OK or NOT_HOLDER, either way it is not
 * held under this token. Shared holds can have the same token, and each call then releases another of them. */
LOCKD_PUBLIC enum lockd_status lockd_release(struct lockd_session *session, const char *name, uint64_t token,
					     int timeout_ms);
LOCKD_PUBLIC enum lockd_status lockd_release_async(struct lockd_session *session, const char *name, uint64_t token,
						   lockd_grant_fn *done, void *user, uint64_t *ret_sequence);

/* Changes the value of a lock that the session holds exclusively, from lockd_acquire() or as part of a hold. The token
 * stays the same, and observers receive the new value. NULL is the empty value. Changes of one lock take effect in the
 * order of the calls. After DEADLINE the change continues in the background; after UNREACHABLE it has no effect.
 * Returns NOT_HOLDER unless the lock is held exclusively with this token. */
LOCKD_PUBLIC enum lockd_status lockd_set_value(struct lockd_session *session, const char *name, uint64_t token,
					       const char *value, int timeout_ms);
LOCKD_PUBLIC enum lockd_status lockd_set_value_async(struct lockd_session *session, const char *name, uint64_t token,
						     const char *value, lockd_grant_fn *done, void *user);

/* Gives up an acquire that was started with this sequence. Its `done` is due within 1 s, with CANCELLED, with a result
 * that came first, which may be OK, or with DEADLINE if the library has to go on withdrawing the request. */
LOCKD_PUBLIC enum lockd_status lockd_cancel(struct lockd_session *session, uint64_t sequence);

/* Waits until the request with this sequence has a definite outcome and returns it. After an acquire that ended in
 * DEADLINE: CANCELLED, also if it had been granted and the cancellation gave it back, or the refusal that came first.
 * After a release: what it came to. DEADLINE: not known yet. STALE: finished long ago and forgotten. */
LOCKD_PUBLIC enum lockd_status lockd_resolve(struct lockd_session *session, uint64_t sequence, int timeout_ms,
					     struct lockd_grant *ret_grant);

/* ---- Elections -------------------------------------------------------------------------------------------------- */
/* An election is a lock that carries its holder's value. */

/* Waits to be leader: lockd_acquire() with the candidate's value (an address, say). */
static inline enum lockd_status lockd_campaign(struct lockd_session *session, const char *election, const char *value,
					       int wait_ms, int timeout_ms, struct lockd_grant *ret_grant) {
	return lockd_acquire(session, election, value, wait_ms, timeout_ms, ret_grant);
}

/* Gives leadership up. */
static inline enum lockd_status lockd_resign(struct lockd_session *session, const char *election, uint64_t token,
					     int timeout_ms) {
	return lockd_release(session, election, token, timeout_ms);
}

enum lockd_event_kind {
	LOCKD_EVENT_LEADER, /* there is a new leader or, if the token is unchanged, a new value */
	LOCKD_EVENT_VACANT, /* there is none */
	LOCKD_EVENT_GAP,    /* changes up to `revision` were lost; the state of affairs follows as the next event */
};

struct lockd_event {
	enum lockd_event_kind kind;
	uint64_t revision; /* pass the last one to lockd_observe() to go on from there */
	uint64_t token;
	const char *value, *owner, *host; /* valid during the callback; empty when VACANT or GAP */
	uint32_t pid;
};

typedef void lockd_event_fn(void *user, const struct lockd_event *event);

/* Calls back for every change of the election's leader or its value, in order, each once, across leader changes and
 * reconnects of the cluster; where that is not possible a GAP says so. after_revision 0: begin with the state of
 * affairs. */
LOCKD_PUBLIC enum lockd_status lockd_observe(struct lockd_client *client, const char *election, uint64_t after_revision,
					     lockd_event_fn *on_event, void *user, struct lockd_observation **ret);

/* Begin with {.size = sizeof(struct lockd_observer)}. */
struct lockd_observer {
	size_t size;
	const char *election;
	uint64_t after_revision;
	lockd_event_fn *on_event;
	/* Called with DENIED if the access rules hide the election, at the start or later, and with LIMIT if the cluster has
	 * too many observers to start this one. No callback follows; to retry, start another observation. NULL: the library
	 * keeps retrying, as for lockd_observe(). */
	void (*on_refused)(void *user, enum lockd_status status);
	void *user;
};

/* The same, and says so when it is refused. */
LOCKD_PUBLIC enum lockd_status lockd_observe_with(struct lockd_client *client, const struct lockd_observer *observer,
						  struct lockd_observation **ret);
/* Ends it; when it returns, no callback runs or will run. Not from its own callback. NULL is ignored. */
LOCKD_PUBLIC void lockd_observe_stop(struct lockd_observation *observation);

/* ---- Looking ---------------------------------------------------------------------------------------------------- */
/* Results are freed by their own free function; all strings belong to them. */

enum lockd_read_level {
	LOCKD_READ_LINEARIZABLE, /* sees every operation that was answered before the call */
	LOCKD_READ_SESSION,      /* never goes back: sees at least what this handle has been answered so far */
	LOCKD_READ_STALE,        /* what the asked node has applied, however old: see `age_ms` */
};

/* How to read. NULL, and {0}: linearizable, at the leader. */
struct lockd_read {
	enum lockd_read_level level;
	uint64_t at_least; /* SESSION: a revision that must have been applied, from another handle or process. Not for a list that
			      comes from several groups (INVALID) */
	uint32_t node;     /* ask this one only (UNREACHABLE when it does not answer). 0: the leader; for SESSION and
			      STALE any connected node, rather a follower, so that the leader has less to do */
};

/* What a result is worth. */
struct lockd_answer {
	enum lockd_read_level level;
	uint32_t node;     /* who answered */
	uint64_t revision; /* of the state that was read; of a long list: of its last page; 0: it comes from several groups */
	int64_t age_ms;    /* STALE, SESSION: since the node last heard of its leader, 0: it leads, -1: it never has */
};

struct lockd_session_info {
	const char *id, *owner, *host, *label;
	uint32_t pid, ttl_ms, held, waiting;
};

struct lockd_lock_info {
	const char *name, *value;
	uint64_t token, granted_revision;
	uint64_t held_ms; /* for display, by the leader's clock since it saw the grant */
	uint32_t waiting;
	struct lockd_session_info holder;
	const struct lockd_session_info *waiters; /* lockd_show() only, in queue order */
	size_t n_waiters;
};

struct lockd_lock_list {
	const struct lockd_lock_info *locks;
	size_t n;
	struct lockd_answer answer;
};

struct lockd_session_list {
	const struct lockd_session_info *sessions;
	size_t n;
	struct lockd_answer answer;
};

/* Flags. A member with VOTER alone keeps its vote; while a change is under way (`joint`), one with VOTER and without
 * OUTGOING is coming to vote, and one with OUTGOING and without VOTER is losing its vote. */
enum lockd_role {
	LOCKD_ROLE_VOTER = 1,
	LOCKD_ROLE_OUTGOING = 2, /* votes in the configuration that is being left */
	LOCKD_ROLE_LEARNER = 4,  /* receives the log, is counted nowhere */
	LOCKD_ROLE_LOST = 8,     /* its data folder was lost: it is being given `store` in the place of the old one */
	LOCKD_ROLE_SPARE = 16,   /* with LEARNER: may replace a dead voter */
	LOCKD_ROLE_REPLACED = 32, /* with SPARE: was a voter until another spare replaced it */
};

struct lockd_peer_info {
	uint32_t node;
	const char *peer_address, *client_address;
	const char *store; /* uuid of its data folder, hexadecimal */
	int voter;
	unsigned roles;    /* of enum lockd_role */
	uint32_t priority; /* 0 to 255: whom the others would rather follow */
	/* Known to the leader only. */
	uint64_t match;     /* highest index known to be on its disk; else 0 */
	int64_t contact_ms; /* since its last answer; -1: none */
	uint32_t rtt_us;    /* of heartbeats, smoothed; 0: not known */
	int caught_up;      /* follows closely enough to vote */
	int unfit;          /* says that it could not lead */
	int snapshot;       /* needs a snapshot */
};

/* A node that has called and is no member: lockd_change_members() can add it. */
struct lockd_candidate_info {
	uint32_t node;
	const char *store; /* uuid of its data folder, hexadecimal */
	const char *peer_address, *client_address;
	uint32_t age_ms; /* since it called */
};

struct lockd_node_info {
	const char *endpoint;
	enum lockd_status status; /* of asking this node: OK, or why the rest is empty */
	const char *reason;       /* for people, when it is not OK; else "" */
	uint32_t node, leader, group, epoch;
	const char *role, *version, *incarnation, *state_hash;
	uint64_t term, commit, applied, log_first, log_last, log_bytes, checkpoint;
	uint64_t sessions, locks, seats, pending, uptime_ms;
	uint64_t configuration_index; /* of the latest configuration */
	int joint;                    /* a change of members is under way: two majorities are needed */
	uint32_t transfer_to;         /* leader only: who is to take over */
	uint32_t lease_ms; /* leader only: what is left of its lease; UINT32_MAX: it never ends (sole voter) */
	int fit;           /* could lead: its disk keeps up, and it is not stopping */
	/* Of the state machine: the version that the log may use, and the latest that this node's program knows. The
	 * first rises to the lowest of the second among all members. */
	uint32_t machine_version, machine_version_max;
	uint32_t heartbeat_ms, promise_ms, drift_ppm, election_ms_min, election_ms_max;
	uint32_t ttl_ms_min;                 /* smallest TTL that suits these times */
	const struct lockd_peer_info *peers; /* the members, itself included */
	size_t n_peers;
	const struct lockd_candidate_info *candidates;
	size_t n_candidates;
	int disk_full;    /* admits nothing, leads nothing and votes for nobody until there is space */
	int restoring;    /* its data folder was found damaged: it gets everything from the others, and has not caught up */
	uint32_t repairs; /* how often that has happened */
	const char *damage; /* what was found the last time, for people; "" */
};

struct lockd_node_list {
	const struct lockd_node_info *nodes;
	size_t n;
};

/* Held locks whose name begins with prefix (NULL: all), in order of name. Each page of a long list is read by itself,
 * at the level asked for, and those of one list from one node as long as it is connected. */
LOCKD_PUBLIC enum lockd_status lockd_list(struct lockd_client *client, const char *prefix,
					  const struct lockd_read *read, int timeout_ms, struct lockd_lock_list **ret);
/* One lock with its waiters, as a list of one; NOT_FOUND: it is not held. Also the way to ask who leads an election. */
LOCKD_PUBLIC enum lockd_status lockd_show(struct lockd_client *client, const char *name, const struct lockd_read *read,
					  int timeout_ms, struct lockd_lock_list **ret);
LOCKD_PUBLIC void lockd_lock_list_free(struct lockd_lock_list *list);

/* In order of opening; pages as with lockd_list(). */
LOCKD_PUBLIC enum lockd_status lockd_sessions(struct lockd_client *client, const struct lockd_read *read,
					      int timeout_ms, struct lockd_session_list **ret);
LOCKD_PUBLIC void lockd_session_list_free(struct lockd_session_list *list);

/* Whose session it is, by what the nodes know rather than by what its program says: "user:ann"; "": anybody's. Of any that a
 * list of locks or sessions holds, and as long as that. */
LOCKD_PUBLIC const char *lockd_session_principal(const struct lockd_session_info *session);

/* Asks every node that it knows of, members and the configured endpoints, for its own view; not linearizable, by
 * nature. OK if at least one answered. Once one has, the silent ones are waited for until a second after the latest
 * answer, and at most until the time-out. */
LOCKD_PUBLIC enum lockd_status lockd_nodes(struct lockd_client *client, int timeout_ms, struct lockd_node_list **ret);
LOCKD_PUBLIC void lockd_node_list_free(struct lockd_node_list *list);

#ifdef __cplusplus
}
#endif

#include <lockd/hold.h>
#include <lockd/run.h>
#include <lockd/watch.h>

#endif
