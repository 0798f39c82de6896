/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a user why a request for a lock is waiting: after a second, and again when the reason changes. The log of a CI
 * job instead gets the reason every few minutes, because some CI systems kill a silent job. */
#ifndef CLI_FORMAT_WAIT_NOTICE_H
#define CLI_FORMAT_WAIT_NOTICE_H

#include "cli/args/arguments.h"

/* An election takes less time, so a cluster that has not responded by then is down or the settings are wrong. */
enum { WAIT_NOTICE_OUTAGE_MS = 10000 };

struct wait_notice {
	const struct arguments *arguments;
	bool sizes_only; /* only a semaphore of another size is reported */
	bool in_ci;
	/* The caller sets one of these, by which the request is found in the queue. */
	const char *session;
	const char *lease_label;
	bool is_queued; /* set by the caller: the cluster has responded, so the request waits for the lock */

	int64_t due_ms; /* of the next check, on clock_ms(); INT64_MAX: never */
	int64_t began_ms;
	int64_t reminder_ms;   /* in CI, when to repeat the reason */
	int64_t outage_due_ms; /* when to report that the cluster has not responded yet; INT64_MAX: never */
	/* When to warn that --timeout does not end the wait. 0: the request is not queued yet; INT64_MAX: never. */
	int64_t warning_due_ms;
	/* The subject of the latest message. */
	struct wait_reason {
		enum { WAIT_UNKNOWN, WAIT_CLUSTER, WAIT_HOLDER, WAIT_COOLDOWN, WAIT_RECOVERY } kind;
		const char *name;
		uint64_t token;
		size_t position;
	} reported;
	char cause[512]; /* of the latest message about the cluster */
};

/* The notice needs a terminal, the variable CI or --forever, and stays silent with --quiet or --try. The warnings about
 * --timeout and about a cluster that has never responded also go to pipes. */
void wait_notice_init(struct wait_notice *notice, const struct arguments *arguments);

/* Checks the locks if that is due, which can take a second during an outage. That wait ends at `deadline_ms`.
 * Returns the time of the next check, or INT64_MAX. */
int64_t wait_notice_step(struct wait_notice *notice, struct lockd_client *client, int64_t deadline_ms);

#endif
