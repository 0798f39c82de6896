/* SPDX-License-Identifier: Apache-2.0 */
/* Calls on leases by name (<lockd/lease.h>). Each call is one request without a session. The cluster keeps a waiting
 * lease alive only while its acquire is repeated, so the request is sent again at a third of the TTL, and once more
 * after the grant to claim it. */
#ifndef CLIENT_LIB_SESSION_NAMED_LEASE_H
#define CLIENT_LIB_SESSION_NAMED_LEASE_H

#include "client-lib/src/rpc/request.h"

struct lockd__lease_call;
RB_HEAD(lockd__leases_by_due, lockd__lease_call);
RB_HEAD(lockd__leases_by_number, lockd__lease_call);

struct lockd__leases {
	struct lockd__leases_by_due by_due;
	struct lockd__leases_by_number by_number;
	int64_t tick_us;       /* the driver calls lockd__leases_tick() at this time or earlier */
	int64_t held_until_us; /* the latest end of a lease that a call has returned */
	uint64_t salt;         /* random; makes call numbers unique among handles. 0: not drawn yet */
	bool declaring;        /* a DECLARE is outstanding */
};

/* All functions require the client's mutex. */

/* Runs the timers of the calls. Returns when the next one is due. */
int64_t lockd__leases_tick(struct lockd_client *client, int64_t now_us);

/* Handles a reply to a request of kind LOCKD__LEASE. Returns false for a reply that needs the usual retry. */
bool lockd__lease_answered(struct lockd_client *client, struct lockd__request *request, const Client__Reply *reply);

/* Ends all calls of a handle that closes, and submits the requests that withdraw their acquires. */
void lockd__leases_close(struct lockd_client *client);

#endif
