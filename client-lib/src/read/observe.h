/* SPDX-License-Identifier: Apache-2.0 */
/* Observations: subscriptions that survive their connection. */
#ifndef CLIENT_OBSERVE_H
#define CLIENT_OBSERVE_H

#include "api/client.pb-c.h"

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>
#include <lockd/lockd.h>
#include <stdbool.h>
#include <stdint.h>

struct lockd__connection;
struct lockd__group;

enum {
	/* Events that wait for the user's callback. Beyond it the subscription ends; when the callback has caught up
	 * with half of them it is taken up again behind the last event kept, and the cluster's history fills in, or
	 * says GAP. */
	LOCKD__EVENTS_MAX = 1024,
};

struct lockd__event {
	STAILQ_ENTRY(lockd__event) link;
	enum lockd_status refused; /* instead of an event, and the last of all; OK: it is one */
	struct lockd_event event;  /* its texts stand behind the struct */
	char text[];
};

struct lockd_observation {
	TAILQ_ENTRY(lockd_observation) link;     /* client->observations */
	TAILQ_ENTRY(lockd_observation) eventful; /* client->eventful, while events wait */
	RB_ENTRY(lockd_observation) node;        /* client->subscribed if it has a connection, else client->unsubscribed */
	uint64_t order;                          /* of creation, in the handle */
	struct lockd_client *client;
	struct lockd__group *group; /* of the election */
	char *name;
	lockd_event_fn *on_event;
	void (*on_refused)(void *user, enum lockd_status status); /* NULL: nobody wants to hear it */
	void *user;
	struct lockd__connection *connection; /* subscribed there; NULL: nowhere */
	uint64_t frame_id;                    /* of that subscription */
	int64_t retry_us;                     /* earliest next subscription; LOCKD__NEVER: refused or being stopped */
	uint64_t after; /* revision of the last event taken */
	uint64_t token; /* of that event */
	char *value;    /* of that event; owned; NULL: no event yet */
	uint32_t stay;  /* of its slot, to which the revisions belong */
	bool moved;     /* since then: the state of affairs is asked for, and follows a gap if it is news */
	bool begun;     /* some event was taken */
	bool accepted;  /* by some leader; it then retries at the limit, to which its lost connection may still count */
	bool after_gap; /* the next event is the state of affairs, whatever its revision */
	STAILQ_HEAD(, lockd__event) events;
	unsigned n_events;
};

TAILQ_HEAD(lockd__observations, lockd_observation);
RB_HEAD(lockd__subscribed, lockd_observation);   /* by frame_id */
RB_HEAD(lockd__unsubscribed, lockd_observation); /* by group, then by retry_us, then by order */

/* All with the client's mutex held. */

/* Subscribes what can be subscribed. Returns when to come again. */
int64_t lockd__observe_flush(struct lockd_client *client, int64_t now_us);

/* Ends subscriptions: in that group, and on that connection; NULL: in any, on any. They are taken up again by the next
 * flush. */
void lockd__observe_put_back(struct lockd_client *client, const struct lockd__group *group,
			     const struct lockd__connection *connection);

/* Whether there are any in the group. */
bool lockd__observe_any(const struct lockd__group *group);

/* There are other groups, or slots have moved: each observation finds its own. */
void lockd__observe_place(struct lockd_client *client);

void lockd__observe_event(struct lockd_client *client, uint64_t frame_id, const Client__Event *event);

/* The answer to an Observe. false: none waits for it. */
bool lockd__observe_answered(struct lockd_client *client, struct lockd__connection *connection, uint64_t frame_id,
			     const Client__Reply *reply);

/* Takes the oldest event of any observation; NULL: none. The caller frees it. */
struct lockd__event *lockd__observe_take(struct lockd_client *client, struct lockd_observation **ret_observation);

void lockd__observe_free(struct lockd_observation *observation);

#endif
