/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a program on a pseudo-terminal and simulates a user who types. */
#ifndef TESTS_CLI_PSEUDO_TERMINAL_H
#define TESTS_CLI_PSEUDO_TERMINAL_H

#include <sys/types.h>

struct console {
	int master;
	pid_t pid; /* of the program, which is the session leader */
	char said[4096];
	size_t n;
};

/* Starts the NULL-terminated command `words`, searching PATH. Its standard input is the file `input`, or the terminal
 * if `input` is NULL. */
void console_start(struct console *console, const char *const *words, const char *input);

/* Types the keys. "\003" is ^C, and "\032" is ^Z. */
void console_type(struct console *console, const char *keys);

/* Reads until `text` appears after the previously awaited text. */
void console_await(struct console *console, const char *text);

/* Like console_await(), and fails if `unwanted` comes first. */
void console_await_without(struct console *console, const char *text, const char *unwanted);

void console_expect_exit(struct console *console, int expected);

#endif
