/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/sized_struct.h"
#include "client-lib/src/base/text.h"
#include "client-lib/src/client.h"
#include "client-lib/src/read/convert.h"

#include "api/frame.h"
#include "api/text.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	RETRY_US = 50 * 1000,
	REFUSED_US = 1000 * 1000,
	PAUSE_US = 5 * 1000 * 1000,    /* longest wait for a source group that makes no progress */
	START_MS = 2000,               /* longest wait of lockd_watch() for the start */
	RESUME_BYTES_MAX = 2 * 20 + 2, /* per stream: two numbers and separators */
};

/* Streams and groups have the same index. */
static struct lockd__group *group_of(const struct lockd_watcher *watch, const struct lockd__stream *stream) {
	return &watch->client->groups[stream - watch->streams];
}

static int compare_frames(const struct lockd__stream *a, const struct lockd__stream *b) {
	return (a->frame_id > b->frame_id) - (a->frame_id < b->frame_id);
}

RB_GENERATE_INTERNAL(lockd__streams, lockd__stream, node, compare_frames, __attribute__((unused)) static)

static struct lockd__stream *find(struct lockd_client *client, uint64_t frame_id) {
	struct lockd__stream key = {.frame_id = frame_id};

	return RB_FIND(lockd__streams, &client->streams, &key);
}

/* ---- Subscriptions ---------------------------------------------------------------------------------------------- */

static void subscribe(struct lockd_watcher *watch, struct lockd__stream *stream, struct lockd__connection *leader) {
	Client__Watch body = CLIENT__WATCH__INIT;
	Client__Request request = CLIENT__REQUEST__INIT;

	body.prefix = (ProtobufCBinaryData){.len = strlen(watch->prefix), .data = (uint8_t *)watch->prefix};
	body.after = stream->after;
	body.moves = true;
	request.group = lockd__group_on_wire(group_of(watch, stream));
	request.body_case = CLIENT__REQUEST__BODY_WATCH;
	request.watch = &body;
	stream->connection = leader;
	stream->passed = 0;
	stream->frame_id = watch->client->handle.next_frame_id++;
	RB_INSERT(lockd__streams, &watch->client->streams, stream);
	lockd__connection_send(leader, FRAME_REQUEST, stream->frame_id, &request.base);
}

static void forget_subscription(struct lockd__stream *stream) {
	if (stream->connection)
		RB_REMOVE(lockd__streams, &stream->watch->client->streams, stream);
	stream->connection = NULL;
}

static void unsubscribe(struct lockd_watcher *watch, struct lockd__stream *stream) {
	Client__Unobserve body = CLIENT__UNOBSERVE__INIT;
	Client__Request request = CLIENT__REQUEST__INIT;

	if (stream->connection && !stream->connection->dead) {
		body.observation = stream->frame_id;
		request.group = lockd__group_on_wire(group_of(watch, stream));
		request.body_case = CLIENT__REQUEST__BODY_UNOBSERVE;
		request.unobserve = &body;
		lockd__connection_send(stream->connection, FRAME_REQUEST, watch->client->handle.next_frame_id++,
				       &request.base);
	}
	forget_subscription(stream);
}

void lockd__watch_put_back(struct lockd_client *client, const struct lockd__group *group,
			   const struct lockd__connection *connection) {
	struct lockd_watcher *watch;

	TAILQ_FOREACH (watch, &client->watches, link)
		for (struct lockd__stream *stream = watch->streams; stream < watch->streams + client->n_groups;
		     stream++)
			if (stream->connection && (!group || group_of(watch, stream) == group) &&
			    (!connection || stream->connection == connection))
				unsubscribe(watch, stream);
}

/* A watch that has started is older than the new groups, so it needs all their events from the beginning. */
void lockd__watch_widen(struct lockd_client *client, size_t n_before) {
	struct lockd_watcher *watch;

	TAILQ_FOREACH (watch, &client->watches, link)
		for (size_t i = n_before; i < client->n_groups && watch->started; i++)
			if (watch->streams[i].after == 0 && !watch->streams[i].lost)
				watch->streams[i].after = 1;
}

/* Reports that the events before the stream's position are unknown. */
static void report_gap(struct lockd_client *client, const struct lockd__stream *stream) {
	Client__Event gap = CLIENT__EVENT__INIT;

	gap.kind = CLIENT__EVENT__KIND__GAP;
	gap.revision = stream->after;
	gap.whole = true;
	(void)lockd__watch_event(client, stream->frame_id, &gap);
}

