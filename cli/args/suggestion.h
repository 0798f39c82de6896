/* SPDX-License-Identifier: Apache-2.0 */
/* Suggestions for an unknown subcommand or option, based on the commands of other tools and on typing errors. */
#ifndef CLI_ARGS_SUGGESTION_H
#define CLI_ARGS_SUGGESTION_H

#include "cli/args/verb.h"

#include <stddef.h>

/* Writes the text to append to "unknown verb 'WORD'", or an empty string if there is no suggestion. `next` is the
 * following word, or empty. */
void suggestion_for(const char *word, const char *next, char *text, size_t n);

/* Returns what to use in place of another tool's option, or NULL. `verb` is NULL if it is not known yet. */
const char *suggestion_for_option(const struct verb *verb, const char *option);

#endif
