/* SPDX-License-Identifier: Apache-2.0 */
/* Parser for the durations on the command lines of all programs and in lockd's configuration. */
#ifndef API_DURATION_H
#define API_DURATION_H

#include <stdint.h>

/* Accepts numbers with units in descending order: "500ms", "1.5s", "1h30m", "1d", "3 min 12 s". A plain number is
 * seconds. Returns 0, -EINVAL if the text is malformed or not a whole number of milliseconds, or -ERANGE if the value
 * exceeds `ms_max`. */
int duration_parse_up_to(const char *text, uint64_t ms_max, uint64_t *ret_ms);

#endif
