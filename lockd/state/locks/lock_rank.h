/* SPDX-License-Identifier: Apache-2.0 */
/* The tree of lock names records the highest rank in each subtree. A listing thus skips any number of cooldowns in
 * logarithmic time, and a page stays an atomic snapshot. A plain lock has the highest rank, so it stores nothing. */
#ifndef LOCKD_STATE_LOCKS_LOCK_RANK_H
#define LOCKD_STATE_LOCKS_LOCK_RANK_H

#include "lockd/state/machine.h"

enum lock_rank { LOCK_RANK_NONE, LOCK_RANK_COOLDOWN, LOCK_RANK_HELD };

/* Computes the rank of the lock's subtree from those of its children. */
enum lock_rank lock_rank_compute(const struct lock *lock);
/* Call after a change of the lock's holders, cooldown or children. */
void lock_rank_update(struct lock *lock);
/* Returns the first lock from this one on that has at least this rank. Either lock may be NULL. */
struct lock *lock_rank_find(struct lock *lock, enum lock_rank rank);

#endif
