/* SPDX-License-Identifier: Apache-2.0 */
/* Failures that reset no connection, so a program (library/) can only detect them by the lack of replies. */
#ifndef TESTS_SIM_SILENT_FAILURES_H
#define TESTS_SIM_SILENT_FAILURES_H

#include "tests/sim/faults/disturbance.h"

/* The leader or another node freezes or loses power. */
disturbance_function silent_failures_stop_node;
/* The link from the programs and the balancer to the leader passes only the start of a connection, or loses packets. */
disturbance_function silent_failures_break_link;
/* A firewall forgets the connections of all programs. New connections work. */
disturbance_function silent_failures_forget;

#endif
