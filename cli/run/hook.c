/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/hook.h"
#include "cli/base/report.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

int hook_require_shell(const char *option) {
	if (access("/bin/sh", X_OK) == 0)
		return 0;
	report("%s needs /bin/sh: %s; add a shell to the image, such as a static BusyBox, or omit the option", option,
	       strerror(errno));
	return EXIT_OTHER;
}

void hook_execute(void *user) {
	static const char failure[] = "cannot run /bin/sh; check that the shell and its libraries are installed\n";
	const struct hook *hook = user;

	(void)dup2(hook->output_fd, STDOUT_FILENO);
	(void)dup2(hook->output_fd, STDERR_FILENO);
	(void)close(STDIN_FILENO);
	(void)open("/dev/null", O_RDONLY);
	(void)sigprocmask(SIG_SETMASK, hook->signal_mask, NULL);
	(void)execle("/bin/sh", "sh", "-c", hook->command, (char *)NULL, hook->environment);
	(void)!write(STDERR_FILENO, failure, sizeof failure - 1);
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
