/* SPDX-License-Identifier: Apache-2.0 */
/* Monitors the lease under which a lock is held: that of a session, or a lease by name. The caller checks the lease
 * repeatedly, and this module runs the health check and reports relevant changes to the user. */
#ifndef CLI_RUN_LEASE_MONITOR_H
#define CLI_RUN_LEASE_MONITOR_H

#include "cli/run/health_probe.h"
#include "cli/run/ladder.h"

#include <lockd/lockd.h>

struct leader_check;
struct lease_keeper;

struct lease {
	const char *verb, *name; /* for messages */
	const char *command;     /* NULL: none */
	struct lockd_client *client;
	struct lease_keeper *keeper; /* of a lease by name; NULL: the lease is that of `session` */
	struct lockd_session *session;
	struct lockd_hold *held; /* checked for a recall; NULL if not known */
	bool started;            /* the command has been started */
	bool notifies;           /* also send status updates to the service manager */
	bool has_reported_loss;
	uint64_t token;
	struct leader_check *check; /* fails once the command is being stopped; NULL: none */
	struct health_probe probe;  /* used only with --check */
	struct ladder ladder;
};

/* Tells the library how long before the end of the lease the work will be stopped. */
void lease_declare_margin(struct lockd_session *session, const struct arguments *arguments, int ttl_ms);

/* Warns, at most once per process, if the margins leave too little of this TTL for guarantee P17. */
void lease_check_margin(const struct arguments *arguments, int ttl_ms);

/* Sets up the ladder. Call it just before the work begins. */
void lease_begin(struct lease *lease, const struct arguments *arguments, int ttl_ms);

/* Checks the lease and returns the next escalation step that is due, if any. Sets *ret_wake_ms like ladder_step(). */
enum ladder_action lease_look(struct lease *lease, int64_t *ret_wake_ms);

/* Returns how long the lease is still valid; 0: it is lost. */
int64_t lease_remaining_ms(const struct lease *lease);

/* Whether the work was stopped because the lease ran out, or nearly. */
bool lease_was_lost(const struct lease *lease);

#endif
