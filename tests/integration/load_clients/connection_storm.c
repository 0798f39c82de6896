/* SPDX-License-Identifier: Apache-2.0 */
/* Opens many connections at once, as clients do after a leader fails. It does not use the client library, which has one
 * connection per process. Connections that the node closes are reopened.
 *
 *   connection_storm PORT N SECONDS CA CERT KEY   N clients send Hello over TLS; reports when all have a reply
 *   connection_storm PORT N SECONDS               N unauthenticated clients start a TLS handshake and then stall */
#include "api/client.pb-c.h"
#include "api/frame.h"
#include "tls/tls.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { EVENTS_MAX = 256, BEGINNINGS_MAX = 32, BYTES_MAX = 16 << 10, PAUSE_MS_MAX = 1000 };

struct caller {
	int fd; /* -1: disconnected until the time `again` */
	struct tls *tls;
	struct buffer plain;
	bool greets, in;
	double again;
	unsigned pause_ms;
};

static struct sockaddr_in address;
static struct tls_identity *identity; /* NULL: unauthenticated clients */
static int dialling_fd, talking_fd;   /* epoll */
static long in, dials;

static double now(void) {
	struct timespec time;

	clock_gettime(CLOCK_MONOTONIC, &time);
	return (double)time.tv_sec + (double)time.tv_nsec / 1e9;
}

static void hang_up(struct caller *caller) {
	close(caller->fd);
	tls_free(caller->tls);
	free(caller->plain.bytes);
	in -= caller->in;
	caller->pause_ms = caller->pause_ms == 0             ? 20
			   : caller->pause_ms < PAUSE_MS_MAX ? 2 * caller->pause_ms
							     : PAUSE_MS_MAX;
	*caller = (struct caller){
		.fd = -1, .pause_ms = caller->pause_ms, .again = now() + (double)(random() % caller->pause_ms) / 1000};
}

static void dial(struct caller *caller) {
	struct epoll_event event = {.events = EPOLLOUT, .data.ptr = caller};
	int one = 1;

	dials++;
	caller->fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (caller->fd < 0) {
		perror("storm: socket");
		exit(1);
	}
	setsockopt(caller->fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
	if ((connect(caller->fd, (struct sockaddr *)&address, sizeof address) < 0 && errno != EINPROGRESS) ||
	    epoll_ctl(dialling_fd, EPOLL_CTL_ADD, caller->fd, &event) < 0)
		hang_up(caller);
}

/* Every message fits into an empty socket buffer, so one send() is enough. */
static bool send_all(const struct caller *caller, const struct buffer *out) {
	return out->n == 0 || send(caller->fd, out->bytes, out->n, MSG_NOSIGNAL) == (ssize_t)out->n;
}

static bool speak(struct caller *caller) {
	Client__Hello hello = CLIENT__HELLO__INIT;
	struct buffer out = {0};
	uint8_t frame[64];
	size_t n = 0;
	bool sent;

	if (tls_is_ready(caller->tls) && !caller->greets) {
		hello.protocol_min = 1;
		hello.protocol_max = 1;
		hello.follows = true;
		n = client__hello__pack(&hello, frame + FRAME_HEADER_BYTES);
		frame_seal(FRAME_CLIENT, FRAME_HELLO, 0, n, frame);
		n = frame_bytes(FRAME_CLIENT, n);
		caller->greets = true;
	}
	sent = tls_send(caller->tls, frame, n, &out) == 0 && send_all(caller, &out);
	free(out.bytes);
	return sent;
}

static bool connected(struct caller *caller) {
	struct epoll_event event = {.events = EPOLLIN, .data.ptr = caller};
	char host[32];

	epoll_ctl(dialling_fd, EPOLL_CTL_DEL, caller->fd, NULL);
	epoll_ctl(talking_fd, EPOLL_CTL_ADD, caller->fd, &event);
	if (!identity)
		return send(caller->fd, "\x16\x03\x01\x02", 4, MSG_NOSIGNAL) == 4;
	snprintf(host, sizeof host, "127.0.0.1:%d", ntohs(address.sin_port));
	caller->tls = tls_dial(identity, host);
	return caller->tls && speak(caller);
}

static bool hear(struct caller *caller) {
	uint8_t bytes[BYTES_MAX];
	ssize_t n = recv(caller->fd, bytes, sizeof bytes, 0);
	struct frame frame;
	size_t taken;

	if (n <= 0 || !caller->tls || tls_receive(caller->tls, bytes, (size_t)n, &caller->plain) < 0)
		return n < 0 && errno == EAGAIN;
	if (!caller->in &&
	    frame_parse(FRAME_CLIENT, caller->plain.bytes, caller->plain.n, BYTES_MAX, &frame, &taken) == 0 &&
	    frame.type == FRAME_HELLO_REPLY) {
		caller->in = true;
		in++;
	}
	return speak(caller);
}

/* Handshakes that the node has answered take priority. Otherwise they would wait behind thousands of new connections,
 * for seconds on a busy machine. A real client never stalls that long, and the node would rightly close them. */
static void serve(struct caller *callers, long n) {
	struct epoll_event events[EVENTS_MAX];
	int ready = epoll_wait(talking_fd, events, EVENTS_MAX, 0);

	if (ready == 0)
		ready = epoll_wait(dialling_fd, events, BEGINNINGS_MAX, 5);
	for (int i = 0; i < ready; i++) {
		struct caller *caller = events[i].data.ptr;
		bool fine = events[i].events & EPOLLOUT
				    ? !(events[i].events & (EPOLLERR | EPOLLHUP)) && connected(caller)
				    : hear(caller);

		if (!fine)
			hang_up(caller);
	}
	for (long i = 0; i < n; i++) {
		if (callers[i].fd < 0 && callers[i].again <= now())
			dial(&callers[i]);
	}
}

int main(int argc, char **argv) {
	struct rlimit limit;
	struct caller *callers;
	char why[TLS_REASON_BYTES_MAX];
	double begun, end;
	bool failed;
	long n;

	if (argc != 4 && argc != 7) {
		fprintf(stderr, "usage: storm PORT N SECONDS [CA CERT KEY]\n");
		return 64;
	}
	if (argc == 7 &&
	    tls_identity_new(TLS_USER, &(struct tls_files){.ca = argv[4], .certificate = argv[5], .key = argv[6]}, why,
			     &identity) < 0) {
		fprintf(stderr, "storm: %s\n", why);
		return 1;
	}
	getrlimit(RLIMIT_NOFILE, &limit);
	limit.rlim_cur = limit.rlim_max;
	setrlimit(RLIMIT_NOFILE, &limit);
	address = (struct sockaddr_in){.sin_family = AF_INET,
				       .sin_port = htons((uint16_t)strtoul(argv[1], NULL, 10)),
				       .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	n = strtol(argv[2], NULL, 10);
	callers = calloc((size_t)n, sizeof *callers);
	dialling_fd = epoll_create1(EPOLL_CLOEXEC);
	talking_fd = epoll_create1(EPOLL_CLOEXEC);
	for (long i = 0; i < n; i++)
		callers[i].fd = -1;
	begun = now();
	end = begun + strtod(argv[3], NULL);
	while (now() < end && (!identity || in < n))
		serve(callers, n);
	printf("%ld of %ld in after %.1f s, %ld dials\n", in, n, now() - begun, dials);
	failed = identity && in < n;
	for (long i = 0; i < n; i++)
		if (callers[i].fd >= 0)
			hang_up(&callers[i]);
	free(callers);
	return failed;
}
