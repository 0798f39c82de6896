/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/handlers/events.h"
#include "common/system/clock.h"
#include "common/text/plain.h"
#include "common/views/event_name.h"
#include "common/views/lock_json.h"
#include "gateways/http/base/limits.h"
#include "gateways/http/base/to_json.h"
#include "gateways/http/base/usage.h"
#include "gateways/http/cache/election_feed.h"
#include "gateways/http/cache/node_poller.h"
#include "gateways/http/protocol/request.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	BLOCK_BYTES = 16 << 10,
	/* Interval of the comment lines that detect a closed connection. */
	HEARTBEAT_MS = 5000,
	/* After this time without a leader, the comments report it. An ordinary Raft election is shorter. */
	LEADERLESS_MS = 3000,
	RULES_MS = 1000, /* timeout of the access check */
	START_MS = 2000, /* longest delay of the response while a watch starts */
	CHECK_MS = 500,  /* interval of the check whether the stream must end */
};

#define REJECTED_TEXT "the nodes reject this user's certificate, which may be revoked or expired; replace it"
#define LIMIT_TEXT "the cluster's limit on watches or observers is reached; close other streams or retry later"

struct queued {
	STAILQ_ENTRY(queued) next;
	struct event_text *text; /* referenced */
};

/* Library callbacks must not block, so they queue events for the event thread to write. */
struct stream {
	struct request *request; /* counted reference */
	int64_t written_ms;
	bool failed; /* the error has been written */
	bool reset;  /* the ID that forces a gap has been written */
	bool counts_as_watch;
	struct lockd_watcher *watcher; /* NULL: the stream observes an election */
	struct election_subscriber subscriber;

	pthread_mutex_t mutex; /* protects the members below */
	pthread_cond_t changed;
	STAILQ_HEAD(, queued) events;
	size_t n;
	size_t sent;  /* bytes of the first event already written */
	bool started; /* the watch has started, and its cursor has been queued */
	bool writing; /* the response has begun, so new events wake the connection */
	bool overrun;
	enum lockd_status refusal; /* after DENIED, the client gets the error when it reconnects */
};

static void notify(struct stream *stream) {
	if (stream->writing)
		request_wake(stream->request);
	else
		(void)pthread_cond_signal(&stream->changed);
}

/* Takes the reference to `text`, which is NULL if out of memory. On overflow, the stream ends after the buffered events
 * and the client can resume from there. Browsers do so automatically. */
static void add_locked(struct stream *stream, struct event_text *text) {
	struct queued *queued =
		text && !stream->overrun && stream->n < WEB_STREAM_EVENTS_MAX ? malloc(sizeof *queued) : NULL;

	if (queued) {
		queued->text = text;
		STAILQ_INSERT_TAIL(&stream->events, queued, next);
		stream->n++;
	} else {
		if (!stream->overrun && stream->n == WEB_STREAM_EVENTS_MAX)
			limit_note_reached(&gateway_limits[USAGE_STREAM_EVENTS], stream->request->user, NULL);
		stream->overrun = true;
		event_text_unref(text);
	}
	notify(stream);
}

static void add(void *user, struct event_text *text) {
	struct stream *stream = user;

	(void)pthread_mutex_lock(&stream->mutex);
	add_locked(stream, text);
	(void)pthread_mutex_unlock(&stream->mutex);
}

static void remove_first(struct stream *stream) {
	struct queued *queued = STAILQ_FIRST(&stream->events);

	STAILQ_REMOVE_HEAD(&stream->events, next);
	stream->n--;
	stream->sent = 0;
	event_text_unref(queued->text);
	free(queued);
}

static void on_lock_event(void *user, const struct lockd_news *news) {
	json_t *document = lock_json_event(news);

	(void)json_object_set_new(document, "resume", to_json_text(news->resume));
	add(user, event_text_new(news->resume, event_kind_name(news->kind), document));
}

static void on_start(void *user, const char *resume) {
	struct stream *stream = user;

	(void)pthread_mutex_lock(&stream->mutex);
	add_locked(stream, event_text_new_cursor(resume));
	stream->started = true;
	(void)pthread_mutex_unlock(&stream->mutex);
}

static void on_refused(void *user, enum lockd_status status) {
	struct stream *stream = user;

	if (status == LOCKD_LIMIT)
		limit_note_reached(&gateway_limits[USAGE_NODE_WATCHES], stream->request->user, NULL);
	(void)pthread_mutex_lock(&stream->mutex);
	stream->refusal = status;
	notify(stream);
	(void)pthread_mutex_unlock(&stream->mutex);
}

/* ---- Writing ---------------------------------------------------------------------------------------------------- */

