lockd_watch(3)

# NAME

lockd_watch, lockd_watch_with, lockd_watch_stop, lockd_get_history, lockd_history_free - lock events and history

# SYNOPSIS

*#include <lockd/lockd.h>*

```
typedef void lockd_news_fn(void *user, const struct lockd_news *news);
typedef void lockd_start_fn(void *user, const char *resume);

enum lockd_status lockd_watch(struct lockd_client *client, const char *prefix, const char *resume,
                              lockd_news_fn *on_news, void *user, struct lockd_watcher **ret);
enum lockd_status lockd_watch_with(struct lockd_client *client,
                                   const struct lockd_watch_options *options, struct lockd_watcher **ret);
void lockd_watch_stop(struct lockd_watcher *watch);

enum lockd_status lockd_get_history(struct lockd_client *client, const char *name, size_t max,
                                    int timeout_ms, struct lockd_history **ret);
void lockd_history_free(struct lockd_history *history);
```

# DESCRIPTION

*lockd_watch*() calls _on_news_ with an event (_struct lockd_news_) for every change to a lock whose name starts with
_prefix_. The watch continues across leader changes. The events of one lock arrive in order, even if the lock moves to
another Raft group. Events of different locks are ordered only within a group.

To continue an earlier watch, even in another process, pass the _resume_ cursor of its last event. If _resume_ is NULL,
every event after *lockd_watch*() returns is delivered or reported as a gap.

*LOCKD_NEWS_GRANTED*
	A session acquired the lock. A downgrade to a shared lock is reported as *LOCKD_NEWS_RELEASED* with the old
	token, followed by *LOCKD_NEWS_GRANTED* with the new one. The lock is not free in between.

*LOCKD_NEWS_RELEASED*
	The holder released the lock or closed its session.

*LOCKD_NEWS_LOST*
	The holder's session expired.

*LOCKD_NEWS_BROKEN*
	An operator revoked the lock.

*LOCKD_NEWS_RECALLED*
	The holder was asked to release the lock.

*LOCKD_NEWS_RESTING*, *LOCKD_NEWS_WOKEN*
	A cooldown started or ended.

*LOCKD_NEWS_GAP*
	Events were missed, because the cluster keeps only a limited history. Read the current state with
	*lockd_look_below*(3).

	A gap is also reported if events cannot be ordered across a move: the watch started during the move, or the
	lock's previous group did not respond for 5 seconds. Late events from that group are followed by another gap.

_cause_ explains a recall or the end of a grant, with one of the words listed under *history* in *lockctl*(1), or is
empty. _revoked_ is nonzero if the cause is a revocation. _time_ms_ is this host's Unix time less _age_ms_. For an event
that the node replayed from its log or received late, _age_is_minimum_ is nonzero, and the event may be older.

*lockd_watch_stop*() ends a watch. No callback runs after it returns. Do not call it from the watch's own callback.

## Start of a watch

A watch starts when every Raft group has confirmed it, so an unreachable cluster is not an error. Its callbacks can run
before the call that creates it returns. Without a cursor, *lockd_watch*() waits up to 2 seconds for the start. It does
not wait in a callback or after *lockd_poll_fd*(3). If the call returns before the start, the watch reports
*LOCKD_NEWS_GAP* when it starts.

*lockd_watch_with*() never waits, which suits event loops. Its options are the arguments of *lockd_watch*() and these:

_on_start_
	A _lockd_start_fn_ that is called once, at the start. Every later event is delivered or reported as a gap. It
	receives a cursor, so a program can resume before its first event. Events from the groups that confirmed first
	can arrive earlier; a watch that resumes from one of those reports a gap.

_late_ms_
	If a watch without a cursor takes at least this long to start, it reports a gap before _on_start_ is called. A
	program that waits for the start sets this to its time limit. 0 disables the gap.

_on_refused_
	Called with *LIMIT* instead of _on_start_ if the cluster has too many watches. No callback follows, and the
	program must still stop the watch.

A cluster serves 1,024 watches, and up to 128 more for principals that have few. If the library can neither return
*LIMIT* nor call _on_refused_, the watch retries every 1 to 2 seconds. So does a watch that has started, if it finds no
room after a reconnect or a leader change. *lockd_last_error*(3) then names the limit.

To resume a watch that never started, use the cursor *LOCKD_RESUME_UNKNOWN*, which begins with a gap for each group.

## History

*lockd_get_history*() returns up to _max_ recent events of one lock, newest first; 0 returns all retained events. The
history comes from the leader's memory. It includes the events from before a slot move if that node still has them from
the previous group. _incomplete_ is nonzero if the node may lack older events. Free the result with
*lockd_history_free*().

# ERRORS

*LIMIT*
	The cluster has too many watches, and _ret_ is set to NULL. See also CONVENTIONS in *lockd*(3).

# SEE ALSO

*lockd*(3), *lockd_observe*(3), *lockd_look*(3), *lockd_acquire_with*(3)
