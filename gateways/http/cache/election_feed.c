/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/cache/election_feed.h"
#include "gateways/http/base/to_json.h"

#include <assert.h>
#include <bsd/sys/tree.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

struct election_feed {
	RB_ENTRY(election_feed) node;    /* feeds.active */
	TAILQ_ENTRY(election_feed) next; /* feeds.ended */
	const char *name;                /* stored after the struct, except in a search key */
	struct lockd_client *client;
	uint64_t number; /* in order of creation, from 1 */
	struct lockd_observation *observation;
	TAILQ_HEAD(, election_subscriber) subscribers; /* empty if the feed has ended */
	uint64_t revision;                             /* of the last event, or the one that the feed began after */
	struct event_text *state;                      /* the last event; NULL at the start and after a gap */
	bool is_vacant;                                /* according to `state` */
	bool is_refused;
};

static struct {
	/* Held while observations are stopped, so that no client is closed meanwhile. Taken before `mutex`. */
	pthread_mutex_t sweep_mutex;
	pthread_mutex_t mutex; /* protects the members below, the feeds and the subscribers */
	RB_HEAD(active_feeds, election_feed) active;
	TAILQ_HEAD(, election_feed) ended;
	uint64_t n_started;
} feeds = {.sweep_mutex = PTHREAD_MUTEX_INITIALIZER,
	   .mutex = PTHREAD_MUTEX_INITIALIZER,
	   .ended = TAILQ_HEAD_INITIALIZER(feeds.ended)};

/* The feeds of one election and one client are adjacent. */
static int compare(const struct election_feed *a, const struct election_feed *b) {
	int order;

	if (a->client != b->client)
		return (uintptr_t)a->client < (uintptr_t)b->client ? -1 : 1;
	order = strcmp(a->name, b->name);
	return order != 0 ? order : (a->number > b->number) - (a->number < b->number);
}

RB_GENERATE_INTERNAL(active_feeds, election_feed, node, compare, __attribute__((unused)) static)

void election_feeds_assert_empty(void) {
	assert(RB_EMPTY(&feeds.active));
	assert(TAILQ_EMPTY(&feeds.ended));
}

/* Returns the next feed of this client and election after `previous`, or the first if that is NULL. Skips refused feeds. */
static struct election_feed *next_feed(struct lockd_client *client, const char *name, struct election_feed *previous) {
	struct election_feed key = {.client = client, .name = name};
	struct election_feed *feed =
		previous ? RB_NEXT(active_feeds, &feeds.active, previous) : RB_NFIND(active_feeds, &feeds.active, &key);

	for (; feed && feed->client == client && !strcmp(feed->name, name);
	     feed = RB_NEXT(active_feeds, &feeds.active, feed))
		if (!feed->is_refused)
			return feed;
	return NULL;
}

static void end(struct election_feed *feed) {
	RB_REMOVE(active_feeds, &feeds.active, feed);
	TAILQ_INSERT_TAIL(&feeds.ended, feed, next);
}

/* ---- Events ----------------------------------------------------------------------------------------------------- */

static struct event_text *text_of(const struct lockd_event *event) {
	static const char *const kinds[] = {
		[LOCKD_EVENT_LEADER] = "leader", [LOCKD_EVENT_VACANT] = "vacant", [LOCKD_EVENT_GAP] = "gap"};
	json_t *document = json_pack("{s:s, s:o, s:o, s:o, s:o, s:o, s:I}", "event", kinds[event->kind], "revision",
				     to_json_id(event->revision), "token", to_json_id(event->token), "value",
				     to_json_text(event->value), "owner", to_json_text(event->owner), "host",
				     to_json_text(event->host), "pid", (json_int_t)event->pid);
	char id[24];

	(void)snprintf(id, sizeof id, "%" PRIu64, event->revision);
	return event_text_new(id, kinds[event->kind], document);
}

/* Finds another feed whose last event says the same as the event that `feed` is about to report. A vacancy that is
 * reported as the current state has the cluster's latest revision, so that revision is not compared. */
static struct election_feed *find_twin(const struct election_feed *feed, const struct lockd_event *event,
				       const struct event_text *text) {
	const bool begins_vacant = feed->revision == 0 && event->kind == LOCKD_EVENT_VACANT;
	struct election_feed *other = NULL;

	while ((other = next_feed(feed->client, feed->name, other)))
		if (other != feed && other->state &&
		    ((begins_vacant && other->is_vacant) || !strcmp(other->state->bytes, text->bytes)))
			return other;
	return NULL;
}

