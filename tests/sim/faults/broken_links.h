/* SPDX-License-Identifier: Apache-2.0 */
/* One or two broken links between nodes, usually between the leader of group 1 and the voters of another group. They
 * stay broken for longer than the cluster lease.
 *
 * In a covered run, every group keeps a connected majority, and P12 is checked while the links are broken: every group
 * has a leader, and that leader learns what group 1 commits, such as access rules and the TTLs of leases. */
#ifndef TESTS_SIM_BROKEN_LINKS_H
#define TESTS_SIM_BROKEN_LINKS_H

#include "tests/sim/faults/disturbance.h"

disturbance_function broken_links_begin;

#endif
