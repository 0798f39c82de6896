/* SPDX-License-Identifier: Apache-2.0 */
/* Workloads for cached locks. In `kept`, each session repeatedly acquires and releases its own lock on its own thread.
 * In `recall`, the sessions take turns to acquire one lock, which is idle in the previous session's cache. */
#include "bench/load/common/report.h"
#include "bench/load/lockd/lockd_fleet.h"
#include "bench/load/lockd/lockd_workloads.h"

#include <lockd/hold.h>
#include <pthread.h>
#include <stdlib.h>

struct keeper {
	struct fleet *fleet;
	struct lockd_session *session;
	pthread_t thread;
	char name[FLEET_NAME_BYTES];
	uint64_t done;
};

/* Acquires and releases the lock. Reads the fencing token, as a real client would, and returns it. */
static uint64_t use(struct lockd_session *session, const char *name, uint64_t last_token, int64_t *ret_granted_ns) {
	const struct lockd_with with = {
		.size = sizeof with,
		.names = &name,
		.n_names = 1,
		.wait_ms = LOCKD_FOREVER,
		.flags = LOCKD_CACHE,
	};
	struct lockd_hold *hold;
	enum lockd_status status = lockd_acquire_with(session, &with, LOCKD_FOREVER, &hold);
	uint64_t token;

	if (status != LOCKD_OK)
		fleet_fail(NULL, "acquire", status);
	if (ret_granted_ns)
		*ret_granted_ns = latency_now_ns();
	token = lockd_hold_token(hold, NULL);
	if (token <= last_token)
		fleet_fail_because(name, "the fencing token did not increase");
	status = lockd_hold_release(hold, 0, LOCKD_FOREVER);
	if (status != LOCKD_OK)
		fleet_fail(NULL, "release", status);
	return token;
}

/* ---- kept ------------------------------------------------------------------------------------------------------- */

static void *run_keeper(void *user) {
	struct keeper *keeper = user;
	enum fleet_phase phase;
	uint64_t token = 0, done = 0;

	while ((phase = atomic_load(&keeper->fleet->phase)) != FLEET_OVER) {
		token = use(keeper->session, keeper->name, token, NULL);
		done += phase == FLEET_MEASURE;
	}
	keeper->done = done;
	return NULL;
}

void lockd_kept(const struct options *options) {
	struct keeper *keepers = fleet_alloc((size_t)options->sessions, sizeof *keepers);
	struct report report;
	struct fleet fleet;
	uint64_t done = 0;
	double seconds;

	fleet_open(&fleet, options, options->sessions);
	for (int i = 0; i < options->sessions; i++) {
		keepers[i].fleet = &fleet;
		keepers[i].session = fleet.sessions[i];
		(void)snprintf(keepers[i].name, sizeof keepers[i].name, "%s/kept/%d", options->prefix, i);
		if (pthread_create(&keepers[i].thread, NULL, run_keeper, &keepers[i]) != 0)
			fleet_fail_because("threads", "cannot be started");
	}
	seconds = fleet_run(&fleet);
	for (int i = 0; i < options->sessions; i++) {
		(void)pthread_join(keepers[i].thread, NULL);
		done += keepers[i].done;
	}
	report = report_begin(stdout, options, seconds);
	report_rate(&report, done, seconds);
	report_end(&report);
	fleet_close(&fleet);
	free(keepers);
}

/* ---- recall ----------------------------------------------------------------------------------------------------- */

struct round {
	struct fleet *fleet;
	char kept[FLEET_NAME_BYTES], plain[FLEET_NAME_BYTES];
	struct latency recall, acquire;
};

/* Measures an uncontended acquire in the same session, as the baseline for the recall. */
static void acquire_plain(struct round *round, struct lockd_session *session, bool counts) {
	int64_t asked = latency_now_ns();
	struct lockd_grant grant;
	enum lockd_status status;

	status = lockd_acquire(session, round->plain, NULL, LOCKD_FOREVER, LOCKD_FOREVER, &grant);
	if (status != LOCKD_OK)
		fleet_fail(NULL, "acquire", status);
	if (counts)
		latency_add(&round->acquire, latency_now_ns() - asked);
	status = lockd_release(session, round->plain, grant.token, LOCKD_FOREVER);
	if (status != LOCKD_OK)
		fleet_fail(NULL, "release", status);
}

static void *run_round(void *user) {
	struct round *round = user;
	struct fleet *fleet = round->fleet;
	enum fleet_phase phase;
	uint64_t token = 0;

	token = use(fleet->sessions[0], round->kept, token, NULL);
	for (int i = 1; (phase = atomic_load(&fleet->phase)) != FLEET_OVER; i = (i + 1) % fleet->n_sessions) {
		int64_t asked, granted;

		acquire_plain(round, fleet->sessions[i], phase == FLEET_MEASURE);
		asked = latency_now_ns();
		token = use(fleet->sessions[i], round->kept, token, &granted);
		if (phase == FLEET_MEASURE)
			latency_add(&round->recall, granted - asked);
	}
	return NULL;
}

static void refuse_one_session(const struct options *options) {
	if (options->sessions > 1)
		return;
	fprintf(stderr, "load-lockd: --sessions: the recall workload requires at least 2 sessions\n");
	exit(OPTIONS_EXIT_USAGE);
}

void lockd_recall(const struct options *options) {
	static struct round round;
	struct report report;
	struct fleet fleet;
	pthread_t thread;
	double seconds;

	refuse_one_session(options);
	fleet_open(&fleet, options, options->sessions);
	round.fleet = &fleet;
	(void)snprintf(round.kept, sizeof round.kept, "%s/recall/kept", options->prefix);
	(void)snprintf(round.plain, sizeof round.plain, "%s/recall/plain", options->prefix);
	if (pthread_create(&thread, NULL, run_round, &round) != 0)
		fleet_fail_because("threads", "cannot be started");
	seconds = fleet_run(&fleet);
	(void)pthread_join(thread, NULL);
	report = report_begin(stdout, options, seconds);
	report_rate(&report, round.recall.count, seconds);
	report_latency(&report, "recall_us", &round.recall);
	report_latency(&report, "acquire_us", &round.acquire);
	report_end(&report);
	fleet_close(&fleet);
}
