/* SPDX-License-Identifier: Apache-2.0 */
/* Probable mistakes in a command line, and the corrected command. A mistake that changes the effect of the command is
 * refused, because the warning of an unattended job is not read. */
#ifndef CLI_ARGS_MISTAKES_H
#define CLI_ARGS_MISTAKES_H

#include "cli/args/option_table.h"
#include "cli/args/verb.h"

/* The value "off" disables the refusals and the warnings. */
#define MISTAKES_VARIABLE "LOCKD_ARGUMENT_WARNINGS"

enum { COMMAND_LINE_OPTIONS_MAX = 64, COMMAND_LINE_OPERANDS_MAX = 66 };

struct option_use {
	enum option_id id;
	int first, last; /* indexes in argv; equal if the value is attached to the option */
	const char *value;
};

/* The part of a command line that the parser has read. */
struct command_line {
	int argc;
	char **argv;
	const struct verb *verb;
	int operands[COMMAND_LINE_OPERANDS_MAX]; /* indexes in argv, ascending */
	size_t n_operands;
	struct option_use options[COMMAND_LINE_OPTIONS_MAX]; /* those with a value, in order */
	size_t n_options;
};

/* Whether the option has taken the next option as its value, as in "--can-stop $EMPTY --wait 1s". */
bool mistakes_lacks_value(const struct option_use *use);

/* Returns the index in argv of an extra operand that probably begins the command to run, or 0. */
int mistakes_find_program(const struct command_line *line);

/* Prints the mistakes and the corrected command, if there are any. `refused`: the parser has printed an error. Returns
 * EXIT_USAGE if a mistake forbids running the command, or else 0. */
int mistakes_report(const struct command_line *line, bool refused);

/* For a subcommand that finds a mistake itself. The second function names the variable, and returns EXIT_USAGE. */
bool mistakes_are_allowed(void);
int mistakes_refuse(void);

/* Warns that the wait for a lock has outlasted --timeout, which must be given, and shows the command with --wait. */
void mistakes_report_timeout(const struct arguments *arguments);

#endif
