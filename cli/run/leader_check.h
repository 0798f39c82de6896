/* SPDX-License-Identifier: Apache-2.0 */
/* The HTTP check of `campaign --listen`: 200 while this candidate leads, and 503 otherwise. The answer comes from the
 * local lease, so it never waits for the cluster. All functions except leader_check_open() ignore a NULL check. */
#ifndef CLI_RUN_LEADER_CHECK_H
#define CLI_RUN_LEADER_CHECK_H

#include <lockd/lockd.h>

struct arguments;
struct leader_check;

struct leadership {
	struct lockd_session *session;
	struct lockd_hold *held; /* checked for a recall; NULL if not known */
	uint64_t token;
	int64_t margin_ms; /* the check fails when no more than this is left of the lease */
};

/* Listens on the address of --listen. Returns 0, or an exit status after a message. */
int leader_check_open(const struct arguments *arguments, struct leader_check **ret);
void leader_check_close(struct leader_check *check);

/* Follows the election's leader through `client`. Call it with NULL before that client is closed. */
void leader_check_observe(struct leader_check *check, struct lockd_client *client);

/* Lets the check pass. The session must stay open until leader_check_withdraw(). */
void leader_check_lead(struct leader_check *check, struct leadership leadership);

/* Makes the check fail. May be repeated. */
void leader_check_withdraw(struct leader_check *check);

/* Makes the check fail, and blocks until it has failed for the length of the margin or the lease has ended. Pollers
 * thus have the same time to react before a release as before an expiry. */
void leader_check_resign(struct leader_check *check);

#endif
