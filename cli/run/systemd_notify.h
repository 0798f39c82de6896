/* SPDX-License-Identifier: Apache-2.0 */
/* Status updates for `systemctl status` (--notify): the current holder while lockctl waits, then the fencing token
 * and the remaining lease time. Nothing is sent if there is no service manager. */
#ifndef CLI_RUN_SYSTEMD_NOTIFY_H
#define CLI_RUN_SYSTEMD_NOTIFY_H

#include "cli/base/signals.h"

#include <lockd/lockd.h>
#include <pthread.h>
#include <stdint.h>

enum { NOTICE_RETRY_MS = 20 };

struct notice {
	const char *name;
	void (*wake)(void *user); /* called on another thread when notice_waiting() has an update to send */
	void *user;
	struct lockd_observation *observation; /* NULL: the holder is not being observed */
	bool unsent;                           /* the manager has not accepted the last update */
	pthread_mutex_t mutex;                 /* protects the fields below */
	bool changed;
	char holder[512];
};

/* Reports the service as started before the lock is acquired, because the wait can take days. Waits while the
 * manager's queue is full, because the start would time out without this message. Returns 0, or the signal that has
 * ended the wait. */
int notice_ready(const char *name, struct signals *signals);

/* Between notice_begin() and notice_end(), the lock is observed and notice_waiting() reports any change of holder.
 * It never blocks. If it returns true, it must be called again after NOTICE_RETRY_MS. */
void notice_begin(struct notice *notice, struct lockd_client *client);
bool notice_waiting(struct notice *notice);
void notice_end(struct notice *notice);

void notice_holding(const char *name, uint64_t token, int64_t remaining_ms);

#endif
