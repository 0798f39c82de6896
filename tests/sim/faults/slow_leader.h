/* SPDX-License-Identifier: Apache-2.0 */
/* The only fault of the seeds from SIM_SEEDS_OF_SLOW_LEADER on: a leader's disk becomes slow and stays so. The node must
 * hand over all its groups, and must not lead again. */
#ifndef TESTS_SIM_SLOW_LEADER_H
#define TESTS_SIM_SLOW_LEADER_H

#include "tests/sim/faults/disturbance.h"

disturbance_function slow_leader_begin;

#endif
