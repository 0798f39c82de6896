/* SPDX-License-Identifier: Apache-2.0 */
/* The interface between the library's deterministic core and its driver (ADR 29). The core has no other source of
 * time, randomness, threads or I/O. The library links src/driver/; the simulator links its own implementation.
 *
 * The driver also implements lockd_open(), lockd_open_with(), lockd__clock_us() and lockd__clock_wall_ms(). It calls
 * the core through lockd__client_new(), lockd__client_tick(), lockd__callbacks_run() and transport/connection.h.
 *
 * Functions that take a client or a connection require the client's mutex unless stated otherwise. Only
 * the waits and lockd__driver_stop() call back into the core.
 *
 * Only lockd__driver_wait_cancellable() is a cancellation point for threads. The driver defers cancellation around its
 * other system calls, and the core does so around callbacks. */
#ifndef CLIENT_LIB_BASE_DRIVER_H
#define CLIENT_LIB_BASE_DRIVER_H

#include <stddef.h>
#include <stdint.h>

struct lockd_client;
struct lockd__cancellation;
struct lockd__connection;

/* Each driver defines these three. */
struct lockd__driver;  /* per client */
struct lockd__socket;  /* per connection */
struct lockd__sleeper; /* per waiting thread */

/* A condition variable. It is initialised to zero and needs no destruction. */
struct lockd__condition {
	struct lockd__sleeper *first;
};

void lockd__driver_random(void *bytes, size_t n);

/* Identifies the calling thread. */
const void *lockd__driver_thread(void);

/* Whether the client was opened by an ancestor of this process. Does not require the mutex. */
bool lockd__driver_is_forked(const struct lockd_client *client);

void lockd__driver_lock(struct lockd_client *client);

/* Releases the mutex. The driver then serves and clears the core's requests: `output_pending`, `kicked` and
 * `callbacks_due` in struct lockd_client. It may hold output back while the calling thread runs callbacks, and briefly
 * if `output_delayable` or `batch_delay_us` is set. */
void lockd__driver_unlock(struct lockd_client *client);

/* Releases the mutex in the same way until the condition is signalled or the deadline passes. May return early. */
void lockd__driver_wait(struct lockd_client *client, struct lockd__condition *condition, int64_t deadline_us);

/* Like lockd__driver_wait(), but also ends when the caller gives up (base/cancellation.h). */
void lockd__driver_wait_cancellable(struct lockd_client *client, struct lockd__condition *condition,
				    int64_t deadline_us, const struct lockd__cancellation *cancellation);

/* Makes lockd_run_cancel() wake this client's waits. Returns false if out of resources. */
bool lockd__driver_watch_cancellers(struct lockd_client *client);

/* Disables cancellation of the calling thread. Returns the state for lockd__driver_restore_cancellation(). */
int lockd__driver_defer_cancellation(void);
void lockd__driver_restore_cancellation(int state);

/* Calls relock(state) for a direct call, possibly after waiting for other threads to do so. Needs no client. */
void lockd__driver_relock(void (*relock)(void *state), void *state);
/* How long the request of a direct call may wait for those of the threads that are queued there; 0 if they are few. */
int64_t lockd__driver_relock_send_delay_us(void);

/* Wakes every thread that waits for the condition. */
void lockd__driver_signal(struct lockd__condition *condition);

/* Starts connecting to "host:port" or a socket path and sets connection->socket. Returns false if out of memory. */
bool lockd__driver_connect(struct lockd__connection *connection, const char *address);

/* Closes the socket. If the client is closing, the driver first writes as much pending output as possible without
 * blocking. Otherwise it discards the undelivered output if it can, because the core repeats the requests. The driver
 * calls lockd__connection_free() later, when no core function is using the connection. */
void lockd__driver_disconnect(struct lockd__connection *connection);

/* Writes a line to standard error, unless that stays blocked or has no reader. Call it without the client's mutex. */
__attribute__((format(printf, 1, 2))) void lockd__driver_warn(const char *format, ...);

/* Ensures that no callback can delay a renewal or a hold's signal from now on. Returns false if out of threads. */
bool lockd__driver_prepare_callbacks(struct lockd_client *client);

/* Returns the descriptor for lockd_poll_fd(), creating it on first use, or -1. */
int lockd__driver_poll_fd(struct lockd_client *client);

/* Makes that descriptor unreadable until callbacks are due again. */
void lockd__driver_poll_reset(struct lockd_client *client);

/* Creates a descriptor that becomes readable when it is posted. Returns -1 on failure. */
int lockd__driver_event_open(void);
void lockd__driver_event_post(int fd);
void lockd__driver_event_close(int fd);

/* Releases the mutex and frees the driver. All connections are closed, and no callback is running. */
void lockd__driver_stop(struct lockd_client *client);

#endif
