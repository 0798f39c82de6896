/* SPDX-License-Identifier: Apache-2.0 */
#include "listener.h"

#include "common/log/log.h"
#include "common/net/address.h"
#include "lockd/io/network/error.h"
#include "common/net/tcp_options.h"
#include "lockd/io/network/url.h"

#include <assert.h>
#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>

static void on_accept(void *arg) {
	struct listener_accept *accept = arg;

	accept->error = nng_aio_result(accept->aio);
	accept->stream = accept->error == 0 ? nng_aio_get_output(accept->aio, 0) : NULL;
	inbox_post(accept->listener->inbox, &accept->item);
}

/* The host of the configured address with the port that was bound. */
static void name_address(struct listener *listener, const char *address) {
	nng_sockaddr bound;
	int r;

	if (address[0] == '/') {
		snprintf(listener->address, sizeof listener->address, "%s", address);
		return;
	}
	r = nng_stream_listener_get_addr(listener->listener, NNG_OPT_LOCADDR, &bound);
	assert(r == 0); /* it listens */
	url_describe(&bound, listener->bound);
	snprintf(listener->address, sizeof listener->address, "%.*s%s", (int)(strrchr(address, ':') - address), address,
		 strrchr(listener->bound, ':'));
}

static bool is_bound_to(int fd, const nng_sockaddr *address) {
	struct sockaddr_storage bound = {0};
	socklen_t n = sizeof bound;
	const struct sockaddr_in *in = (const struct sockaddr_in *)&bound;
	const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)&bound;
	const struct sockaddr_un *path = (const struct sockaddr_un *)&bound;

	if (getsockname(fd, (struct sockaddr *)&bound, &n) < 0)
		return false;
	if (bound.ss_family == AF_UNIX)
		return address->s_family == NNG_AF_IPC &&
		       strncmp(path->sun_path, address->s_ipc.sa_path, sizeof path->sun_path) == 0;
	if (bound.ss_family == AF_INET)
		return address->s_family == NNG_AF_INET && in->sin_port == address->s_in.sa_port &&
		       in->sin_addr.s_addr == address->s_in.sa_addr;
	return bound.ss_family == AF_INET6 && address->s_family == NNG_AF_INET6 &&
	       in6->sin6_port == address->s_in6.sa_port &&
	       memcmp(&in6->sin6_addr, address->s_in6.sa_addr, sizeof in6->sin6_addr) == 0;
}

/* nng 1.5.2 does not tell its descriptor. It has been the lowest free one a moment ago, so the search is short. */
static int find_socket(const struct listener *listener) {
	struct rlimit limit = {.rlim_cur = 0};
	nng_sockaddr address;

	if (nng_stream_listener_get_addr(listener->listener, NNG_OPT_LOCADDR, &address) != 0)
		return -1;
	(void)getrlimit(RLIMIT_NOFILE, &limit);
	for (int fd = 0; (rlim_t)fd < limit.rlim_cur; fd++) {
		int listens = 0;
		socklen_t n = sizeof listens;

		if (getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &n) == 0 && listens &&
		    is_bound_to(fd, &address))
			return fd;
	}
	return -1;
}

/* A machine that vanished sends no end of its connections. The kernel can ask, but nng only lets it do so after its
 * default of two hours, and a place among the connections would be taken for as long. Accepted sockets inherit the
 * times of the listening one. */
static void notice_silence(const struct listener *listener, int fd) {
	static const struct {
		int option, value;
	} times[] = {{TCP_KEEPIDLE, LISTENER_SILENCE_S / 2},
		     {TCP_KEEPINTVL, LISTENER_SILENCE_S / 6},
		     {TCP_KEEPCNT, 3},
		     /* Of what we sent without an answer: by default it is sent again for a quarter of an hour. */
		     {TCP_USER_TIMEOUT, LISTENER_SILENCE_S * 1000}};

	tcp_limit_retransmission_pause(fd, LIMIT_SILENCE_MS);
	for (size_t i = 0; i < sizeof times / sizeof times[0]; i++) {
		if (setsockopt(fd, IPPROTO_TCP, times[i].option, &times[i].value, sizeof times[i].value) == 0)
			continue;
		log_warning("cannot configure TCP keepalive, so dead connections may stay open for hours: address=%s", listener->address);
		return;
	}
}

static int set_options(nng_stream_listener *listener, bool local) {
	int r;

	/* Who may do what is not a matter of the file's mode: the rules know each user. */
	if (local)
		return nng_stream_listener_set_int(listener, NNG_OPT_IPC_PERMISSIONS, 0666);
	/* Off by default for streams; Nagle's algorithm costs 40 ms here and there. */
	r = nng_stream_listener_set_bool(listener, NNG_OPT_TCP_NODELAY, true);
	return r != 0 ? r : nng_stream_listener_set_bool(listener, NNG_OPT_TCP_KEEPALIVE, true);
}

static int listen_at(struct listener *listener, const char *url) {
	int r = nng_stream_listener_alloc(&listener->listener, url);

	if (r != 0)
		return r;
	r = set_options(listener->listener, strncmp(url, "ipc:", strlen("ipc:")) == 0);
	if (r == 0)
		r = nng_stream_listener_listen(listener->listener);
	if (r != 0) {
		nng_stream_listener_free(listener->listener);
		listener->listener = NULL;
	}
	return r;
}

