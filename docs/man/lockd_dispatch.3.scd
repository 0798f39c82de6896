lockd_dispatch(3)

# NAME

lockd_dispatch, lockd_poll_fd, lockd_set_batching, lockd_set_async_timeout - use the library in an application's event loop

# SYNOPSIS

*#include <lockd/lockd.h>*

```
enum lockd_status lockd_poll_fd(struct lockd_client *client, int *ret_fd);
enum lockd_status lockd_dispatch(struct lockd_client *client);
enum lockd_status lockd_set_batching(struct lockd_client *client, int enabled);
enum lockd_status lockd_set_async_timeout(struct lockd_client *client, int timeout_ms);
```

# DESCRIPTION

The first two functions move the callbacks from the library's thread to one of the application.

*lockd_poll_fd*() stores in _ret_fd_ a file descriptor for *poll*(2) or *epoll*(7). It is readable while callbacks are
pending. Call this function before opening any session, observation or watch. The client owns the descriptor, so do not
read from it or close it.

*lockd_dispatch*() runs pending callbacks without blocking. If there are many, it runs one batch and the descriptor
stays readable. Of two threads that call it at once, only one runs callbacks.

Requests and keep-alives continue in the background, so a slow event loop causes no lease to expire.

*lockd_session_close*(3) and *lockd_close*(3) themselves run the callbacks of the requests that they end.

The requests that one batch of callbacks makes are sent together. Any other asynchronous call sends its request at once.
To save writes and commits, enable *lockd_set_batching*() around a burst of such calls. While batching is enabled, a
session's acquires, releases and value changes wait for up to 2 ms if they have a callback, and so do the calls for
leases by name. Disabling it sends them, and so does any other request.

*lockd_set_async_timeout*() sets the timeout of the later asynchronous calls that have no argument for one: the opening
of a session, and its acquires, releases and value changes. For an acquire, the timeout begins at the end of _wait_ms_,
so only *lockd_cancel*(3) ends an unlimited wait. A call that times out has the same result and effect as its blocking
form. *LOCKD_FOREVER* disables the timeout, and 0 restores the default:

- An acquire times out 1 s after _wait_ms_, but not within 3 s of the call, or of the last result that a session of the
  client has received from the lock's Raft group. A backlog of requests therefore causes no timeout.
- An open continues through an outage. It fails within 3 s if the client's credentials are unreadable or rejected.
- A release or value change ends with the session's lease.

Both settings apply to all threads of the client, and calls do not nest. The functions never block. They may be called
from a callback, and without *lockd_poll_fd*().

# ERRORS

*MISUSE*
	*lockd_poll_fd*() was first called too late, or *lockd_dispatch*() was called before it or from a callback. See
	also CONVENTIONS in *lockd*(3).

# EXAMPLES

_examples/loop.c_ is a daemon that leads with *lockd_lead_async*(3) and works on items with *lockd_run_async*(3). It
calls *lockd_run_token*(3) before each step of its work, and all its locks share this callback:

```
static void on_event(void *job, const struct lockd_run_event *event) {
	if (event->kind == LOCKD_RUN_STOP)
		(void)lockd_run_end(event->call, LOCKD_END_AGAIN, 0);
	else if (job == &leader && (event->status == LOCKD_DENIED || event->status == LOCKD_UNREACHABLE))
		errx(1, "cannot campaign: %s", event->error);
	else if (event->kind == LOCKD_RUN_ENDED)
		finish_job(job, event->error);
}
```

# SEE ALSO

*lockd*(3), *lockd_open*(3), *lockd_run_async*(3), *lockd_observe*(3)
