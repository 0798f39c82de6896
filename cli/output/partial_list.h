/* SPDX-License-Identifier: Apache-2.0 */
/* Reporting of lists from which unavailable groups are missing. In `missing`, bit (g - 1) stands for group g. */
#ifndef CLI_OUTPUT_PARTIAL_LIST_H
#define CLI_OUTPUT_PARTIAL_LIST_H

#include <jansson.h>
#include <lockd/groups.h>

enum { PARTIAL_TEXT_BYTES = 64 + 4 * LOCKD_GROUPS_MAX };

/* Writes a sentence that names the missing groups, and returns `text`. */
const char *partial_describe(uint64_t missing, char text[PARTIAL_TEXT_BYTES]);

/* Adds "missing_groups" to `document` if any group is missing, and returns it. If out of memory, frees it and returns
 * NULL. */
json_t *partial_mark(json_t *document, uint64_t missing);

/* Reports the missing groups on stderr and returns the exit status. `withheld` means that the list was not printed. */
int partial_report(struct lockd_client *client, const char *verb, uint64_t missing, bool withheld);

#endif
