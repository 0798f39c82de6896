/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that a leader holds a command back only if it would merely queue for a lock, and for at most 10 ms. The only
 * exception is the release of a lease by name, which may wait 1 ms for an early claim. */
#ifndef TESTS_SIM_CHECKER_HELD_BACK_H
#define TESTS_SIM_CHECKER_HELD_BACK_H

struct node;
struct sim;
struct totals;

/* Call after the model has applied the entries of the step. */
void checker_held_back_step(const struct sim *sim, const struct node *node, struct totals *totals);

#endif
