/* SPDX-License-Identifier: Apache-2.0 */
/* The watchdog is forked from a multi-threaded process without exec, so it must not allocate memory or take a lock. It
 * communicates with lockctl through shared memory, and each side wakes the other with SIGCHLD. */
#include "cli/run/watchdog.h"
#include "cli/base/report.h"
#include "cli/run/descendants.h"
#include "common/system/clock.h"
#include "common/text/escape.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
	/* A container may allow 2^30 descriptors; closing each would delay the watchdog by minutes. */
	CLOSED_FDS_MAX = 1 << 16,
	KILL_REPEAT_MS = 20,     /* catches the processes that were created during the previous round */
	KILL_LIMIT_MS = 5000,    /* a process that is left after this time is reported */
	FAILED_REPEAT_MS = 1000, /* the interval of the rounds after that report */
	MESSAGE_BYTES = 1024,
};

struct guard_shared {
	/* Written by lockctl. */
	_Atomic int64_t kill_at_ms;
	atomic_bool kill_requested;
	atomic_int signal; /* for all descendants; the watchdog resets it to 0 */

	/* Written by the watchdog. */
	struct process_start start; /* of the watchdog; set before `command` */
	_Atomic pid_t command;
	_Atomic pid_t group; /* the command's; 0 once it is empty, because the ID can then be reused */
	_Atomic struct guard_change change;
	atomic_bool timed_out;
	atomic_bool was_interrupted; /* set before the command's end is published */
	_Atomic enum guard_state state;
	atomic_int cleanup_status;
	char survivors[MESSAGE_BYTES]; /* the message for GUARD_FAILED; set before `has_message` */

	atomic_bool has_message; /* reset by the process that reports `survivors` */
};

/* ---- The watchdog ----------------------------------------------------------------------------------------------- */

struct watchdog {
	struct guard_shared *shared;
	const char *name;
	pid_t lockctl;
	pid_t sentinel; /* 0: none */
	bool is_subreaper;
	struct process_start since;
};

static void describe_survivors(const char *name, struct process_start since, char message[MESSAGE_BYTES]) {
	char list[GUARD_LIST_BYTES];

	descendants_describe(since, list, sizeof list);
	(void)snprintf(message, MESSAGE_BYTES,
		       "cannot kill all processes of %.200s: %s; they run as another user or are blocked in the "
		       "kernel; stop them yourself, because the lock passes on when the lease expires",
		       name, *list ? list : "/proc does not show them");
}

/* This can block, so the watchdog does it only as its last act, after lockctl has gone. */
static void write_message(const char *message) {
	char line[sizeof "lockctl: \n" + (size_t)VISIBLE_GROWTH * MESSAGE_BYTES] = "lockctl: ";
	size_t n;

	visible_copy(message, line + strlen(line));
	n = strlen(line);
	line[n] = '\n';
	(void)!write(STDERR_FILENO, line, n + 1);
}

static bool is_orphaned(const struct watchdog *watchdog) {
	return getppid() != watchdog->lockctl;
}

static void signal_lockctl(const struct watchdog *watchdog, int signal) {
	if (!is_orphaned(watchdog))
		(void)kill(watchdog->lockctl, signal);
}

/* A signal from the terminal has a lower number than SIGRTMAX, so the sentinel takes it first. */
static void end_sentinel(struct watchdog *watchdog) {
	int status;

	(void)kill(watchdog->sentinel, SIGRTMAX);
	(void)kill(watchdog->sentinel, SIGCONT);
	(void)waitpid(watchdog->sentinel, &status, WUNTRACED); /* a stopped one must not block the watchdog */
	watchdog->sentinel = 0;
}

