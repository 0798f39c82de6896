/* SPDX-License-Identifier: Apache-2.0 */
/* Checks P19: the later calls of a program are ordered after its releases with LOCKD_RELEASE_NOWAIT. A call is later
 * than the first `n_before` releases, where `n_before` is library->n_nowait at its start. */
#ifndef TESTS_SIM_LIBRARY_NOWAIT_CHECKER_H
#define TESTS_SIM_LIBRARY_NOWAIT_CHECKER_H

#include "tests/sim/library/program.h"

/* Call when such a release has returned OK. */
void nowait_checker_released(struct claim *claim);
/* `call` has got a result from the cluster, so the session's earlier releases must be committed. */
void nowait_checker_answered(const struct program_session *session, uint64_t n_before, const char *call);
/* Call with the result of every acquire. */
void nowait_checker_acquired(const struct claim *claim, enum lockd_status status);
/* Reads a lock of the claim, which must no longer show its grant. */
void nowait_checker_read(const struct claim *claim);

#endif
