/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/state/locks/lock_rank.h"

#include <sys/param.h>

static enum lock_rank own_rank(const struct lock *lock) {
	if (!lock->crowded || lock->crowd.n > 0)
		return LOCK_RANK_HELD;
	return lock->crowd.rest ? LOCK_RANK_COOLDOWN : LOCK_RANK_NONE;
}

static enum lock_rank subtree_rank(const struct lock *lock) {
	if (!lock)
		return LOCK_RANK_NONE;
	return lock->crowded ? lock->crowd.subtree_rank : LOCK_RANK_HELD;
}

enum lock_rank lock_rank_compute(const struct lock *lock) {
	const enum lock_rank left = subtree_rank(RB_LEFT(lock, by_name)), right = subtree_rank(RB_RIGHT(lock, by_name));

	return MAX(own_rank(lock), MAX(left, right));
}

void lock_rank_update(struct lock *lock) {
	if (lock->crowded)
		lock->crowd.subtree_rank = (uint8_t)lock_rank_compute(lock);
	while ((lock = RB_PARENT(lock, by_name)) && lock->crowded && subtree_rank(lock) != lock_rank_compute(lock))
		lock->crowd.subtree_rank = (uint8_t)lock_rank_compute(lock);
}

struct lock *lock_rank_find(struct lock *lock, enum lock_rank rank) {
	while (lock && own_rank(lock) < rank) {
		struct lock *next = RB_RIGHT(lock, by_name);

		if (subtree_rank(next) >= rank) {
			for (lock = next; subtree_rank(RB_LEFT(lock, by_name)) >= rank;)
				lock = RB_LEFT(lock, by_name);
			continue;
		}
		while ((next = RB_PARENT(lock, by_name)) && lock == RB_RIGHT(next, by_name))
			lock = next;
		lock = next;
	}
	return lock;
}
