/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the library returns to full speed once the faults have ended. */
#include "client-lib/src/client.h"
#include "tests/sim/library/checker.h"
#include "tests/sim/library/program.h"
#include "tests/sim/library/socket.h"
#include "tests/sim/sim.h"

#include <limits.h>
#include <lockd/lease.h>
#include <lockd/watch.h>

enum { BURST = 8, TIMEOUT_MS = 20000, UNKNOWN_TOKEN = 1, POLL_US = 5000 };

enum burst_kind { BURST_WITHDRAW, BURST_KEEP_ALIVE, BURST_RELEASE, BURST_LOOK };

static void on_lease(void *running, enum lockd_status status, const struct lockd_lease *lease) {
	(void)status;
	(void)lease;
	--*(unsigned *)running;
}

static void on_view(void *running, enum lockd_status status, const struct lockd_view *view) {
	(void)view;
	on_lease(running, status, NULL);
}

static enum lockd_status start(struct lockd_client *client, enum burst_kind kind, const char *name, unsigned *running) {
	switch (kind) {
	case BURST_WITHDRAW: return lockd_lease_withdraw_async(client, name, "burst", 0, TIMEOUT_MS, on_lease, running);
	case BURST_KEEP_ALIVE:
		return lockd_lease_keep_alive_async(client, name, UNKNOWN_TOKEN, TIMEOUT_MS, on_lease, running);
	case BURST_RELEASE:
		return lockd_lease_release_async(client, name, UNKNOWN_TOKEN, 0, TIMEOUT_MS, on_lease, running);
	default: return lockd_look_async(client, name, TIMEOUT_MS, on_view, running);
	}
}

void slowdown_overload(struct program *program) {
	struct process *process = &program->process;
	const char *name = program->library->names[0];
	const struct lockd__group *group = lockd__group_of_slot(process->client, lockd_slot_of(name));
	enum burst_kind kind = (enum burst_kind)program_draw(program, BURST_WITHDRAW, BURST_LOOK);
	uint64_t map_changes = process->client->map.changes;
	unsigned running = BURST;

	process->refusals = BURST;
	process->busy_replies = 0;
	for (unsigned i = 0; i < BURST; i++)
		if (start(process->client, kind, name, &running) != LOCKD_OK)
			running--;
	while (running > 0)
		process_sleep(POLL_US);
	/* Each request of the burst has widened the window, unless a node was busy too or the lock has moved. */
	if (process->busy_replies != BURST || map_changes != process->client->map.changes)
		return;
	process->sim->totals.library_windows_widened += group->prompt_max != UINT_MAX;
	if (group->prompt_max < BURST / 2)
		verdict_fail(VERDICT_LIVENESS, "P12 window-stays-small",
			     "p%u has a window of %u after %d replies to requests of kind %d", process->id,
			     group->prompt_max, BURST, (int)kind);
}

void slowdown_silence_follower(struct program *program) {
	enum { POLLS = 3 };
	struct process *process = &program->process;
	struct lockd_client *client = process->client;
	const struct lockd__node *follower = NULL;
	int64_t connected_us;

	LOCKD__EACH_NODE (node, &client->transport)
		if (node->connection && !node->has_left &&
		    !(client->transport.demand.needed & lockd__node_bit(&client->transport, node)))
			follower = node;
	if (!follower)
		return;
	connected_us = follower->connection->phase_us;
	socket_silence(follower->connection->socket);
	process->sim->totals.library_followers_silenced++;
	for (int polls = 0; follower->connection && follower->connection->phase_us == connected_us; polls++) {
		struct lockd_node_list *nodes = NULL;

		if (polls > POLLS) {
			verdict_fail(VERDICT_LIVENESS, "P12 connection-stays-silent",
				     "p%u keeps a silent connection to n%u after %d polls", process->id, follower->id,
				     polls);
			return;
		}
		checker_status(program, "nodes", lockd_nodes(client, TIMEOUT_MS, &nodes), STATUS_NO_REPLY);
		lockd_node_list_free(nodes);
	}
}

const char *slowdown_look(const struct program *program) {
	struct lockd_client *client = program->process.client;

	for (const struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		if (group->leader.node != 0 && group->prompt_max != UINT_MAX)
			return "a client's window stays limited";
	LOCKD__EACH_NODE (node, &client->transport)
		if (node->connection && node->connection->toward && !program->process.behind_balancer)
			return "a client's connection stays proxied";
	return NULL;
}
