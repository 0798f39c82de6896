/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the command of --check without waiting for it. Each run has a watchdog of its own, so none of its processes
 * outlives its time limit or lockctl. ladder.h decides when it runs and what a failure means. */
#ifndef CLI_RUN_HEALTH_PROBE_H
#define CLI_RUN_HEALTH_PROBE_H

#include "cli/run/watchdog.h"

enum { HEALTH_PROBE_POLL_MS = 20 };

struct health_probe {
	/* Set by the caller. */
	struct hook hook;
	int timeout_ms;

	bool running;
	int error; /* the errno value of a failed start */
	int output_fd;
	struct guard guard;
	char output[200]; /* its beginning */
	char reason[256]; /* of the last failure */
};

void health_probe_start(struct health_probe *probe);

/* Returns true once per run, when it has ended. While `running` is set, call it every HEALTH_PROBE_POLL_MS. */
bool health_probe_poll(struct health_probe *probe, bool *ret_passed);

/* Kills a check that is still running. Accepts a probe that was never started. */
void health_probe_end(struct health_probe *probe);

#endif
