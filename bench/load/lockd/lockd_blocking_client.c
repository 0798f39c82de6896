/* SPDX-License-Identifier: Apache-2.0 */
/* The workload `client` for lockd. */
#include "bench/load/common/blocking_client.h"
#include "bench/load/lockd/lockd_fleet.h"
#include "bench/load/lockd/lockd_workloads.h"

struct holder {
	struct fleet fleet;
	const char *name;
	uint64_t token;
};

static void acquire(void *user) {
	struct holder *holder = user;
	struct lockd_grant grant;
	enum lockd_status status;

	status = lockd_acquire(holder->fleet.sessions[0], holder->name, NULL, LOCKD_FOREVER, LOCKD_FOREVER, &grant);
	if (status != LOCKD_OK)
		fleet_fail(holder->fleet.clients[0], "acquire", status);
	if (grant.token <= holder->token)
		fleet_fail_because(holder->name, "the fencing token did not increase");
	holder->token = grant.token;
}

static void release(void *user) {
	struct holder *holder = user;
	enum lockd_status status = lockd_release(holder->fleet.sessions[0], holder->name, holder->token, LOCKD_FOREVER);

	if (status != LOCKD_OK)
		fleet_fail(holder->fleet.clients[0], "release", status);
}

void lockd_blocking_client(const struct options *options) {
	struct holder holder = {.name = options->prefix};

	fleet_open(&holder.fleet, options, 1);
	blocking_client_run(&(struct blocking_client){.acquire = acquire, .release = release, .user = &holder},
			    options);
	fleet_close(&holder.fleet);
}
