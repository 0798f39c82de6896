/* SPDX-License-Identifier: Apache-2.0 */
/* A leader's disk becomes slow and stays so. In a covered run, the node must
 * hand over all its groups, and must not lead again. */
#ifndef TESTS_SIM_SLOW_LEADER_H
#define TESTS_SIM_SLOW_LEADER_H

#include "tests/sim/faults/disturbance.h"

disturbance_function slow_leader_begin;

#endif