/* Collects the changes of all children. Returns whether any descendant is left. */
static bool reap(struct watchdog *watchdog) {
	struct guard_shared *shared = watchdog->shared;
	struct guard_change before = shared->change, change = before;
	siginfo_t info;
	bool is_done;
	int r;

	do {
		info.si_pid = 0;
		r = waitid(P_ALL, 0, &info, WEXITED | WSTOPPED | WCONTINUED | WNOHANG);
		if (r == 0 && info.si_pid == shared->command && !guard_change_is_end(change))
			change = (struct guard_change){(uint16_t)(change.number + 1), (uint8_t)info.si_code,
						       (uint8_t)info.si_status};
		if (info.si_pid == watchdog->sentinel && info.si_code != CLD_STOPPED && info.si_code != CLD_CONTINUED)
			watchdog->sentinel = 0;
		if (watchdog->sentinel && guard_change_is_end(change))
			end_sentinel(watchdog);
	} while (r == 0 && info.si_pid != 0);
	if (shared->group && kill(-shared->group, 0) < 0 && errno == ESRCH)
		shared->group = 0;

	/* The state comes first, or lockctl could take the command for a daemon. The watchdog's exit wakes lockctl. */
	is_done = r < 0 && (watchdog->is_subreaper || !shared->group);
	if (is_done)
		shared->state = GUARD_DONE;
	shared->change = change;
	if (!is_done && change.number != before.number)
		signal_lockctl(watchdog, SIGCHLD);
	return !is_done;
}

/* A command that signals its parent means lockctl. Other senders, such as systemd, signal lockctl too. */
static void await_signal(const struct watchdog *watchdog, int64_t wait_ms) {
	const struct timespec limit = {.tv_sec = wait_ms / 1000, .tv_nsec = wait_ms % 1000 * 1000000};
	pid_t command = watchdog->shared->command;
	siginfo_t info;
	sigset_t all;

	(void)sigfillset(&all);
	if (sigtimedwait(&all, &info, &limit) > 0 && info.si_signo != SIGCHLD && info.si_code == SI_USER &&
	    info.si_pid > 0 && (info.si_pid == command || getpgid(info.si_pid) == command))
		signal_lockctl(watchdog, info.si_signo);
}

/* Returns when the descendants have ended or must be killed. */
static void watch(struct watchdog *watchdog) {
	struct guard_shared *shared = watchdog->shared;

	while (reap(watchdog) && !shared->kill_requested && !is_orphaned(watchdog)) {
		int64_t left_ms = shared->kill_at_ms - clock_ms();
		int signal = atomic_exchange(&shared->signal, 0);

		if (left_ms <= 0) {
			shared->timed_out = true;
			return;
		}
		if (signal) {
			(void)descendants_signal(watchdog->since, signal);
			(void)descendants_signal(watchdog->since, SIGCONT);
		} else {
			await_signal(watchdog, left_ms);
		}
	}
}

/* Returns when all have ended, or when the state becomes GUARD_FAILED. In that state, it continues while lockctl lives. */
static void kill_descendants(struct watchdog *watchdog) {
	struct guard_shared *shared = watchdog->shared;
	int64_t limit_ms = clock_ms() + KILL_LIMIT_MS;

	while (reap(watchdog)) {
		if (shared->group)
			(void)kill(-shared->group, SIGKILL);
		(void)descendants_signal(watchdog->since, SIGKILL);
		await_signal(watchdog, shared->state == GUARD_FAILED ? FAILED_REPEAT_MS : KILL_REPEAT_MS);
		if (shared->state == GUARD_WATCHING && clock_ms() >= limit_ms && reap(watchdog)) {
			describe_survivors(watchdog->name, watchdog->since, shared->survivors);
			shared->has_message = true;
			shared->state = GUARD_FAILED;
			signal_lockctl(watchdog, SIGCHLD);
			return;
		}
		if (shared->state == GUARD_FAILED && is_orphaned(watchdog))
			return;
	}
}

/* No deadline applies: a late cleanup is better than none. */
static void run_cleanup(const struct watchdog *watchdog, struct hook cleanup) {
	const pid_t pid = hook_start(&cleanup);
	siginfo_t info = {.si_code = CLD_EXITED, .si_status = EXIT_NOT_EXECUTABLE};

	signal_lockctl(watchdog, SIGCHLD);
	if (pid > 0)
		(void)waitid(P_PID, (id_t)pid, &info, WEXITED);
	watchdog->shared->cleanup_status = hook_exit_status(info.si_code, info.si_status);
	signal_lockctl(watchdog, SIGCHLD);
}

/* Inherited descriptors would keep lockctl's sockets and pipes open. Standard error stays for write_message(). musl
 * has no wrapper for close_range, and Linux before 5.9 and some seccomp filters reject the call. */
