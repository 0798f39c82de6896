/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the user why a lock was not acquired. */
#ifndef CLI_FORMAT_REFUSAL_H
#define CLI_FORMAT_REFUSAL_H

#include "cli/args/arguments.h"

enum { SIZE_CONFLICT_BYTES = 128 };

/* Reports `status` with the reason that the cluster shows: the holder, a cooldown or a waiting period. `name` is the
 * lock that caused the refusal, or NULL if it is not known which of several locks did. */
void refusal_report(const struct arguments *arguments, struct lockd_client *client, const char *name,
		    enum lockd_status status);

/* Writes a clause that begins with "; " if --permits names another size than that of the held semaphore, and otherwise
 * an empty string. Returns `ret`. */
const char *refusal_size_conflict(const struct arguments *arguments, const struct lockd_view *lock,
				  char ret[SIZE_CONFLICT_BYTES]);

#endif
