/* SPDX-License-Identifier: Apache-2.0 */
/* Kills a service whose lease is about to end, or whose holder has died. */
#ifndef CLI_SINGLETON_FENCE_H
#define CLI_SINGLETON_FENCE_H

#include "cli/singleton/runtime_files.h"

#include <sys/types.h>

/* Withdraws the offer to start, or kills the processes of the admitted service. ExecStopPost= is left running, because
 * it undoes what would outlast the processes, such as a floating address. Killing does not depend on systemd. Several
 * processes may call this function at the same time. */
void fence(struct runtime *runtime);

/* The watchdog is a process that calls fence() when its timer expires or the holder dies. It runs in a scope unit of
 * its own, so that stopping, freezing or killing the holder's whole unit does not affect it. */
struct watchdog {
	pid_t pid; /* 0: it has exited */
	int timer_fd;
};

/* Must be called before any thread is started. Returns 0, or reports the error and returns an exit status. */
int watchdog_start(struct watchdog *watchdog, struct runtime *runtime);

/* `kill_at_ms` is a time of clock_ms(). Until the first call, the watchdog kills nothing. */
void watchdog_set(struct watchdog *watchdog, int64_t kill_at_ms);

bool watchdog_is_alive(struct watchdog *watchdog);
void watchdog_end(struct watchdog *watchdog);

#endif