static bool all_confirmed(const struct lockd_watcher *watch) {
	for (size_t i = 0; i < watch->client->n_groups; i++)
		if (!watch->streams[i].confirmed)
			return false;
	return true;
}

static bool queue_notice(struct lockd_watcher *watch, bool refusal);
static void drop_deferred(struct lockd__stream *stream);
static void suspend(struct lockd_watcher *watch, struct lockd__stream *stream);

/* The watch starts with the last confirmation. If its gap or start notice cannot be queued, the stream is suspended,
 * and the next confirmation tries again. */
static void confirm(struct lockd_watcher *watch, struct lockd__stream *stream, uint64_t revision) {
	bool starts;

	/* A position that the cluster has not reached dates from before a restore or forced recovery. */
	if (revision > 0 && stream->after > revision) {
		stream->after = stream->taken = 0;
		stream->lost = true;
	}
	if (stream->after == 0)
		stream->after = revision;
	stream->confirmed = true;
	starts = !watch->started && all_confirmed(watch);
	if (starts && lockd__clock_us() >= watch->late_us) {
		stream->lost = true;
		watch->late_us = LOCKD__NEVER;
	}
	if (stream->lost)
		report_gap(watch->client, stream);
	if (!starts || stream->lost)
		return;

	if (watch->on_start && !queue_notice(watch, false)) {
		suspend(watch, stream);
		return;
	}
	watch->started = true;
	lockd__driver_signal(&watch->client->handle.left);
}

/* A watch that has started keeps retrying, because its own lost connection may still count towards the limit. So does
 * one whose program cannot be told. */
static void refuse(struct lockd_watcher *watch, const Client__Reply *reply) {
	watch->client->error_order = watch->client->next_order;
	(void)snprintf(watch->client->error, sizeof watch->client->error, "%.*s", (int)reply->text.len,
		       (const char *)reply->text.data);
	lockd__text_make_printable(watch->client->error);
	if (watch->started || !(watch->on_refused ? queue_notice(watch, true) : watch->awaited))
		return;
	watch->refused = true;
	for (size_t i = 0; i < watch->client->n_groups; i++) {
		unsubscribe(watch, &watch->streams[i]);
		drop_deferred(&watch->streams[i]);
	}
	lockd__driver_signal(&watch->client->handle.left);
}

bool lockd__watch_answered(struct lockd_client *client, struct lockd__connection *connection, uint64_t frame_id,
			   const Client__Reply *reply) {
	struct lockd__stream *stream = find(client, frame_id);
	struct lockd_watcher *watch = stream ? stream->watch : NULL;

	if (!stream || stream->connection != connection)
		return false;
	if (reply->status == LOCKD_OK) {
		confirm(watch, stream, reply->revision);
		return true;
	}
	forget_subscription(stream);
	if (reply->status == LOCKD_LIMIT)
		refuse(watch, reply);
	if (reply->status == LOCKD_NOT_LEADER || reply->status == LOCKD_LEADER_CHANGED) {
		stream->retry_us = 0;
		lockd__leader_refused(group_of(watch, stream), connection, reply);
	} else {
		int64_t range_us = reply->status == LOCKD_BUSY ? RETRY_US : REFUSED_US;

		stream->retry_us = lockd__clock_us() + range_us + lockd__client_jitter_us(client, range_us);
	}
	lockd__client_kick(client);
	return true;
}

/* ---- Events ----------------------------------------------------------------------------------------------------- */

void lockd__watch_event_free(struct lockd__watch_event *news) {
	lockd__pool_deinit(&news->pool);
	free(news);
}

/* Formats the cursor: one position per stream, separated by "-". A position is the last complete revision in hex,
 * followed by "+N" if N events of the next revision were consumed. 0 means that the position is unknown. */
static const char *print_resume(struct lockd__pool *pool, const struct lockd_watcher *watch) {
	size_t n = watch->client->n_groups, bytes = n * RESUME_BYTES_MAX, at = 0;
	char *text = lockd__pool_alloc(pool, bytes);

	for (size_t i = 0; text && i < n; i++) {
		const struct lockd__stream *stream = &watch->streams[i];

		at += (size_t)snprintf(text + at, bytes - at, "%s%" PRIx64, i > 0 ? "-" : "",
				       stream->lost ? 0 : stream->after);
		if (stream->taken > 0)
			at += (size_t)snprintf(text + at, bytes - at, "+%" PRIu64, stream->taken);
	}
	return text;
}

