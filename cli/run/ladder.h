/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when to check, to stop and to kill the command that runs under a lease. It performs no I/O and reads no clock.
 *
 *   cause of the stop                            SIGKILL follows after
 *   a recall, or a signal to lockctl             stop_timeout_ms
 *   a revocation, an ended session, bad health   kill_after_ms
 *   the lease is running out                     the rest of kill_after_ms
 *
 * In every case but that of an ended session, SIGKILL comes at the latest cleanup_margin_ms before the lease ends. If
 * that time has passed, as after a pause, there is no SIGTERM: an orderly stop could overwrite the successor's data.
 *
 * The ladder looks at what is left of the lease, not at single keep-alives: a leader election of the cluster must not
 * stop anybody's work. All times are of the clock that does not stop during suspend. */
#ifndef CLI_LADDER_H
#define CLI_LADDER_H

#include "cli/args/arguments.h"

#include <lockd/lockd.h>
#include <stdbool.h>

enum ladder_action {
	LADDER_NONE,
	LADDER_WARN, /* in jeopardy: tell the user */
	LADDER_SAFE, /* the lease is renewed again after a warning */
	LADDER_TERM,
	LADDER_KILL,
	LADDER_CHECK, /* start the health check, and pass its result to ladder_checked() */
};

enum ladder_cause { LADDER_NO_CAUSE, LADDER_RECALLED, LADDER_REVOKED, LADDER_UNHEALTHY, LADDER_EXPIRING, LADDER_LOST };

struct ladder {
	/* Set by the caller. */
	int64_t kill_after_ms;
	int64_t stop_timeout_ms;
	int64_t cleanup_margin_ms; /* 0: no cleanup */
	struct check_options check;
	int recall; /* the latest enum lockd_recall, or 0 */

	bool warned;
	bool stopping;           /* there is no way back */
	enum ladder_cause cause; /* the first one */
	bool killed;
	bool limited;
	int64_t limit_ms;     /* if `limited`: KILL is due then, even under a valid lease */
	int64_t lease_end_ms; /* as last seen; 0: never seen */
	bool session_ended;   /* by the cluster, before lease_end_ms */

	int64_t check_at_ms;                     /* INT64_MAX while a check runs */
	int64_t start_end_ms;                    /* failures count from this time on */
	int64_t first_passed_ms, last_passed_ms; /* 0: no check has passed */
	unsigned failures;                       /* in a row */
};

enum { LADDER_NO_WAKE = -1 };

/* The command is about to start. */
void ladder_begin(struct ladder *ladder, int64_t remaining_ms, int64_t now_ms);

/* At most one action per call: call again until NONE. *ret_wake_ms: call again after that many milliseconds at the
 * latest. */
enum ladder_action ladder_step(struct ladder *ladder, enum lockd_session_state state, int64_t remaining_ms,
			       int64_t now_ms, int64_t *ret_wake_ms);

void ladder_checked(struct ladder *ladder, bool passed, int64_t now_ms);

/* The command is ending by a forwarded signal, or its main process has exited. Both limit the time until KILL, unless
 * it is limited already. Neither counts as `stopping`, because the lock is not the cause. */
void ladder_signalled(struct ladder *ladder, int64_t now_ms);
void ladder_exited(struct ladder *ladder, int64_t now_ms);

/* Returns the time at which KILL is due unless the lease is renewed. */
int64_t ladder_kill_at_ms(const struct ladder *ladder);

/* Returns how long a candidate pauses after this term, given its pause after the previous one. */
int64_t ladder_pause_ms(const struct ladder *ladder, int64_t previous_ms);

#endif
