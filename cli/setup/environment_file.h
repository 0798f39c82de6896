/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a gateway's options as systemd does; see EnvironmentFile= in systemd.exec(5). */
#ifndef CLI_SETUP_ENVIRONMENT_FILE_H
#define CLI_SETUP_ENVIRONMENT_FILE_H

/* Both take the next item from *text, which they modify, and advance *text. They return NULL at the end. */

/* Returns "NAME=VALUE", without quotes and continuations. */
char *environment_next_variable(char **text);
/* Returns a word of a variable's value, as for $NAME in a command line. */
char *environment_next_word(char **text);

#endif
