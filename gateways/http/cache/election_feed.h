/* SPDX-License-Identifier: Apache-2.0 */
/* Lets the observers of an election share one observation of the library, called a feed. The cluster then sends each
 * change once per user. Thousands of copies of a long value would exceed a node's output limit, and the node would close
 * the connection that also renews the user's leases.
 *
 * A subscriber joins a feed that is at the revision from which it resumes, or else starts a new one. A new subscriber
 * therefore gets the current state from the cluster, never from a feed that may be cut off. Two feeds are merged as soon
 * as they have reported the same event, because their further events are the same too.
 *
 * All functions are thread-safe, but must not be called from a subscriber's callback. */
#ifndef GATEWAYS_HTTP_CACHE_ELECTION_FEED_H
#define GATEWAYS_HTTP_CACHE_ELECTION_FEED_H

#include "gateways/http/base/event_text.h"

#include <bsd/sys/queue.h>
#include <lockd/lockd.h>

struct election_subscriber {
	/* Receives a reference, or NULL if out of memory. */
	void (*on_event)(void *arg, struct event_text *text);
	/* The cluster has ended the observation, because of its access rules or a limit. */
	void (*on_refused)(void *arg, enum lockd_status status);
	void *arg;

	struct election_feed *feed; /* private, like `next` */
	TAILQ_ENTRY(election_subscriber) next;
};

/* For the shutdown, when there must be no subscribers. */
void election_feeds_assert_empty(void);

/* Like lockd_observe(). The client must stay open until election_feeds_unsubscribe(). */
enum lockd_status election_feeds_subscribe(struct lockd_client *client, const char *name, uint64_t after_revision,
					   struct election_subscriber *subscriber);
/* No callback runs after this. A subscriber that is not subscribed is ignored. */
void election_feeds_unsubscribe(struct election_subscriber *subscriber);
/* Ends the observations of merged feeds, which their own callbacks cannot do. Call it soon after an event. */
void election_feeds_sweep(void);

#endif
