/* SPDX-License-Identifier: Apache-2.0 */
/* Signals as input: blocked in every thread and read from a descriptor. signals_block() comes before the client library
 * starts its threads, which inherit the mask.
 *
 * A signal that whoever started us had set to be ignored, as nohup(1) does, is not taken: it stays ignored, here and in
 * the command. SIGCHLD alone is set back to its default, without which no command's end could be seen. */
#ifndef CLI_SIGNALS_H
#define CLI_SIGNALS_H

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>

struct signals {
	int fd;
	sigset_t mask_before; /* for the command */
	bool pipe_ignored_before;
	bool continued; /* signals_next_end() has met a SIGCONT: this process was stopped for a while */
	bool terminating; /* SIGINT, SIGQUIT or SIGTERM has been read */
	pid_t child;      /* as process 1, signals_next_end() reaps every child, and stores the wait status of this one */
	int child_status;
};

/* 0, or an exit status after a message. */
int signals_block(struct signals *signals);
void signals_unblock(struct signals *signals);
/* `how` is SIG_BLOCK or SIG_UNBLOCK. */
void signals_mask_one(int how, int signal);

/* Like signals_block(), for a subcommand that holds or awaits a lock. From here on, report() does not wait for standard
 * error, and SIGPIPE stays pending until signals_unblock(). Call signals_flush_reports() before the process ends. */
int signals_block_for_lock(struct signals *signals);

/* Waits until the messages are written. After a request to terminate, it waits at most a second. `signal` is the one by
 * which the process is going to end, or 0. Returns `signal`, or else the signal that has ended the wait, or 0. */
int signals_flush_reports(struct signals *signals, int signal);

/* The next signal that has arrived; 0: none. Does not wait. */
int signals_next(struct signals *signals);

/* For as long as no command runs. Whether SIGINT, SIGTERM, SIGHUP or SIGQUIT has arrived: which; 0: none. ^Z stops this
 * process as if no signal were blocked. */
int signals_next_end(struct signals *signals);

/* Waits for a signal or for something to read from `fd`, at most wait_ms (negative: no limit); what stands in `fd`, a
 * counter of eventfd(2), is taken. */
void signals_wait(struct signals *signals, int fd, int64_t wait_ms);

/* Sleeps while no command runs. Returns 0, or the result of signals_next_end() that has ended the pause. */
int signals_pause(struct signals *signals, int64_t pause_ms);

/* Whether the signal is one that stops a job: SIGTSTP, SIGTTIN, SIGTTOU. */
bool signal_stops(int signal);

/* Stops this process by such a signal. true: it was stopped, and continued. false: it was not, since no shell could
 * continue it (the kernel does not stop an orphaned process group) or since the signal is ignored. */
bool signals_stop(int signal);

/* Ends this process by the signal, without a core file: the shell or the service manager is to see what ended the
 * command. Process 1 cannot end in that way, and exits with 128 plus the signal's number. */
void signals_die(int signal);

/* The kernel discards a signal that process 1 neither blocks nor handles. Makes the usual ones end it all the same. */
void signals_init_process_1(void);

#endif
