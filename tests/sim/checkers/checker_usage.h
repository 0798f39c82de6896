/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a node's usage records against its connections, and that a principal that uses nothing would be admitted. */
#ifndef TESTS_SIM_CHECKER_USAGE_H
#define TESTS_SIM_CHECKER_USAGE_H

struct node;

void checker_usage_step(const struct node *node);

#endif
