/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the client library's handling of handshakes, replies and events from an untrusted server. The frame ID in the
 * input selects one of the library's recent requests, so that replies match real requests. */
#include "tests/fuzz/target.h"

#include "api/client.pb-c.h"
#include "api/frame.h"
#include "api/limits.h"
#include "tests/fuzz/fake_socket.h"
#include "tests/fuzz/random_message.h"

#include <lockd/admin.h>
#include <lockd/lockd.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { TIMEOUT_MS = 10000, QUESTIONS = 9 };

/* Reads the whole string, so that a sanitizer detects a missing terminator. */
static void see(const char *text) {
	REQUIRE(!text || strlen(text) < LIMIT_FRAME_BYTES_MAX);
}

/* ---- Callbacks -------------------------------------------------------------------------------------------------- */

/* Accepted calls of lockd_acquire_async() whose callback has not run yet. */
static atomic_int open_acquires;

/* The library passes on any token that the server sends, but calls back exactly once, whatever the replies are. */
static void on_grant(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	const int open_before = atomic_fetch_sub(&open_acquires, 1);

	(void)user;
	(void)status;
	(void)grant;
	REQUIRE(open_before == 1);
}

static void on_hold(void *user, enum lockd_status status, struct lockd_hold *hold) {
	(void)user;
	if (status != LOCKD_OK)
		return;
	see(lockd_hold_name(hold, 0));
	(void)lockd_hold_release_async(hold, 0);
}

static void on_session(void *user, enum lockd_status status, struct lockd_session *session) {
	static const char *const names[] = {"a", "b"};
	struct lockd_with with = {.size = sizeof with, .names = names, .n_names = 1, .flags = LOCKD_CACHE};

	(void)user;
	if (status != LOCKD_OK)
		return;
	see(lockd_session_id(session));
	if (lockd_acquire_async(session, "a", NULL, LOCKD_FOREVER, on_grant, NULL, NULL) == LOCKD_OK)
		atomic_fetch_add(&open_acquires, 1);
	(void)lockd_acquire_with_async(session, &with, on_hold, NULL, NULL);
	with.n_names = 2;
	with.flags = 0;
	(void)lockd_acquire_with_async(session, &with, on_hold, NULL, NULL);
}

static void on_event(void *user, const struct lockd_event *event) {
	(void)user;
	see(event->value);
	see(event->owner);
	see(event->host);
}

static void on_news(void *user, const struct lockd_news *news) {
	(void)user;
	see(news->name);
	see(news->value);
	see(news->session);
	see(news->resume);
}

static int on_backup(void *user, const struct lockd_backup_part *part) {
	(void)user;
	REQUIRE(part->n <= part->total && part->offset <= part->total - part->n);
	return 0;
}

/* ---- Blocking calls --------------------------------------------------------------------------------------------- */

struct asker {
	struct lockd_client *client;
	pthread_t thread;
	unsigned question;
};

static void ask_for_locks(struct lockd_client *client, bool one) {
	struct lockd_lock_list *list;

	if ((one ? lockd_show(client, "a", NULL, TIMEOUT_MS, &list)
		 : lockd_list(client, NULL, NULL, TIMEOUT_MS, &list)))
		return;
	for (size_t i = 0; i < list->n; i++) {
		see(list->locks[i].name);
		see(list->locks[i].value);
		see(list->locks[i].holder.owner);
		for (size_t j = 0; j < list->locks[i].n_waiters; j++)
			see(list->locks[i].waiters[j].label);
	}
	lockd_lock_list_free(list);
}

static void ask_for_views(struct lockd_client *client, bool one) {
	struct lockd_views *views;

	if ((one ? lockd_look(client, "a", NULL, TIMEOUT_MS, &views)
		 : lockd_look_below(client, "", NULL, TIMEOUT_MS, &views)))
		return;
	for (size_t i = 0; i < views->n; i++) {
		see(views->views[i]->name);
		for (size_t j = 0; j < views->views[i]->n_holders; j++)
			see(views->views[i]->holders[j]->host);
		for (size_t j = 0; j < views->views[i]->n_waiters; j++)
			see(views->views[i]->waiters[j]->value);
	}
	lockd_views_free(views);
}

static void ask_for_history(struct lockd_client *client) {
	struct lockd_history *history;

	if (lockd_get_history(client, "a", 0, TIMEOUT_MS, &history) != LOCKD_OK)
		return;
	for (size_t i = 0; i < history->n; i++)
		on_news(NULL, history->news[i]);
	lockd_history_free(history);
}

static void ask_for_sessions(struct lockd_client *client) {
	struct lockd_session_list *list;

	if (lockd_sessions(client, NULL, TIMEOUT_MS, &list) != LOCKD_OK)
		return;
	for (size_t i = 0; i < list->n; i++)
		see(list->sessions[i].label);
	lockd_session_list_free(list);
}

static void ask_for_nodes(struct lockd_client *client) {
	struct lockd_node_list *list;

	if (lockd_nodes(client, TIMEOUT_MS, &list) != LOCKD_OK)
		return;
	for (size_t i = 0; i < list->n; i++) {
		see(list->nodes[i].role);
		see(list->nodes[i].state_hash);
		for (size_t j = 0; j < list->nodes[i].n_peers; j++)
			see(list->nodes[i].peers[j].peer_address);
	}
	lockd_node_list_free(list);
}

