/* SPDX-License-Identifier: Apache-2.0 */
/* Status updates for `systemctl status` (--notify): the current holder while lockctl waits, then the fencing token
 * and the remaining lease time. Nothing is sent if there is no service manager. */
#ifndef CLI_RUN_SYSTEMD_NOTIFY_H
#define CLI_RUN_SYSTEMD_NOTIFY_H

#include <lockd/lockd.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

struct notice {
	const char *name;
	void (*wake)(void *user); /* called on another thread when notice_waiting() has an update to send */
	void *user;
	struct lockd_observation *observation; /* NULL: the holder is not being observed */
	pthread_mutex_t mutex;                 /* protects the fields below */
	bool changed;
	char holder[512];
};

/* Reports the service as started before the lock is acquired, because the wait can take days. */
void notice_ready(const char *name);

/* Between notice_begin() and notice_end(), the lock is observed and notice_waiting() reports any change of holder. */
void notice_begin(struct notice *notice, struct lockd_client *client);
void notice_waiting(struct notice *notice);
void notice_end(struct notice *notice);

void notice_holding(const char *name, uint64_t token, int64_t remaining_ms);

#endif
