/* SPDX-License-Identifier: Apache-2.0 */
/* The locks of one poll. A cluster can have hundreds of thousands, so a row keeps only what the list shows, and rows
 * share what they have in common. */
#ifndef CLI_TOP_LOCK_LIST_H
#define CLI_TOP_LOCK_LIST_H

#include <lockd/lockd.h>
#include <stddef.h>

/* The part of a lock's state that is often the same for many locks. */
struct lock_summary {
	const char *owner, *host; /* of the first holder; empty if there is none */
	uint64_t waiting, taken;
	uint32_t pid, ttl_ms, grants;
	uint32_t permits; /* semaphore size; 0: not a semaphore */
	bool held, detached, held_is_minimum;
};

struct row {
	const char *name;
	const struct lock_summary *summary; /* NULL: the lock was free at the last poll */
	uint64_t token;                     /* of the last grant that was seen */
	uint64_t time_ms;                   /* the hold time, or else the rest of the cooldown */
	uint32_t lease_ms;                  /* of the first holder */
	float heat;                         /* number of holder changes, decayed at each poll */
};

enum { LOCK_LIST_RECENT = 1024 };

/* Initialise with {0}. */
struct lock_list {
	struct row *rows; /* sorted by name */
	size_t n, capacity;
	struct lock_list_block *blocks;                      /* hold the names and summaries */
	const struct lock_summary *recent[LOCK_LIST_RECENT]; /* by hash; a collision only costs a copy */
};

/* Appends a page whose names are greater than those in the list. Returns false if out of memory. */
bool lock_list_append(struct lock_list *list, const struct lockd_views *page);

/* Makes room for `n` more rows. Returns false if out of memory. */
bool lock_list_reserve(struct lock_list *list, size_t n);

/* Returns a copy that lives as long as the list, or NULL if out of memory. */
const char *lock_list_copy_text(struct lock_list *list, const char *text);

void lock_list_deinit(struct lock_list *list);

#endif
