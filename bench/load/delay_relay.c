/* SPDX-License-Identifier: Apache-2.0 */
/* A TCP relay on the loopback interface that delays all data by a fixed time in each direction. Unlike netem, it needs
 * no privileges and no kernel module.
 *
 * The delay is constant, so one queue in arrival order serves all connections. Writes block: a receiver that stops
 * reading stalls the whole relay, which is therefore unsuitable for failure tests. */
#include "bench/load/common/latency.h"
#include "bench/load/common/options.h"

#include <bsd/sys/queue.h>
#include <err.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

enum { DESCRIPTORS_MAX = 1024, EVENTS_MAX = 64, DELAY_US_MAX = 1000000 };

struct chunk {
	STAILQ_ENTRY(chunk) link;
	int64_t due_ns;
	int to;
	size_t n; /* 0: the end of the stream */
	char bytes[];
};

struct endpoint {
	uint16_t target_port; /* nonzero for a listener */
	int partner;          /* the other socket of a relayed connection */
	bool shut_down;       /* the end of the stream was delivered to this socket */
};

struct relay {
	int epoll, timer;
	int64_t delay_ns;
	int64_t timer_ns; /* 0: the timer is stopped */
	STAILQ_HEAD(, chunk) queue;
	struct endpoint endpoints[DESCRIPTORS_MAX]; /* by descriptor */
};

[[noreturn]] static void usage(void) {
	errx(OPTIONS_EXIT_USAGE, "usage: delay-relay ONE_WAY_MICROSECONDS LISTEN_PORT TARGET_PORT...");
}

static long parse_number(const char *text, long max) {
	char *end;
	long value = strtol(text, &end, 10);

	if (*end || value < 1 || value > max)
		usage();
	return value;
}

static struct sockaddr_in loopback(uint16_t port) {
	return (struct sockaddr_in){
		.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
}

/* Accepted sockets inherit TCP_NODELAY. */
static int open_socket(void) {
	int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;

	if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) < 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0)
		err(OPTIONS_EXIT_FAILED, "cannot create a socket");
	return fd;
}

static void watch(struct relay *relay, int fd, struct endpoint endpoint) {
	if (fd >= DESCRIPTORS_MAX)
		errx(OPTIONS_EXIT_FAILED, "cannot use more than %d descriptors", DESCRIPTORS_MAX);
	if (epoll_ctl(relay->epoll, EPOLL_CTL_ADD, fd, &(struct epoll_event){.events = EPOLLIN, .data.fd = fd}) < 0)
		err(OPTIONS_EXIT_FAILED, "cannot watch a descriptor");
	relay->endpoints[fd] = endpoint;
}

static void add_route(struct relay *relay, uint16_t port, uint16_t target_port) {
	struct sockaddr_in address = loopback(port);
	int fd = open_socket();

	if (bind(fd, (struct sockaddr *)&address, sizeof address) < 0 || listen(fd, SOMAXCONN) < 0)
		err(OPTIONS_EXIT_FAILED, "cannot listen on port %u", port);
	watch(relay, fd, (struct endpoint){.target_port = target_port});
}

static void accept_connection(struct relay *relay, int listener) {
	struct sockaddr_in address = loopback(relay->endpoints[listener].target_port);
	int target = open_socket(), source = accept(listener, NULL, NULL);

	if (source < 0)
		err(OPTIONS_EXIT_FAILED, "cannot accept a connection");
	if (connect(target, (struct sockaddr *)&address, sizeof address) < 0) {
		/* The target has not started yet. The source connects again. */
		(void)close(source);
		(void)close(target);
		return;
	}
	watch(relay, source, (struct endpoint){.partner = target});
	watch(relay, target, (struct endpoint){.partner = source});
}

static void receive(struct relay *relay, int fd) {
	char bytes[64 << 10];
	ssize_t r = read(fd, bytes, sizeof bytes);
	size_t n = r > 0 ? (size_t)r : 0;
	struct chunk *chunk = malloc(sizeof *chunk + n);

	if (!chunk)
		err(OPTIONS_EXIT_FAILED, "cannot queue data");
	*chunk = (struct chunk){
		.due_ns = latency_now_ns() + relay->delay_ns, .to = relay->endpoints[fd].partner, .n = n};
	memcpy(chunk->bytes, bytes, n);
	STAILQ_INSERT_TAIL(&relay->queue, chunk, link);
	if (n == 0)
		(void)epoll_ctl(relay->epoll, EPOLL_CTL_DEL, fd, NULL);
}

/* The sockets stay open until both directions have ended, so no queued chunk refers to a closed descriptor. */
static void deliver(struct relay *relay, const struct chunk *chunk) {
	struct endpoint *to = &relay->endpoints[chunk->to];

	if (chunk->n > 0) {
		(void)send(chunk->to, chunk->bytes, chunk->n, MSG_NOSIGNAL); /* receive() notices a broken connection */
	} else if (relay->endpoints[to->partner].shut_down) {
		(void)close(chunk->to);
		(void)close(to->partner);
	} else {
		(void)shutdown(chunk->to, SHUT_WR);
		to->shut_down = true;
	}
}

static void deliver_due(struct relay *relay) {
	struct itimerspec timer = {0};
	struct chunk *chunk;
	int64_t due_ns;

	while ((chunk = STAILQ_FIRST(&relay->queue)) && chunk->due_ns <= latency_now_ns()) {
		STAILQ_REMOVE_HEAD(&relay->queue, link);
		deliver(relay, chunk);
		free(chunk);
	}

	/* Setting the timer also clears its previous expiration. */
	due_ns = chunk ? chunk->due_ns : 0;
	timer.it_value = (struct timespec){.tv_sec = due_ns / 1000000000, .tv_nsec = due_ns % 1000000000};
	if (due_ns != relay->timer_ns && timerfd_settime(relay->timer, TFD_TIMER_ABSTIME, &timer, NULL) < 0)
		err(OPTIONS_EXIT_FAILED, "cannot set the timer");
	relay->timer_ns = due_ns;
}

[[noreturn]] static void run(struct relay *relay) {
	for (;;) {
		struct epoll_event events[EVENTS_MAX];
		int n = epoll_wait(relay->epoll, events, EVENTS_MAX, -1);

		if (n < 0 && errno != EINTR)
			err(OPTIONS_EXIT_FAILED, "cannot wait for events");
		for (int i = 0; i < n; i++) {
			int fd = events[i].data.fd;

			if (relay->endpoints[fd].target_port)
				accept_connection(relay, fd);
			else if (fd != relay->timer)
				receive(relay, fd);
		}
		deliver_due(relay);
	}
}

int main(int argc, char **argv) {
	static struct relay relay;

	if (argc < 4 || argc % 2 != 0)
		usage();
	STAILQ_INIT(&relay.queue);
	relay.delay_ns = parse_number(argv[1], DELAY_US_MAX) * 1000;
	relay.epoll = epoll_create1(0);
	relay.timer = timerfd_create(CLOCK_MONOTONIC, 0);
	if (relay.epoll < 0 || relay.timer < 0)
		err(OPTIONS_EXIT_FAILED, "cannot create the event loop");
	watch(&relay, relay.timer, (struct endpoint){0});
	for (int i = 2; i < argc; i += 2)
		add_route(&relay, (uint16_t)parse_number(argv[i], UINT16_MAX),
			  (uint16_t)parse_number(argv[i + 1], UINT16_MAX));
	puts("{\"ready\": true}");
	(void)fflush(stdout);
	run(&relay);
}
