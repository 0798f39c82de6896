/* SPDX-License-Identifier: Apache-2.0 */
/* A pseudo-terminal with somebody who types. */
#ifndef TESTS_CLI_PSEUDO_TERMINAL_H
#define TESTS_CLI_PSEUDO_TERMINAL_H

#include <sys/types.h>

struct console {
	int master;
	pid_t pid; /* of the program, which leads the session */
	char said[4096];
	size_t n;
};

/* `words` end with NULL; the first is searched for in PATH.
 *   input  of the program; NULL: the terminal */
void console_start(struct console *console, const char *const *words, const char *input);

/* Keys of a US keyboard: "\003" is ^C, "\032" ^Z. */
void console_type(struct console *console, const char *keys);

/* Reads on until `text` has come behind what was awaited before. */
void console_await(struct console *console, const char *text);

/* Like console_await(), and fails if `unwanted` comes first. */
void console_await_without(struct console *console, const char *text, const char *unwanted);

void console_expect_exit(struct console *console, int expected);

#endif
