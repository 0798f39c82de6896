/* SPDX-License-Identifier: Apache-2.0 */
/* Lock events, lock history and detailed lock state. This file is included by <lockd/lockd.h>.
 *
 * Later versions may append members to these structs. Do not allocate them or copy them by value. */
#ifndef LOCKD_WATCH_H
#define LOCKD_WATCH_H

#include <lockd/lockd.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

struct lockd_watcher;

enum lockd_news_kind {
	LOCKD_NEWS_GAP = 2, /* events were missed; read the current state with lockd_look_below() */
	LOCKD_NEWS_GRANTED = 10,
	LOCKD_NEWS_RELEASED = 11, /* the holder released the lock or closed its session */
	LOCKD_NEWS_LOST = 12,     /* the holder's session expired */
	LOCKD_NEWS_BROKEN = 13,   /* an operator revoked the lock */
	LOCKD_NEWS_RECALLED = 14, /* the holder was asked to release the lock */
	LOCKD_NEWS_RESTING = 15,  /* a cooldown started */
	LOCKD_NEWS_WOKEN = 16,    /* the cooldown ended */
};

struct lockd_news {
	int kind; /* enum lockd_news_kind; later versions may add kinds */
	const char *name, *value;
	uint64_t token;
	const char *session, *owner, *host; /* the session concerned; empty if there is none */
	uint32_t pid;
	uint64_t age_ms;    /* age of the event, by the responding node's clock */
	const char *resume; /* watch only: pass this to lockd_watch() to resume after this event */
	int age_is_minimum; /* the event may be older, because the node applied it late */
	const char *label;  /* of the session */
	const char *cause;  /* such as "revoked" or "max-hold", see lockd_watch(3); empty if the kind says it all */
	int revoked;        /* the recall or the end of the grant was a revocation */
	uint64_t time_ms;   /* this host's Unix time less age_ms; 0 for a gap */
};

typedef void lockd_news_fn(void *user, const struct lockd_news *news);

/* A cursor for a position that is not known. A watch that resumes from it begins with LOCKD_NEWS_GAP. */
#define LOCKD_RESUME_UNKNOWN "0-0"

/* Calls on_news for every event on locks whose names start with `prefix`. Events of one lock arrive in order, across
 * leader changes, reconnects and slot moves. LOCKD_NEWS_GAP reports missed or reordered events.
 *
 * If `resume` is NULL, every event after the call returns is delivered or reported as a gap. The call waits up to 2 s
 * for the watch to start, except in a callback or after lockd_poll_fd(). If it returns earlier than the start, a gap is
 * reported at the start. A call that waits returns LIMIT if the cluster has too many watches. */
LOCKD_PUBLIC enum lockd_status lockd_watch(struct lockd_client *client, const char *prefix, const char *resume,
					   lockd_news_fn *on_news, void *user, struct lockd_watcher **ret);

/* `resume` is the cursor of the watch's current position. It is valid during the callback. */
typedef void lockd_start_fn(void *user, const char *resume);

/* Set `size` to sizeof(struct lockd_watch_options), and set on_news. Other members may be 0. */
struct lockd_watch_options {
	size_t size;
	const char *prefix, *resume; /* as for lockd_watch() */
	uint32_t late_ms;            /* without `resume`: report a gap if the start takes this long; 0: never */
	lockd_news_fn *on_news;
	/* Called once, when every Raft group has confirmed the watch. Every later event is delivered or reported as a
	 * gap. Events of the groups that confirmed first can arrive before this call. */
	lockd_start_fn *on_start;
	void *user;
	/* Called with LIMIT instead of on_start if the cluster has too many watches. No callback follows, and the
	 * program must still stop the watch. NULL: the watch retries until there is room. */
	void (*on_refused)(void *user, enum lockd_status status);
};

/* Like lockd_watch(), but never waits. */
LOCKD_PUBLIC enum lockd_status lockd_watch_with(struct lockd_client *client, const struct lockd_watch_options *options,
						struct lockd_watcher **ret);

/* Stops the watch. No callback runs after this returns. Do not call it from the watch's callback. NULL is ignored. */
LOCKD_PUBLIC void lockd_watch_stop(struct lockd_watcher *watch);

