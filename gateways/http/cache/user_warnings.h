/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster's warnings as each user may see them. The nodes name expiring clients only to a caller that may list the
 * sessions, so they are asked with the user's own client handle. The result is cached for a few seconds. */
#ifndef GATEWAYS_HTTP_CACHE_USER_WARNINGS_H
#define GATEWAYS_HTTP_CACHE_USER_WARNINGS_H

#include <jansson.h>

struct user;

/* Returns a new array, or NULL if no node has answered the user. Blocks for at most a second. Thread-safe. */
json_t *user_warnings_get(const struct user *user);

#endif
