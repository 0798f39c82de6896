/* SPDX-License-Identifier: Apache-2.0 */
/* The two clients of bench/disturbances. holder: keeps one lock and reports whether it lost it. probe: keeps acquiring
 * free locks and reports when they were granted. etcd_disturbed.go must behave in the same way. */
#include "bench/load/lockd/lockd_fleet.h"
#include "bench/load/lockd/lockd_workloads.h"

enum { PROBE_TIMEOUT_MS = 2000, PROBE_PAUSE_MS = 100, HOLDER_TIMEOUT_MS = 20000 };

static void say_ready(void) {
	puts("{\"ready\": true}");
	(void)fflush(stdout);
}

void lockd_holder(const struct options *options) {
	struct lockd_grant grant;
	enum lockd_status status;
	struct fleet fleet;

	fleet_open(&fleet, options, 1);
	status = lockd_acquire(fleet.sessions[0], options->prefix, NULL, 0, HOLDER_TIMEOUT_MS, &grant);
	if (status != LOCKD_OK)
		fleet_fail(fleet.clients[0], "acquire", status);
	say_ready();
	while (getchar() != EOF)
		;
	/* A successful release proves that the cluster still had this grant. */
	status = lockd_session_get_state(fleet.sessions[0]) == LOCKD_EXPIRED
			 ? LOCKD_SESSION_EXPIRED
			 : lockd_release(fleet.sessions[0], options->prefix, grant.token, HOLDER_TIMEOUT_MS);
	if (status != LOCKD_OK && status != LOCKD_SESSION_EXPIRED && status != LOCKD_NOT_HOLDER)
		fleet_fail(fleet.clients[0], "release", status);
	printf("{\"lost\": %s}\n", status == LOCKD_OK ? "false" : "true");
	fleet_close(&fleet);
}

/* Replaces an expired session. Returns false if that is not possible yet. */
static bool ensure_session(struct fleet *fleet) {
	const struct lockd_session_options options = {.ttl_ms = fleet->options->ttl_ms};
	struct lockd_session *session;

	if (lockd_session_get_state(fleet->sessions[0]) != LOCKD_EXPIRED)
		return true;
	if (lockd_session_open(fleet->clients[0], &options, PROBE_TIMEOUT_MS, &session) != LOCKD_OK)
		return false;
	(void)lockd_session_close(fleet->sessions[0], 0); /* It has expired, so only the handle remains. */
	fleet->sessions[0] = session;
	return true;
}

/* Each attempt uses a new name, so that an attempt that timed out cannot block the next one. */
void lockd_probe(const struct options *options) {
	const char *separator = "";
	struct fleet fleet;
	int64_t end_ns;

	fleet_open(&fleet, options, 1);
	say_ready();
	end_ns = latency_now_ns() + (int64_t)(options->seconds * 1e9);
	printf("{\"grants_s\": [");
	for (unsigned attempt = 0; latency_now_ns() < end_ns; attempt++) {
		char name[FLEET_NAME_BYTES];
		struct lockd_grant grant;

		(void)snprintf(name, sizeof name, "%s/%u", options->prefix, attempt);
		if (ensure_session(&fleet) &&
		    lockd_acquire(fleet.sessions[0], name, NULL, LOCKD_FOREVER, PROBE_TIMEOUT_MS, &grant) == LOCKD_OK) {
			printf("%s%.3f", separator, (double)latency_now_ns() / 1e9);
			separator = ", ";
			/* A lock that stays held affects no later attempt. */
			(void)lockd_release(fleet.sessions[0], name, grant.token, PROBE_TIMEOUT_MS);
		}
		fleet_sleep(PROBE_PAUSE_MS / 1e3);
	}
	puts("]}");
	(void)fflush(stdout);
	fleet_close(&fleet);
}
