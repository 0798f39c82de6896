/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/hook.h"
#include "cli/base/report.h"

#include <fcntl.h>
#include <unistd.h>

void hook_execute(void *user) {
	const struct hook *hook = user;

	(void)dup2(hook->output_fd, STDOUT_FILENO);
	(void)dup2(hook->output_fd, STDERR_FILENO);
	(void)close(STDIN_FILENO);
	(void)open("/dev/null", O_RDONLY);
	(void)sigprocmask(SIG_SETMASK, hook->signal_mask, NULL);
	(void)execle("/bin/sh", "sh", "-c", hook->command, (char *)NULL, hook->environment);
	_exit(EXIT_NOT_FOUND);
}

pid_t hook_start(struct hook *hook) {
	pid_t pid = fork();

	if (pid != 0)
		return pid;
	(void)setpgid(0, 0);
	/* Neither a log reader that has died with lockctl nor a terminal may stop the hook. */
	(void)signal(SIGPIPE, SIG_IGN);
	(void)signal(SIGTTOU, SIG_IGN);
	hook_execute(hook);
}

int hook_exit_status(int code, int status) {
	return code == CLD_EXITED ? status : EXIT_SIGNALLED + status;
}
