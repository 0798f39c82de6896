/* SPDX-License-Identifier: Apache-2.0 */
/* The earliest time at which a client without a working connection must stop a holder or fail a call (ADR 80). */
#ifndef CLIENT_LIB_SESSION_DEADLINE_H
#define CLIENT_LIB_SESSION_DEADLINE_H

#include <stdint.h>

struct lockd_client;

/* Returns that time, or LOCKD__NEVER. A deadline that the library cannot see, such as that of a gateway's caller, counts
 * as `unknown_us`. Requires the client's mutex. */
int64_t lockd__deadline_find_us(struct lockd_client *client, int64_t unknown_us);

#endif