static struct lockd__watch_event *news_new(const struct lockd_watcher *watch, const Client__Event *event) {
	struct lockd__watch_event *news = calloc(1, sizeof *news);

	if (!news)
		return NULL;
	lockd__convert_news(&news->pool, event, &news->news);
	news->news.resume = print_resume(&news->pool, watch);
	if (!news->pool.failed)
		return news;
	lockd__watch_event_free(news);
	return NULL;
}

static void note(struct lockd__stream *stream, const Client__Event *event) {
	if (event->kind == CLIENT__EVENT__KIND__POSITION)
		return;
	stream->lost = false;
	if (event->whole) {
		stream->after = event->revision;
		stream->passed = stream->taken = 0;
		return;
	}
	/* After a gap, the history can begin within the gap's revision. A resumed stream does not repeat those events. */
	if (event->revision > stream->after && ++stream->passed > stream->taken)
		stream->taken = stream->passed;
}

static void enqueue(struct lockd_watcher *watch, struct lockd__watch_event *news) {
	if (watch->n_news++ == 0)
		TAILQ_INSERT_TAIL(&watch->client->newsful, watch, newsful);
	STAILQ_INSERT_TAIL(&watch->news, news, link);
	lockd__client_due(watch->client);
}

/* The notice shares the queue with the events, so its cursor follows those of all earlier events. */
static bool queue_notice(struct lockd_watcher *watch, bool refusal) {
	const Client__Event empty = CLIENT__EVENT__INIT;
	struct lockd__watch_event *news = news_new(watch, &empty);

	if (!news)
		return false;
	news->start = !refusal;
	news->refusal = refusal;
	enqueue(watch, news);
	return true;
}

/* Advances the stream past `event` and queues `shown` for the program. Returns false, with no change, if the queue is
 * full or memory is exhausted. */
static bool deliver(struct lockd_watcher *watch, struct lockd__stream *stream, const Client__Event *event,
		    const Client__Event *shown) {
	const struct lockd__stream before = *stream;
	struct lockd__watch_event *news;

	note(stream, event);
	news = watch->n_news < LOCKD__WATCH_EVENTS_MAX ? news_new(watch, shown) : NULL;
	if (!news) {
		*stream = before;
		return false;
	}
	watch->reported = true;
	enqueue(watch, news);
	return true;
}

/* ---- Merging the streams ---------------------------------------------------------------------------------------- */

static bool is_marker(const Client__Event *event) {
	return event->kind >= CLIENT__EVENT__KIND__EXPORTED && event->kind <= CLIENT__EVENT__KIND__POSITION;
}

/* Returns the stream of the other group of a move, or NULL if the marker names none. */
static struct lockd__stream *other_stream(struct lockd_watcher *watch, const Client__Event *marker) {
	return marker->group > 0 && marker->group <= LIMIT_GROUPS_MAX ? &watch->streams[marker->group - 1] : NULL;
}

static bool pass_marker(struct lockd_watcher *watch, struct lockd__stream *stream, const Client__Event *marker) {
	const bool reported = watch->reported;
	struct lockd__stream *other = other_stream(watch, marker);
	Client__Event gap = CLIENT__EVENT__INIT;
	bool skipped;

	if (marker->kind == CLIENT__EVENT__KIND__IMPORTED)
		skipped = !other || other->move < marker->move;
	else if (marker->kind == CLIENT__EVENT__KIND__EXPORTED)
		skipped = reported && other && other->move >= marker->move;
	else
		skipped = reported && stream->expected > 0 && stream->expected <= marker->move;

	gap.kind = CLIENT__EVENT__KIND__GAP;
	if (!skipped)
		note(stream, marker);
	else if (!deliver(watch, stream, marker, &gap))
		return false;

	stream->move = marker->move;
	if (stream->expected <= stream->move)
		stream->expected = 0;
	if (marker->kind == CLIENT__EVENT__KIND__EXPORTED && other && other->move < marker->move &&
	    (other->expected == 0 || marker->move < other->expected))
		other->expected = marker->move;
	return true;
}

