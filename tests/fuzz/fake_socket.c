/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/fuzz/fake_socket.h"

#include "client-lib/src/driver/socket.h"

#include "api/frame.h"
#include "api/limits.h"
#include "tests/fuzz/target.h"

#include <semaphore.h>

enum { REQUESTS = 8 };

/* The latest connection and the IDs of its latest requests. The client's mutex guards them. */
static struct lockd__connection *latest;
static struct lockd__connections closed = TAILQ_HEAD_INITIALIZER(closed);
static sem_t dialled;
static uint64_t requests[REQUESTS];
static unsigned n_requests;

/* ---- For the library -------------------------------------------------------------------------------------------- */

bool lockd__driver_connect(struct lockd__connection *connection, const char *address) {
	REQUIRE(*address);
	latest = connection;
	n_requests = 0;
	(void)sem_post(&dialled);
	return true;
}

void lockd__driver_disconnect(struct lockd__connection *connection) {
	if (connection == latest)
		latest = NULL;
	TAILQ_INSERT_TAIL(&closed, connection, link);
}

void lockd__sockets_write(struct lockd_client *client) {
	struct frame frame;
	size_t taken;

	client->handle.output_pending = false;
	while (latest && latest->output.n > 0) {
		REQUIRE(frame_parse(FRAME_CLIENT, latest->output.bytes, latest->output.n, LIMIT_FRAME_BYTES_MAX, &frame,
				    &taken) == 0);
		if (frame.type == FRAME_REQUEST)
			requests[n_requests++ % REQUESTS] = frame.id;
		lockd__connection_written(latest, taken);
	}
}

void lockd__sockets_serve(struct lockd_client *client, const int *fds, int n) {
	(void)client;
	(void)fds;
	REQUIRE(n == 0);
}

int64_t lockd__sockets_tick(struct lockd_client *client) {
	struct lockd__connection *connection;

	(void)client;
	while ((connection = TAILQ_FIRST(&closed))) {
		TAILQ_REMOVE(&closed, connection, link);
		lockd__connection_free(connection);
	}
	return INT64_MAX;
}

/* ---- For the test ----------------------------------------------------------------------------------------------- */

void fake_socket_begin(void) {
	REQUIRE(sem_init(&dialled, 0, 0) == 0);
}

void fake_socket_connect(struct lockd_client *client) {
	lockd__driver_lock(client);
	while (!latest) {
		lockd__driver_unlock(client);
		(void)sem_wait(&dialled);
		lockd__driver_lock(client);
	}
	lockd__connection_advance(latest, LOCKD__CONNECTED);
	lockd__driver_unlock(client);
}

bool fake_socket_deliver(struct lockd_client *client, const uint8_t *bytes, size_t n) {
	bool open;

	lockd__driver_lock(client);
	open = latest && latest->phase == LOCKD__CONNECTED;
	if (open) {
		lockd__connection_received(latest, bytes, n);
		lockd__callbacks_run(client);
		(void)lockd__client_tick(client);
	}
	lockd__driver_unlock(client);
	return open;
}

uint64_t fake_socket_request(struct lockd_client *client, uint64_t number) {
	unsigned kept;
	uint64_t id;

	lockd__driver_lock(client);
	kept = n_requests < REQUESTS ? n_requests : REQUESTS;
	id = kept > 0 ? requests[number % kept] : 0;
	lockd__driver_unlock(client);
	return id;
}
