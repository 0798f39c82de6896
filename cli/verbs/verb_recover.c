/* SPDX-License-Identifier: Apache-2.0 */
/* cluster recover and cluster resume. The leader only records the request; these verbs wait until it has taken effect. */
#include "cli/args/arguments.h"
#include "cli/args/connection.h"
#include "cli/base/delayed_report.h"
#include "cli/base/report.h"
#include "cli/format/status/recovery_status.h"
#include "common/system/clock.h"

#include <poll.h>

enum { POLL_MS = 100 };

enum progress { PROGRESS_DONE, PROGRESS_PENDING, PROGRESS_BLOCKED };

/* `only` 0 stands for all groups. */
static enum progress find_progress(const struct lockd_node_list *list, uint32_t only, bool resumes) {
	struct lockd_recovery recovery;

	for (uint32_t group = 1; group <= LOCKD_GROUPS_MAX; group++)
		if ((only == 0 || only == group) && recovery_status_find(list, group, &recovery) &&
		    (recovery.running || resumes))
			return recovery.blocked_by > 0 ? PROGRESS_BLOCKED : PROGRESS_PENDING;
	return recovery_status_is_current(list) ? PROGRESS_DONE : PROGRESS_PENDING;
}

static int print_result(const struct lockd_node_list *list, enum progress progress, const struct arguments *arguments) {
	recovery_status_report(list, arguments->verb->name);
	if (progress != PROGRESS_PENDING)
		return progress == PROGRESS_DONE ? 0 : EXIT_NOT_ACQUIRED;
	report("%s: timed out; the request was accepted and continues in the background; see 'lockctl status'",
	       arguments->verb->name);
	return EXIT_UNREACHABLE;
}

static int await_result(struct lockd_client *client, const struct arguments *arguments, bool resumes) {
	int64_t deadline_ms = clock_ms() + arguments->timeout_ms;
	struct delayed_report delayed;
	int r = -1;

	delayed_report_begin(&delayed, arguments->verb->name, arguments->timeout_ms,
			     resumes ? "the groups to resume grants"
				     : "the recovery; 'lockctl status' shows its progress");
	while (r < 0) {
		struct lockd_node_list *list;
		enum lockd_status status;
		enum progress progress;

		(void)poll(NULL, 0, POLL_MS);
		status = lockd_nodes(client, arguments->timeout_ms, &list);
		if (status) {
			r = report_refusal(client, arguments->verb->name, "status", status);
			break;
		}
		progress = find_progress(list, arguments->numbers[0], resumes);
		if (progress != PROGRESS_PENDING || clock_ms() >= deadline_ms)
			r = print_result(list, progress, arguments);
		lockd_node_list_free(list);
	}
	delayed_report_end(&delayed);
	return r;
}

static int run(const struct arguments *arguments, bool resumes, const char *warning) {
	struct lockd_client *client;
	enum lockd_status status;
	int r;

	if (!arguments_given(arguments, OPTION_YES)) {
		report("%s: nothing was changed: %s; add --yes to confirm", arguments->verb->name, warning);
		return EXIT_USAGE;
	}
	r = connection_open(arguments, &client);
	if (r)
		return r;
	status = resumes ? lockd_resume_grants(client, arguments->numbers[0], arguments->timeout_ms)
			 : lockd_recover_group(client, arguments->numbers[0], arguments->timeout_ms);
	r = status ? report_refusal(client, arguments->verb->name, "status", status)
		   : await_result(client, arguments, resumes);
	lockd_close(client);
	return r;
}

int verb_cluster_recover(const struct arguments *arguments) {
	return run(arguments, false,
		   "a recovery cannot be undone, ends all sessions that use the group, and may lose the group's "
		   "cooldowns");
}

int verb_cluster_resume(const struct arguments *arguments) {
	return run(arguments, true,
		   "ending the waiting period can give a lock two holders if a holder from before the recovery is "
		   "still running");
}
