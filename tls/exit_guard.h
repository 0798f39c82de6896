/* SPDX-License-Identifier: Apache-2.0 */
/* Every use of OpenSSL stands between exit_guard_enter() and exit_guard_leave().
 *
 * exit() runs OpenSSL's own clean-up while other threads still encrypt: of 60 programs that did so 26 crashed. Hence a
 * handler of ours that is registered behind OpenSSL's, so that it runs before it, waits until nobody is inside, and lets
 * nobody in again. A fork waits as well, so that the child inherits no lock of OpenSSL's that nobody will give back.
 *
 * OpenSSL says what went wrong in a queue that belongs to the thread, and takes what another library left there for its
 * own failure. So the queue is emptied on the way in, and on the way out for those others. */
#ifndef TLS_EXIT_GUARD_H
#define TLS_EXIT_GUARD_H

#include <stdbool.h>

/* false: the process ends. Not twice by one thread. */
bool exit_guard_enter(void);
void exit_guard_leave(void);

#endif