/* Returns false if the event could not be queued and must be requested again. */
static bool pass(struct lockd_watcher *watch, struct lockd__stream *stream, const Client__Event *event) {
	Client__Event gap = CLIENT__EVENT__INIT;

	stream->overdue = false;
	if (is_marker(event))
		return pass_marker(watch, stream, event);
	if (stream->passed >= stream->taken || event->kind == CLIENT__EVENT__KIND__GAP)
		return deliver(watch, stream, event, event);

	/* A stream that resumes within a revision receives the first events of that revision again. */
	if (!event->whole) {
		stream->passed++;
		return true;
	}
	/* The revision is shorter than before, because the access rules have changed. The skipped events may be new. */
	gap.kind = CLIENT__EVENT__KIND__GAP;
	return deliver(watch, stream, event, &gap);
}

static bool is_paused(const struct lockd__stream *stream) {
	const struct lockd__stream *source = stream->pause.source;

	return source && source->move < stream->pause.move && !source->overdue;
}

/* Pauses the stream and returns true if `event` is an import whose export has not been passed. */
static bool pause_at(struct lockd_watcher *watch, struct lockd__stream *stream, const Client__Event *event) {
	stream->pause.source = event->kind == CLIENT__EVENT__KIND__IMPORTED ? other_stream(watch, event) : NULL;
	stream->pause.move = event->move;
	if (!is_paused(stream)) {
		stream->pause.source = NULL;
		return false;
	}
	stream->pause.source_after = stream->pause.source->after;
	stream->pause.until_us = lockd__clock_us() + PAUSE_US;
	lockd__client_kick(watch->client);
	return true;
}

static bool defer(struct lockd__stream *stream, const Client__Event *event) {
	struct lockd__deferred *deferred = NULL;

	if (stream->n_deferred < LOCKD__WATCH_EVENTS_MAX)
		deferred = malloc(sizeof *deferred + client__event__get_packed_size(event));
	if (!deferred)
		return false;
	deferred->bytes = client__event__pack(event, deferred->packed);
	STAILQ_INSERT_TAIL(&stream->deferred, deferred, link);
	stream->n_deferred++;
	return true;
}

static void pop_deferred(struct lockd__stream *stream) {
	struct lockd__deferred *first = STAILQ_FIRST(&stream->deferred);

	STAILQ_REMOVE_HEAD(&stream->deferred, link);
	stream->n_deferred--;
	free(first);
}

static void drop_deferred(struct lockd__stream *stream) {
	while (stream->n_deferred > 0)
		pop_deferred(stream);
}

/* The stream subscribes again later, from the last event that it has passed. */
static void suspend(struct lockd_watcher *watch, struct lockd__stream *stream) {
	stream->retry_us = lockd__clock_us() + RETRY_US;
	unsubscribe(watch, stream);
	lockd__client_kick(watch->client);
}

static void pass_first_deferred(struct lockd_watcher *watch, struct lockd__stream *stream) {
	const struct lockd__deferred *first = STAILQ_FIRST(&stream->deferred);
	Client__Event *event = client__event__unpack(NULL, first->bytes, first->packed);

	if (!event || !pause_at(watch, stream, event)) {
		if (event && pass(watch, stream, event)) {
			pop_deferred(stream);
		} else {
			drop_deferred(stream);
			suspend(watch, stream);
		}
	}
	client__event__free_unpacked(event, NULL);
}

/* Repeats until no stream advances, because one stream's deferred export can end the pause of another. */
static void pass_deferred(struct lockd_watcher *watch) {
	for (bool advanced = true; advanced;) {
		advanced = false;
		for (size_t i = 0; i < watch->client->n_groups; i++)
			while (watch->streams[i].n_deferred > 0 && !is_paused(&watch->streams[i])) {
				pass_first_deferred(watch, &watch->streams[i]);
				advanced = true;
			}
		if (advanced)
			lockd__client_kick(watch->client); /* a stream may have to subscribe again */
	}
}

bool lockd__watch_event(struct lockd_client *client, uint64_t frame_id, const Client__Event *event) {
	struct lockd__stream *stream = find(client, frame_id);
	struct lockd_watcher *watch = stream ? stream->watch : NULL;
	bool waits;

	if (!stream)
		return false;
	waits = stream->n_deferred > 0 || pause_at(watch, stream, event);
	if (!(waits ? defer(stream, event) : pass(watch, stream, event)))
		suspend(watch, stream);
	if (is_marker(event))
		pass_deferred(watch);
	return true;
}

