/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/job.h"
#include "cli/base/report.h"
#include "cli/base/tty_foreground.h"
#include "cli/run/leader_check.h"
#include "cli/run/start_script.h"
#include "common/system/clock.h"

#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

enum {
	STOP_MS = 1000,     /* time allowed for the command to handle SIGTSTP, for example to restore the screen */
	WATCHDOG_MS = 5,    /* lets lockctl act before the watchdog; well within the library's lease margin */
	LINGER_MS = 500,    /* helpers that end this soon after the main process are not taken for a daemon */
	POLL_MS = 10,       /* for the end of a process that is not the main one */
	SLOW_POLL_MS = 200, /* after LINGER_MS; the end of the last descendant is noticed at once */
};

struct run {
	struct job *job;
	struct lease *lease;
	struct child child;
	bool in_foreground;         /* the command's group is the terminal's foreground group */
	int stop;                   /* signal that stops lockctl once the command has stopped; 0: none */
	int64_t stop_at_ms;         /* when to send SIGSTOP to the command; 0: already sent */
	int end_signal;             /* the first of SIGINT, SIGQUIT and SIGTERM that lockctl has received; 0: none */
	struct start_script script; /* the programs that have received the stop signal together with the main process */
	bool has_stop_signal;
	bool has_hangup;
	bool stop_is_due; /* for the processes that have not received the latest stop signal */
	bool is_killing;
	bool main_has_ended;
};

static bool is_forever(const struct run *run) {
	return arguments_given(run->job->arguments, OPTION_FOREVER);
}

/* Whether every process must end with the term, however that ends. */
static bool is_service(const struct run *run) {
	return is_forever(run) || run->job->arguments->cleanup;
}

static bool is_end_signal(int signal) {
	return signal == SIGINT || signal == SIGQUIT || signal == SIGTERM;
}

static bool is_mixed(const struct run *run) {
	return run->job->arguments->kill_mode == KILL_MODE_MIXED;
}

static int translate(const struct run *run, int signal) {
	return signal == SIGTERM ? run->job->arguments->stop_signal : signal;
}

static void signal_command(struct run *run, int signal) {
	/* A later signal would reach the commands of the script's trap. */
	bool is_first_stop = is_end_signal(signal) && !run->has_stop_signal && !run->main_has_ended;

	run->stop_is_due |= is_end_signal(signal);
	run->has_hangup |= signal == SIGHUP;
	/* A script's background jobs ignore SIGINT and SIGQUIT. */
	if (is_end_signal(signal) && run->main_has_ended)
		signal = SIGTERM;
	if (!is_mixed(run)) {
		child_signal(&run->child, translate(run, signal));
		return;
	}
	if (is_first_stop)
		start_script_find(&run->script, run->child.pid);
	child_signal_main(&run->child, translate(run, signal));
	if (is_first_stop)
		start_script_signal(&run->script, translate(run, signal));
	run->has_stop_signal |= is_first_stop;
}

static void kill_all(struct run *run) {
	child_signal(&run->child, SIGKILL);
	guard_kill_all(&run->job->guard);
	run->is_killing = true;
}

/* The log should say why the command's next start has to recover. */
static void kill_late_command(struct run *run) {
	const struct lease *lease = run->lease;

	if (run->is_killing)
		return;
	kill_all(run);
	if (lease->ladder.cause == LADDER_LOST && !lease->ladder.session_ended)
		report("%s: %s: %s is being killed at once, because another client may hold the lock", lease->verb,
		       lease->name, lease->command);
	else if (clock_ms() < lease->ladder.limit_ms)
		report("%s: %s: %s is being killed during its stop, because the lease cannot be renewed", lease->verb,
		       lease->name, lease->command);
	else
		report("%s: %s: %s %s; see --signal, --stop-timeout and --kill-after", lease->verb, lease->name,
		       lease->command,
		       run->main_has_ended ? "has exited, and its remaining processes are being killed"
					   : "has not stopped in time and is being killed");
}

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