struct lockd_history {
	size_t n;
	const struct lockd_news *const *news; /* newest first */
	int more;                             /* older events were omitted */
	uint32_t node;                        /* the responding node; each node keeps its own history */
	int incomplete; /* the node may lack older events, after a restart, a snapshot, a slot move or an overflow */
};

/* Returns up to `max` recent events of one lock, or all retained events if `max` is 0. */
LOCKD_PUBLIC enum lockd_status lockd_get_history(struct lockd_client *client, const char *name, size_t max,
						 int timeout_ms, struct lockd_history **ret);
LOCKD_PUBLIC void lockd_history_free(struct lockd_history *history);

/* A holder or waiter. */
struct lockd_person {
	const char *session, *owner, *host, *label;
	uint32_t pid, ttl_ms;
	uint32_t lease_ms;  /* time until the session expires unless it is renewed; 0: unknown */
	int detached;       /* the session has ended and its locks are reserved for a successor */
	int barred;         /* renewal of the session is blocked */
	size_t n_waits_for; /* first holder only: number of locks that it is waiting for */
	const char *const *waits_for;
	const char *value;      /* waiter only: the value that it will publish as holder */
	const char *principal;  /* authenticated identity, such as "user:app"; empty if anonymous */
	uint32_t held, waiting; /* grants and waiting requests of the session in the lock's Raft group */
	uint64_t token;         /* holder only: its fencing token */
	uint64_t ttl_version;   /* of an exclusive lease by name (lease.h), and 1 until it is claimed; otherwise 0 */
	uint64_t waited_ms;     /* waiter only: its time in the queue */
	int waited_is_minimum;  /* like held_is_minimum */
	int connection_closed;  /* the leader saw the connection of the last renewal close; 0 for a lease by name */
};

/* A lock that is held or in cooldown. */
struct lockd_view {
	const char *name, *value;
	uint64_t token, held_ms;
	uint32_t grants; /* number of holders */
	size_t n_holders;
	const struct lockd_person *const *holders; /* lockd_look_below() returns at most one */
	uint64_t waiting;
	size_t n_waiters;
	const struct lockd_person *const *waiters; /* in queue order; lockd_look() only */
	int shared, kept, recalled;
	uint64_t taken;                 /* permits in use */
	uint32_t of;                    /* semaphore size; 0: exclusive lock */
	uint32_t rest_ms, rest_left_ms; /* length of the cooldown (0: none), and upper bound on the time left */
	uint64_t revision;              /* revision of the grant */
	int held_is_minimum; /* the grant may be older than held_ms, after a restart, a loss of contact or a slot move */
};

struct lockd_views {
	size_t n;
	const struct lockd_view *const *views;
	struct lockd_answer answer;
};

/* Returns the full state of one lock, or NOT_FOUND if it is neither held nor in cooldown. */
LOCKD_PUBLIC enum lockd_status lockd_look(struct lockd_client *client, const char *name, const struct lockd_read *read,
					  int timeout_ms, struct lockd_views **ret);
/* Returns all locks whose names start with `prefix`. */
LOCKD_PUBLIC enum lockd_status lockd_look_below(struct lockd_client *client, const char *prefix,
						const struct lockd_read *read, int timeout_ms,
						struct lockd_views **ret);
/* Returns the oldest waiting requests of each Raft group, each as a view with only a name and one waiter.
 * *ret_incomplete is nonzero if a group has more, or has not responded within half of the timeout. */
LOCKD_PUBLIC enum lockd_status lockd_look_waits(struct lockd_client *client, int timeout_ms, struct lockd_views **ret,
						int *ret_incomplete);
LOCKD_PUBLIC void lockd_views_free(struct lockd_views *views);

/* `view` is NULL unless the status is OK, and is valid during the callback. */
typedef void lockd_view_fn(void *user, enum lockd_status status, const struct lockd_view *view);

/* If this function returns OK, `done` is called once with the result of a linearizable lockd_look(). */
LOCKD_PUBLIC enum lockd_status lockd_look_async(struct lockd_client *client, const char *name, int timeout_ms,
						lockd_view_fn *done, void *user);

#ifdef __cplusplus
}
#endif

#endif
