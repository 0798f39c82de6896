/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/control.h"
#include "cli/args/arguments.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

enum {
	KEY_CHARS = CONTROL_NAME_CHARS + CONTROL_SECRET_CHARS,
	REQUEST_BYTES_MAX = CONTROL_SECRET_CHARS + ARGUMENT_VALUE_BYTES_MAX,
};

struct address {
	struct sockaddr_un un;
	socklen_t n;
};

static struct address address_of(const char *key) {
	struct address address = {.un.sun_family = AF_UNIX};
	int n = snprintf(address.un.sun_path + 1, sizeof address.un.sun_path - 1, "lockctl-%.*s", CONTROL_NAME_CHARS,
			 key);

	address.n = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)n);
	return address;
}

/* ---- The holder ------------------------------------------------------------------------------------------------- */

/* A request in progress. It has a descriptor of its own, because the library may complete it after control_stop(). */
struct change {
	int fd;
	struct address sender;
	atomic_uint unfinished;
	atomic_int status; /* the first error */
};

static void reply(int fd, const struct address *to, int32_t status) {
	/* The sender may have given up. */
	(void)sendto(fd, &status, sizeof status, MSG_DONTWAIT | MSG_NOSIGNAL, (const struct sockaddr *)&to->un, to->n);
}

static void on_changed(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	struct change *change = user;
	int ok = LOCKD_OK;

	(void)grant;
	(void)atomic_compare_exchange_strong(&change->status, &ok, (int)status);
	if (atomic_fetch_sub(&change->unfinished, 1) > 1)
		return;
	reply(change->fd, &change->sender, change->status);
	(void)close(change->fd);
	free(change);
}

static void change_lock(const struct control *control, struct change *change, const char *name, uint64_t token,
			const char *value) {
	enum lockd_status status;

	change->unfinished++;
	status = lockd_set_value_async(control->session, name, token, value, on_changed, change);
	if (status) {
		change->status = (int)status;
		change->unfinished--;
	}
}

static void change_all_locks(const struct control *control, const struct address *sender, const char *value) {
	struct change *change = calloc(1, sizeof *change);
	const char *name;

	if (!change || (change->fd = fcntl(control->fd, F_DUPFD_CLOEXEC, 0)) < 0) {
		reply(control->fd, sender, LOCKD_NO_MEMORY);
		free(change);
		return;
	}
	change->sender = *sender;
	change->unfinished = 1;
	for (size_t i = 0; (name = lockd_hold_name(control->held, i)); i++)
		change_lock(control, change, name, lockd_hold_token(control->held, name), value);
	on_changed(change, LOCKD_OK, NULL);
}

/* Takes the same time wherever the first difference is. */
static bool has_secret(const struct control *control, const char *request) {
	unsigned difference = 0;

	for (size_t i = 0; i < CONTROL_SECRET_CHARS; i++)
		difference |= (unsigned char)(request[i] ^ control->key[CONTROL_NAME_CHARS + i]);
	return difference == 0;
}

static void *serve(void *user) {
	struct control *control = user;
	char request[REQUEST_BYTES_MAX + 1];

	while (!control->stopping) {
		struct address sender = {.n = sizeof sender.un};
		ssize_t n = recvfrom(control->fd, request, sizeof request, 0, (struct sockaddr *)&sender.un, &sender.n);

		if (n < 0 && errno != EINTR)
			break;
		if (n < CONTROL_SECRET_CHARS || n > REQUEST_BYTES_MAX)
			continue;
		request[n] = '\0';
		if (has_secret(control, request))
			change_all_locks(control, &sender, request + CONTROL_SECRET_CHARS);
		else
			reply(control->fd, &sender, LOCKD_DENIED);
	}
	return NULL;
}

void control_start(struct control *control) {
	unsigned char random[KEY_CHARS / 2];
	struct address address;

	if (getrandom(random, sizeof random, GRND_NONBLOCK) != (ssize_t)sizeof random)
		return;
	control->fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (control->fd < 0)
		return;
	for (size_t i = 0; i < sizeof random; i++)
		(void)snprintf(control->key + 2 * i, 3, "%02x", random[i]);
	address = address_of(control->key);
	if (bind(control->fd, (const struct sockaddr *)&address.un, address.n) == 0 &&
	    pthread_create(&control->thread, NULL, serve, control) == 0)
		return;
	(void)close(control->fd);
	control->key[0] = '\0';
}

void control_stop(struct control *control) {
	if (!control->key[0])
		return;
	control->stopping = true;
	(void)shutdown(control->fd, SHUT_RD); /* ends recvfrom() */
	(void)pthread_join(control->thread, NULL);
	(void)close(control->fd);
}

/* ---- The command ------------------------------------------------------------------------------------------------ */

static int exchange(int fd, const char *key, const char *value, int timeout_ms, enum lockd_status *ret_status) {
	const struct sockaddr_un unnamed = {.sun_family = AF_UNIX}; /* the kernel chooses the address for the reply */
	const struct timeval limit = {.tv_sec = timeout_ms / 1000, .tv_usec = timeout_ms % 1000 * 1000 + 1};
	const struct address holder = address_of(key);
	struct pollfd ready = {.fd = fd, .events = POLLIN};
	char request[REQUEST_BYTES_MAX + 1];
	int32_t status = LOCKD_DEADLINE;
	int r;

	(void)snprintf(request, sizeof request, "%s%s", key + CONTROL_NAME_CHARS, value);
	if (bind(fd, (const struct sockaddr *)&unnamed, sizeof unnamed.sun_family) < 0 ||
	    connect(fd, (const struct sockaddr *)&holder.un, holder.n) < 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit) < 0 ||
	    send(fd, request, strlen(request), MSG_NOSIGNAL) < 0)
		return errno;
	r = poll(&ready, 1, timeout_ms);
	if (r < 0 || (r > 0 && recv(fd, &status, sizeof status, 0) < 0))
		return errno;
	*ret_status = (enum lockd_status)status;
	return 0;
}

int control_set_value(const char *key, const char *value, int timeout_ms, enum lockd_status *ret_status) {
	int fd, r;

	if (strlen(key) != KEY_CHARS)
		return EINVAL;
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return errno;
	r = exchange(fd, key, value, timeout_ms, ret_status);
	(void)close(fd);
	return r;
}
