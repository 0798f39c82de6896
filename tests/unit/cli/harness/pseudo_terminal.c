/* SPDX-License-Identifier: Apache-2.0 */
#include "pseudo_terminal.h"

#include <fcntl.h>
#include <poll.h>
#include <setjmp.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

/* A timeout lets a failing test report which text it was waiting for. */
enum { PATIENCE_MS = 20000 };

void console_start(struct console *console, const char *const *words, const char *input) {
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attributes;
	const char *path;

	*console = (struct console){.master = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC)};
	assert_int_equal(grantpt(console->master), 0);
	assert_int_equal(unlockpt(console->master), 0);
	path = ptsname(console->master);

	posix_spawnattr_init(&attributes);
	posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);
	posix_spawn_file_actions_init(&actions);
	/* The first terminal that a session leader opens becomes its controlling terminal. */
	posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, path, O_RDWR, 0);
	posix_spawn_file_actions_adddup2(&actions, STDOUT_FILENO, STDERR_FILENO);
	posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, input ? input : path, O_RDWR, 0);
	assert_int_equal(posix_spawnp(&console->pid, words[0], &actions, &attributes, (char **)words, environ), 0);
	posix_spawn_file_actions_destroy(&actions);
	posix_spawnattr_destroy(&attributes);
}

void console_type(struct console *console, const char *keys) {
	assert_int_equal(write(console->master, keys, strlen(keys)), strlen(keys));
}

static bool hear(struct console *console) {
	struct pollfd fd = {.fd = console->master, .events = POLLIN};
	ssize_t got;

	if (poll(&fd, 1, PATIENCE_MS) <= 0)
		return false;
	got = read(console->master, console->said + console->n, sizeof console->said - 1 - console->n);
	if (got <= 0)
		return false;
	console->n += (size_t)got;
	console->said[console->n] = '\0';
	return true;
}

void console_await_without(struct console *console, const char *text, const char *unwanted) {
	char *found, *bad;
	size_t used;

	while (!(found = strstr(console->said, text)))
		if (!hear(console))
			fail_msg("'%s' did not come, but: %s", text, console->said);
	bad = unwanted ? strstr(console->said, unwanted) : NULL;
	if (bad && bad < found)
		fail_msg("'%s' came: %s", unwanted, console->said);
	used = (size_t)(found - console->said) + strlen(text);
	console->n -= used;
	memmove(console->said, console->said + used, console->n + 1);
}

void console_await(struct console *console, const char *text) {
	console_await_without(console, text, NULL);
}

void console_expect_exit(struct console *console, int expected) {
	int status;

	assert_int_equal(waitpid(console->pid, &status, 0), console->pid);
	assert_true(WIFEXITED(status));
	assert_int_equal(WEXITSTATUS(status), expected);
	close(console->master);
}
