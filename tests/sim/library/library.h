/* SPDX-License-Identifier: Apache-2.0 */
/* Random programs that use the real client library. This is their interface
 * to the rest of the simulator; program.h describes them. */
#ifndef TESTS_SIM_LIBRARY_LIBRARY_H
#define TESTS_SIM_LIBRARY_LIBRARY_H

#include "lockd/node/node.h"
#include "tests/sim/plan.h"

struct library;
struct model_grant;
struct model_seat;
struct model_session;
struct sim;

/* Does nothing unless the plan has programs. */
void library_start(struct sim *sim, struct prng prng);
void library_free(struct library *library);

/* Call repeatedly after the faults have ended. Takes the programs through their final checks, and returns what is still
 * missing, or NULL once all have exited. */
const char *library_look(struct sim *sim);

/* A call without a timeout waits for the spread between two paths (docs/internals/CONNECTIONS.md). Returns the time
 * that this can add to the final checks. */
sim_usec library_pacing_us(const struct sim *sim);

/* From the network. */
void library_received(struct sim *sim, uint32_t process, node_connection id, uint8_t type, uint64_t frame,
		      const uint8_t *body, size_t n);
void library_closed(struct sim *sim, uint32_t process, node_connection id);

/* From the model: the lock is granted. */
void library_note_grant(struct sim *sim, uint32_t lock);
/* From the model: a waiter leaves its queue because its request is cancelled or its session ends. */
void library_note_withdrawal(struct sim *sim, const struct model_seat *seat);
/* From the model: an operator revokes the grant, at once or by blocking the renewal of its session. */
void library_note_revocation(struct sim *sim, uint32_t lock, const struct model_grant *grant, bool immediate);
/* The grant has reached its max-hold period, which an access rule may have set. That ends its reservation (P14). */
void library_note_overdue(struct sim *sim, uint32_t lock, const struct model_grant *grant);
/* From the model: the session detaches, and its grants are reserved for a successor. */
void library_note_detach(struct sim *sim, const struct model_session *detached);
/* A protocol client asks for the immediate revocation of this grant. */
void library_note_rival_revocation(struct sim *sim, uint32_t lock, uint64_t token);

#endif
