/* SPDX-License-Identifier: Apache-2.0 */
/* A node that misses entries, and then waits long for its snapshot although heartbeats arrive on time. */
#ifndef TESTS_SIM_SLOW_SNAPSHOTS_H
#define TESTS_SIM_SLOW_SNAPSHOTS_H

#include "tests/sim/faults/disturbance.h"

disturbance_function slow_snapshots_restart_follower;

#endif
