/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces a dead voter with a spare, which is a learner that an operator has marked (ADR 52).
 *
 * Every member uses the health reports (health.h) to time how long each voter has been out of reach of a majority, so a
 * new leader need not start again. After config.spare_after, the leader of group 1 proposes a joint configuration in
 * which the voter and a spare exchange their roles (swap.h). From then on, the swap is an ordinary change
 * (membership.h), and swap_back.h undoes it later. */
#ifndef LOCKD_NODE_MEMBERS_SPARE_H
#define LOCKD_NODE_MEMBERS_SPARE_H

#include "lockd/node/node.h"

struct configuration;
struct replica;
struct spares;

/* The caller frees the result with free(). */
struct spares *spares_new(void);

/* Ends a step: times the voters, and logs and counts the swaps that have been committed. */
void spares_watch(struct node *node);
/* Begins a swap or a swap back if this replica leads group 1 and one is due. */
void spares_advance(struct replica *replica);

/* Checks whether the leader of group 1 may change the configuration `from` to `to`. Returns LOCKD_OK, or a status and
 * its explanation. */
int spares_check_change(const struct configuration *from, const struct configuration *to, char *text, size_t n);

#endif