/* Moves up to `max` bytes of queued events to `buffer`. An event can span several calls. */
static size_t take(struct stream *stream, char *buffer, size_t max) {
	size_t n = 0;

	while (stream->n > 0 && n < max) {
		const struct event_text *event = STAILQ_FIRST(&stream->events)->text;
		size_t left = event->n - stream->sent, piece = left < max - n ? left : max - n;

		memcpy(buffer + n, event->bytes + stream->sent, piece);
		n += piece;
		stream->sent += piece;
		if (piece == left)
			remove_first(stream);
	}
	return n;
}

/* Returns whether the stream ends once the queued events are written. */
static bool ends(const struct stream *stream) {
	return stream->overrun || stream->refusal || stream->request->web->stopping;
}

static ssize_t write_text(struct stream *stream, char *buffer, size_t max, const char *text) {
	stream->written_ms = clock_ms();
	return snprintf(buffer, max, "%s", text);
}

/* Tells a client that has other gateways to try one. The stream stays open, because the outage may affect all gateways,
 * and a client that is disconnected while the cluster is replaced misses the ID that end_replaced() writes. */
static const char *heartbeat_text(const struct stream *stream) {
	const char *name = stream->watcher ? NULL : request_text(stream->request, "name");

	if (node_poller_is_leaderless(name, LEADERLESS_MS))
		return ": unavailable: this gateway cannot reach a Raft leader\n\n";
	return ":\n\n";
}

/* The new cluster reuses the revisions of the one that it replaced. The stream therefore ends with an ID that precedes
 * all history, so that the client's reconnect reports a gap. */
static ssize_t end_replaced(struct stream *stream, char *buffer, size_t max) {
	if (stream->reset || stream->sent > 0)
		return MHD_CONTENT_READER_END_OF_STREAM;
	stream->reset = true;
	return write_text(stream, buffer, max, stream->watcher ? "id: " LOCKD_RESUME_UNKNOWN "\n\n" : "id: 1\n\n");
}

/* Runs on the event thread. Without data, it suspends the connection and returns 0. */
static ssize_t write_some(void *user, uint64_t position, char *buffer, size_t max) {
	struct stream *stream = user;
	struct request *request = stream->request;

	/* Checked in this order, because a replacement also fails the authentication. */
	if (!user_is_still_authenticated(request) || request->user->replaced)
		return request->user->replaced ? end_replaced(stream, buffer, max) : MHD_CONTENT_READER_END_OF_STREAM;
	if (stream->failed)
		return MHD_CONTENT_READER_END_WITH_ERROR;
	if (position == 0)
		return write_text(stream, buffer, max, "retry: 500\n\n");
	do {
		/* This comes before any event, because it also tells a drain that the gateway has a client. */
		const bool is_drained = drain_ends_stream(request);
		bool ended;
		size_t n;

		(void)pthread_mutex_lock(&stream->mutex);
		stream->writing = true;
		n = take(stream, buffer, max);
		ended = ends(stream);
		stream->failed = n == 0 && stream->refusal == LOCKD_LIMIT;
		(void)pthread_mutex_unlock(&stream->mutex);
		if (n > 0) {
			election_feeds_sweep();
			stream->written_ms = clock_ms();
			return (ssize_t)n;
		}
		if (stream->failed)
			return write_text(stream, buffer, max, ": error: " LIMIT_TEXT "\nretry: 5000\n\n");
		if (ended)
			return MHD_CONTENT_READER_END_OF_STREAM;
		/* This closes the connection, so that a load balancer can choose another gateway. */
		if (is_drained)
			return MHD_CONTENT_READER_END_WITH_ERROR;
		/* The error is a comment, because existing clients expect no other event types. */
		stream->failed = lockd_is_rejected(request->user->client);
		if (stream->failed)
			return write_text(stream, buffer, max, ": error: " REJECTED_TEXT "\n\n");
		if (clock_ms() - stream->written_ms >= HEARTBEAT_MS)
			return write_text(stream, buffer, max, heartbeat_text(stream));
	} while (!suspension_begin(&request->suspension, request->connection, clock_ms() + CHECK_MS, true));
	return 0;
}

/* ---- Start and stop ---------------------------------------------------------------------------------------------- */

static void stream_free(void *user) {
	struct stream *stream = user;

	lockd_watch_stop(stream->watcher);
	election_feeds_unsubscribe(&stream->subscriber);
	while (stream->n > 0)
		remove_first(stream);
	if (stream->counts_as_watch)
		limit_release(&gateway_limits[USAGE_WATCHES], stream->request->user);
	(void)pthread_cond_destroy(&stream->changed);
	(void)pthread_mutex_destroy(&stream->mutex);
	request_unref(stream->request);
	free(stream);
}

/* Returns NULL after setting an error response. */
static struct stream *stream_new(struct request *request) {
	struct stream *stream;

