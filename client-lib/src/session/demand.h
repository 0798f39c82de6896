/* SPDX-License-Identifier: Apache-2.0 */
/* What the requests and sessions need from the transport. */
#ifndef CLIENT_LIB_SESSION_DEMAND_H
#define CLIENT_LIB_SESSION_DEMAND_H

#include "client-lib/src/transport/transport.h"

/* Requires the client's mutex. */
struct lockd__demand lockd__demand_find(struct lockd_client *client, int64_t now_us);

#endif
