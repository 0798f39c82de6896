/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/base/report.h"
#include "common/text/escape.h"
#include "cli/base/report_queue.h"

#include <errno.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

void report(const char *format, ...) {
	char line[4096], shown[VISIBLE_GROWTH * sizeof line];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(line, sizeof line, format, arguments);
	va_end(arguments);
	visible_copy(line, shown);
	if (report_queue_add(shown))
		return;
	/* One call, so that lines of several processes on one terminal do not mix. */
	(void)fprintf(stderr, "lockctl: %s\n", shown);
}

static const char *resource_remedy(int error) {
	switch (error) {
	case EMFILE: return "raise the limit on open files (ulimit -n)";
	case ENFILE: return "close files in other processes, or raise the sysctl fs.file-max";
	case EAGAIN: return "raise the limit on processes (ulimit -u, or TasksMax= in systemd), or free some memory";
	case ENOMEM: return "free some memory, or raise the memory limit";
	default: return "check whether a sandbox, such as a seccomp filter, restricts lockctl's system calls";
	}
}

int report_resource_error(const char *operation, int error) {
	report("cannot %s: %s; %s", operation, strerror(error), resource_remedy(error));
	return EXIT_OTHER;
}

int exit_status_of(enum lockd_status status) {
	switch (status) {
	case LOCKD_OK: return 0;
	case LOCKD_HELD:
	case LOCKD_WAIT_EXPIRED:
	case LOCKD_RESTING:
	case LOCKD_DEADLOCK:
	case LOCKD_UNSETTLED:
	case LOCKD_NOT_READY: return EXIT_NOT_ACQUIRED;
	/* The cluster as a whole does not serve: the same command may succeed later. */
	case LOCKD_UNREACHABLE:
	case LOCKD_DEADLINE:
	case LOCKD_BUSY:
	case LOCKD_NOT_LEADER:
	case LOCKD_LEADER_CHANGED:
	case LOCKD_MOVED:
	case LOCKD_INCOMPLETE:
	case LOCKD_DISK_FULL:
	/* A session that is kept alive ends only when the cluster could not be reached for a whole lease. */
	case LOCKD_SESSION_EXPIRED: return EXIT_UNREACHABLE;
	case LOCKD_DAMAGED: return EXIT_DAMAGED;
	case LOCKD_DENIED:
	case LOCKD_LOCKED_OUT: return EXIT_DENIED;
	default: return EXIT_OTHER;
	}
}

/* Answers of the cluster need no word about the connection; the others are explained by it. */
static bool concerns_connection(enum lockd_status status) {
	return exit_status_of(status) == EXIT_UNREACHABLE || status == LOCKD_PROTOCOL || status == LOCKD_WRONG_CLUSTER;
}

/* Whether the reason says more than "unreachable", and replaces it. */
static bool is_specific(const char *reason) {
	return strncmp(reason, "no quorum", strlen("no quorum")) == 0 ||
	       strncmp(reason, "no connection to the leader", strlen("no connection to the leader")) == 0;
}

/* Returns the cluster's words, which the library appends to the text of the status, or NULL. */
static const char *detail_of(const char *reason, enum lockd_status status) {
	const size_t n = strlen(lockd_status_text(status));

	return !strncmp(reason, lockd_status_text(status), n) && !strncmp(reason + n, ": ", 2) ? reason + n + 2 : NULL;
}

bool is_shut_out(struct lockd_client *client) {
	return lockd_is_rejected(client) || lockd_is_replaced(client);
}

int report_status(struct lockd_client *client, const char *what, enum lockd_status status) {
	char reason[512] = "";

	if (client && concerns_connection(status) && lockd_is_replaced(client)) {
		report("%s: the endpoints lead to another cluster, as after a restore or forced recovery; a new "
		       "lockctl command connects to that cluster",
		       what);
		return exit_status_of(status);
	}
	/* A denial or a limit has the cluster's own sentence, with whom it takes us for. */
	if (client && (concerns_connection(status) || status == LOCKD_DENIED || status == LOCKD_LIMIT))
		lockd_last_error(client, reason, sizeof reason);
	if (*reason && (status == LOCKD_DENIED || (status == LOCKD_UNREACHABLE && is_specific(reason))))
		report("%s: %s", what, reason);
	else if (status == LOCKD_INCOMPLETE)
		report("%s: %s; each group applies it when it has caught up: see 'lockctl health', and repeat the "
		       "command to confirm",
		       what, *reason ? reason : lockd_status_text(status));
	else if (status == LOCKD_LIMIT && (!strcmp(what, "watch") || !strcmp(what, "observe")))
		report("%s: the cluster has too many watches or observers; stop those that you no longer need", what);
	else if (status == LOCKD_LIMIT && detail_of(reason, status)) /* a repeated reply names no limit */
		report("%s: %s", what, reason);
	else if (status == LOCKD_LIMIT)
		report("%s: %s; check the session, lock and waiter limits in 'lockctl rule ls'", what,
		       lockd_status_text(status));
	else if (*reason)
		report("%s: %s (%s)", what, lockd_status_text(status), reason);
	else
		report("%s: %s", what, lockd_status_text(status));
	return exit_status_of(status);
}

/* What was asked for cannot be, and the leader says what: no node of that number, for one. That the request is
 * malformed, as the status has it, would be misleading, since only the command line is. */
static int report_impossible(struct lockd_client *client, const char *what, const char *see) {
	char reason[512];

	lockd_last_error(client, reason, sizeof reason);
	if (detail_of(reason, LOCKD_INVALID))
		report("%s: %s; see 'lockctl %s'", what, detail_of(reason, LOCKD_INVALID), see);
	else
		report("%s: %s", what, *reason ? reason : lockd_status_text(LOCKD_INVALID));
	return EXIT_USAGE;
}

int report_refusal(struct lockd_client *client, const char *what, const char *see, enum lockd_status status) {
	char reason[512];

	switch (status) {
	case LOCKD_INVALID: return report_impossible(client, what, see);
	case LOCKD_UNSETTLED:
	case LOCKD_NOT_READY:
	case LOCKD_LIMIT:
		lockd_last_error(client, reason, sizeof reason);
		report("%s: %s", what, *reason ? reason : lockd_status_text(status));
		return exit_status_of(status);
	case LOCKD_DEADLINE:
		(void)report_status(client, what, status);
		report("%s: the change may still have been made: see 'lockctl %s', or run the command again", what,
		       see);
		return exit_status_of(status);
	default: return report_status(client, what, status);
	}
}

int report_stdout(void) {
	if (fflush(stdout) == 0 && !ferror(stdout))
		return 0;
	report("cannot write to standard output: %s", strerror(errno));
	return EXIT_OTHER;
}
