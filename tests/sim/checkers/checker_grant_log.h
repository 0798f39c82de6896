/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the grant log with the model. Every line shows a grant or an end that has happened, each under one number,
 * and in the end every one has a line on some node or is covered by a gap record. This file also simulates each node's
 * log queue, which takes some time to be written and is lost in a crash. */
#ifndef TESTS_SIM_CHECKER_GRANT_LOG_H
#define TESTS_SIM_CHECKER_GRANT_LOG_H

struct host;
struct node_effects;
struct sim;

void checker_grant_log_step(struct sim *sim, struct host *host, const struct node_effects *effects);
/* Runs the healed cluster until the records so far are covered. */
void checker_grant_log_finish(struct sim *sim);

#endif
