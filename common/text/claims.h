/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the claims of a token with the JSON object of a `claims` line, and formats claims for display. */
#ifndef COMMON_TEXT_CLAIMS_H
#define COMMON_TEXT_CLAIMS_H

#include <jansson.h>

enum { CLAIMS_SHOWN_MAX = 4, CLAIMS_TEXT_BYTES = 100 };

/* Returns the number of strings, integers and booleans in `wanted`. Returns 0 if it has any other value, an empty list or
 * object, or a misplaced '*'. */
size_t claims_count_conditions(json_t *wanted);
/* Returns the name of the first member of `wanted` that `claims` does not contain, or NULL. Adds the number of members
 * before it to *n_met. */
const char *claims_find_unmet(json_t *wanted, json_t *claims, size_t *n_met);
/* Writes " NAME=VALUE" for each name in the list, in printable ASCII. Only strings and numbers have a VALUE. */
void claims_format(json_t *names, json_t *claims, char ret[CLAIMS_TEXT_BYTES]);
/* Replaces the characters with which a text could forge a field of a workload, or the bracket after it. */
char *claims_mask_separators(char *text);

#endif
