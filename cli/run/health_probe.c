/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/health_probe.h"
#include "common/system/clock.h"
#include "common/text/duration.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { PIPE_BYTES = 64 << 10 };

void health_probe_start(struct health_probe *probe) {
	const struct guard_command command = {
		.name = "the health check", .execute = hook_execute, .user = &probe->hook, .error_fd = -1};
	int ends[2];

	probe->running = true;
	*probe->output = '\0';
	probe->output_fd = -1;
	if (pipe2(ends, O_CLOEXEC) < 0) {
		probe->error = errno;
		return;
	}
	(void)fcntl(ends[0], F_SETFL, O_NONBLOCK);
	probe->output_fd = ends[0];
	probe->hook.output_fd = ends[1];
	probe->error = guard_start(&probe->guard, &command, clock_ms() + probe->timeout_ms);
	(void)close(ends[1]);
}

/* Empties the pipe, so that a check with much output does not block. */
static void read_output(struct health_probe *probe) {
	char bytes[PIPE_BYTES];
	const ssize_t n = read(probe->output_fd, bytes, sizeof bytes);
	const size_t used = strlen(probe->output);

	if (n > 0)
		(void)snprintf(probe->output + used, sizeof probe->output - used, "%.*s", (int)n, bytes);
}

/* Returns false while the check runs. The reason stays empty if it has passed. */
static bool find_result(struct health_probe *probe) {
	const enum guard_state state = guard_poll(&probe->guard);
	const struct guard_change change = guard_command_change(&probe->guard);
	const int status = hook_exit_status(change.code, change.status);
	char limit[16];

	read_output(probe);
	if (guard_change_is_end(change) && status == 0)
		return true;
	if (guard_has_timed_out(&probe->guard)) {
		duration_format((uint64_t)probe->timeout_ms, limit, sizeof limit);
		(void)snprintf(probe->reason, sizeof probe->reason, "no result within %s", limit);
	} else if (guard_change_is_end(change)) {
		const char *line = probe->output + strspn(probe->output, "\r\n");

		(void)snprintf(probe->reason, sizeof probe->reason, "exit status %d%s%.*s", status, *line ? ": " : "",
			       (int)strcspn(line, "\r\n"), line);
	} else if (state == GUARD_KILLED) {
		(void)snprintf(probe->reason, sizeof probe->reason, "it was killed or could not be started");
	}
	return *probe->reason != '\0';
}

bool health_probe_poll(struct health_probe *probe, bool *ret_passed) {
	if (!probe->running)
		return false;
	*probe->reason = '\0';
	if (probe->error)
		(void)snprintf(probe->reason, sizeof probe->reason, "cannot start it: %s", strerror(probe->error));
	else if (!find_result(probe))
		return false;
	health_probe_end(probe);
	*ret_passed = *probe->reason == '\0';
	return true;
}

void health_probe_end(struct health_probe *probe) {
	if (probe->running && probe->output_fd >= 0)
		(void)close(probe->output_fd);
	probe->running = false;
	guard_abandon(&probe->guard);
}