static void close_descriptors(int error_fd) {
	struct rlimit limit;

	(void)close(error_fd);
	(void)close(STDIN_FILENO);
	(void)close(STDOUT_FILENO);
	if (syscall(SYS_close_range, STDERR_FILENO + 1, ~0U, 0) == 0 || getrlimit(RLIMIT_NOFILE, &limit) < 0)
		return;
	for (int fd = STDERR_FILENO + 1; (rlim_t)fd < limit.rlim_cur && fd < CLOSED_FDS_MAX; fd++)
		(void)close(fd);
}

/* Returns the ID of the command's process, or -1. */
static pid_t start_command(struct guard_shared *shared, const struct guard_command *command) {
	pid_t parent = getpid(), pid = fork();

	if (pid < 0)
		return -1;
	/* Both processes do this, so that each can rely on it. */
	(void)setpgid(pid, pid);
	shared->group = shared->command = pid > 0 ? pid : getpid();
	if (pid > 0)
		return pid;
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() == parent)
		command->execute(command->user);
	_exit(EXIT_OTHER);
}

/* The terminal signals only the command's group, and the command can handle that and exit with status 0. The sentinel
 * is a member of that group which records such a signal. Returns its ID, or 0. */
static pid_t start_sentinel(struct guard_shared *shared) {
	const pid_t parent = getpid(), pid = fork();
	sigset_t set;
	int signal;

	if (pid != 0)
		return pid < 0 ? 0 : pid;
	(void)close(STDERR_FILENO);
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != parent || setpgid(0, shared->command) < 0)
		_exit(0);
	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGHUP);
	(void)sigaddset(&set, SIGINT);
	(void)sigaddset(&set, SIGQUIT);
	(void)sigaddset(&set, SIGRTMAX);
	shared->was_interrupted = sigwait(&set, &signal) == 0 && signal != SIGRTMAX;
	_exit(0);
}

[[noreturn]] static void run_watchdog(struct guard_shared *shared, const struct guard_command *command, pid_t lockctl) {
	struct watchdog watchdog = {.shared = shared, .name = command->name, .lockctl = lockctl};
	sigset_t all;

	(void)sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, NULL);
	(void)setpgid(0, 0);
	(void)prctl(PR_SET_NAME, "lock-watchdog"); /* `pkill -9 lockctl` must not match it */
	(void)prctl(PR_SET_PDEATHSIG, SIGCHLD);
	/* Some emulators reject this. The watchdog then reaches little more than the command's process group. */
	watchdog.is_subreaper = prctl(PR_SET_CHILD_SUBREAPER, 1) == 0;
	shared->start = descendants_own_start();
	watchdog.since.ticks = shared->start.ticks;
	if (is_orphaned(&watchdog))
		_exit(0);

	if (start_command(shared, command) < 0) {
		int error = errno;

		(void)!write(command->error_fd, &error, sizeof error);
		_exit(0);
	}
	close_descriptors(command->error_fd);
	if (command->has_terminal)
		watchdog.sentinel = start_sentinel(shared);
	watch(&watchdog);
	kill_descendants(&watchdog);
	if (command->cleanup.command)
		run_cleanup(&watchdog, command->cleanup);
	if (shared->state == GUARD_FAILED && !is_orphaned(&watchdog))
		kill_descendants(&watchdog);
	if (is_orphaned(&watchdog) && shared->cleanup_status != 0)
		write_message(
			"the cleanup has failed after the end of lockctl; run it by hand, or start lockctl again");
	if (is_orphaned(&watchdog) && atomic_exchange(&shared->has_message, false))
		write_message(shared->survivors);
	_exit(0);
}

/* ---- lockctl ---------------------------------------------------------------------------------------------------- */

int guard_start(struct guard *guard, const struct guard_command *command, int64_t kill_at_ms) {
	struct guard_shared *shared =
		mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	pid_t lockctl = getpid(), pid;
	int error;

	if (shared == MAP_FAILED)
		return errno;
	shared->kill_at_ms = kill_at_ms;
	shared->cleanup_status = command->cleanup.command ? GUARD_CLEANUP_PENDING : 0;
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1); /* for guard_kill_orphans() */
	pid = fork();
	if (pid == 0)
		run_watchdog(shared, command, lockctl);
	if (pid > 0) {
		*guard = (struct guard){.pid = pid, .shared = shared};
		return 0;
	}
	error = errno;
	(void)munmap(shared, sizeof *shared);
	return error;
}

