/* SPDX-License-Identifier: Apache-2.0 */
/* Asynchronous acquires end in time, and a confirmed cancellation leaves nothing. checker_compare() finds what a
 * timeout has left behind. */
#ifndef TESTS_SIM_LIBRARY_TIMEOUT_CHECKER_H
#define TESTS_SIM_LIBRARY_TIMEOUT_CHECKER_H

#include "tests/sim/library/program.h"

/* Whether the asynchronous acquire may have timed out by now. */
bool timeout_checker_is_due(const struct claim *claim);
/* Fails if the library has not ended an acquire of the session in time. */
void timeout_checker_sample(const struct program_session *session);
/* Call when lockd_cancel() is the only possible cause of the result CANCELLED. */
void timeout_checker_cancelled(const struct claim *claim);

#endif
