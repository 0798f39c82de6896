/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and prints one lock, or reports that it has no holder. */
#ifndef CLI_SHOW_H
#define CLI_SHOW_H

#include "cli/args/arguments.h"

#include <lockd/lockd.h>

/* Prints the lock that the first operand names, a list of one. `nobody` says what it is when nobody holds it.
 * Returns the exit status: that of `print`, EXIT_NOTHING, or as report_status() has it. */
int show_lock(struct lockd_client *client, const struct arguments *arguments, const char *nobody,
	      int (*print)(const struct arguments *arguments, const struct lockd_views *list));

#endif
