/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/job.h"
#include "cli/base/clock.h"
#include "cli/base/report.h"
#include "cli/base/tty_foreground.h"

#include <sys/wait.h>
#include <unistd.h>

enum {
	STOP_MS = 1000,  /* time allowed for the command to handle SIGTSTP, for example to restore the screen */
	WATCHDOG_MS = 5, /* lets lockctl act before the watchdog; well within the library's lease margin */
};

struct run {
	struct lease *lease;
	struct signals *signals;
	int wake_fd;
	struct child child;
	struct guard guard;
	bool in_foreground; /* the command's group is the terminal's foreground group */
	int stop;           /* signal that stops lockctl once the command has stopped; 0: none */
	int64_t stop_at_ms; /* when to send SIGSTOP to the command; 0: already sent */
};

/* If the lease has expired, the command stays stopped and the next lease check kills it. */
static void resume_command(struct run *run) {
	if (lease_remaining_ms(run->lease) > 0)
		child_signal(&run->child, SIGCONT);
}

static void give_terminal(struct run *run) {
	terminal_move(run->child.terminal, getpgrp(), run->child.pid);
	run->in_foreground = true;
}

/* Stops lockctl after the command has stopped. With `signal_job`, also stops the other processes of the shell job. */
static void stop_with_command(struct run *run, int signal, bool signal_job) {
	bool stopped, was_in_foreground = run->in_foreground;

	child_signal(&run->child, SIGSTOP); /* stop the other processes in the command's group */
	terminal_move(run->child.terminal, run->child.pid, getpgrp());
	run->in_foreground = false;
	run->stop = 0;
	if (signal_job)
		(void)kill(0, signal);
	stopped = signals_stop(signal);

	if (was_in_foreground && terminal_is_with(run->child.terminal, getpgrp()))
		give_terminal(run);
	/* The job is orphaned and can never get the terminal. Send SIGHUP, as the kernel would. */
	if (!stopped && signal != SIGTSTP)
		child_signal(&run->child, SIGHUP);
	resume_command(run);
}

static void on_stop_signal(struct run *run, int signal) {
	if (run->child.stopped) {
		stop_with_command(run, signal, false);
		return;
	}
	run->stop = signal;
	run->stop_at_ms = clock_ms() + STOP_MS;
	child_signal(&run->child, SIGTSTP);
}

static void on_stopped(struct run *run, int signal) {
	const struct child *child = &run->child;
	bool wants_terminal = child->terminal >= 0 && (signal == SIGTTIN || signal == SIGTTOU);

	if (run->stop) {
		stop_with_command(run, run->stop, false);
	} else if (wants_terminal &&
		   (terminal_is_with(child->terminal, getpgrp()) || terminal_is_with(child->terminal, child->pid))) {
		give_terminal(run);
		resume_command(run);
	} else if (wants_terminal || run->in_foreground) {
		stop_with_command(run, wants_terminal ? signal : SIGTSTP, true);
	}
}

/* As process 1 of a container, lockctl inherits every orphan. The command is left for child_poll(). */
static void reap_orphans(struct run *run) {
	for (;;) {
		siginfo_t info = {0};

		if (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) < 0 || info.si_pid == 0 ||
		    info.si_pid == run->child.pid)
			return;
		(void)waitpid(info.si_pid, NULL, 0);
		if (info.si_pid == run->guard.pid)
			run->guard.pid = 0;
	}
}

static void on_signal(struct run *run, int signal) {
	if (signal == SIGCHLD) {
		reap_orphans(run);
		return;
	}
	if (signal_stops(signal)) {
		on_stop_signal(run, signal);
		return;
	}
	if (signal != SIGCONT)
		child_signal(&run->child, signal);
	/* A stopped command must be resumed to handle the signal. */
	if (signal != SIGUSR1 && signal != SIGUSR2)
		resume_command(run);
}

/* Signals the command as the state of the lease requires. Returns the milliseconds until the next check. */
static int64_t check_lease(struct run *run) {
	enum ladder_action action;
	int64_t wake_ms, left_ms;

	while ((action = lease_look(run->lease, &wake_ms)) != LADDER_NONE) {
		bool lost = lease_remaining_ms(run->lease) == 0;

		if (action == LADDER_KILL || (action == LADDER_TERM && lost && run->child.stopped)) {
			child_signal(&run->child, SIGKILL);
		} else if (action == LADDER_TERM) {
			child_signal(&run->child, SIGTERM);
			child_signal(&run->child, SIGCONT);
		}
	}
	guard_set_deadline(&run->guard, lease_end_ms(run->lease) + WATCHDOG_MS);
	if (run->lease->ladder.stopping)
		return wake_ms;

	/* Wake early enough to pass each renewal to the watchdog well before its current deadline. */
	left_ms = lease_remaining_ms(run->lease) / 4;
	if (left_ms < wake_ms)
		wake_ms = left_ms;
	if (run->stop && run->stop_at_ms) {
		left_ms = run->stop_at_ms - clock_ms();
		if (left_ms <= 0) {
			child_signal(&run->child, SIGSTOP);
			run->stop_at_ms = 0;
		} else if (left_ms < wake_ms) {
			wake_ms = left_ms;
		}
	}
	return wake_ms;
}

static bool is_terminal_signal(int signal) {
	return signal == SIGINT || signal == SIGQUIT || signal == SIGHUP;
}

/* Returns lockctl's exit status. */
static int finish(struct run *run, enum child_event event, int detail, int *ret_signal) {
	int status = event == CHILD_EXITED ? detail : EXIT_SIGNALLED + detail;

	if (run->lease->ladder.stopping) {
		child_signal(&run->child, SIGKILL); /* kill the remaining processes of its group */
		status = EXIT_LEASE_LOST;
	} else if (event == CHILD_KILLED) {
		*ret_signal = detail;
		if (run->in_foreground && is_terminal_signal(detail))
			(void)kill(0, detail);
	}
	child_end(&run->child);
	return status;
}

static int supervise(struct run *run, int *ret_signal) {
	enum child_event event;
	int64_t wake_ms;
	int signal, detail;

	for (;;) {
		while ((signal = signals_next(run->signals)))
			on_signal(run, signal);
		/* Check the lease first: a command that outlived the lease did not finish under the lock. */
		wake_ms = check_lease(run);
		event = child_poll(&run->child, &detail);
		if (event == CHILD_EXITED || event == CHILD_KILLED)
			return finish(run, event, detail, ret_signal);
		if (event == CHILD_STOPPED)
			on_stopped(run, detail);
		if (event == CHILD_NOTHING)
			signals_wait(run->signals, run->wake_fd, wake_ms);
	}
}

int command_run(char **command, const struct child_lock *lock, struct lease *lease, struct signals *signals,
		int wake_fd, int *ret_signal) {
	struct run run = {.lease = lease, .signals = signals, .wake_fd = wake_fd};
	int r;

	*ret_signal = 0;
	r = guard_start(&run.guard, lease_end_ms(lease) + WATCHDOG_MS);
	if (r)
		return r;
	r = child_start(&run.child, command, lock, signals, &run.guard);
	if (r == 0) {
		lease->started = true;
		run.in_foreground = terminal_is_with(run.child.terminal, run.child.pid);
		r = supervise(&run, ret_signal);
	}
	guard_end(&run.guard);
	return r;
}
