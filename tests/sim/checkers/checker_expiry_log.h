/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that each logged expiry has happened, and that the reported renewal is one that the leader can have seen. */
#ifndef TESTS_SIM_CHECKER_EXPIRY_LOG_H
#define TESTS_SIM_CHECKER_EXPIRY_LOG_H

#include "api/client.pb-c.h"
#include "lockd/node/node.h"

struct host;
struct sim;

/* Call after the model has applied the entries of the step. */
void checker_expiry_log_step(struct sim *sim, struct host *host, const struct node_effects *effects);
/* A read reports a closed connection only for a session, and only if one has closed during the node's leadership. */
void checker_expiry_log_read(struct sim *sim, uint32_t node, const Client__Reply *reply);

#endif
