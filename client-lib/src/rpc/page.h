/* SPDX-License-Identifier: Apache-2.0 */
/* One answer that is more than a status, as it came: a page of a list, a node's view of itself, a part of a backup. */
#ifndef CLIENT_PAGE_H
#define CLIENT_PAGE_H

#include "client-lib/src/rpc/request.h"
#include "client-lib/src/rpc/group_scan.h"

#include "api/arena.h"

struct lockd__page {
	struct lockd__waiter waiter;
	struct arena arena;
	const Client__Reply *reply; /* after OK */
};

/* All with the client's mutex held. */

/* Sends a request and waits for its answer. Takes the request. */
enum lockd_status lockd__page_fetch(struct lockd_client *client, struct lockd__request *request, int64_t deadline_us,
				    struct lockd__page *page);
/* The same for a QUERY about the lock `name`, which may be NULL. Takes the command, whose body may be NULL. */
enum lockd_status lockd__page_query(struct lockd_client *client, const char *name, struct lockd__command command,
				    int64_t deadline_us, struct lockd__page *page);
/* Decodes what the waiter got; a part of lockd__page_fetch() for who waits for several. */
enum lockd_status lockd__page_decode(struct lockd__page *page);
void lockd__page_deinit(struct lockd__page *page);

bool lockd__page_is_read(const struct lockd_read *read);
/* Says how a page is to be read; `before` is what the page before it was worth, if any. */
enum lockd_status lockd__page_aim(struct lockd_client *client, struct lockd__request *request,
				  const struct lockd_read *read, const struct lockd_answer *before,
				  int64_t deadline_us);
/* Restricts a list to one page from each group. The result is complete only up to `last`. */
struct lockd__page_range {
	const char *after;
	uint32_t limit;                      /* rows from all groups together */
	uint64_t skipped;                    /* set of groups that are not asked */
	char last[LIMIT_NAME_BYTES_MAX + 1]; /* result: the least name at which a page was cut off; empty: none was */
};

/* Locks, page by page. */
struct lockd__page_locks {
	enum lockd__request_kind kind; /* LIST or SHOW */
	const char *name;              /* or prefix */
	bool resting;                  /* also locks that only rest */
	bool waits;                    /* LIST with a range: the waiting requests instead of the locks */
	const struct lockd_read *read;
	struct lockd_answer *answer; /* what add() has noted so far */
	int64_t deadline_us;
	struct lockd__partial *partial; /* LIST; NULL: the list must be complete */
	struct lockd__page_range *range; /* LIST; NULL: all pages */
	/* Takes a page in. */
	enum lockd_status (*add)(void *list, const Client__Reply *reply);
	void *list;
};
/* Of a list: from one group after the other, so that their names begin anew with each. A lock that moves
 * meanwhile may come twice. */
enum lockd_status lockd__page_fetch_locks(struct lockd_client *client, const struct lockd__page_locks *asked);

/* Sorts what has come so, and drops what is there twice. Returns how many rows are left. */
size_t lockd__page_sort(void *rows, size_t n, size_t row_bytes, int (*compare)(const void *, const void *));
/* What the answer is worth; of several pages the oldest counts. */
void lockd__page_note(struct lockd_answer *answer, const Client__Reply *reply);

#endif
