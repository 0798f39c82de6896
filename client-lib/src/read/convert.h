/* SPDX-License-Identifier: Apache-2.0 */
/* Converts session IDs, locks and events from the wire format to their public form. The pool owns the strings. */
#ifndef CLIENT_LIB_READ_CONVERT_H
#define CLIENT_LIB_READ_CONVERT_H

#include "client-lib/src/base/pool.h"

#include "api/client.pb-c.h"

#include <lockd/watch.h>

enum { LOCKD__SESSION_ID_BYTES = 48 };

/* Formats the ID as "epoch.group.opened". Returns an empty string if `id` is NULL. */
const char *lockd__convert_session(struct lockd__pool *pool, const Client__SessionId *id);
void lockd__convert_news(struct lockd__pool *pool, const Client__Event *event, struct lockd_news *ret);
/* The result is incomplete if `pool->failed` is set. */
const struct lockd_view *lockd__convert_view(struct lockd__pool *pool, const Client__Lock *lock);

#endif
