/* SPDX-License-Identifier: Apache-2.0 */
/* Makes one group lose its quorum during its move, by dropping the group's messages. The outage outlasts all other
 * faults. It ends only when every move that does not depend on the group has finished. */
#ifndef TESTS_SIM_OUTAGE_H
#define TESTS_SIM_OUTAGE_H

#include "tests/sim/util/prng.h"

struct sim;

/* The leader of the current group is writing a step of a move. The outage may begin now. */
void outage_consider(struct sim *sim, struct prng *prng);
/* Call periodically. Ends the outage, or reports a move that it blocks without need. */
void outage_check(struct sim *sim);

#endif