/* As process 1, lockctl may have reaped a watchdog that is done. */
static void wake_watchdog(const struct guard *guard) {
	if (guard->shared->state != GUARD_DONE)
		(void)kill(guard->pid, SIGCHLD);
}

void guard_set_deadline(struct guard *guard, int64_t kill_at_ms) {
	enum { JITTER_MS = 2 }; /* two readings of the same deadline can differ by this much */

	if (atomic_exchange(&guard->shared->kill_at_ms, kill_at_ms) > kill_at_ms + JITTER_MS)
		wake_watchdog(guard);
}

pid_t guard_command_pid(const struct guard *guard) {
	return guard->shared->command;
}

bool guard_signal_group(const struct guard *guard, int signal) {
	const pid_t group = guard->shared->group;

	return group && (kill(-group, signal) == 0 || errno != ESRCH);
}

bool guard_signal_workers(const struct guard *guard, int signal, char list[GUARD_LIST_BYTES]) {
	return descendants_in_session(guard->shared->start, signal, list, GUARD_LIST_BYTES) > 0;
}

struct guard_change guard_command_change(const struct guard *guard) {
	return guard->shared->change;
}

bool guard_change_is_end(struct guard_change change) {
	return change.code == CLD_EXITED || change.code == CLD_KILLED || change.code == CLD_DUMPED;
}

void guard_signal_all(struct guard *guard, int signal) {
	guard->shared->signal = signal;
	wake_watchdog(guard);
}

void guard_kill_all(struct guard *guard) {
	guard->shared->kill_requested = true;
	wake_watchdog(guard);
}

bool guard_has_timed_out(const struct guard *guard) {
	return guard->shared->timed_out;
}

bool guard_was_interrupted(const struct guard *guard) {
	return guard->shared->was_interrupted;
}

enum guard_state guard_poll(struct guard *guard) {
	siginfo_t info = {0};
	int r = waitid(P_PID, (id_t)guard->pid, &info, WEXITED | WSTOPPED | WNOHANG | WNOWAIT);
	enum guard_state state = guard->shared->state;

	if (atomic_exchange(&guard->shared->has_message, false))
		report("%s", guard->shared->survivors);
	/* A stopped watchdog would neither report the command's exit nor kill it. */
	if (r == 0 && info.si_pid != 0 && info.si_code == CLD_STOPPED)
		(void)kill(guard->pid, SIGCONT);
	else if ((r < 0 || info.si_pid != 0) &&
		 (state != GUARD_DONE || guard_cleanup_status(guard) == GUARD_CLEANUP_PENDING))
		return GUARD_KILLED;
	return state;
}

int guard_cleanup_status(const struct guard *guard) {
	return guard->shared->cleanup_status;
}

void guard_kill_orphans(struct guard *guard, const char *name) {
	int64_t limit_ms = clock_ms() + KILL_LIMIT_MS;

	/* A round can miss a process whose parent ends during it, so the last two must both find nothing. */
	for (int empty_rounds = 0; empty_rounds < 2;) {
		if (descendants_signal(guard->shared->start, SIGKILL) == 0) {
			empty_rounds++;
		} else if (clock_ms() < limit_ms) {
			empty_rounds = 0;
			(void)poll(NULL, 0, KILL_REPEAT_MS);
		} else {
			char message[MESSAGE_BYTES];

			describe_survivors(name, guard->shared->start, message);
			report("%s", message);
			return;
		}
	}
}

void guard_end(struct guard *guard) {
	if (guard->pid == 0)
		return;
	(void)prctl(PR_SET_CHILD_SUBREAPER, 0);
	if (waitpid(guard->pid, NULL, WNOHANG) == 0) {
		(void)kill(guard->pid, SIGKILL);
		(void)waitpid(guard->pid, NULL, 0);
	}
	(void)munmap(guard->shared, sizeof *guard->shared);
	*guard = (struct guard){0};
}

void guard_abandon(struct guard *guard) {
	if (guard->pid == 0)
		return;
	guard_kill_all(guard);
	(void)munmap(guard->shared, sizeof *guard->shared);
	*guard = (struct guard){0};
}

void guard_reap_others(const struct guard *guard) {
	for (;;) {
		siginfo_t info = {0};

		if (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) < 0 || info.si_pid == 0 ||
		    info.si_pid == guard->pid)
			return;
		(void)waitpid(info.si_pid, NULL, 0);
	}
}
