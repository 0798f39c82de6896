/* SPDX-License-Identifier: Apache-2.0 */
/* The signal that tells the user of a hold to stop (enum lockd_signal).
 *
 * The signal is computed from the hold, its session and the clock whenever the program asks, and it never becomes less
 * severe. A hold is monitored once a thread has waited for it, it has a descriptor or lockd_run() owns it. The library
 * then also computes the signal on every relevant event and from a timer. Other holds cost nothing. */
#ifndef CLIENT_LIB_SESSION_HOLD_SIGNAL_H
#define CLIENT_LIB_SESSION_HOLD_SIGNAL_H

#include <bsd/sys/queue.h>
#include <lockd/lockd.h>
#include <stdint.h>

/* Per hold. */
struct lockd__signal {
	enum lockd_signal value;
	bool watched; /* the program has asked for the signal, the recall or the remaining time */
	bool monitored;
	int fd;                      /* while monitored: the descriptor of lockd_hold_fd(), or -1 */
	LIST_ENTRY(lockd_hold) link; /* client->signals.monitored */
	LIST_HEAD(, lockd__signal_waiter) waiters;
};

/* Per client. */
struct lockd__signals {
	LIST_HEAD(, lockd_hold) monitored;
	int64_t check_us; /* no monitored lease reaches its margin before this time */
};

/* A healthy lease falls to about two thirds of the TTL before each renewal. */
#define LOCKD__MARGIN_MS_MAX(ttl_ms) ((ttl_ms) / 2)

/* All functions require the client's mutex. */

/* Returns how much of the session's lease is left when LOCKD_SIGNAL_LOST fires. */
int64_t lockd__signal_margin_us(const struct lockd_session *whole);

void lockd__signal_monitor(struct lockd_hold *hold);
/* Call after a recall or revocation of the program's hold. Returns the signal of a monitored hold. */
enum lockd_signal lockd__signal_update(struct lockd_hold *hold);
/* Call when the program gives up the hold. Waiting threads get LOCKD_SIGNAL_LOST. */
void lockd__signal_reset(struct lockd_hold *hold);

/* Call when a sub-session has expired or is being closed. */
void lockd__signals_update_session(struct lockd_session *part);
/* Call after lockd_run_cancel(), and when the client is being closed. */
void lockd__signals_update_all(struct lockd_client *client);
/* Returns the time of the next check. */
int64_t lockd__signals_tick(struct lockd_client *client, int64_t now_us);

/* Whether the calling thread is inside the function of lockd_run() or lockd_lead(). */
bool lockd__signals_is_runner(const struct lockd_client *client);

#endif
