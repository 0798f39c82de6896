/* SPDX-License-Identifier: Apache-2.0 */
/* Prefix watches. A watch has one ordered stream of events per group, which is resumed after a reconnect.
 * The watch has started when every group has confirmed its subscription, because each stream then has a position.
 *
 * A lock that moves has events in two streams. To keep them in order, a stream pauses at the IMPORTED marker of a move
 * until the source's stream has passed the EXPORTED marker. Exports precede imports in real time, so streams never wait
 * in a cycle. If a stream skips an import instead (it starts later, loses history, or stops waiting for an unreachable
 * source), the program receives a gap after the source's last event for the slot. */
#ifndef CLIENT_LIB_READ_WATCH_H
#define CLIENT_LIB_READ_WATCH_H

#include "client-lib/src/base/pool.h"

#include "api/client.pb-c.h"
#include "api/limits.h"

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>
#include <lockd/watch.h>

struct lockd__connection;
struct lockd__group;

enum {
	/* Maximum number of events queued for the callback. A stream that would exceed it is unsubscribed, and
	 * subscribes again when the queue is half empty. The cluster then replays the missed events or reports a
	 * gap. */
	LOCKD__WATCH_EVENTS_MAX = 4096,
};

struct lockd__watch_event {
	STAILQ_ENTRY(lockd__watch_event) link;
	bool start;   /* a notice for on_start; only news.resume is used */
	bool refusal; /* a notice for on_refused */
	struct lockd_news news;
	struct lockd__pool pool;
};

/* A packed event that arrived while its stream was paused. */
struct lockd__deferred {
	STAILQ_ENTRY(lockd__deferred) link;
	size_t bytes;
	uint8_t packed[];
};

/* The events of one group. */
struct lockd__stream {
	RB_ENTRY(lockd__stream) node; /* client->streams, while it is subscribed */
	struct lockd_watcher *watch;
	struct lockd__connection *connection; /* where it is subscribed; NULL: not subscribed */
	uint64_t frame_id;
	int64_t retry_us;
	uint64_t after;  /* last revision that was consumed completely; 0: the subscription reply sets it */
	uint64_t taken;  /* events of the next revision that have been consumed */
	uint64_t passed; /* events of that revision seen in the current subscription */
	bool lost;       /* the resume position is unknown, so a gap must be reported */
	bool confirmed;  /* the group has accepted a subscription of this stream */

	uint32_t move;     /* the stream has passed all moves up to this one; a group's moves have ascending numbers */
	uint32_t expected; /* first move to this group whose export was passed but not its import; 0: none */
	bool overdue;      /* another stream gave up waiting for this one, which has been silent since */
	struct {
		struct lockd__stream *source; /* NULL: not paused */
		uint32_t move;
		uint64_t source_after; /* position of the source when the timer was started */
		int64_t until_us;
	} pause;
	STAILQ_HEAD(, lockd__deferred) deferred;
	unsigned n_deferred;
};

struct lockd_watcher {
	TAILQ_ENTRY(lockd_watcher) link;    /* client->watches */
	TAILQ_ENTRY(lockd_watcher) newsful; /* client->newsful, while events are queued */
	struct lockd_client *client;
	char *prefix;
	lockd_news_fn *on_news;
	lockd_start_fn *on_start;                                 /* may be NULL */
	void (*on_refused)(void *user, enum lockd_status status); /* may be NULL */
	void *user;
	bool started, refused;
	int64_t late_us; /* a start at or after this time is reported as a gap */
	bool awaited;    /* lockd_watch() is waiting for the start */
	bool stopping;   /* lockd_watch_stop() is waiting, so no stream may subscribe again */
	struct lockd__stream streams[LIMIT_GROUPS_MAX]; /* one per group */
	STAILQ_HEAD(, lockd__watch_event) news;
	unsigned n_news;
	bool reported; /* the program has received an event, from this watch or the one that it resumes */
};

TAILQ_HEAD(lockd__watches, lockd_watcher);
RB_HEAD(lockd__streams, lockd__stream); /* by frame_id */

/* All functions require the client's mutex. They correspond to those in observe.h. */
int64_t lockd__watch_flush(struct lockd_client *client, int64_t now_us);
void lockd__watch_put_back(struct lockd_client *client, const struct lockd__group *group,
			   const struct lockd__connection *connection);
/* Call when the number of groups has grown from `n_before`. */
void lockd__watch_widen(struct lockd_client *client, size_t n_before);
bool lockd__watch_answered(struct lockd_client *client, struct lockd__connection *connection, uint64_t frame_id,
			   const Client__Reply *reply);
bool lockd__watch_event(struct lockd_client *client, uint64_t frame_id, const Client__Event *event);
/* Dequeues the next event, or returns NULL. Free the event with lockd__watch_event_free(). */
struct lockd__watch_event *lockd__watch_take(struct lockd_client *client, struct lockd_watcher **ret_watch);
void lockd__watch_event_free(struct lockd__watch_event *news);
void lockd__watch_free(struct lockd_watcher *watch);

#endif
