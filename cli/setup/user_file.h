/* SPDX-License-Identifier: Apache-2.0 */
/* Removes lines from a gateway's user file. Revoked bearer tokens are removed even after an administrator has edited the
 * file, because the line would otherwise give the token the next key of that user. */
#ifndef CLI_SETUP_USER_FILE_H
#define CLI_SETUP_USER_FILE_H

#include "cli/cert/history.h"
#include "cli/setup/managed_file.h"

#define USER_FILE "users"
/* The operator's patterns in the CA directory. Each user file has them after this heading. */
#define WORKLOADS_FILE "workloads"
#define WORKLOADS_HEADING "# From the file `workloads` in the CA directory:\n"

/* `certificate` is a name such as "user-app.crt", and `who` its holder. */
typedef bool user_line_fn(const void *arg, const char *who, const char *certificate, const char *token);

/* Removes the lines for the users of `lockctl setup` that `selects`. Returns whether the text has changed. */
bool user_file_drop(struct contents *text, user_line_fn *selects, const void *arg);
/* Removes each line of `text` whose user has been revoked or has lost its token at some time, unless the unedited file
 * `wanted` has the line's token. Returns whether the text has changed. */
bool user_file_drop_revoked(struct contents *text, const char *wanted, const struct history *history);
/* Does the same in the file's place, with a warning. Returns 0, or prints an error and returns an exit status. */
int user_file_correct(const struct managed_file *file, const struct history *history);

#endif
