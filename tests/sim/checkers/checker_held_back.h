/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that a leader holds a command back only if it would merely queue for a lock, and for at most 10 ms. */
#ifndef TESTS_SIM_CHECKER_HELD_BACK_H
#define TESTS_SIM_CHECKER_HELD_BACK_H

struct node;
struct sim;

/* Call after the model has applied the entries of the step. Returns how many of the commands that are held
 * back are for leases by name. */
unsigned checker_held_back_step(const struct sim *sim, const struct node *node);

#endif
