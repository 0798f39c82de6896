/* SPDX-License-Identifier: Apache-2.0 */
/* The watchdog (lock-watchdog) is the parent of the command and a subreaper, so every process that the command starts
 * stays its descendant (ADR 50). It kills them all when lockctl asks for that, dies, or is stopped or hung when the
 * lease expires. When no descendant is left, it runs the cleanup, if there is one, and exits.
 *
 * The watchdog has its own process group, which signals to the shell job do not reach. It stays in lockctl's session,
 * because job control works only for a command whose parent is there. lockctl receives SIGCHLD for each change that
 * guard_poll() reports. */
#ifndef CLI_RUN_WATCHDOG_H
#define CLI_RUN_WATCHDOG_H

#include "cli/run/hook.h"

#include <stdint.h>
#include <sys/types.h>

enum guard_state {
	GUARD_WATCHING, /* the command or one of its descendants may be running */
	GUARD_DONE,     /* all of them have ended */
	GUARD_FAILED,   /* some have survived SIGKILL, and guard_poll() has reported them */
	GUARD_KILLED,   /* the watchdog itself was killed; see guard_kill_orphans() */
};

/* The latest change of the command's main process, as waitid(2) reports it. */
struct guard_change {
	uint16_t number; /* differs from that of the previous change; 0 before the first */
	uint8_t code;    /* CLD_EXITED, CLD_STOPPED and so on */
	uint8_t status;
};

bool guard_change_is_end(struct guard_change change);

struct guard_shared;

struct guard {
	pid_t pid; /* 0: not started, or ended */
	struct guard_shared *shared;
};

struct guard_command {
	const char *name; /* for messages */
	/* Runs in the command's process, which leads a new process group and is killed when the watchdog dies. It must
	 * call only async-signal-safe functions, and must not return. */
	void (*execute)(void *user);
	void *user;
	int error_fd; /* receives an errno value if the process cannot be created */
	struct hook cleanup;
	bool has_terminal;
};

/* Starts the watchdog, which starts the command and then closes `error_fd`. It kills all descendants when clock_ms()
 * reaches `kill_at_ms`. Returns 0 or an errno value. */
int guard_start(struct guard *guard, const struct guard_command *command, int64_t kill_at_ms);

void guard_set_deadline(struct guard *guard, int64_t kill_at_ms);

/* Returns the ID of the command's main process, or 0 if it has not been created. */
pid_t guard_command_pid(const struct guard *guard);
struct guard_change guard_command_change(const struct guard *guard);

enum { GUARD_LIST_BYTES = 512 };

/* Signal the command's process group, and its workers: all descendants that have not started a session of their own.
 * The signal can be 0. Both return whether there was a recipient. `list` receives the workers' IDs and names. */
bool guard_signal_group(const struct guard *guard, int signal);
bool guard_signal_workers(const struct guard *guard, int signal, char list[GUARD_LIST_BYTES]);

/* Has the watchdog send a signal and SIGCONT to all descendants. */
void guard_signal_all(struct guard *guard, int signal);

/* Has the watchdog kill all descendants. The state then leaves GUARD_WATCHING within a few seconds. */
void guard_kill_all(struct guard *guard);

/* Whether the watchdog has begun to kill without a request, because the deadline has passed. */
bool guard_has_timed_out(const struct guard *guard);

/* Whether the command's group has received SIGINT, SIGQUIT or SIGHUP. This is known only with `has_terminal`. */
bool guard_was_interrupted(const struct guard *guard);

/* Does not block. GUARD_FAILED becomes GUARD_DONE when the remaining processes end. */
enum guard_state guard_poll(struct guard *guard);

enum { GUARD_CLEANUP_PENDING = -1 };

/* Returns GUARD_CLEANUP_PENDING, the exit status of the cleanup, or 0 if there is none. */
int guard_cleanup_status(const struct guard *guard);

/* After GUARD_KILLED, kills the descendants, which lockctl has inherited. Blocks for at most a few seconds. */
void guard_kill_orphans(struct guard *guard, const char *name);

/* Ends the watchdog without killing the descendants of a command that has exited. May be repeated. */
void guard_end(struct guard *guard);

/* Has the watchdog kill all descendants, and does not wait for it. May be repeated. */
void guard_abandon(struct guard *guard);

/* Reaps abandoned watchdogs, and the orphans that lockctl inherits as process 1. `guard` is left for guard_poll(). */
void guard_reap_others(const struct guard *guard);

#endif
