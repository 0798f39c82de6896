/* SPDX-License-Identifier: Apache-2.0 */
/* A single-threaded daemon with an event loop. Its instances elect a leader, and each works on items under locks.
 *
 *   loop SOCKET     connects to LOCKD_ENDPOINTS, and runs until SIGTERM or SIGINT
 *
 * The datagram "ID STEPS" to the Unix socket requests work under the lock item-ID. The reply is "done", or why the work
 * is incomplete. Each step appends its fencing token and its number to the file item-ID, and the leader does the same
 * with the file `leader`. A real resource would reject a token that is lower than one it has seen; see fencing/. */
#include <err.h>
#include <fcntl.h>
#include <inttypes.h>
#include <lockd/lockd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/queue.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/un.h>
#include <unistd.h>

enum { STEP_NS = 100'000'000, ITEM_WAIT_MS = 2000 };

/* An item, or the work of the leader. */
struct job {
	LIST_ENTRY(job) link;
	char name[64];             /* of the lock and of the file */
	unsigned long steps, step; /* requested and completed; the leader requests 0, which means no end */
	struct sockaddr_un sender; /* receives the reply */
	socklen_t sender_size;
	struct lockd_call *call; /* NULL unless the job waits for its lock or holds it */
};

static LIST_HEAD(, job) jobs;
static struct job leader = {.name = "leader"};
static int epoll_fd, socket_fd;
static struct lockd_client *client;

static int watch(int fd) {
	if (fd < 0 || epoll_ctl(epoll_fd, EPOLL_CTL_ADD, fd, &(struct epoll_event){EPOLLIN, {.fd = fd}}) < 0)
		err(1, "cannot set up the event loop");
	return fd;
}

/* `error` may be NULL. */
static void finish_job(struct job *job, const char *error) {
	const char *result = error ? error : job->step == job->steps ? "done" : "interrupted";

	warnx("%s: %s", job->name, result);
	job->call = NULL;
	if (job == &leader)
		return;
	/* The sender may have left. */
	(void)sendto(socket_fd, result, strlen(result), 0, (struct sockaddr *)&job->sender, job->sender_size);
	LIST_REMOVE(job, link);
	free(job);
}

/* Runs inside lockd_dispatch() or lockd_close(), so it needs no mutex. The work happens in steps, and has therefore
 * always stopped here. After LOCKD_END_AGAIN, the leader campaigns again and an item ends. A campaign outlasts every
 * outage, so UNREACHABLE means that the credentials are unusable. */
static void on_event(void *job, const struct lockd_run_event *event) {
	if (event->kind == LOCKD_RUN_STOP)
		(void)lockd_run_end(event->call, LOCKD_END_AGAIN, 0);
	else if (job == &leader && (event->status == LOCKD_DENIED || event->status == LOCKD_UNREACHABLE))
		errx(1, "cannot campaign: %s", event->error);
	else if (event->kind == LOCKD_RUN_ENDED)
		finish_job(job, event->error);
}

/* The token is 0 unless the job may work. It is checked for each step, because the process may have been paused. */
static void take_step(struct job *job) {
	const uint64_t token = lockd_run_token(job->call);
	int fd;

	if (token == 0)
		return;
	fd = open(job->name, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0666);
	if (fd < 0 || dprintf(fd, "%" PRIu64 " %lu\n", token, ++job->step) < 0 || close(fd) < 0)
		err(1, "cannot write to %s", job->name);
	if (job->step == job->steps)
		(void)lockd_run_end(job->call, LOCKD_END_DONE, 0);
}

static void on_tick(void) {
	struct job *job;

	if (!leader.call) { /* at the start, and after a restore has replaced the cluster */
		int fd;

		lockd_close(client);
		if (lockd_open(NULL, &client) || lockd_poll_fd(client, &fd) ||
		    lockd_lead_async(client, leader.name, NULL, on_event, &leader, &leader.call))
			errx(1, "cannot open a client; check LOCKD_ENDPOINTS");
		(void)watch(fd);
	}
	LIST_FOREACH (job, &jobs, link)
		take_step(job);
}

static void on_request(void) {
	struct job *job = calloc(1, sizeof *job);
	char request[64] = "", id[33], steps[10];

	if (!job)
		err(1, "cannot accept a request");
	LIST_INSERT_HEAD(&jobs, job, link);
	job->sender_size = sizeof job->sender;
	if (recvfrom(socket_fd, request, sizeof request - 1, 0, (struct sockaddr *)&job->sender, &job->sender_size) <
		    0 ||
	    sscanf(request, "%32[a-z0-9] %9[0-9]", id, steps) != 2 || (job->steps = strtoul(steps, NULL, 10)) == 0) {
		finish_job(job, "expected: ID STEPS");
		return;
	}
	(void)snprintf(job->name, sizeof job->name, "item-%s", id);
	if (lockd_run_async(client, job->name, ITEM_WAIT_MS, NULL, on_event, job, &job->call))
		finish_job(job, "cannot request the lock");
}

static void run_loop(int timer_fd, int signal_fd) {
	struct epoll_event ready;
	uint64_t ticks;

	on_tick();
	for (;;) {
		if (epoll_wait(epoll_fd, &ready, 1, -1) < 1)
			continue; /* interrupted by SIGCONT */
		if (ready.data.fd == signal_fd)
			break;
		if (ready.data.fd == socket_fd)
			on_request();
		if (ready.data.fd == timer_fd && read(timer_fd, &ticks, sizeof ticks) > 0)
			on_tick();
		(void)lockd_dispatch(client);
	}
	for (struct job *job = LIST_FIRST(&jobs); job; job = LIST_NEXT(job, link))
		(void)lockd_run_end(job->call, LOCKD_END_DONE, 0);
	lockd_close(client); /* completes the releases, and withdraws the waiters */
}

int main(int argc, char **argv) {
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	sigset_t signals;
	int timer_fd;

	if (argc != 2 || strlen(argv[1]) >= sizeof address.sun_path)
		errx(2, "usage: loop SOCKET");
	memcpy(address.sun_path, argv[1], strlen(argv[1]));
	sigemptyset(&signals);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGINT);
	sigprocmask(SIG_BLOCK, &signals, NULL);

	epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	socket_fd = watch(socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
	if (bind(socket_fd, (struct sockaddr *)&address, sizeof address) < 0)
		err(1, "cannot bind %s", argv[1]);
	timer_fd = watch(timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC));
	timerfd_settime(timer_fd, 0, &(struct itimerspec){{0, STEP_NS}, {0, STEP_NS}}, NULL);
	LIST_INSERT_HEAD(&jobs, &leader, link);

	run_loop(timer_fd, watch(signalfd(-1, &signals, SFD_CLOEXEC)));
	return unlink(argv[1]) < 0;
}
