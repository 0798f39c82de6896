/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/fuzz/fake_socket.h"

#include "client-lib/src/transport/socket.h"

#include "api/frame.h"
#include "api/limits.h"
#include "tests/fuzz/target.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>
#include <string.h>

struct lockd__line {
	struct lockd__connection *connection;
	pthread_t thread;
	bool closed, joinable;
	bool dials;    /* not yet connected */
	uint8_t *into; /* where to receive; NULL: nobody does */
	size_t room;
};

enum { REQUESTS = 8 };

/* The latest line, and what was asked on it. With the client's mutex held. */
static struct lockd__line *latest;
static sem_t dialled;
static uint64_t requests[REQUESTS];
static unsigned n_requests;

/* ---- For the library -------------------------------------------------------------------------------------------- */

static pid_t pid = 1;

/* The library is compiled with this in the place of getpid(): a process that was forked does without nng. */
pid_t pretended_pid(void);

pid_t pretended_pid(void) {
	return pid;
}

struct lockd__line *lockd__line_dial(struct lockd__connection *connection, const char *address) {
	struct lockd__line *sock = calloc(1, sizeof *sock);

	REQUIRE(*address);
	sock->connection = connection;
	sock->dials = true;
	latest = sock;
	n_requests = 0;
	(void)sem_post(&dialled);
	return sock;
}

void lockd__line_recv(struct lockd__line *sock, uint8_t *bytes, size_t n) {
	sock->into = bytes;
	sock->room = n;
}

size_t lockd__line_try_send(struct lockd__line *sock, const uint8_t *bytes, size_t n) {
	struct frame frame;
	size_t taken;

	for (size_t at = 0; sock == latest && at < n; at += taken) {
		REQUIRE(frame_parse(FRAME_CLIENT, bytes + at, n - at, LIMIT_FRAME_BYTES_MAX, &frame, &taken) == 0);
		if (frame.type == FRAME_REQUEST)
			requests[n_requests++ % REQUESTS] = frame.id;
	}
	return n;
}

void lockd__line_send(struct lockd__line *sock, const uint8_t *bytes, size_t n) {
	(void)sock;
	(void)bytes;
	(void)n;
	REQUIRE(!"all was sent at once");
}

/* Whatever was begun ends, and not on the thread that closes. */
static void *end_begun(void *user) {
	struct lockd__line *sock = user;

	if (sock->dials)
		lockd__connection_dialled(sock->connection, NNG_ECLOSED, NULL);
	else
		lockd__connection_received(sock->connection, NNG_ECLOSED, 0);
	return NULL;
}

bool lockd__line_close(struct lockd__line *sock) {
	sock->closed = true;
	if (sock == latest)
		latest = NULL;
	sock->joinable = sock->dials || sock->into;
	if (sock->joinable)
		REQUIRE(pthread_create(&sock->thread, NULL, end_begun, sock) == 0);
	return false;
}

void lockd__line_free(struct lockd__line *sock) {
	if (sock->joinable)
		(void)pthread_join(sock->thread, NULL);
	free(sock);
}

/* ---- For the test ----------------------------------------------------------------------------------------------- */

void mute_line_begin(void) {
	const struct lockd_options nowhere = {.endpoints = ""};
	struct lockd_client *client;

	REQUIRE(sem_init(&dialled, 0, 0) == 0);
	REQUIRE(lockd_open(&nowhere, &client) == LOCKD_MISUSE);
	pid++;
}

void mute_line_connect(struct lockd_client *client) {
	struct lockd__connection *connection = NULL;

	while (sem_wait(&dialled) != 0)
		;
	pthread_mutex_lock(&client->mutex);
	if (latest) {
		latest->dials = false;
		connection = latest->connection;
	}
	pthread_mutex_unlock(&client->mutex);
	if (connection)
		lockd__connection_dialled(connection, 0, NULL);
}

/* In as many pieces as the library has room for. */
bool mute_line_deliver(struct lockd_client *client, const uint8_t *bytes, size_t n) {
	struct lockd__connection *connection;
	size_t piece;

	for (size_t at = 0; at < n; at += piece) {
		pthread_mutex_lock(&client->mutex);
		if (!latest || !latest->into) {
			pthread_mutex_unlock(&client->mutex);
			return false;
		}
		connection = latest->connection;
		piece = n - at < latest->room ? n - at : latest->room;
		memcpy(latest->into, bytes + at, piece);
		latest->into = NULL;
		pthread_mutex_unlock(&client->mutex);
		lockd__connection_received(connection, 0, piece);
	}
	return true;
}

uint64_t mute_line_request(uint64_t number) {
	unsigned kept = n_requests < REQUESTS ? n_requests : REQUESTS;

	return kept > 0 ? requests[number % kept] : 0;
}
