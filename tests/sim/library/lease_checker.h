/* SPDX-License-Identifier: Apache-2.0 */
/* Checks what the callers of leases by name are told, against the reference model. In calm runs, it also checks that a
 * caller that has left does not block the lock. */
#ifndef TESTS_SIM_LIBRARY_LEASE_CHECKER_H
#define TESTS_SIM_LIBRARY_LEASE_CHECKER_H

#include "tests/sim/library/program.h"

#include <lockd/lease.h>

/* One call that a program makes for a caller. */
struct lease_call {
	struct program *program;
	struct named_lease *lease;
	sim_usec begun;
	bool done, keeps_alive;
	uint64_t racing_version; /* not 0: the call is timed to meet a mark, and the lease had this version */
	enum lockd_status status;
	struct lockd_lease result;
	uint64_t ttl_version; /* only an asynchronous call reports it */
};

void lease_checker_start(struct sim *sim);
/* Returns the lease in the model, or NULL if it does not hold its lock. */
const struct model_session *lease_checker_session(const struct sim *sim, const struct named_lease *lease);

/* Call before sending an update with this TTL. The caller adopts the earlier deadline. */
void lease_checker_shorten(const struct lease_call *call, uint32_t ttl_ms);

/* Call with the result of each call. The caller then relies on a successful acquire, renewal or update. */
void lease_checker_granted(const struct lease_call *call);
void lease_checker_refused(const struct lease_call *call);
void lease_checker_renewed(const struct lease_call *call);
void lease_checker_updated(const struct lease_call *call, const struct lockd_lease_change *change);
void lease_checker_released(const struct lease_call *call, bool repeated);
void lease_checker_withdrawn(const struct lease_call *call);
void lease_checker_changed_once(const struct lease_call *call, const struct lockd_lease_change *change,
				bool rival_succeeded);

/* Counts the events after which a node may lack the nonces of earlier calls. */
uint64_t lease_checker_nonce_losses(const struct sim *sim);

/* If an acquire with LOCKD_LEASE_ONCE has an unknown outcome but holds the lock, makes the call successful, like a
 * caller that reads the lock. The caller then relies on the grant, so the library must not undo it. */
void lease_checker_resolve_doubt(struct lease_call *call);
bool lease_checker_is_revoked(const struct library *library, const struct named_lease *lease);

#endif
