/* SPDX-License-Identifier: Apache-2.0 */
/* One call on a lease by name. lease_api.c fills it in, and named_lease.c runs it. All functions require the client's
 * mutex. */
#ifndef CLIENT_LIB_SESSION_LEASE_CALL_H
#define CLIENT_LIB_SESSION_LEASE_CALL_H

#include "client-lib/src/session/named_lease.h"

#include <lockd/lease.h>
#include <sha2.h>

enum {
	/* How long the library retries a withdrawal, an ABANDON or a DECLARE, for which no caller waits. */
	LOCKD__LEASE_BACKGROUND_MS = 60 * 1000,
};

/* The request owns this block as its command body. */
struct lockd__lease_call {
	Command__Lease body;
	Command__Lease probe; /* while `updating`: the body that reported the version */
	RB_ENTRY(lockd__lease_call) by_due, by_number;
	struct lockd_client *client;
	struct lockd__request *request;
	uint64_t number;
	int64_t started_us, deadline_us, wait_end_us;
	int64_t poll_us; /* while request->queued: when to repeat the acquire */
	int64_t due_us;
	uint32_t new_ttl_ms; /* that the call sets; 0: none */
	bool sets_value;     /* the grant must end up with the request's value */
	bool updating;       /* `body` is an update with a version that this call has read */
	bool has_id, relayed;
	bool is_copy;              /* of a release that has timed out */
	bool compensated;          /* the TTL was raised to make up for the drift during the wait */
	bool has_waited;           /* the cluster has confirmed a position in the queue */
	enum lockd_status outcome; /* of an acquire that is being withdrawn; otherwise OK */
	struct lockd_lease lease, *ret;
	uint64_t ttl_version;
	lockd_lease_fn *done;
	void *user;
	uint8_t nonce[SHA256_DIGEST_LENGTH];
	uint8_t holder[SHA256_DIGEST_LENGTH]; /* of a change with a request ID: the nonce of the acquire */
	char texts[];                         /* the label and the host */
};

/* Copies the texts, which may be NULL. Returns NULL if out of memory. */
struct lockd__lease_call *lockd__lease_call_new(struct lockd_client *client, Command__Lease__Action action,
						const char *name, const char *value, const char *label,
						const char *host);
void lockd__lease_call_start(struct lockd__lease_call *call, int timeout_ms);
/* Makes the body an update that sets new_ttl_ms and, with sets_value, the request's value. */
void lockd__lease_call_set_update(struct lockd__lease_call *call, uint64_t token, uint64_t ttl_version);
/* Returns NULL if the call has ended. */
struct lockd__lease_call *lockd__lease_call_find(struct lockd_client *client, uint64_t number);
/* Ends a call whose result has not arrived. */
void lockd__lease_call_give_up(struct lockd__lease_call *call, enum lockd_status status);

#endif
