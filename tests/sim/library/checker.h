/* SPDX-License-Identifier: Apache-2.0 */
/* Checks what the library tells the programs, against each other and against the reference model: no two programs believe
 * that they hold a lock (P3), fencing tokens increase (P2), and every result is true (P16). The functions that take a
 * session or a claim must be called by a thread of its program. */
#ifndef TESTS_SIM_LIBRARY_CHECKER_H
#define TESTS_SIM_LIBRARY_CHECKER_H

#include "tests/sim/library/program.h"
#include "tests/sim/reference_model/model.h"

/* A set of statuses, for checker_status(). The numbers of the library's own statuses start at 64. */
#define STATUS(name) (UINT64_C(1) << (LOCKD_##name < 64 ? LOCKD_##name : LOCKD_##name - 32))
#define STATUS_NO_REPLY (STATUS(DEADLINE) | STATUS(UNREACHABLE) | STATUS(DISK_FULL))

/* The call must have returned OK or one of `others`. CLOSED is allowed while the program exits. */
void checker_status(const struct program *program, const char *call, enum lockd_status status, uint64_t others);
/* The same for a call in a session, which may also have expired. */
void checker_session_status(struct program_session *session, const char *call, enum lockd_status status,
			    uint64_t others);

/* Asks the library for the session's lease and recalls, and checks the locks that the program then believes it holds.
 * Also checks every hold, of any program, whose signal does not report a loss. */
void checker_sample(struct program_session *session);
bool checker_is_valid(const struct program_session *session);

void checker_refused(struct claim *claim, enum lockd_status status);
/* Call when the claim has become CLAIM_HELD, or has a new token. An inherited claim keeps its predecessor's token. */
void checker_granted(struct claim *claim, bool inherited);
/* Call with the result of a release of these locks of the claim. */
void checker_released(struct claim *claim, uint32_t locks, enum lockd_status status);
void checker_recalled(struct claim *claim, enum lockd_recall recall);
/* `n_before` is the number of revocations when the operator's call began. */
void checker_broken(struct library *library, uint32_t lock, size_t n_before, enum lockd_status status);
void checker_closed(const struct program_session *session, bool detached, enum lockd_status status);
/* Call when lockd_close(), which was called at `begun`, has returned. */
void checker_client_closed(const struct program *program, sim_usec begun);
/* `successor` is NULL unless the status is OK. */
void checker_inherited(const struct handover *handover, const struct program_session *successor,
		       enum lockd_status status);

/* Whether an operator has taken one of the claim's locks without waiting for the lease. */
bool checker_is_revoked(const struct claim *claim);
/* The lock in the model, in whichever group it is. */
const struct model_lock *checker_model_lock(const struct sim *sim, uint32_t lock);
/* Whether the model's grant can be that of one lock of the claim. Shared grants with one token look alike. */
bool checker_is_grant_of(const struct model_grant *grant, const struct claim *claim, uint32_t lock);
/* Returns the model's grant for one lock of the claim, or NULL. */
const struct model_grant *checker_model_grant(const struct claim *claim, uint32_t lock);

/* Returns how the cluster differs from what the programs believe, or NULL. No request may be outstanding. */
const char *checker_compare(struct library *library);

/* The statuses that the access rules allow for a call that began at `since` and needs the right for these locks. */
uint64_t checker_rule_statuses(const struct program *program, uint32_t right, uint32_t locks, sim_usec since);
/* The same for an acquire. */
uint64_t checker_claim_statuses(const struct claim *claim);

#endif
