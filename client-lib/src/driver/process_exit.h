/* SPDX-License-Identifier: Apache-2.0 */
/* The list of open clients, whose unconfirmed releases (rpc/nowait.h) the process waits for when it exits. */
#ifndef CLIENT_LIB_DRIVER_PROCESS_EXIT_H
#define CLIENT_LIB_DRIVER_PROCESS_EXIT_H

struct lockd_client;

/* The caller must not hold the client's mutex. */
void lockd__exit_register(struct lockd_client *client);
void lockd__exit_unregister(struct lockd_client *client);

/* Call when OpenSSL has been loaded. If the program has initialised it, OpenSSL shuts down in a handler of atexit(),
 * before any destructor. This function registers a later handler, which runs earlier. */
void lockd__exit_precede_openssl(void);

/* Call in the child of a fork, which cannot use its parent's clients. */
void lockd__exit_forget_all(void);

#endif
