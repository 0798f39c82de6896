/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the access rules that a node uses for reads while it starts or catches up. */
#ifndef TESTS_SIM_CHECKER_RULES_H
#define TESTS_SIM_CHECKER_RULES_H

#include "api/client.pb-c.h"

struct reader;
struct sim;

/* All three concern the current group. */
void checker_rules_applied(struct sim *sim, uint32_t node);
void checker_rules_boot(struct sim *sim, uint32_t node);
/* The reply to the reader's latest request leaves the node. */
void checker_rules_reply(struct sim *sim, const struct reader *reader, const Client__Reply *reply);

#endif
