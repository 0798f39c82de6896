/* SPDX-License-Identifier: Apache-2.0 */
/* An administrator who makes valid and invalid rule changes while the clients work, and removes all rules at the
 * end. */
#ifndef TESTS_SIM_RULE_ADMIN_H
#define TESTS_SIM_RULE_ADMIN_H

#include "tests/sim/clients/caller.h"

struct rule_change {
	Record__Rule rule;
	bool remove;
	uint64_t sequence; /* client.Request.admin_sequence */
};

struct ruler {
	struct caller caller;
	struct rule_change latest;
	/* A change that the network delays until a later one for the same principal is confirmed. sequence 0: none. */
	struct rule_change delayed;
	bool corrected;
	uint64_t delayed_frame;
	sim_usec next; /* when the next change is due */
};

void ruler_start(struct sim *sim, struct prng prng);
void ruler_answered(struct sim *sim, const Client__Reply *reply);
bool ruler_is_done(const struct sim *sim);

#endif