static void report_event(struct election_feed *feed, const struct lockd_event *event, struct event_text *text) {
	struct election_feed *twin = text ? find_twin(feed, event, text) : NULL;
	struct election_subscriber *subscriber;

	TAILQ_FOREACH (subscriber, &feed->subscribers, next) {
		subscriber->on_event(subscriber->arg, event_text_ref(twin ? twin->state : text));
		subscriber->feed = twin ? twin : feed;
	}
	if (twin) {
		TAILQ_CONCAT(&twin->subscribers, &feed->subscribers, next);
		end(feed);
		return;
	}
	event_text_unref(feed->state);
	feed->state = event->kind == LOCKD_EVENT_GAP ? NULL : event_text_ref(text);
	feed->is_vacant = event->kind == LOCKD_EVENT_VACANT;
	feed->revision = event->revision;
}

static void on_event(void *arg, const struct lockd_event *event) {
	struct election_feed *feed = arg;
	struct event_text *text = text_of(event);

	(void)pthread_mutex_lock(&feeds.mutex);
	if (!TAILQ_EMPTY(&feed->subscribers))
		report_event(feed, event, text);
	(void)pthread_mutex_unlock(&feeds.mutex);
	event_text_unref(text);
}

static void on_refused(void *arg, enum lockd_status status) {
	struct election_feed *feed = arg;
	struct election_subscriber *subscriber;

	(void)pthread_mutex_lock(&feeds.mutex);
	feed->is_refused = true;
	TAILQ_FOREACH (subscriber, &feed->subscribers, next)
		subscriber->on_refused(subscriber->arg, status);
	(void)pthread_mutex_unlock(&feeds.mutex);
}

/* ---- Subscriptions ---------------------------------------------------------------------------------------------- */

/* Requires the mutex. */
static enum lockd_status find_or_start(struct lockd_client *client, const char *name, uint64_t revision,
				       struct election_feed **ret) {
	struct lockd_observer observer = {.size = sizeof observer,
					  .election = name,
					  .after_revision = revision,
					  .on_event = on_event,
					  .on_refused = on_refused};
	struct election_feed *feed = NULL;
	enum lockd_status status;

	while ((feed = next_feed(client, name, feed))) {
		if (feed->revision == revision && (revision > 0 || !feed->state)) {
			*ret = feed;
			return LOCKD_OK;
		}
	}
	observer.user = feed = malloc(sizeof *feed + strlen(name) + 1);
	if (!feed)
		return LOCKD_NO_MEMORY;
	*feed = (struct election_feed){.client = client, .number = ++feeds.n_started, .revision = revision};
	feed->name = memcpy(feed + 1, name, strlen(name) + 1);
	TAILQ_INIT(&feed->subscribers);
	status = lockd_observe_with(client, &observer, &feed->observation);
	if (status) {
		free(feed);
		return status;
	}
	RB_INSERT(active_feeds, &feeds.active, feed);
	*ret = feed;
	return LOCKD_OK;
}

enum lockd_status election_feeds_subscribe(struct lockd_client *client, const char *name, uint64_t after_revision,
					   struct election_subscriber *subscriber) {
	enum lockd_status status;

	(void)pthread_mutex_lock(&feeds.mutex);
	status = find_or_start(client, name, after_revision, &subscriber->feed);
	if (status == LOCKD_OK)
		TAILQ_INSERT_TAIL(&subscriber->feed->subscribers, subscriber, next);
	(void)pthread_mutex_unlock(&feeds.mutex);
	return status;
}

void election_feeds_unsubscribe(struct election_subscriber *subscriber) {
	struct election_feed *feed;

	(void)pthread_mutex_lock(&feeds.mutex);
	feed = subscriber->feed;
	subscriber->feed = NULL;
	if (feed)
		TAILQ_REMOVE(&feed->subscribers, subscriber, next);
	if (feed && TAILQ_EMPTY(&feed->subscribers))
		end(feed);
	(void)pthread_mutex_unlock(&feeds.mutex);
	election_feeds_sweep();
}

/* lockd_observe_stop() waits for a running callback, so `mutex` must be free. */
void election_feeds_sweep(void) {
	struct election_feed *feed, *next;

	(void)pthread_mutex_lock(&feeds.sweep_mutex);
	(void)pthread_mutex_lock(&feeds.mutex);
	feed = TAILQ_FIRST(&feeds.ended);
	TAILQ_INIT(&feeds.ended);
	(void)pthread_mutex_unlock(&feeds.mutex);
	for (; feed; feed = next) {
		next = TAILQ_NEXT(feed, next);
		lockd_observe_stop(feed->observation);
		event_text_unref(feed->state);
		free(feed);
	}
	(void)pthread_mutex_unlock(&feeds.sweep_mutex);
}