static void on_signal(struct run *run, int signal) {
	if (signal == SIGCHLD) {
		guard_reap_others(&run->job->guard);
		return;
	}
	if (signal_stops(signal)) {
		on_stop_signal(run, signal);
		return;
	}
	if (!run->end_signal && is_end_signal(signal)) {
		run->end_signal = signal;
		/* Many services abort a stop that is in progress when they receive a second signal. */
		if (run->lease->ladder.stopping)
			return;
		if (is_forever(run) || run->job->arguments->stop_timeout_ms) {
			ladder_signalled(&run->lease->ladder, clock_ms());
			leader_check_withdraw(run->lease->check);
		}
	}
	if (run->is_killing)
		return;
	if (signal != SIGCONT)
		signal_command(run, signal);
	/* A stopped command must be resumed to handle the signal. */
	if (signal != SIGUSR1 && signal != SIGUSR2)
		resume_command(run);
}

/* Signals the command as the state of the lease requires. Returns the milliseconds until the next check. */
static int64_t check_lease(struct run *run) {
	enum ladder_action action;
	int64_t wake_ms, left_ms, kill_at_ms;

	while ((action = lease_look(run->lease, &wake_ms)) != LADDER_NONE) {
		bool lost = lease_remaining_ms(run->lease) == 0;

		if (action == LADDER_KILL || (action == LADDER_TERM && lost && run->child.stopped)) {
			kill_late_command(run);
		} else if (action == LADDER_TERM) {
			signal_command(run, SIGTERM);
			child_signal(&run->child, SIGCONT);
		}
	}
	kill_at_ms = ladder_kill_at_ms(&run->lease->ladder);
	guard_set_deadline(&run->job->guard, kill_at_ms + WATCHDOG_MS);
	if (run->lease->ladder.killed)
		return wake_ms;

	/* Wake early enough to pass each renewal to the watchdog well before its current deadline. */
	left_ms = MAX((kill_at_ms - clock_ms()) / 4, 1);
	wake_ms = MIN(wake_ms, left_ms);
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

/* Handles the signals that have arrived and the deadlines that have passed. Returns the milliseconds until the next
 * deadline, or a negative number if there is none. */
static int64_t step(struct run *run) {
	for (;;) {
		int signal = signals_next(run->job->signals);
		/* A signal that arrived during a pause must not reach a command whose lease has expired. */
		int64_t wake_ms = check_lease(run);

		if (!signal)
			return wake_ms;
		on_signal(run, signal);
	}
}

/* After the end of the main process, waits until the watchdog has a result, or `end_ms` is reached. */
static enum guard_state await_descendants(struct run *run, int64_t end_ms) {
	enum guard_state state = guard_poll(&run->job->guard);

	while (state == GUARD_WATCHING && clock_ms() < end_ms) {
		int64_t wake_ms = step(run), left_ms = end_ms - clock_ms();

		if (run->stop) {
			stop_with_command(run, run->stop, false);
			continue;
		}
		state = guard_poll(&run->job->guard);
		if (state == GUARD_WATCHING && left_ms > 0)
			signals_wait(run->job->signals, run->job->wake_fd,
				     wake_ms >= 0 && wake_ms < left_ms ? wake_ms : left_ms);
	}
	return state;
}

/* The watchdog is the command's parent, so killing it has the same effect as killing lockctl. */
static int die_with_watchdog(struct run *run) {
	const struct lease *lease = run->lease;

	leader_check_withdraw(lease->check);
	child_signal(&run->child, SIGKILL);
	guard_kill_orphans(&run->job->guard, lease->command);
	child_end(&run->child);
	report("%s: %s: %s was killed together with its parent, lock-watchdog; the lock becomes free when the lease "
	       "expires",
	       lease->verb, lease->name, lease->command);
	run->job->signal = SIGKILL;
	run->job->must_expire = true;
	run->job->needs_cleanup = run->job->arguments->cleanup != NULL;
	return EXIT_SIGNALLED + SIGKILL;
}

/* Whether all descendants must end, including daemons, and within a time limit. */
static bool ends_all(const struct run *run) {
	return run->lease->ladder.stopping || guard_has_timed_out(&run->job->guard) || is_service(run) ||
	       (run->end_signal && (is_mixed(run) || run->job->arguments->stop_timeout_ms));
}

/* Returns whether a process remains that keeps the lock. The first recipients of a stop signal may stop the others in
 * their own way, so these receive it only afterwards. */
static bool poll_workers(struct run *run) {
	struct guard *guard = &run->job->guard;
	const int signal = run->stop_is_due ? translate(run, SIGTERM) : 0;
	char list[GUARD_LIST_BYTES];

	if (is_mixed(run) && ends_all(run)) {
		if (signal && !start_script_is_running(&run->script)) {
			guard_signal_all(guard, signal);
			run->stop_is_due = false;
		}
		return true;
	}
	if (guard_signal_group(guard, 0))
		return true;
	run->stop_is_due = false;
	/* A search can miss a process whose parent ends during it. */
	for (int i = 0; i < 2; i++)
		if (guard_signal_workers(guard, signal, list))
			return true;
	return false;
}

static void report_workers(const struct run *run) {
	const struct lease *lease = run->lease;
	char list[GUARD_LIST_BYTES];

	(void)guard_signal_workers(&run->job->guard, 0, list);
	report("%s: %s: %s has ended; waiting for its remaining processes%s%s%s", lease->verb, lease->name,
	       lease->command, *list ? ": " : "", list,
	       ends_all(run) ? "" : "; the lock stays held until they end, and SIGTERM to lockctl stops them");
}

/* Keeps the lock while the processes that the main process has left are working or stopping. */
static void await_workers(struct run *run) {
	const int64_t report_at_ms = clock_ms() + LINGER_MS;
	bool is_reported = false;

	while (!run->is_killing && guard_poll(&run->job->guard) == GUARD_WATCHING && poll_workers(run)) {
		if (ends_all(run))
			ladder_signalled(&run->lease->ladder, clock_ms());
		if (!is_reported && clock_ms() >= report_at_ms) {
			report_workers(run);
			is_reported = true;
		}
		(void)await_descendants(run, clock_ms() + (is_reported ? SLOW_POLL_MS : POLL_MS));
	}
}

/* Ends all processes that the main process has left. Returns `status` unless the watchdog was killed. */
static int end_descendants(struct run *run, int status) {
	const bool has_ended_by_itself = !run->lease->ladder.stopping && !run->end_signal;
	enum guard_state state;

	if (has_ended_by_itself) {
		ladder_exited(&run->lease->ladder, clock_ms());
		run->stop_is_due = true;
	}
	if (!has_ended_by_itself || is_mixed(run))
		await_workers(run);
	kill_all(run);
	state = await_descendants(run, INT64_MAX);
	if (state == GUARD_KILLED)
		return die_with_watchdog(run);
	run->job->must_expire = state == GUARD_FAILED;
	return status;
}

/* A service that daemonizes would run on every candidate's host. Returns the exit status. */
static int check_for_daemon(struct run *run) {
	const struct lease *lease = run->lease;

	if (await_descendants(run, clock_ms() + LINGER_MS) != GUARD_WATCHING)
		return 0;
	report("%s: %s: %s%s has exited and left processes in the background, %s; use the program's option to stay in "
	       "the foreground, such as nginx -g 'daemon off;'",
	       lease->verb, lease->name, is_service(run) ? "" : "warning: ", lease->command,
	       is_service(run) ? "which are being stopped" : "which keep running without the lock");
	return is_service(run) ? EXIT_OTHER : 0;
}

static bool is_terminal_signal(int signal) {
	return signal == SIGINT || signal == SIGQUIT || signal == SIGHUP;
}

/* Returns lockctl's exit status. */
static int finish(struct run *run, enum child_event event, int detail) {
	struct job *job = run->job;
	const bool had_terminal = run->in_foreground;
	int status = event == CHILD_EXITED ? detail : EXIT_SIGNALLED + detail;

	run->main_has_ended = true;
	leader_check_withdraw(run->lease->check);
	child_end(&run->child);
	if (!ends_all(run) && (status != 0 || run->end_signal || run->has_hangup || guard_was_interrupted(&job->guard)))
		await_workers(run);
	if (guard_poll(&job->guard) == GUARD_KILLED)
		return die_with_watchdog(run);

	/* The watchdog can time out under a valid lease if lockctl's main thread was blocked. */
	job->interrupted = run->lease->ladder.stopping ||
			   (is_service(run) && guard_has_timed_out(&job->guard) && !run->end_signal);
	if (job->interrupted) {
		status = EXIT_LEASE_LOST;
	} else if (event == CHILD_KILLED) {
		job->signal = run->end_signal && detail == translate(run, run->end_signal) ? run->end_signal : detail;
		status = EXIT_SIGNALLED + job->signal;
	}
	if (status == 0 && !run->end_signal && job->arguments->verb->run == verb_campaign)
		status = check_for_daemon(run);
	if (ends_all(run))
		status = end_descendants(run, status);
	if (had_terminal && is_terminal_signal(job->signal))
		(void)kill(0, job->signal);
	return status;
}

static int supervise(struct run *run) {
	struct job *job = run->job;

	for (;;) {
		/* Check the lease first: a command that outlived the lease did not finish under the lock. */
		int64_t wake_ms = step(run);
		enum guard_state state = guard_poll(&job->guard);
		int detail;
		enum child_event event = child_poll(&run->child, &detail);

		if (state == GUARD_KILLED)
			return die_with_watchdog(run);
		if (event == CHILD_EXITED || event == CHILD_KILLED)
			return finish(run, event, detail);
		/* The main process is among those that cannot be killed. */
		if (state == GUARD_FAILED)
			return finish(run, CHILD_EXITED, EXIT_LEASE_LOST);
		if (event == CHILD_STOPPED)
			on_stopped(run, detail);
		if (event == CHILD_NOTHING)
			signals_wait(job->signals, job->wake_fd, wake_ms);
	}
}

/* Keeps the lock until the watchdog has run the cleanup. The wait is limited, or a cleanup that hangs would stop the
 * service on all hosts. Returns `status` unless the cleanup changes it. */
static int await_cleanup(struct run *run, int status) {
	struct job *job = run->job;
	const int64_t end_ms = clock_ms() + MAX(job->arguments->ttl_ms, job->arguments->stop_timeout_ms);
	char problem[64] = "has not ended in time";
	int result, signal;

	leader_check_withdraw(run->lease->check);
	for (;;) {
		while ((signal = signals_next(job->signals)))
			if (!run->end_signal && is_end_signal(signal))
				run->end_signal = signal;
		if (guard_poll(&job->guard) == GUARD_KILLED)
			return die_with_watchdog(run);
		result = guard_cleanup_status(&job->guard);
		if (result != GUARD_CLEANUP_PENDING || clock_ms() >= end_ms)
			break;
		signals_wait(job->signals, -1, MAX(end_ms - clock_ms(), 0));
	}
	if (result == 0)
		return status;
	if (result != GUARD_CLEANUP_PENDING)
		(void)snprintf(problem, sizeof problem, "has failed with exit status %d", result);
	report("%s: %s: the cleanup %s; the lock becomes free when the lease expires", run->lease->verb,
	       run->lease->name, problem);
	job->must_expire = true;
	return status ? status : EXIT_OTHER;
}

int job_run(struct job *job, const struct child_lock *lock) {
	const struct arguments *arguments = job->arguments;
	const struct child_options options = {
		.command = arguments->command,
		.cleanup = arguments->cleanup,
		.signals = job->signals,
		.stop_signal = arguments_given(arguments, OPTION_SIGNAL) ? arguments->stop_signal : 0,
		.kill_at_ms = ladder_kill_at_ms(&job->lease->ladder) + WATCHDOG_MS,
		.in_background = arguments_given(arguments, OPTION_FOREVER),
	};
	struct run run = {.job = job, .lease = job->lease};
	int r;

	r = child_start(&run.child, &options, lock, &job->guard);
	if (r == 0) {
		job->lease->started = true;
		run.in_foreground = terminal_is_with(run.child.terminal, run.child.pid);
		r = supervise(&run);
	}
	health_probe_end(&job->lease->probe);
	if (arguments->cleanup && run.child.pid > 0 && !job->needs_cleanup)
		r = await_cleanup(&run, r);
	if (job->interrupted && is_forever(&run) && !job->signal)
		job->signal = run.end_signal;
	return r;
}

bool job_has_survivors(struct job *job) {
	enum guard_state state = guard_poll(&job->guard);

	return state == GUARD_FAILED ||
	       (state == GUARD_DONE && guard_cleanup_status(&job->guard) == GUARD_CLEANUP_PENDING);
}

int job_await_survivors(struct job *job) {
	int signal;

	while (!(signal = signals_next_end(job->signals)) && job_has_survivors(job))
		signals_wait(job->signals, -1, -1);
	job->needs_cleanup = guard_cleanup_status(&job->guard) != 0;
	return signal;
}

void job_end(struct job *job) {
	guard_end(&job->guard);
}
