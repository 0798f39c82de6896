/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the library's deadlines (P3). A program may rely on a lock for at most one TTL of the fastest clock, counted
 * from the last request that renewed the lock's session. The lookup of a revoked session is no renewal. */
#ifndef TESTS_SIM_LIBRARY_DEADLINE_CHECKER_H
#define TESTS_SIM_LIBRARY_DEADLINE_CHECKER_H

struct sim;

/* Call periodically. Does nothing in a run without programs. */
void deadline_checker_look(const struct sim *sim);

#endif
