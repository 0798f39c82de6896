/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/serve/prefix_watch.h"

#include "api/limits.h"
#include "api/slot.h"
#include "lockd/node/replica.h"
#include "lockd/node/serve/access.h"
#include "lockd/node/serve/read.h"

struct stream {
	struct watch watch;             /* its name is the prefix */
	state_event_number at;          /* next event to send, if it matches */
	state_event_number examined_to; /* no event between `at` and this one matches */
	struct state_text hidden;       /* during a step: the rules hide all names with this prefix, if it has bytes */
	bool markers;                   /* Watch.moves */
	uint8_t slots[LIMIT_SLOTS / 8]; /* without markers: bitmap of the slots that had a matching event */
};

static void prefix_watch_send_gap(struct replica *replica, const struct stream *stream, state_revision revision) {
	Client__Event event = CLIENT__EVENT__INIT;

	event.kind = CLIENT__EVENT__KIND__GAP;
	event.revision = revision;
	event.whole = true;
	watch_send(replica, stream->watch.connection, stream->watch.id, &event);
}

static_assert(CLIENT__EVENT__KIND__IMPORTED - CLIENT__EVENT__KIND__GRANTED == (int)STATE_IMPORTED - (int)STATE_GRANTED,
	      "read_fill_event() converts markers like other kinds");

/* Reports which moves precede the watch's position. A group exports and imports in ascending order of move number. */
static void prefix_watch_send_position(struct replica *replica, const struct stream *stream) {
	Client__Event position = CLIENT__EVENT__INIT;
	state_event_number at = stream->at;
	struct state_event event;

	position.kind = CLIENT__EVENT__KIND__POSITION;
	position.move = state_get_moves(replica->state)->done;
	if (!stream->markers || position.move == 0)
		return;
	while (state_next_event(replica->state, &at, &event))
		if (event.move.number > 0) {
			position.move = event.move.number - 1;
			break;
		}
	watch_send(replica, stream->watch.connection, stream->watch.id, &position);
}

static bool has_prefix(struct state_text name, const uint8_t *prefix, size_t n) {
	return prefix && name.n >= n && memcmp(name.bytes, prefix, n) == 0;
}

static bool prefix_watch_matches(const struct replica *replica, struct stream *stream,
				 const struct state_event *event) {
	const struct watch *watch = &stream->watch;
	uint32_t slot = event->move.slot;

	if (event->move.number > 0)
		return stream->markers || (event->kind == STATE_EXPORTED && (stream->slots[slot / 8] >> slot % 8 & 1));
	if (!has_prefix(event->name, watch->name, watch->n) ||
	    has_prefix(event->name, stream->hidden.bytes, stream->hidden.n))
		return false;
	if (!access_may_see(replica, watch->connection, read_text(event->name))) {
		const uint32_t n = state_uniform_prefix(replica->state, event->name);

		stream->hidden = (struct state_text){n <= event->name.n ? event->name.bytes : NULL, n};
		return false;
	}
	if (!stream->markers) {
		slot = slot_of_name(event->name.bytes, event->name.n);
		stream->slots[slot / 8] |= (uint8_t)(1U << slot % 8);
	}
	return true;
}

/* `whole` marks the last event of a revision: a client that resumes after this revision misses nothing. */
static void prefix_watch_send(struct replica *replica, const struct stream *stream, const struct state_event *event,
			      bool whole) {
	Client__Event message = CLIENT__EVENT__INIT;
	struct read_session holder;

	read_fill_event(replica, event, &message, &holder);
	message.whole = whole;
	if (stream->markers) {
		message.move = event->move.number;
		message.group = event->move.group;
	} else if (event->kind == STATE_EXPORTED) {
		message.kind = CLIENT__EVENT__KIND__GAP;
	}
	watch_send(replica, stream->watch.connection, stream->watch.id, &message);
}

/* Examines the next event. A matching one is sent once it is known whether another of its revision follows. That search
 * can take several steps, because a revision can fill the history. */
static void prefix_watch_advance(struct replica *replica, struct stream *stream) {
	state_event_number at = stream->at;
	struct state_event event, next;
	bool whole;

	if (!state_next_event(replica->state, &at, &event) || !prefix_watch_matches(replica, stream, &event)) {
		stream->at = at;
		return;
	}
	if (stream->examined_to < at)
		stream->examined_to = at;
	for (at = stream->examined_to;;) {
		whole = !state_next_event(replica->state, &at, &next) || next.revision != event.revision;
		if (whole || prefix_watch_matches(replica, stream, &next))
			break;
		stream->examined_to = at;
		if (!read_queue_may_continue(replica->node))
			return;
	}
	prefix_watch_send(replica, stream, &event, whole);
	stream->at = stream->examined_to;
}

static void prefix_watch_step(struct read_task *task) {
	struct stream *stream = (struct stream *)task;
	struct replica *replica = task->replica;
	const state_event_number end = state_end_event(replica->state);
	state_revision from;

	stream->hidden.bytes = NULL;
	if (stream->at < state_first_event(replica->state)) {
		stream->at = state_find_event(replica->state, 0, &from);
		prefix_watch_send_gap(replica, stream, from);
		prefix_watch_send_position(replica, stream);
	}
	do
		prefix_watch_advance(replica, stream);
	while (stream->at < end && read_queue_may_continue(replica->node));
	if (stream->at < end)
		read_queue_add(task);
}

void stream_begin(struct replica *replica, const struct asker *asker, const Client__Watch *watch) {
	struct stream *stream = (struct stream *)watch_start(replica, asker, watch->prefix, true, sizeof *stream);
	state_revision from, after = watch->after > 0 ? watch->after : replica_revision(replica);

	if (!stream)
		return;
	stream->watch.task.step = prefix_watch_step;
	stream->markers = watch->moves;
	stream->at = state_find_event(replica->state, after, &from);
	replica->watches.seen = 0; /* a snapshot restarts the numbering */
	if (after < from)
		prefix_watch_send_gap(replica, stream, from);
	prefix_watch_send_position(replica, stream);
	read_queue_add(&stream->watch.task);
}

void streams_wake(struct replica *replica) {
	struct watch *watch;

	if (replica->watches.seen == state_end_event(replica->state))
		return;
	replica->watches.seen = state_end_event(replica->state);
	LIST_FOREACH (watch, &replica->watches.prefixes, in_prefixes)
		read_queue_add(&watch->task);
}
