/* SPDX-License-Identifier: Apache-2.0 */
/* The administrator who changes rules, well and badly, while programs work. In the end there are none, as at first. */
#ifndef TESTS_SIM_RULE_ADMIN_H
#define TESTS_SIM_RULE_ADMIN_H

#include "tests/sim/caller.h"

struct ruler {
	struct caller caller;
	sim_usec next; /* when another rule is due */
};

void ruler_start(struct sim *sim, struct prng prng);
void ruler_answered(struct sim *sim, const Client__Reply *reply);
bool ruler_is_done(const struct sim *sim);

#endif
