/* SPDX-License-Identifier: Apache-2.0 */
/* L4: automatic actions settle. Within a bounded time after the last fault has healed, the roles are those that the
 * operator chose (reference_model/model_layout.h), and the groups are spread over the voters with the highest priority.
 * After that, no leader and no configuration changes for longer than a leader waits between two transfers. */
#ifndef TESTS_SIM_CHECKER_SETTLING_H
#define TESTS_SIM_CHECKER_SETTLING_H

struct sim;

/* Continues a healed run until it has settled, or fails it. With plan.stays_settled, it must also stay so. */
void checker_settling_run(struct sim *sim);

#endif
