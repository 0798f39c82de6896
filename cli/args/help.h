/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the help from the tables of subcommands and options. */
#ifndef CLI_ARGS_HELP_H
#define CLI_ARGS_HELP_H

#include "cli/args/option_table.h"
#include "cli/args/verb.h"

/* Returns the help of an option in a subcommand, or its general help if `verb` is NULL. */
const char *help_of_option(const struct verb *verb, enum option_id id);

void verb_print_help(const struct verb *verb);
/* Lists the subcommands of one family with their summaries. */
void verb_print_family(const char *family);
/* Prints the output of `lockctl --help`. */
void verb_print_overview(void);

#endif
