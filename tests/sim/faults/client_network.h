/* SPDX-License-Identifier: Apache-2.0 */
/* Disturbances of the network and the name servers on which the programs (library/) depend. */
#ifndef TESTS_SIM_CLIENT_NETWORK_H
#define TESTS_SIM_CLIENT_NETWORK_H

#include "tests/sim/faults/disturbance.h"

/* One random program and all quiet ones can reach neither the nodes nor their name server. */
disturbance_function client_network_outage;
/* The name server responds slowly or not at all, and the programs have to reconnect. */
disturbance_function client_network_slow_lookups;

#endif
