/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a user at a terminal why a request for a lock is waiting: after a second, and again when the reason changes. */
#ifndef CLI_FORMAT_WAIT_NOTICE_H
#define CLI_FORMAT_WAIT_NOTICE_H

#include "cli/args/arguments.h"

struct wait_notice {
	const struct arguments *arguments;
	bool sizes_only; /* only a semaphore of another size is reported */
	/* The caller sets one of these, by which the request is found in the queue. */
	const char *session;
	const char *lease_label;
	bool is_queued; /* set by the caller: the cluster has responded, so the request waits for the lock */

	int64_t due_ms; /* of the next check, on clock_ms(); INT64_MAX: never */
	/* When to warn that --timeout does not end the wait. 0: the request is not queued yet; INT64_MAX: never. */
	int64_t warning_due_ms;
	/* The subject of the latest message. */
	struct wait_reason {
		enum { WAIT_UNKNOWN, WAIT_CLUSTER, WAIT_HOLDER, WAIT_COOLDOWN, WAIT_RECOVERY } kind;
		const char *name;
		uint64_t token;
		size_t position;
	} reported;
};

/* The notice stays silent with --quiet or --try, and unless standard error is a terminal or --forever is
 * given. The warning about --timeout also goes to pipes. */
void wait_notice_init(struct wait_notice *notice, const struct arguments *arguments);

/* Checks the locks if that is due, which can take a second during an outage. That wait ends at `deadline_ms`.
 * Returns the time of the next check, or INT64_MAX. */
int64_t wait_notice_step(struct wait_notice *notice, struct lockd_client *client, int64_t deadline_ms);

#endif
