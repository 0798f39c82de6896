/* SPDX-License-Identifier: Apache-2.0 */
/* The completion of an asynchronous request whose caller waits for a short time; see <lockd/direct.h>. */
#ifndef CLIENT_LIB_RPC_DIRECT_WAIT_H
#define CLIENT_LIB_RPC_DIRECT_WAIT_H

#include "client-lib/src/rpc/request.h"

#include <lockd/hold.h>

/* The request's `user` pointer, on the heap. The caller frees it unless it sets `has_left`. */
struct lockd__direct_wait {
	struct lockd__waiter waiter;
	bool has_left; /* the callback reports the result */
	lockd_grant_fn *done;
	lockd_hold_fn *hold_done;
	void *user;
};

/* The callbacks that identify such a request. They call the program's callback and free the wait. */
lockd_grant_fn lockd__direct_wait_done;
lockd_hold_fn lockd__direct_wait_hold_done;

/* Whether a direct call is waiting for the request. Requires the mutex. */
bool lockd__direct_wait_is_active(const struct lockd__request *request);

/* If a direct call is waiting for this finished request, passes it the result and returns true. Requires the mutex. */
bool lockd__direct_wait_deliver(const struct lockd__request *request);

#endif
