/* SPDX-License-Identifier: Apache-2.0 */
/* set-value: only the holder's session can change its value, so the command asks the lockctl that runs it. */
#include "cli/args/arguments.h"
#include "cli/base/report.h"
#include "cli/run/control.h"

#include <stdlib.h>
#include <string.h>

int verb_set_value(const struct arguments *arguments) {
	const char *key = getenv("LOCKD_CONTROL"), *session = getenv("LOCKD_SESSION");
	enum lockd_status status;
	int r;

	if (!key) {
		report("set-value: LOCKD_CONTROL is not set; run this inside the command of 'lockctl lock' or 'lockctl "
		       "campaign'");
		return EXIT_USAGE;
	}
	if (!*key && session && !*session) {
		report("set-value: under 'lockctl lease run', use: lockctl lease renew \"$LOCKD_LOCK\" \"$LOCKD_TOKEN\" "
		       "--value VALUE");
		return EXIT_USAGE;
	}
	if (!*key) {
		report("set-value: the lockctl that holds the lock could not create its control socket; check that it may "
		       "use Unix sockets and start threads");
		return EXIT_OTHER;
	}
	r = control_set_value(key, arguments->operands[0], arguments->timeout_ms, &status);
	if (r) {
		report("set-value: cannot reach the lockctl in LOCKD_CONTROL: %s; it must still be running, in the same "
		       "network namespace",
		       strerror(r));
		return EXIT_OTHER;
	}
	if (status == LOCKD_NOT_HOLDER || status == LOCKD_DENIED) {
		report("set-value: %s",
		       status == LOCKD_DENIED
			       ? "the secret in LOCKD_CONTROL is wrong; pass the variable on unchanged"
			       : "the lock is shared, is a semaphore or was revoked; only the holder of an "
				 "exclusive lock can change its value");
		return exit_status_of(status);
	}
	return status ? report_status(NULL, "set-value", status) : 0;
}
