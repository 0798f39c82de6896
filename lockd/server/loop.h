/* SPDX-License-Identifier: Apache-2.0 */
/* The core loop: the one thread that owns the node and everything that is not said to belong to another. A turn is on
 * one screen, in loop.c: take the inbox, read the clocks, step the node, hand out the effects. */
#ifndef LOCKD_SERVER_LOOP_H
#define LOCKD_SERVER_LOOP_H

#include "lockd/server/config/config.h"

enum {
	LOOP_STOP_MS_MAX = 2000, /* a graceful stop gives up waiting after this long */
};

struct loop;

struct loop_error {
	char text[768];
};

/* Writes the sentence; -1. */
int loop_fail(struct loop_error *error, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Opens the data folder, restores the node and binds both ports. 0, or -1 with a sentence that says what failed, why,
 * and what to do. Returns -EINTR if a stop signal ended the wait for the node's host name. `config` is copied. */
int loop_open(const struct config *config, struct loop **ret, struct loop_error *error);
/* Starts the threads; from here on the node takes part. */
void loop_start(struct loop *loop);
/* Takes over the keys tls… of this configuration and reads their files again, from the thread that started the loop. 0, or -1
 * with a sentence, and the node goes on as it was. */
int loop_secure(struct loop *loop, const struct config *config, struct loop_error *error);
/* From the same thread: enforces, passes on and stores the revocations that have changed. Call it after
 * CRL_EXCHANGE_SIGNAL, after each reload, and regularly to repeat a failed write. */
void loop_update_revocations(struct loop *loop);
/* Any thread, once: leadership is given up, what is admitted is answered within LOOP_STOP_MS_MAX. */
void loop_stop(struct loop *loop);
/* Waits for the end of a stopped loop, and frees everything. Without loop_start(): only frees. */
void loop_close(struct loop *loop);

#endif
