/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the library's records of holds against what its calls have told the program (P16): the cache, the token of a
 * failed acquire, releases by name, and the locks that pass to a successor. */
#ifndef TESTS_SIM_LIBRARY_HOLD_CHECKER_H
#define TESTS_SIM_LIBRARY_HOLD_CHECKER_H

#include "tests/sim/library/program.h"

/* Call at the instant at which the library has accepted an acquire. */
void hold_checker_accepted(const struct claim *claim);
void hold_checker_granted(const struct claim *claim);
/* `token` came with the failure of a plain acquire. */
void hold_checker_refused(const struct claim *claim, enum lockd_status status, uint64_t token);
/* Call before the release of all locks of the claim. */
void hold_checker_releasing(const struct claim *claim);
/* The cluster has confirmed the release of the lock from the last of the session's holds with that token. */
void hold_checker_released_by_name(const struct claim *claim, uint32_t lock);
void hold_checker_inherited(const struct program_session *predecessor, const struct program_session *successor);

#endif
