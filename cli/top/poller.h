/* SPDX-License-Identifier: Apache-2.0 */
/* A poller repeats one query to the cluster on its own thread and keeps the latest reply. The screen therefore stays
 * responsive while no leader responds. */
#ifndef CLI_TOP_POLLER_H
#define CLI_TOP_POLLER_H

#include <lockd/lockd.h>
#include <pthread.h>
#include <stdint.h>

enum { POLLER_NAME_BYTES_MAX = 512 };

/* What was answered; each kind of poller fills its own. */
struct answer {
	enum lockd_status status;
	int64_t at_ms;                        /* by clock_ms(), when it came */
	struct lockd_node_list *nodes;        /* POLLER_NODES */
	struct lockd_views *views;            /* POLLER_LOCKS, and POLLER_LOCK: NULL when it is free */
	uint64_t missing;                     /* POLLER_LOCKS: the groups that did not respond */
	struct lockd_history *history;        /* POLLER_LOCK; may be NULL */
	char name[POLLER_NAME_BYTES_MAX + 1]; /* POLLER_LOCK: of which lock */
};

enum poller_kind { POLLER_NODES, POLLER_LOCKS, POLLER_LOCK };

struct poller {
	enum poller_kind kind;
	struct lockd_client *client;
	int timeout_ms; /* for one question */
	pthread_t thread;

	pthread_mutex_t mutex; /* for what follows */
	pthread_cond_t asked;  /* the name has changed */
	/* A prefix, or the lock to look into; POLLER_LOCK asks nothing while it is empty. */
	char name[POLLER_NAME_BYTES_MAX + 1];
	struct answer *latest; /* not taken yet */
};

/* It goes on until the process ends. `name` is the prefix of POLLER_LOCKS; may be NULL. 0, or an errno. */
int poller_begin(struct poller *poller, enum poller_kind kind, struct lockd_client *client, int timeout_ms,
		 const char *name);

/* From here on about another lock, at once; "": about none. */
void poller_turn_to(struct poller *poller, const char *name);

/* The latest answer, if there is a new one; the caller frees it. */
struct answer *poller_take(struct poller *poller);
void answer_free(struct answer *answer);

#endif