/* The pause is extended if the source is advancing, or is held up by a program that is slow to take events. */
static void expire_pause(struct lockd_watcher *watch, struct lockd__stream *stream, int64_t now_us) {
	struct lockd__stream *source = stream->pause.source;

	if (source->after == stream->pause.source_after && watch->n_news < LOCKD__WATCH_EVENTS_MAX / 4)
		source->overdue = true;
	stream->pause.source_after = source->after;
	stream->pause.until_us = now_us + PAUSE_US;
	pass_deferred(watch);
}

/* Returns the time at which the stream needs attention again. */
static int64_t flush_stream(struct lockd_watcher *watch, struct lockd__stream *stream, int64_t now_us) {
	struct lockd__connection *leader;

	if (stream->n_deferred > 0 && stream->pause.until_us <= now_us)
		expire_pause(watch, stream, now_us);
	if (stream->n_deferred > 0)
		return stream->pause.until_us;
	if (stream->connection || watch->stopping || watch->refused || watch->n_news > LOCKD__WATCH_EVENTS_MAX / 2)
		return LOCKD__NEVER;
	if (stream->retry_us > now_us)
		return stream->retry_us;
	leader = lockd__leader_connection(group_of(watch, stream));
	if (leader)
		subscribe(watch, stream, leader);
	return LOCKD__NEVER;
}

int64_t lockd__watch_flush(struct lockd_client *client, int64_t now_us) {
	struct lockd_watcher *watch;
	int64_t next_us = LOCKD__NEVER;

	TAILQ_FOREACH (watch, &client->watches, link)
		for (size_t i = 0; i < client->n_groups; i++) {
			int64_t due_us = flush_stream(watch, &watch->streams[i], now_us);

			if (due_us < next_us)
				next_us = due_us;
		}
	return next_us;
}

struct lockd__watch_event *lockd__watch_take(struct lockd_client *client, struct lockd_watcher **ret_watch) {
	struct lockd_watcher *watch = TAILQ_FIRST(&client->newsful);
	struct lockd__watch_event *news;

	if (!watch)
		return NULL;
	news = STAILQ_FIRST(&watch->news);
	STAILQ_REMOVE_HEAD(&watch->news, link);
	TAILQ_REMOVE(&client->newsful, watch, newsful);
	if (watch->n_news == LOCKD__WATCH_EVENTS_MAX / 2 + 1)
		lockd__client_kick(client); /* streams that were stopped by a full queue can resume */
	if (--watch->n_news > 0)
		TAILQ_INSERT_TAIL(&client->newsful, watch, newsful);
	*ret_watch = watch;
	return news;
}

/* ---- Calls ------------------------------------------------------------------------------------------------------ */

/* Parses a cursor. A stream without a position is marked as lost: the cursor dates from when the cluster had fewer
 * groups, or from before that group had responded. */
static bool read_resume(const char *resume, struct lockd_watcher *watch) {
	const char *at = resume;
	char *end;

	if (!resume || !*resume)
		return true;
	for (size_t i = 0; i < LIMIT_GROUPS_MAX; i++) {
		struct lockd__stream *stream = &watch->streams[i];

		stream->lost = true;
		if (!at)
			continue;
		errno = 0;
		stream->after = strtoull(at, &end, 16);
		if (*end == '+' && end[1])
			stream->taken = strtoull(end + 1, &end, 10);
		if (errno != 0 || !isxdigit((unsigned char)*at) || (*end != '\0' && *end != '-') ||
		    (stream->after == 0 && !strchr(resume, '-')))
			return false;
		stream->lost = stream->after == 0;
		at = *end == '-' ? end + 1 : NULL;
	}
	return !at;
}

void lockd__watch_free(struct lockd_watcher *watch) {
	struct lockd_client *client = watch->client;
	struct lockd__watch_event *news;

	if (watch->n_news > 0)
		TAILQ_REMOVE(&client->newsful, watch, newsful);
	while ((news = STAILQ_FIRST(&watch->news))) {
		STAILQ_REMOVE_HEAD(&watch->news, link);
		lockd__watch_event_free(news);
	}
	for (size_t i = 0; i < LIMIT_GROUPS_MAX; i++) {
		forget_subscription(&watch->streams[i]);
		drop_deferred(&watch->streams[i]);
	}
	TAILQ_REMOVE(&client->watches, watch, link);
	free(watch->prefix);
	free(watch);
}

