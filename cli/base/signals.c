/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/base/signals.h"
#include "common/system/clock.h"
#include "cli/base/report.h"
#include "cli/base/report_queue.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

static const int taken[] = {SIGHUP,  SIGINT,  SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2,
			    SIGTSTP, SIGTTIN, SIGTTOU, SIGCONT, SIGCHLD};

static bool is_ignored(int signal) {
	struct sigaction action;

	return sigaction(signal, NULL, &action) == 0 && action.sa_handler == SIG_IGN;
}

static void set_default(int signal) {
	struct sigaction action = {.sa_handler = SIG_DFL};

	(void)sigaction(signal, &action, NULL);
}

void signals_mask_one(int how, int signal) {
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, signal);
	(void)sigprocmask(how, &set, NULL);
}

int signals_block(struct signals *signals) {
	sigset_t set;

	signals->continued = false;
	signals->child = 0;
	set_default(SIGCHLD);
	(void)sigemptyset(&set);
	for (size_t i = 0; i < sizeof taken / sizeof *taken; i++)
		if (!is_ignored(taken[i]) || taken[i] == SIGCONT) /* which continues a process all the same */
			(void)sigaddset(&set, taken[i]);

	signals->pipe_ignored_before = is_ignored(SIGPIPE);
	(void)sigprocmask(SIG_BLOCK, &set, &signals->mask_before);
	signals->fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	if (signals->fd >= 0)
		return 0;
	(void)report_resource_error("create a file descriptor to receive signals", errno);
	(void)sigprocmask(SIG_SETMASK, &signals->mask_before, NULL);
	return EXIT_OTHER;
}

void signals_unblock(struct signals *signals) {
	(void)close(signals->fd);
	(void)sigprocmask(SIG_SETMASK, &signals->mask_before, NULL);
}

int signals_block_for_lock(struct signals *signals) {
	int r = signals_block(signals);

	if (r)
		return r;
	signals_mask_one(SIG_BLOCK, SIGPIPE);
	r = report_queue_start();
	if (r == 0)
		return 0;
	signals_unblock(signals);
	return report_resource_error("start a thread to write messages", r);
}

int signals_flush_reports(struct signals *signals, int signal) {
	enum { SIGNAL_CHECK_MS = 50, LAST_WAIT_MS = 1000 };

	while (!signal && !signals->terminating && !report_queue_flush(SIGNAL_CHECK_MS))
		signal = signals_next_end(signals);
	(void)report_queue_flush(LAST_WAIT_MS);
	return signal;
}

int signals_next(struct signals *signals) {
	struct signalfd_siginfo info;

	if (read(signals->fd, &info, sizeof info) != sizeof info)
		return 0;
	if (info.ssi_signo == SIGINT || info.ssi_signo == SIGQUIT || info.ssi_signo == SIGTERM)
		signals->terminating = true;
	return (int)info.ssi_signo;
}

int signals_next_end(struct signals *signals) {
	int signal, status;
	pid_t pid;

	while ((signal = signals_next(signals))) {
		if (signal == SIGINT || signal == SIGTERM || signal == SIGHUP || signal == SIGQUIT)
			return signal;
		/* Process 1 of a container inherits every orphan. */
		while (signal == SIGCHLD && getpid() == 1 && (pid = waitpid(-1, &status, WNOHANG)) > 0)
			if (pid == signals->child)
				signals->child_status = status;
		if (signal == SIGCONT)
			signals->continued = true;
		if (signal_stops(signal))
			(void)signals_stop(signal);
	}
	return 0;
}

void signals_wait(struct signals *signals, int fd, int64_t wait_ms) {
	struct pollfd fds[] = {{.fd = signals->fd, .events = POLLIN}, {.fd = fd, .events = POLLIN}};
	int limit = wait_ms < 0 ? -1 : wait_ms > INT_MAX ? INT_MAX : (int)wait_ms;
	uint64_t count;

	if (poll(fds, sizeof fds / sizeof *fds, limit) > 0 && fds[1].revents)
		(void)!read(fd, &count, sizeof count);
}

int signals_pause(struct signals *signals, int64_t pause_ms) {
	int64_t end_ms = clock_ms() + pause_ms, left_ms;
	int signal;

	while (!(signal = signals_next_end(signals)) && (left_ms = end_ms - clock_ms()) > 0)
		signals_wait(signals, -1, left_ms);
	return signal;
}

bool signal_stops(int signal) {
	return signal == SIGTSTP || signal == SIGTTIN || signal == SIGTTOU;
}

bool signals_stop(int signal) {
	sigset_t pending;

	(void)raise(signal);                   /* which takes away a SIGCONT that has not been read */
	signals_mask_one(SIG_UNBLOCK, signal); /* stopped here, all threads */
	signals_mask_one(SIG_BLOCK, signal);
	(void)sigpending(&pending);
	return sigismember(&pending, SIGCONT) == 1;
}

void signals_die(int signal) {
	(void)prctl(PR_SET_DUMPABLE, 0);
	set_default(signal);
	(void)raise(signal);
	signals_mask_one(SIG_UNBLOCK, signal);
	_exit(EXIT_SIGNALLED + signal);
}

void signals_init_process_1(void) {
	static const int fatal[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGPIPE};
	const struct sigaction action = {.sa_handler = signals_die};

	for (size_t i = 0; getpid() == 1 && i < sizeof fatal / sizeof *fatal; i++)
		if (!is_ignored(fatal[i]))
			(void)sigaction(fatal[i], &action, NULL);
}