	if (lockd_is_rejected(request->user->client)) {
		request_fail_with(request, LOCKD_DENIED, NULL, "cannot open an event stream: " REJECTED_TEXT);
		return NULL;
	}
	stream = calloc(1, sizeof *stream);
	if (!stream) {
		request_fail(request, LOCKD_NO_MEMORY, NULL);
		return NULL;
	}
	stream->request = request_ref(request);
	(void)pthread_mutex_init(&stream->mutex, NULL);
	clock_cond_init(&stream->changed);
	STAILQ_INIT(&stream->events);
	return stream;
}

void events_refuse(struct request *request, unsigned max) {
	request_refuse(request, MHD_HTTP_SERVICE_UNAVAILABLE, NULL,
		       "cannot open an event stream: the limit of %u is reached; close one or retry later", max);
}

static void begin(struct request *request, struct stream *stream, enum lockd_status status, const char *field) {
	struct MHD_Response *response;

	if (status) {
		stream_free(stream);
		request_fail(request, status, field);
		return;
	}
	/* For HEAD, libmicrohttpd would send the final chunk of a stream as a body. */
	response = request->head ? MHD_create_response_from_buffer(0, NULL, MHD_RESPMEM_PERSISTENT)
				 : MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, BLOCK_BYTES, write_some, stream,
								     stream_free);
	if (!response || request->head)
		stream_free(stream);
	if (response)
		request_stream(request, response, "text/event-stream");
}

/* A reconnecting browser sends the ID of the last event that it received. */
static const char *last_event(const struct request *request, const char *field) {
	const char *last = MHD_lookup_connection_value(request->connection, MHD_HEADER_KIND, "Last-Event-ID");

	return last && *last ? last : request_text(request, field);
}

/* Delays the response, so that the client misses no event after it has received the headers. If the start takes
 * longer, the library reports a gap, and so does a reconnect before the start. */
static void await_start(struct stream *stream) {
	const int64_t until_ms = clock_ms() + START_MS + 1; /* clock_ms() rounds down */

	(void)pthread_mutex_lock(&stream->mutex);
	while (!stream->started && !ends(stream) && clock_ms() < until_ms)
		(void)clock_wait(&stream->changed, &stream->mutex, until_ms);
	if (stream->n == 0 && !stream->overrun)
		add_locked(stream, event_text_new_cursor(LOCKD_RESUME_UNKNOWN));
	(void)pthread_mutex_unlock(&stream->mutex);
}

/* Both streams start even if the cluster is unreachable, because a browser does not retry after an error response.
 * Access rules apply as for any other read. */
void events_watch(struct request *request) {
	struct stream *stream = stream_new(request);
	const struct lockd_watch_options options = {.size = sizeof options,
						    .prefix = request_text(request, "prefix"),
						    .resume = last_event(request, "resume"),
						    .late_ms = START_MS,
						    .on_news = on_lock_event,
						    .on_start = on_start,
						    .user = stream,
						    .on_refused = on_refused};
	enum lockd_status status;

	if (!stream)
		return;
	stream->counts_as_watch = limit_take(&gateway_limits[USAGE_WATCHES], request->user);
	if (!stream->counts_as_watch) {
		stream_free(stream);
		events_refuse(request, gateway_limits[USAGE_WATCHES].max);
		return;
	}
	status = lockd_watch_with(request->user->client, &options, &stream->watcher);
	if (!status && (!options.resume || !*options.resume))
		await_start(stream);
	begin(request, stream, status, options.resume ? "resume" : NULL);
}

static bool is_denied(struct request *request, const char *name, enum lockd_read_level level) {
	const struct lockd_read read = {.level = level};
	struct lockd_lock_list *list;
	enum lockd_status status = lockd_show(request->user->client, name, &read, RULES_MS, &list);

	if (!status)
		lockd_lock_list_free(list);
	return status == LOCKD_DENIED;
}

/* A stale read needs no leader, but its node may not know of a recent permission. If the denial cannot be confirmed,
 * the stream starts, and the leader decides on the observation. */
static bool is_hidden(struct request *request, const char *name) {
	return is_denied(request, name, LOCKD_READ_STALE) && is_denied(request, name, LOCKD_READ_LINEARIZABLE);
}

void events_observe(struct request *request) {
	const char *since = last_event(request, "since"), *name = request_text(request, "name");
	struct stream *stream;
	uint64_t revision = 0;

	if (since && !parse_number(since, 0, UINT64_MAX, &revision)) {
		request_refuse(request, MHD_HTTP_BAD_REQUEST, "since", "'since' must be a revision number");
		return;
	}
	if (is_hidden(request, name)) {
		request_fail(request, LOCKD_DENIED, NULL);
		return;
	}
	stream = stream_new(request);
	if (!stream)
		return;
	stream->subscriber = (struct election_subscriber){.on_event = add, .on_refused = on_refused, .arg = stream};
	begin(request, stream, election_feeds_subscribe(request->user->client, name, revision, &stream->subscriber),
	      NULL);
}