static void *ask(void *user) {
	struct asker *asker = user;
	struct lockd_backup_info backup;

	switch (asker->question) {
	case 0: ask_for_locks(asker->client, true); break;
	case 1: ask_for_locks(asker->client, false); break;
	case 2: ask_for_views(asker->client, true); break;
	case 3: ask_for_views(asker->client, false); break;
	case 4: ask_for_history(asker->client); break;
	case 5: ask_for_sessions(asker->client); break;
	case 6: ask_for_nodes(asker->client); break;
	case 7: (void)lockd_backup(asker->client, 0, on_backup, NULL, TIMEOUT_MS, &backup); break;
	default: (void)lockd_transfer_leader(asker->client, 0, TIMEOUT_MS); break;
	}
	return NULL;
}

/* Starts a blocking call on another thread, and waits until it has entered the library. */
static void begin_asking(struct asker *asker, struct lockd_client *client, unsigned question) {
	unsigned callers = 0;

	asker->client = client;
	asker->question = question % QUESTIONS;
	REQUIRE(pthread_create(&asker->thread, NULL, ask, asker) == 0);
	for (int i = 0; callers == 0 && i < 1000; i++) {
		(void)usleep(10);
		lockd__driver_lock(client);
		callers = client->handle.callers;
		lockd__driver_unlock(client);
	}
}

/* ---- Server responses ------------------------------------------------------------------------------------------- */

static bool deliver(struct lockd_client *client, const uint8_t *bytes, const struct frame *frame, size_t taken) {
	uint8_t *copy = malloc(taken);
	bool open;

	memcpy(copy, bytes, taken);
	if (frame->type != FRAME_HELLO_REPLY)
		frame_seal(FRAME_CLIENT, frame->type, fake_socket_request(client, frame->id), frame->body_bytes, copy);
	open = fake_socket_deliver(client, copy, taken);
	free(copy);
	return open;
}

void target_run(const uint8_t *bytes, size_t n) {
	static const struct lockd_options options = {.endpoints = "node:1", .owner = "o", .host = "h"};
	static const struct lockd_watch_options watch = {.size = sizeof watch, .on_news = on_news};
	static bool begun;
	struct lockd_observation *observation;
	struct lockd_watcher *watcher;
	struct lockd_client *client;
	struct asker asker;
	struct frame frame;
	size_t taken;

	if (!begun)
		fake_socket_begin();
	begun = true;
	REQUIRE(lockd_open(&options, &client) == LOCKD_OK);
	REQUIRE(lockd_session_open_async(client, NULL, on_session, NULL) == LOCKD_OK);
	REQUIRE(lockd_observe(client, "a", 0, on_event, NULL, &observation) == LOCKD_OK);
	REQUIRE(lockd_watch_with(client, &watch, &watcher) == LOCKD_OK);
	begin_asking(&asker, client, n > 0 ? bytes[0] : 0);
	fake_socket_connect(client);
	for (size_t at = n > 0;
	     frame_parse(FRAME_CLIENT, bytes + at, n - at, LIMIT_FRAME_BYTES_MAX, &frame, &taken) == 0; at += taken)
		if (!deliver(client, bytes + at, &frame, taken))
			break;
	client->close_wait_us = 0; /* the input has no more replies */
	lockd_close(client);
	(void)pthread_join(asker.thread, NULL);
	REQUIRE(open_acquires == 0);
}

static size_t seal(uint8_t *out, uint8_t type, uint64_t id, size_t body_bytes) {
	frame_seal(FRAME_CLIENT, type, id, body_bytes, out);
	return frame_bytes(FRAME_CLIENT, body_bytes);
}

static size_t make_greeting(uint8_t *out) {
	Client__HelloReply hello = CLIENT__HELLO_REPLY__INIT;
	uint8_t incarnation[LIMIT_UUID_BYTES] = {1};

	hello.protocol = hello.protocol_min = hello.protocol_max = 1;
	hello.incarnation = (ProtobufCBinaryData){.len = sizeof incarnation, .data = incarnation};
	hello.node = hello.leader = hello.group = 1;
	hello.process = hello.term = 1;
	return seal(out, FRAME_HELLO_REPLY, 0, client__hello_reply__pack(&hello, out + FRAME_HEADER_BYTES));
}

/* Often appends the status OK, which overrides the random status because the last value of a protobuf field wins. */
static size_t make_reply(struct prng *prng, uint8_t *out, size_t room) {
	static const struct random_message_numbers numbers;
	bool event = prng_chance(prng, 300000);
	size_t n = random_message_make(prng, event ? &client__event__descriptor : &client__reply__descriptor, &numbers,
				       out + FRAME_HEADER_BYTES, room);

	if (!event && prng_chance(prng, 600000)) {
		out[FRAME_HEADER_BYTES + n++] = 1 << 3;
		out[FRAME_HEADER_BYTES + n++] = LOCKD_OK;
	}
	return seal(out, event ? FRAME_EVENT : FRAME_REPLY, prng_range(prng, 0, 7), n);
}

size_t target_make(struct prng *prng, uint8_t *out, size_t room) {
	enum { REPLY_BYTES_MAX = 1500 };
	size_t n = 1;

	if (room < 4096)
		return 0;
	out[0] = (uint8_t)prng_range(prng, 0, QUESTIONS - 1);
	n += make_greeting(out + n);
	for (uint64_t left = prng_range(prng, 1, 8); left > 0 && room - n > 2 * REPLY_BYTES_MAX; left--)
		n += make_reply(prng, out + n, REPLY_BYTES_MAX);
	return n;
}
