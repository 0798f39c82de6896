/* SPDX-License-Identifier: Apache-2.0 */
/* Suggestions for an unknown subcommand, based on the commands of other tools and on typing errors. */
#ifndef CLI_ARGS_SUGGESTION_H
#define CLI_ARGS_SUGGESTION_H

#include <stddef.h>

/* Writes the text to append to "unknown verb 'WORD'", or an empty string if there is no suggestion. */
void suggestion_for(const char *word, char *text, size_t n);

#endif
