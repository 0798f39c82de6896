/* SPDX-License-Identifier: Apache-2.0 */
/* Control of the terminal that lockctl shares with its command. Only one process group at a time is in the foreground.
 * That group can read from the terminal and set its modes, and receives the signals for ^C, ^\ and ^Z. A `terminal`
 * parameter is a file descriptor of the terminal, or -1 if there is no terminal. */
#ifndef CLI_BASE_TTY_FOREGROUND_H
#define CLI_BASE_TTY_FOREGROUND_H

#include <stddef.h>
#include <sys/types.h>

int terminal_open(void);

bool terminal_is_with(int terminal, pid_t group);

/* Makes `to` the foreground group if the current one is `from` or has no members. Otherwise does nothing, because the
 * shell may have reclaimed the terminal already. SIGTTOU must be blocked or ignored. */
void terminal_move(int terminal, pid_t from, pid_t to);

/* Returns the width in columns, or 0 if `fd` is not a terminal. */
size_t terminal_width(int fd);

/* Whether the locale's encoding is UTF-8. */
bool terminal_is_utf8(void);

#endif
