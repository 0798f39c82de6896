/* SPDX-License-Identifier: Apache-2.0 */
/* Resends recorded requests to a node byte for byte, and compares the replies.
 *
 *   replay record HOST PORT FILE    opens a session, takes locks, and records each request and its reply
 *   replay again HOST PORT FILE     sends the same requests, which as retries must get the same replies and change
 *                                   nothing; then releases the lock "retried/kept", which the session still holds
 *
 * HOST is the IPv4 address of the leader. Exit status: 0 on success, 1 for an unexpected reply, 2 for any other
 * error. */
#include "api/client.pb-c.h"
#include "api/frame.h"
#include "lockd/status.h"
#include "raw_client.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { TTL_MS = 24 * 3600 * 1000 };

struct transcript {
	int node, file;                /* socket; descriptor */
	uint64_t id;                   /* of the last request */
	Client__SessionId session;     /* once it is open */
	uint64_t token;                /* of the last grant */
	struct message request, reply; /* the last ones */
};

/* Sends `request`, and saves the session ID and the token of the reply for later requests. */
static enum lockd_status ask_again(struct transcript *t) {
	Client__Reply *reply;
	enum lockd_status status;

	exchange(t->node, &t->request, FRAME_REPLY, &t->reply);
	reply = unpack(&t->reply);
	status = reply->status;
	if (reply->session) {
		client__session_id__init(&t->session);
		t->session.epoch = reply->session->epoch;
		t->session.group = reply->session->group;
		t->session.opened = reply->session->opened;
	}
	if (reply->token > 0)
		t->token = reply->token;
	client__reply__free_unpacked(reply, NULL);
	return status;
}

/* Sends the request with the session's next sequence number. */
static enum lockd_status ask(struct transcript *t, Client__Request *request) {
	size_t n;

	t->id++;
	if (t->session.opened > 0) {
		request->session = &t->session;
		request->sequence = t->id;
		request->floor = 1; /* the server must keep all results */
	}
	n = client__request__pack(request, t->request.bytes + FRAME_HEADER_BYTES);
	frame_seal(FRAME_CLIENT, FRAME_REQUEST, t->id, n, t->request.bytes);
	t->request.n = frame_bytes(FRAME_CLIENT, n);
	return ask_again(t);
}

static ProtobufCBinaryData bytes_of(const char *text) {
	return (ProtobufCBinaryData){strlen(text), (uint8_t *)text};
}

static enum lockd_status acquire(struct transcript *t, const char *name) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Acquire acquire = CLIENT__ACQUIRE__INIT;

	acquire.name = bytes_of(name);
	request.body_case = CLIENT__REQUEST__BODY_ACQUIRE;
	request.acquire = &acquire;
	return ask(t, &request);
}

static enum lockd_status release(struct transcript *t, const char *name) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Release release = CLIENT__RELEASE__INIT;

	release.name = bytes_of(name);
	release.token = t->token;
	request.body_case = CLIENT__REQUEST__BODY_RELEASE;
	request.release = &release;
	return ask(t, &request);
}

static enum lockd_status open_session(struct transcript *t) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Open open = CLIENT__OPEN__INIT;
	uint8_t nonce[16] = "asked repeatedly";

	open.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	open.ttl_ms = TTL_MS;
	open.owner = bytes_of("replay");
	open.label = open.owner;
	request.body_case = CLIENT__REQUEST__BODY_OPEN;
	request.open = &open;
	return ask(t, &request);
}

static void write_down(struct transcript *t, enum lockd_status status, enum lockd_status expected) {
	const struct message *messages[] = {&t->request, &t->reply};

	if (status != expected) {
		fprintf(stderr, "replay: request %d: %s\n", (int)t->id, lockd_status_text(status));
		exit(1);
	}
	for (int i = 0; i < 2; i++)
		if (write(t->file, messages[i]->bytes, messages[i]->n) != (ssize_t)messages[i]->n)
			give_up("write");
}

static void record(struct transcript *t) {
	write_down(t, open_session(t), LOCKD_OK);
	write_down(t, acquire(t, "retried/once"), LOCKD_OK);
	write_down(t, release(t, "retried/once"), LOCKD_OK);
	write_down(t, release(t, "retried/once"), LOCKD_NOT_HOLDER);
	write_down(t, acquire(t, "retried/kept"), LOCKD_OK);
	write_down(t, acquire(t, "retried/kept"), LOCKD_HELD);
}

static bool same_session(const Client__SessionId *a, const Client__SessionId *b) {
	return !a == !b && (!a || (a->epoch == b->epoch && a->group == b->group && a->opened == b->opened));
}

static int compare(uint64_t id, const struct message *before, const struct message *after) {
	Client__Reply *was = unpack(before), *is = unpack(after);
	bool same = was->status == is->status && was->token == is->token && was->revision == is->revision &&
		    was->ttl_ms == is->ttl_ms && same_session(was->session, is->session);

	if (!same)
		fprintf(stderr, "replay: request %d was answered %s, token %llu, revision %llu; now %s, %llu, %llu\n",
			(int)id, lockd_status_name(was->status), (unsigned long long)was->token,
			(unsigned long long)was->revision, lockd_status_name(is->status), (unsigned long long)is->token,
			(unsigned long long)is->revision);
	client__reply__free_unpacked(was, NULL);
	client__reply__free_unpacked(is, NULL);
	return same ? 0 : -1;
}

static int again(struct transcript *t) {
	struct message before;
	int r = 0;

	while (receive(t->file, FRAME_REQUEST, &t->request)) {
		if (!receive(t->file, FRAME_REPLY, &before))
			give_up("the transcript ends too early");
		t->id++;
		(void)ask_again(t);
		r |= compare(t->id, &before, &t->reply);
	}
	if (t->id == 0)
		give_up("an empty transcript");
	if (r == 0 && release(t, "retried/kept") != LOCKD_OK)
		return fprintf(stderr, "replay: the session cannot give its lock back\n"), -1;
	return r;
}

int main(int argc, char **argv) {
	struct transcript t = {0};
	bool records = argc == 5 && strcmp(argv[1], "record") == 0;

	if (!records && (argc != 5 || strcmp(argv[1], "again") != 0))
		return fprintf(stderr, "usage: replay record|again HOST PORT FILE\n"), 2;
	t.file = records ? open(argv[4], O_WRONLY | O_CREAT | O_TRUNC, 0644) : open(argv[4], O_RDONLY);
	if (t.file < 0)
		give_up(argv[4]);
	t.node = connect_to(argv[2], argv[3]);
	greet(t.node);
	if (records)
		record(&t);
	return !records && again(&t) < 0 ? 1 : 0;
}
