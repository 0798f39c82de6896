/* SPDX-License-Identifier: Apache-2.0 */
/* The warnings of /v1/nodes about the gateway's own files. They contain no paths, and name no other user. */
#ifndef GATEWAYS_HTTP_HANDLERS_FILE_WARNINGS_H
#define GATEWAYS_HTTP_HANDLERS_FILE_WARNINGS_H

#include <jansson.h>

/* Appends to the array `warnings`. `reader` is the caller's name, or NULL for the anonymous user. */
void file_warnings_append(json_t *warnings, const char *reader);

#endif
