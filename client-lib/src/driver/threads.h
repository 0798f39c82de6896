/* SPDX-License-Identifier: Apache-2.0 */
/* The threads of a client (ADR 29).
 *
 * The I/O thread runs timers, connects, and reads input that no other thread is waiting for. The first thread that
 * blocks becomes the reader and processes input itself; further ones sleep on a condition variable. Callbacks run on a
 * separate thread, which starts with the first session or callback, so a slow callback delays only other callbacks.
 * After a callback, that thread becomes the reader until a caller blocks, so that a reply wakes only one thread. */
#ifndef CLIENT_LIB_DRIVER_THREADS_H
#define CLIENT_LIB_DRIVER_THREADS_H

#include "client-lib/src/base/driver.h"
#include "client-lib/src/driver/credentials.h"
#include "client-lib/src/driver/local_node.h"
#include "client-lib/src/driver/output_timer.h"
#include "client-lib/src/driver/poller.h"
#include "client-lib/src/driver/tunnel/gateways.h"

#include <bsd/sys/queue.h>
#include <pthread.h>

struct lockd__driver {
	unsigned forks; /* the process's fork count when the client was opened */
	struct lockd_client *client;
	LIST_ENTRY(lockd__driver) in_process; /* see process_exit.h */
	struct lockd__poller poller;
	struct lockd__credentials credentials; /* used only by the I/O thread, once it runs */
	struct lockd__gateways *gateways;      /* NULL: the client connects to the nodes itself */
	int64_t trust_check_us;                /* when that thread next looks for changed credentials */

	pthread_mutex_t mutex; /* guards the client and the members below */
	pthread_t io_thread, callback_thread;
	bool io_sleeping, has_reader, has_callback_thread, stopping;
	bool callbacks_wanted;                   /* the callback thread has work */
	bool callback_thread_reads;              /* no caller has blocked since that thread last began its work */
	int n_woken;                             /* sleepers that have been signalled, but have not run yet */
	struct lockd__condition callbacks;       /* the callback thread waits here */
	int poll_fd;                             /* eventfd of lockd_poll_fd(), or -1 */
	int canceller_fd;                        /* the eventfd of canceller.h once the I/O thread polls it, or -1 */
	LIST_HEAD(, lockd__sleeper) cancellable; /* sleepers that have a canceller */
	LIST_HEAD(, lockd__socket) sockets;
	struct lockd__output_timer output_timer;
	struct lockd__local_node local_node;
	uint8_t input[32 << 10];
};

/* Takes `gateways` if it succeeds. `file` is the lockctl.conf that has named the endpoints, or NULL. Returns false if out
 * of memory, file descriptors or threads. */
bool lockd__driver_start(struct lockd_client *client, const struct lockd_access *access,
			 struct lockd__gateways *gateways, const char *file);

#endif