/* At the first address of the host that can be had. One that another process has ends the search: there is a second
 * node, and clients would come to one or the other. */
static int listen_on(struct listener *listener, const char *address) {
	char host[LOOKUP_HOST_BYTES_MAX], port[URL_PORT_BYTES_MAX], url[URL_BYTES_MAX];
	struct lookup_answer answer;
	int r = ERROR_UNTRIED;

	if (address[0] == '/') {
		url_write_path(address, url);
		return listen_at(listener, url);
	}
	if (!url_split(address, host, port))
		return NNG_EADDRINVAL;
	if (strcmp(host, "*") == 0) {
		snprintf(url, sizeof url, "tcp://*:%s", port);
		return listen_at(listener, url);
	}
	lookup_wait(host, LISTENER_LOOKUP_S, &answer);
	if (answer.error != 0)
		return error_of_lookup(answer.error);
	for (size_t i = 0; i < answer.n; i++) {
		if (!url_write(&answer.addresses[i], port, url))
			continue;
		r = listen_at(listener, url);
		if (r == 0 || r == NNG_EADDRINUSE)
			break;
	}
	return r;
}

int listener_open(struct listener *listener, const char *address, struct inbox *inbox) {
	char buffer[ADDRESS_BYTES_MAX];
	int fd, r;

	*listener = (struct listener){.inbox = inbox};
	address = address_to_bind(address, buffer);
	r = listen_on(listener, address);
	for (int i = 0; r == 0 && i < LISTENER_ACCEPTS; i++) {
		struct listener_accept *accept = &listener->accepts[i];

		*accept = (struct listener_accept){.item = {.kind = INBOX_ACCEPTED}, .listener = listener};
		r = nng_aio_alloc(&accept->aio, on_accept, accept);
	}
	if (r != 0) {
		listener_deinit(listener);
		return r;
	}
	name_address(listener, address);
	/* nng's backlog is 128, and a client that finds it full retries only after a second. The kernel caps this one. */
	fd = find_socket(listener);
	(void)listen(fd, INT_MAX);
	if (address[0] != '/')
		notice_silence(listener, fd);
	return 0;
}

bool listener_is_loopback(const struct listener *listener) {
	return address_is_loopback(listener->bound);
}

static void arm(struct listener *listener, struct listener_accept *accept) {
	accept->stream = NULL;
	accept->posted = true;
	nng_stream_listener_accept(listener->listener, accept->aio);
}

void listener_start(struct listener *listener) {
	for (int i = 0; i < LISTENER_ACCEPTS; i++)
		arm(listener, &listener->accepts[i]);
}

void listener_rearm(struct listener *listener, struct listener_accept *accept, raft_usec now) {
	accept->posted = false;
	if (listener->closing)
		return;
	if (accept->error == 0) {
		listener->failing = false;
		if (!listener->held) {
			arm(listener, accept);
			return;
		}
		accept->retry_at = 1; /* long ago: as soon as the listener is let go */
		listener->waiting++;
		return;
	}
	if (!listener->failing)
		log_warning("cannot accept connections: address=%s error=\"%s\" retry_ms=%d", listener->address,
			    nng_strerror(accept->error), LISTENER_RETRY_MS);
	listener->failing = true;
	accept->retry_at = now + LISTENER_RETRY_MS * 1000;
	listener->waiting++;
}

raft_usec listener_tick(struct listener *listener, raft_usec now) {
	raft_usec next = UINT64_MAX;

	if (listener->held)
		return next;
	for (int i = 0; i < LISTENER_ACCEPTS && listener->waiting > 0; i++) {
		struct listener_accept *accept = &listener->accepts[i];

		if (accept->retry_at == 0)
			continue;
		if (accept->retry_at <= now) {
			accept->retry_at = 0;
			listener->waiting--;
			arm(listener, accept);
		} else if (accept->retry_at < next) {
			next = accept->retry_at;
		}
	}
	return next;
}

void listener_close(struct listener *listener) {
	listener->closing = true;
	for (int i = 0; i < LISTENER_ACCEPTS; i++)
		listener->accepts[i].retry_at = 0;
	listener->waiting = 0;
	nng_stream_listener_close(listener->listener);
}

bool listener_is_idle(const struct listener *listener) {
	for (int i = 0; i < LISTENER_ACCEPTS; i++) {
		if (listener->accepts[i].posted)
			return false;
	}
	return true;
}

void listener_deinit(struct listener *listener) {
	assert(listener_is_idle(listener));
	for (int i = 0; i < LISTENER_ACCEPTS; i++) {
		if (listener->accepts[i].aio)
			nng_aio_free(listener->accepts[i].aio);
	}
	if (listener->listener)
		nng_stream_listener_free(listener->listener);
	*listener = (struct listener){0};
}

struct listener_accept *listener_accept_of(struct inbox_item *item) {
	assert(item->kind == INBOX_ACCEPTED);
	return (struct listener_accept *)((char *)item - offsetof(struct listener_accept, item));
}
