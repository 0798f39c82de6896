/* SPDX-License-Identifier: Apache-2.0 */
/* Delivers lockd_run_cancel() to the I/O threads.
 *
 * A signal handler can take no mutex, and a canceller refers to no client, so that it stays usable after lockd_close().
 * lockd_run_cancel() therefore sets the flag and writes to one eventfd that the whole process shares. The eventfd is
 * never read. Each client that has used a canceller polls it edge-triggered, and then checks its own cancellers. */
#ifndef CLIENT_LIB_DRIVER_CANCELLER_H
#define CLIENT_LIB_DRIVER_CANCELLER_H

/* Returns the eventfd, creating it on first use, or -1. It stays open until the process ends. */
int lockd__canceller_fd(void);

/* Call in the child of a fork, which may close inherited descriptors and reuse their numbers. */
void lockd__canceller_forget_fd(void);

#endif
