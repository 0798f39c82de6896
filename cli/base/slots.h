/* SPDX-License-Identifier: Apache-2.0 */
/* Sets of slots, written as "0-99,512". */
#ifndef CLI_BASE_SLOTS_H
#define CLI_BASE_SLOTS_H

#include <lockd/groups.h>

struct slots {
	bool has[LOCKD_SLOTS];
};

/* Returns false, and leaves *ret untouched, if `text` is not a valid list. */
bool slots_parse(const char *text, struct slots *ret);

/* Returns the number of slots in the set. `n` must be at least 16. A list that does not fit ends in ",…". */
size_t slots_format(const struct slots *slots, char *text, size_t n);

#endif