/* On OK, the watch is registered and the client's mutex is held. */
static enum lockd_status begin(struct lockd_client *client, const struct lockd_watch_options *options,
			       struct lockd_watcher **ret) {
	const char *prefix = options->prefix ? options->prefix : "";
	size_t n = strlen(prefix);
	struct lockd_watcher *watch;
	enum lockd_status status;

	if (!client || n > LIMIT_NAME_BYTES_MAX || (n > 0 && !text_is_valid(prefix, n)) || !options->on_news || !ret)
		return LOCKD_MISUSE;
	watch = calloc(1, sizeof *watch);
	if (watch)
		watch->prefix = strdup(prefix);
	if (!watch || !watch->prefix)
		status = LOCKD_NO_MEMORY;
	else
		status = read_resume(options->resume, watch) ? lockd__client_enter(client) : LOCKD_MISUSE;
	if (status != LOCKD_OK) {
		if (watch)
			free(watch->prefix);
		free(watch);
		return status;
	}
	watch->client = client;
	watch->on_news = options->on_news;
	watch->on_start = options->on_start;
	watch->on_refused = options->size >= sizeof *options ? options->on_refused : NULL;
	watch->user = options->user;
	watch->reported = options->resume && *options->resume;
	watch->late_us = LOCKD__NEVER;
	if (options->late_ms > 0 && !watch->reported)
		watch->late_us = lockd__clock_us() + (int64_t)options->late_ms * 1000;
	STAILQ_INIT(&watch->news);
	for (size_t i = 0; i < LIMIT_GROUPS_MAX; i++) {
		watch->streams[i].watch = watch;
		STAILQ_INIT(&watch->streams[i].deferred);
	}
	TAILQ_INSERT_TAIL(&client->watches, watch, link);
	*ret = watch;
	lockd__client_kick(client);
	return LOCKD_OK;
}

enum lockd_status lockd_watch_with(struct lockd_client *client, const struct lockd_watch_options *options,
				   struct lockd_watcher **ret) {
	enum lockd_status status;

	if (!LOCKD__IS_SUPPORTED(options, offsetof(struct lockd_watch_options, user) + sizeof options->user))
		return LOCKD_MISUSE;
	status = begin(client, options, ret);
	if (status == LOCKD_OK)
		lockd__client_leave(client);
	return status;
}

static void await_start(struct lockd_watcher *watch) {
	struct lockd_client *client = watch->client;
	const int64_t deadline_us = watch->late_us;

	watch->awaited = true;
	while (!watch->started && !watch->refused && !watch->stopping && !client->handle.closing &&
	       lockd__clock_us() < deadline_us)
		lockd__driver_wait(client, &client->handle.left, deadline_us);
	watch->awaited = false;
	lockd__driver_signal(&client->handle.left);
}

static void stop(struct lockd_watcher *watch) {
	struct lockd_client *client = watch->client;

	watch->stopping = true;
	lockd__driver_signal(&client->handle.left);
	for (size_t i = 0; i < client->n_groups; i++)
		unsubscribe(watch, &watch->streams[i]);
	while (watch->awaited || (client->running == watch && !lockd__client_is_caller(client)))
		lockd__driver_wait(client, &client->handle.left, LOCKD__NEVER);
	lockd__watch_free(watch);
}

enum lockd_status lockd_watch(struct lockd_client *client, const char *prefix, const char *resume,
			      lockd_news_fn *on_news, void *user, struct lockd_watcher **ret) {
	const struct lockd_watch_options options = {
		.prefix = prefix, .resume = resume, .late_ms = START_MS, .on_news = on_news, .user = user};
	enum lockd_status status = begin(client, &options, ret);
	struct lockd_watcher *watch;

	if (status != LOCKD_OK)
		return status;
	watch = *ret;
	client->handle.callers++;
	if (!resume || !*resume) {
		if (client->polled || lockd__client_is_caller(client))
			watch->late_us = 0;
		else
			await_start(watch);
	}
	if (watch->refused && !watch->stopping) {
		*ret = NULL;
		stop(watch);
		status = LOCKD_LIMIT;
	}
	lockd__client_leave_blocking(client);
	return status;
}

void lockd_watch_stop(struct lockd_watcher *watch) {
	struct lockd_client *client = watch ? watch->client : NULL;

	if (!watch || lockd__client_enter(client) != LOCKD_OK)
		return;
	client->handle.callers++;
	stop(watch);
	lockd__client_leave_blocking(client);
}
