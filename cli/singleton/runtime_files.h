/* SPDX-License-Identifier: Apache-2.0 */
/* The files in /run/lockd-singleton through which the gate, the holder and the watchdog of one service communicate:
 *
 *   UNIT.state     struct runtime_state, which all of them map into memory
 *   UNIT.settings  the gate's variables and options, for the holder; each is followed by a NUL
 *   UNIT.env       the variables that the service receives while the lock is held
 *
 * One grant of the lock admits one run of the service:
 *
 *   WAITING --holder--> OFFERED --gate--> RUNNING --next gate--> FINISHED
 *                          |                 |                      |
 *                          +-----------------+----------------------+--> ENDED
 *
 * Every process changes OFFERED with compare-and-swap, so that an offer is either accepted or withdrawn. */
#ifndef CLI_SINGLETON_RUNTIME_FILES_H
#define CLI_SINGLETON_RUNTIME_FILES_H

#include <limits.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

enum phase {
	PHASE_WAITING,  /* the holder waits for the lock */
	PHASE_OFFERED,  /* the lock is held, and the service may start */
	PHASE_RUNNING,  /* the gate has admitted the service */
	PHASE_FINISHED, /* systemd has begun another start; the admitted run may have left processes behind */
	PHASE_ENDED,    /* no process of the service remains except its ExecStopPost=, and none is admitted */
};

/* After a package upgrade, a running holder shares this struct with a newer gate. Only append to it. */
struct runtime_state {
	_Atomic int phase;
	_Atomic bool killed;          /* fence() has run */
	_Atomic int64_t start_by_ms;  /* by clock_ms(); after this time, too little of the lease is left for a start */
	char cgroup[PATH_MAX];        /* directory of the service's control group; set before PHASE_RUNNING */
	_Atomic int64_t kill_by_ms;   /* by clock_ms(); after this time, fence() cannot wait for systemd */
	_Atomic bool kill_sent;       /* fence() has sent SIGKILL to the processes of the admitted run */
	_Atomic bool holder_outdated; /* a gate did not finish replacing the holder, so the next one must do it */
};

struct runtime {
	const char *unit;                 /* "worker.service" */
	char lock[NAME_MAX + 16];         /* "services/worker" */
	char holder_unit[NAME_MAX + 32];  /* "lockd-singleton-worker.service" */
	char standby_unit[NAME_MAX + 32]; /* "lockd-standby-worker.service" */
	struct runtime_state *state;
};

/* Maps the state of `unit`, and creates it if necessary. Returns 0, or reports the error and returns an exit status. */
int runtime_open(struct runtime *runtime, const char *unit);

/* Changes the phase if it is `from`, and returns whether it was. */
bool runtime_advance(struct runtime *runtime, enum phase from, enum phase to);

/* Returns the content of the settings file, which the caller frees, or NULL with errno set. */
char *runtime_read_settings(const struct runtime *runtime, size_t *ret_n);

/* These functions replace a file atomically. They return 0, or report the error and return an exit status. */
int runtime_write_settings(const struct runtime *runtime, const char *settings, size_t n);
int runtime_write_environment(const struct runtime *runtime, const char *text);

void runtime_remove_environment(const struct runtime *runtime);

#endif
