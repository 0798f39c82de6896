/* SPDX-License-Identifier: Apache-2.0 */
/* Slow and stalled storage. */
#ifndef TESTS_SIM_SLOW_DISKS_H
#define TESTS_SIM_SLOW_DISKS_H

#include "tests/sim/faults/disturbance.h"

/* Every write on every node takes longer. */
disturbance_function slow_disks_slow_all;
/* The same, and the leader crashes meanwhile. */
disturbance_function slow_disks_elect;
/* No write ends on any node. The nodes stall a few milliseconds apart, so only some may store an entry. */
disturbance_function slow_disks_stall_all;
/* No write ends on the leader. */
disturbance_function slow_disks_stall_leader;

#endif
