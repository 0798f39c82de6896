/* SPDX-License-Identifier: Apache-2.0 */
/* The text that Prometheus reads, version 0.0.4: families of samples, each begun by its HELP and TYPE lines. Units are
 * those of Prometheus, seconds and bytes, and the units stand in the names. */
#ifndef LOCKD_SERVER_EXPOSITION_H
#define LOCKD_SERVER_EXPOSITION_H

#include "lockd/io/metrics.h"
#include "common/system/process.h"
#include "lockd/server/monitoring/survey.h"
#include "lockd/store/store.h"

#include <stdio.h>

struct exposition {
	const char *version; /* as it stands in a label: without quotes and backslashes */
	struct survey survey;
	struct metrics metrics;
	struct process process;
	raft_usec process_started; /* since 1970, UTC */
	struct store_sizes sizes;
	uint64_t disk_free_bytes;
	raft_usec now; /* mono */
};

/* Whether all of it was written, the stream knows. */
void exposition_write(const struct exposition *exposition, FILE *out);

#endif
