/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/base/tty_foreground.h"

#include <errno.h>
#include <fcntl.h>
#include <langinfo.h>
#include <signal.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

int terminal_open(void) {
	return open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
}

bool terminal_is_with(int terminal, pid_t group) {
	return terminal >= 0 && tcgetpgrp(terminal) == group;
}

/* Whether the foreground group has no members, as happens when a shell is killed while it runs a foreground job. */
static bool is_with_nobody(int terminal) {
	pid_t group = tcgetpgrp(terminal);

	return group > 1 && kill(-group, 0) < 0 && errno == ESRCH;
}

void terminal_move(int terminal, pid_t from, pid_t to) {
	if (terminal >= 0 && (terminal_is_with(terminal, from) || is_with_nobody(terminal)))
		(void)tcsetpgrp(terminal, to);
}

size_t terminal_width(int fd) {
	enum { USUAL = 80 };
	struct winsize size;

	if (!isatty(fd))
		return 0;
	return ioctl(fd, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : USUAL;
}

bool terminal_is_utf8(void) {
	return !strcmp(nl_langinfo(CODESET), "UTF-8");
}
