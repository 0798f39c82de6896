/* SPDX-License-Identifier: Apache-2.0 */
/* An administrator who makes valid and invalid rule changes while the clients work, and removes all rules at the
 * end. */
#ifndef TESTS_SIM_RULE_ADMIN_H
#define TESTS_SIM_RULE_ADMIN_H

#include "tests/sim/clients/caller.h"

struct ruler {
	struct caller caller;
	sim_usec next; /* when the next change is due */
};

void ruler_start(struct sim *sim, struct prng prng);
void ruler_answered(struct sim *sim, const Client__Reply *reply);
bool ruler_is_done(const struct sim *sim);

#endif
