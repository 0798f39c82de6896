/* SPDX-License-Identifier: Apache-2.0 */
/* Protects OpenSSL calls against a concurrent exit() or fork(). Every use of OpenSSL must be enclosed by
 * exit_guard_enter() and exit_guard_leave().
 *
 * With OpenSSL 3, exit() runs OpenSSL's cleanup while other threads may still be encrypting, and before the exit
 * handlers that the program registered earlier. The guard disables that cleanup, which works only if the guard is the
 * first to initialise OpenSSL. Otherwise the cleanup begins with the guard's handler, which waits until no thread is
 * inside the guard. No thread can enter afterwards. OpenSSL 4 does not clean up at exit.
 *
 * fork() waits for the guard too, so that the child does not inherit an OpenSSL lock that no thread will release.
 *
 * OpenSSL reports errors in a per-thread queue, and treats entries left by another library as its own failure. The
 * guard therefore clears the queue on entry. It also clears the queue on leaving, to protect those other libraries. */
#ifndef TLS_EXIT_GUARD_H
#define TLS_EXIT_GUARD_H

/* Returns false once OpenSSL has shut down. The guard is not reentrant. */
bool exit_guard_enter(void);
void exit_guard_leave(void);

#endif
