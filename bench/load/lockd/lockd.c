/* SPDX-License-Identifier: Apache-2.0 */
/* load-lockd: load for lockd, on the public header only. */
#include "bench/load/lockd/lockd_workloads.h"

#include <stdlib.h>
#include <string.h>

static const char *const names[] = {"pairs", "handoff", "keepalive", "gap",    "hold",   "wait",  "idle",
				    "flood", "kept",    "recall",    "client", "holder", "probe", "steady",
				    "watches", "observers", "lists", "histories", "reads", "leak", "cooldowns",
				    "holders", NULL};

/* In the order of their names. */
static void (*const workloads[])(const struct options *options) = {
	lockd_pairs,
	lockd_handoff,
	lockd_keepalive,
	lockd_gap,
	lockd_hold,
	lockd_wait,
	lockd_idle,
	lockd_flood,
	lockd_kept,
	lockd_recall,
	lockd_blocking_client,
	lockd_holder,
	lockd_probe,
	lockd_steady,
	lockd_watches,
	lockd_observers,
	lockd_lists,
	lockd_histories,
	lockd_reads,
	lockd_leak,
	lockd_cooldowns,
	lockd_holders,
};

_Static_assert(sizeof workloads / sizeof *workloads == sizeof names / sizeof *names - 1, "each name has its workload");

static const struct options_program program = {
	.name = "load-lockd",
	.workloads = names,
	.flags = OPTIONS_SERVICE | OPTIONS_API | OPTIONS_METRICS | OPTIONS_NAME_BYTES | OPTIONS_VALUE_BYTES,
};

/* The other workloads wait for many things at once, which is what callbacks are for. */
static void refuse_other_api(const struct options *options) {
	const char *workload = options->api == OPTIONS_BLOCKING ? "pairs" : "client";

	if (options->api == OPTIONS_COMPLETION || strcmp(options->workload, workload) == 0)
		return;
	fprintf(stderr, "load-lockd: --api: blocking is for pairs only, and nowait for client only\n");
	exit(OPTIONS_EXIT_USAGE);
}

int main(int argc, char **argv) {
	struct options options;
	size_t i = 0;

	options_take(&program, argc, argv, &options);
	refuse_other_api(&options);
	while (strcmp(names[i], options.workload) != 0)
		i++;
	workloads[i](&options);
	return 0;
}
