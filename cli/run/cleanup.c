/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/cleanup.h"
#include "cli/base/report.h"
#include "cli/run/child.h"
#include "common/system/clock.h"

#include <errno.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

enum { RETRY_MS_MIN = 250, RETRY_MS_MAX = 8000 };

int cleanup_run(const struct arguments *arguments, struct signals *signals, int *ret_signal) {
	const struct child_lock lock = {.name = arguments->operands[0], .session = "", .control = ""};
	struct hook hook = {arguments->cleanup, child_environment_new(&lock), &signals->mask_before, STDERR_FILENO};
	const pid_t pid = hook.environment ? hook_start(&hook) : -1;
	const int error = errno;
	int64_t report_ms = clock_ms() + arguments->ttl_ms;
	int status;

	child_environment_free(hook.environment);
	if (pid < 0)
		return report_resource_error("start the cleanup", error);
	*ret_signal = 0;
	signals->child = pid;
	for (;;) {
		const int signal = signals_next_end(signals);

		if (signal)
			*ret_signal = signal;
		if (waitpid(pid, &signals->child_status, WNOHANG) != 0) /* fails if the status is already stored */
			break;
		if (clock_ms() >= report_ms) {
			report("campaign: %s: the cleanup (pid %d) is still running", lock.name, (int)pid);
			report_ms = INT64_MAX;
		}
		/* A cleanup that is left behind could undo the first term of a restarted lockctl. */
		if (*ret_signal && report_ms == INT64_MAX)
			break;
		signals_wait(signals, -1, MAX(report_ms - clock_ms(), 0));
	}
	if (*ret_signal)
		return EXIT_SIGNALLED + *ret_signal;
	status = signals->child_status;
	if (status == 0)
		return 0;
	report("campaign: %s: the cleanup has failed with exit status %d; this host does not campaign until it succeeds",
	       lock.name, WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_SIGNALLED + WTERMSIG(status));
	return EXIT_OTHER;
}

int cleanup_before_campaign(const struct arguments *arguments, struct signals *signals, int *ret_signal) {
	for (int pause_ms = RETRY_MS_MIN;; pause_ms = MIN(2 * pause_ms, RETRY_MS_MAX)) {
		int r = cleanup_run(arguments, signals, ret_signal);

		if (r == 0 || *ret_signal || !arguments_given(arguments, OPTION_FOREVER))
			return r;
		*ret_signal = signals_pause(signals, pause_ms);
		if (*ret_signal)
			return EXIT_SIGNALLED + *ret_signal;
	}
}
