/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/cache/election_feed.h"
#include "gateways/http/base/to_json.h"

#include <assert.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

struct election_feed {
	struct election_feeds *feeds;
	TAILQ_ENTRY(election_feed) next;
	struct lockd_client *client;
	struct lockd_observation *observation;
	TAILQ_HEAD(, election_subscriber) subscribers; /* empty if the feed has ended */
	uint64_t revision;                             /* of the last event, or the one that the feed began after */
	struct event_text *state;                      /* the last event; NULL at the start and after a gap */
	bool is_vacant;                                /* according to `state` */
	bool is_refused;
	char name[];
};

struct election_feeds {
	/* Held while observations are stopped, so that no client is closed meanwhile. Taken before `mutex`. */
	pthread_mutex_t sweep_mutex;
	pthread_mutex_t mutex; /* protects the lists, the feeds and the subscribers */
	TAILQ_HEAD(, election_feed) active, ended;
};

struct election_feeds *election_feeds_new(void) {
	struct election_feeds *feeds = malloc(sizeof *feeds);

	if (!feeds)
		return NULL;
	(void)pthread_mutex_init(&feeds->sweep_mutex, NULL);
	(void)pthread_mutex_init(&feeds->mutex, NULL);
	TAILQ_INIT(&feeds->active);
	TAILQ_INIT(&feeds->ended);
	return feeds;
}

void election_feeds_free(struct election_feeds *feeds) {
	if (!feeds)
		return;
	assert(TAILQ_EMPTY(&feeds->active));
	assert(TAILQ_EMPTY(&feeds->ended));
	(void)pthread_mutex_destroy(&feeds->sweep_mutex);
	(void)pthread_mutex_destroy(&feeds->mutex);
	free(feeds);
}

static bool observes(const struct election_feed *feed, const struct lockd_client *client, const char *name) {
	return feed->client == client && !feed->is_refused && !strcmp(feed->name, name);
}

static void end(struct election_feed *feed) {
	TAILQ_REMOVE(&feed->feeds->active, feed, next);
	TAILQ_INSERT_TAIL(&feed->feeds->ended, feed, next);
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
	struct election_feed *other;

	TAILQ_FOREACH (other, &feed->feeds->active, next)
		if (other != feed && other->state && observes(other, feed->client, feed->name) &&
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

	(void)pthread_mutex_lock(&feed->feeds->mutex);
	if (!TAILQ_EMPTY(&feed->subscribers))
		report_event(feed, event, text);
	(void)pthread_mutex_unlock(&feed->feeds->mutex);
	event_text_unref(text);
}

static void on_refused(void *arg, enum lockd_status status) {
	struct election_feed *feed = arg;
	struct election_subscriber *subscriber;

	(void)status;
	(void)pthread_mutex_lock(&feed->feeds->mutex);
	feed->is_refused = true;
	TAILQ_FOREACH (subscriber, &feed->subscribers, next)
		subscriber->on_refused(subscriber->arg);
	(void)pthread_mutex_unlock(&feed->feeds->mutex);
}

/* ---- Subscriptions ---------------------------------------------------------------------------------------------- */

/* Requires the mutex. */
static enum lockd_status find_or_start(struct election_feeds *feeds, struct lockd_client *client, const char *name,
				       uint64_t revision, struct election_feed **ret) {
	struct lockd_observer observer = {.size = sizeof observer,
					  .election = name,
					  .after_revision = revision,
					  .on_event = on_event,
					  .on_refused = on_refused};
	struct election_feed *feed;
	enum lockd_status status;

	TAILQ_FOREACH (feed, &feeds->active, next) {
		if (feed->revision == revision && (revision > 0 || !feed->state) && observes(feed, client, name)) {
			*ret = feed;
			return LOCKD_OK;
		}
	}
	observer.user = feed = malloc(sizeof *feed + strlen(name) + 1);
	if (!feed)
		return LOCKD_NO_MEMORY;
	*feed = (struct election_feed){.feeds = feeds, .client = client, .revision = revision};
	memcpy(feed->name, name, strlen(name) + 1);
	TAILQ_INIT(&feed->subscribers);
	status = lockd_observe_with(client, &observer, &feed->observation);
	if (status) {
		free(feed);
		return status;
	}
	TAILQ_INSERT_TAIL(&feeds->active, feed, next);
	*ret = feed;
	return LOCKD_OK;
}

enum lockd_status election_feeds_subscribe(struct election_feeds *feeds, struct lockd_client *client, const char *name,
					   uint64_t after_revision, struct election_subscriber *subscriber) {
	enum lockd_status status;

	(void)pthread_mutex_lock(&feeds->mutex);
	status = find_or_start(feeds, client, name, after_revision, &subscriber->feed);
	if (status == LOCKD_OK)
		TAILQ_INSERT_TAIL(&subscriber->feed->subscribers, subscriber, next);
	(void)pthread_mutex_unlock(&feeds->mutex);
	return status;
}

void election_feeds_unsubscribe(struct election_feeds *feeds, struct election_subscriber *subscriber) {
	struct election_feed *feed;

	(void)pthread_mutex_lock(&feeds->mutex);
	feed = subscriber->feed;
	subscriber->feed = NULL;
	if (feed)
		TAILQ_REMOVE(&feed->subscribers, subscriber, next);
	if (feed && TAILQ_EMPTY(&feed->subscribers))
		end(feed);
	(void)pthread_mutex_unlock(&feeds->mutex);
	election_feeds_sweep(feeds);
}

/* lockd_observe_stop() waits for a running callback, so `mutex` must be free. */
void election_feeds_sweep(struct election_feeds *feeds) {
	struct election_feed *feed, *next;

	(void)pthread_mutex_lock(&feeds->sweep_mutex);
	(void)pthread_mutex_lock(&feeds->mutex);
	feed = TAILQ_FIRST(&feeds->ended);
	TAILQ_INIT(&feeds->ended);
	(void)pthread_mutex_unlock(&feeds->mutex);
	for (; feed; feed = next) {
		next = TAILQ_NEXT(feed, next);
		lockd_observe_stop(feed->observation);
		event_text_unref(feed->state);
		free(feed);
	}
	(void)pthread_mutex_unlock(&feeds->sweep_mutex);
}
