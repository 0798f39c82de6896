/* SPDX-License-Identifier: Apache-2.0 */
/* Warns of settings that conflict with the replicated log, which usually overrides them, and of those that prevent a
 * restart. The warnings go to the node's log and to its status. */
#ifndef LOCKD_SERVER_MONITORING_IGNORED_SETTINGS_H
#define LOCKD_SERVER_MONITORING_IGNORED_SETTINGS_H

#include "lockd/peers/peers.h"
#include "lockd/server/config/config.h"

#include <pthread.h>

enum { IGNORED_SETTINGS_BYTES_MAX = 4096 };

struct ignored_settings {
	pthread_mutex_t mutex; /* protects the next three members */
	struct config config;  /* of the start, with the bootstrap keys of the latest reload */
	bool is_initialised;   /* the node belongs to a cluster */
	const char *obstacle;  /* to a restart; NULL: none */
	_Atomic raft_usec due;
	bool data_missing;                         /* as the disk probe has reported */
	raft_usec led_at;                          /* when the node last had a leader, or started */
	char warnings[IGNORED_SETTINGS_BYTES_MAX]; /* each ends with a newline */
	char previous[IGNORED_SETTINGS_BYTES_MAX]; /* the warnings of the check before */
};

void ignored_settings_init(struct ignored_settings *settings, const struct config *config);
void ignored_settings_deinit(struct ignored_settings *settings);
/* For the event loop. Updates the warnings once per second and after a reload, and logs the new ones. */
void ignored_settings_tick(struct ignored_settings *settings, const struct node *node, const struct peers *peers,
			   raft_usec now);
/* For any thread. Takes the bootstrap keys of `reloaded`. Returns whether the node belongs to a cluster. */
bool ignored_settings_reload(struct ignored_settings *settings, const struct config *reloaded);
/* For any thread. `obstacle` is a static text with the reason why the node cannot restart and the remedy, or NULL. */
void ignored_settings_set_obstacle(struct ignored_settings *settings, const char *obstacle);

#endif
