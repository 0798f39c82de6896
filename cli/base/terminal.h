/* SPDX-License-Identifier: Apache-2.0 */
/* Control of the terminal that lockctl shares with its command. Only one process group at a time is in the foreground.
 * That group can read from the terminal and set its modes, and receives the signals for ^C, ^\ and ^Z. A `terminal`
 * parameter is a file descriptor of the terminal, or -1 if there is no terminal. */
#ifndef CLI_BASE_TERMINAL_H
#define CLI_BASE_TERMINAL_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

int terminal_open(void);

bool terminal_is_with(int terminal, pid_t group);

/* Puts the group `to` into the foreground if `from` is there, or a group without members. Left alone otherwise: the
 * shell may have taken the terminal back already. SIGTTOU must be blocked or ignored. */
void terminal_move(int terminal, pid_t from, pid_t to);

/* How many characters a line of it has. 0: the descriptor is no terminal. */
size_t terminal_width(int fd);

/* Whether it shows UTF-8, by the locale. */
bool terminal_is_utf8(void);

#endif
