/* SPDX-License-Identifier: Apache-2.0 */
/* Converts a log line, which is a message followed by key=value pairs, into a JSON object. */
#ifndef COMMON_LOG_LOG_JSON_H
#define COMMON_LOG_LOG_JSON_H

#include <stddef.h>

/* The output needs at most LOG_JSON_GROWTH bytes per byte of the line, plus LOG_JSON_OVERHEAD. */
enum { LOG_JSON_GROWTH = 12, LOG_JSON_OVERHEAD = 128 };

/* Writes an object with "time", "level", "message" and one string per pair, and returns its length. The output is not
 * terminated. If the pairs do not cover the rest of the line, "message" is the whole line. Allocates no memory. */
size_t log_json_format(const char *time, const char *level, const char *line, char *out);

#endif
