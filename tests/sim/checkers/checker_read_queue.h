/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that a node leaves reads and events for a later iteration only if it has spent its budget, and that the
 * next iteration then follows at once. */
#ifndef TESTS_SIM_CHECKERS_CHECKER_READ_QUEUE_H
#define TESTS_SIM_CHECKERS_CHECKER_READ_QUEUE_H

struct node;

void checker_read_queue_step(const struct node *node);

#endif
