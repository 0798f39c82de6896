/* SPDX-License-Identifier: Apache-2.0 */
/* Cooperative threads, so that simulated programs can make blocking calls. One fiber runs at a time, from an event of the
 * simulator until it yields or returns. */
#ifndef TESTS_SIM_LIBRARY_FIBER_H
#define TESTS_SIM_LIBRARY_FIBER_H

struct fiber;

struct fiber *fiber_new(void (*run)(void *argument), void *argument);
/* Call from the simulator only. Returns false, and frees the fiber, once its function has returned. */
bool fiber_resume(struct fiber *fiber);
/* Returns from fiber_resume(). */
void fiber_yield(void);

#endif
