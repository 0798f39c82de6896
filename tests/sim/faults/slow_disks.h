/* SPDX-License-Identifier: Apache-2.0 */
/* Disturbances of the storage that all nodes share. */
#ifndef TESTS_SIM_SLOW_DISKS_H
#define TESTS_SIM_SLOW_DISKS_H

#include "tests/sim/faults/disturbance.h"

/* Every write on every node takes longer. */
disturbance_function slow_disks_slow_all;

#endif
