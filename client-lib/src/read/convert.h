/* SPDX-License-Identifier: Apache-2.0 */
/* Sessions and events as users see them. Texts belong to the pool. */
#ifndef CLIENT_LIB_READ_CONVERT_H
#define CLIENT_LIB_READ_CONVERT_H

#include "client-lib/src/base/pool.h"

#include "api/client.pb-c.h"

#include <lockd/watch.h>

enum { LOCKD__SESSION_ID_BYTES = 48 };

/* "epoch.group.opened"; NULL: empty. */
const char *lockd__view_session(struct lockd__pool *pool, const Client__SessionId *id);
void lockd__view_news(struct lockd__pool *pool, const Client__Event *event, struct lockd_news *ret);

#endif
