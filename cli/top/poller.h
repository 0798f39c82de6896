/* SPDX-License-Identifier: Apache-2.0 */
/* A poller repeats one query to the cluster on its own thread and keeps the latest reply. The screen therefore stays
 * responsive while no leader responds. */
#ifndef CLI_TOP_POLLER_H
#define CLI_TOP_POLLER_H

#include "cli/top/lock_list.h"

#include <lockd/lockd.h>
#include <pthread.h>
#include <stdint.h>

enum { POLLER_NAME_BYTES_MAX = 512 };

/* The result of one query. Each kind of poller fills in only its own fields. */
struct answer {
	enum lockd_status status;
	int64_t at_ms;                        /* arrival time, on clock_ms() */
	struct lockd_node_list *nodes;        /* POLLER_NODES */
	struct lockd_views *views;            /* POLLER_LOCK; NULL if that lock is free */
	struct lock_list locks;               /* POLLER_LOCKS */
	uint64_t missing;                     /* POLLER_LOCKS: the groups that did not respond */
	struct lockd_history *history;        /* POLLER_LOCK; may be NULL */
	char name[POLLER_NAME_BYTES_MAX + 1]; /* POLLER_LOCK: the lock that was queried */
};

enum poller_kind { POLLER_NODES, POLLER_LOCKS, POLLER_LOCK };

struct poller {
	enum poller_kind kind;
	struct lockd_client *client;
	int timeout_ms; /* per query */
	pthread_t thread;

	pthread_mutex_t mutex; /* protects the fields below */
	pthread_cond_t asked;  /* signalled when `name` changes */
	/* The prefix or the lock to query. POLLER_LOCK is idle while this is empty. */
	char name[POLLER_NAME_BYTES_MAX + 1];
	struct answer *latest; /* not taken yet */
};

/* Starts a poller that runs until the process exits. `name` is the prefix for POLLER_LOCKS and may be NULL. Returns 0
 * or an errno value. */
int poller_begin(struct poller *poller, enum poller_kind kind, struct lockd_client *client, int timeout_ms,
		 const char *name);

/* Switches to another lock and queries it immediately. "" pauses the poller. */
void poller_turn_to(struct poller *poller, const char *name);

/* Returns the latest reply, which the caller must free, or NULL if there is no new one. */
struct answer *poller_take(struct poller *poller);
void answer_free(struct answer *answer);

#endif
