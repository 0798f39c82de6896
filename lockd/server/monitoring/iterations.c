/* SPDX-License-Identifier: Apache-2.0 */
#include "iterations.h"

#include "common/log/log.h"
#include "lockd/io/system/clock.h"

#include <sys/param.h>

enum { LONG_CPU_US = 25000, LONG_WALL_US = 250000, SAMPLE_US = 2000, QUIET_US = 1000000, RECENT_US = 60000000 };

/* A thread reads its CPU clock only after the loop has run for another SAMPLE_US. The CPU time of an iteration can
 * therefore include a few milliseconds of earlier work. */
static thread_local raft_usec sampled_cpu, next_sample;

void iterations_begin(struct iterations *iterations, raft_usec now) {
	iterations->began = now;
	if (now >= iterations->longest_until)
		iterations->longest_ms = 0;
	if (iterations->durations.sum < next_sample)
		return;
	sampled_cpu = clock_thread_cpu();
	next_sample = iterations->durations.sum + SAMPLE_US;
}

/* Compares rough costs in units of 0.1 us. A kind of work must explain at least a twentieth of the CPU time. */
static const char *classify(const struct events *events, const struct node_effects *effects, raft_usec cpu) {
	enum { OTHER, READS, APPLY, REPLIES, REQUESTS, CONNECTIONS, REPLICATION, SNAPSHOT, KINDS };
	static const char *const names[KINDS] = {"other",    "reads",       "apply",       "replies",
						 "requests", "connections", "replication", "snapshot"};
	uint64_t costs[KINDS] = {cpu / 2, effects->read_work / 10, effects->apply_work, 10 * effects->n_client_frames};
	size_t largest = OTHER;

	for (size_t i = 0; i < events->n; i++) {
		const struct node_event *event = &events->all[i];

		if (event->kind == NODE_CLIENT_FRAME)
			costs[REQUESTS] += 20 + event->body_bytes / 4;
		else if (event->kind == NODE_CLIENT_MET || event->kind == NODE_CLIENT_GONE)
			costs[CONNECTIONS] += 200;
		else if (event->kind == NODE_PEER_FRAME)
			costs[REPLICATION] += 20 + event->body_bytes / 50;
		else if (event->kind == NODE_SNAPSHOT_STAGED)
			costs[SNAPSHOT] += 10 * event->n_rows;
	}
	for (size_t kind = 0; kind < KINDS; kind++)
		if (costs[kind] > costs[largest])
			largest = kind;
	return names[largest];
}

void iterations_end(struct iterations *iterations, const struct raft_timing *timing, const struct events *events,
		    const struct node_effects *effects) {
	const raft_usec now = clock_mono(), wall = now - iterations->began;
	const raft_usec since_sample = wall > LONG_CPU_US ? clock_thread_cpu() - sampled_cpu : 0;
	const raft_usec cpu = MIN(since_sample, wall);
	/* The node cannot tell a pause from the work of its previous iteration. */
	const long long paused_ms = (long long)(effects->paused_ms - iterations->paused_ms) - iterations->cpu_ms;
	const char *work;

	if (paused_ms >= LOG_PAUSE_MS)
		log_info(LOG_PAUSE_FORMAT, paused_ms);
	iterations->paused_ms = effects->paused_ms;
	iterations->cpu_ms = (uint32_t)(cpu / 1000);
	latency_add(&iterations->durations, latency_bounds_short, wall);
	if (cpu <= LONG_CPU_US && wall <= LONG_WALL_US)
		return;
	work = cpu > LONG_CPU_US ? classify(events, effects, cpu) : "waiting";
	if (cpu > LONG_CPU_US && wall + timing->heartbeat >= timing->election_min &&
	    wall / 1000 >= iterations->longest_ms) {
		iterations->longest_ms = (uint32_t)(wall / 1000);
		iterations->longest_work = work;
		iterations->longest_until = now + RECENT_US;
	}
	if (now < iterations->quiet_until && cpu <= iterations->logged_cpu) {
		iterations->unreported++;
		return;
	}
	log_info("long event loop iteration: cpu_ms=%u wall_ms=%u work=%s unreported=%u", (unsigned)(cpu / 1000),
		 (unsigned)(wall / 1000), work, iterations->unreported);
	iterations->quiet_until = now + QUIET_US;
	iterations->logged_cpu = cpu;
	iterations->unreported = 0;
}
