/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster's warnings as each user may see them. The nodes name expiring clients only to a caller that may list the
 * sessions, so they are asked with the user's own client handle. The result is cached for a few seconds. */
#ifndef GATEWAYS_HTTP_CACHE_USER_WARNINGS_H
#define GATEWAYS_HTTP_CACHE_USER_WARNINGS_H

#include <jansson.h>

struct user;
struct user_warnings;

/* Returns NULL if out of memory. */
struct user_warnings *user_warnings_new(void);
/* NULL is ignored. */
void user_warnings_free(struct user_warnings *cache);

/* Returns a new array, or NULL if no node has answered the user. Blocks for at most a second. Thread-safe. */
json_t *user_warnings_get(struct user_warnings *cache, const struct user *user);

#endif
