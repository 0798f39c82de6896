/* SPDX-License-Identifier: Apache-2.0 */
/* The workload `client` for lockd. */
#include "bench/load/common/blocking_client.h"
#include "bench/load/lockd/lockd_fleet.h"
#include "bench/load/lockd/lockd_workloads.h"

#include <dlfcn.h>
#include <string.h>

typedef enum lockd_status set_release_mode_fn(struct lockd_hold *hold, enum lockd_release_mode mode);

struct holder {
	struct fleet fleet;
	const char *name;
	uint64_t token;
	/* For --api nowait. */
	struct lockd_hold *hold;
	set_release_mode_fn *set_release_mode;
};

static void note_token(struct holder *holder, uint64_t token) {
	if (token <= holder->token)
		fleet_fail_because(holder->name, "the fencing token did not increase");
	holder->token = token;
}

static void acquire(void *user) {
	struct holder *holder = user;
	struct lockd_grant grant;
	enum lockd_status status;

	status = lockd_acquire(holder->fleet.sessions[0], holder->name, NULL, LOCKD_FOREVER, LOCKD_FOREVER, &grant);
	if (status != LOCKD_OK)
		fleet_fail(holder->fleet.clients[0], "acquire", status);
	note_token(holder, grant.token);
}

static void release(void *user) {
	struct holder *holder = user;
	enum lockd_status status = lockd_release(holder->fleet.sessions[0], holder->name, holder->token, LOCKD_FOREVER);

	if (status != LOCKD_OK)
		fleet_fail(holder->fleet.clients[0], "release", status);
}

static void acquire_hold(void *user) {
	struct holder *holder = user;
	const struct lockd_with with = {
		.size = sizeof with, .names = &holder->name, .n_names = 1, .wait_ms = LOCKD_FOREVER};
	enum lockd_status status = lockd_acquire_with(holder->fleet.sessions[0], &with, LOCKD_FOREVER, &holder->hold);

	if (status != LOCKD_OK)
		fleet_fail(holder->fleet.clients[0], "acquire", status);
	note_token(holder, lockd_hold_token(holder->hold, NULL));
}

static void release_without_waiting(void *user) {
	struct holder *holder = user;
	enum lockd_status status = holder->set_release_mode(holder->hold, LOCKD_RELEASE_NOWAIT);

	if (status == LOCKD_OK)
		status = lockd_hold_release(holder->hold, 0, LOCKD_FOREVER);
	if (status != LOCKD_OK)
		fleet_fail(holder->fleet.clients[0], "release", status);
}

/* A direct reference would keep this program from starting with the older library of bench --compare. */
static set_release_mode_fn *find_set_release_mode(void) {
	void *symbol = dlsym(RTLD_DEFAULT, "lockd_hold_set_release_mode");
	set_release_mode_fn *function;

	if (!symbol)
		fleet_fail_because("--api nowait",
				   "liblockd has no lockd_hold_set_release_mode(); use a newer library");
	memcpy(&function, &symbol, sizeof function);
	return function;
}

void lockd_blocking_client(const struct options *options) {
	struct holder holder = {.name = options->prefix};
	struct blocking_client client = {.acquire = acquire, .release = release, .user = &holder};

	if (options->api == OPTIONS_NOWAIT) {
		holder.set_release_mode = find_set_release_mode();
		client.acquire = acquire_hold;
		client.release = release_without_waiting;
	}
	fleet_open(&holder.fleet, options, 1);
	blocking_client_run(&client, options);
	fleet_close(&holder.fleet);
}
