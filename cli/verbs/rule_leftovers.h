/* SPDX-License-Identifier: Apache-2.0 */
/* The prefix rules, leases and sessions that a principal keeps after its rule for all names is removed. A later user of
 * the same name would inherit them. */
#ifndef CLI_VERBS_RULE_LEFTOVERS_H
#define CLI_VERBS_RULE_LEFTOVERS_H

#include <lockd/lockd.h>

/* Prints the first few as warnings, with the commands that remove them. It takes a few seconds at most, and reports
 * a failed read as another warning. */
void rule_leftovers_warn(struct lockd_client *client, const char *principal, int timeout_ms);

#endif
