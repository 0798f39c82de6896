/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/rpc/group_scan.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/rpc/page.h"

#include <stdlib.h>

struct probe {
	struct lockd__request *request; /* NULL: not sent; freed once the waiter is done */
	struct lockd__waiter waiter;
};

struct probes {
	struct lockd__condition answered;
	int64_t until_us;
	struct probe groups[LIMIT_GROUPS_MAX];
};

static enum lockd_status send_probe(struct lockd_client *client, const struct lockd__scan *scan, struct probes *probes,
				    uint32_t group) {
	struct lockd__request *request = lockd__request_new(client, NULL, scan->kind, scan->prefix, NULL);
	struct probe *probe = &probes->groups[group - 1];
	enum lockd_status status;

	if (!request)
		return LOCKD_NO_MEMORY;
	request->group = group;
	request->as.read.limit = 1;
	/* Without a leader, a standby replica can be hours behind, and only a stale read reports its age. */
	request->no_standby = scan->read && scan->read->level == LOCKD_READ_SESSION;
	status = lockd__page_aim(client, request, scan->read, &(struct lockd_answer){0}, probes->until_us);
	if (status != LOCKD_OK) {
		lockd__request_free(request);
		return status;
	}
	probe->request = request;
	probe->waiter.together = &probes->answered;
	request->waiter = &probe->waiter;
	lockd__request_submit(client, request);
	return LOCKD_OK;
}

/* Waits until one of the `wanted` groups has responded. */
static enum lockd_status await_group(struct lockd_client *client, const struct lockd__scan *scan, struct probes *probes,
				     uint64_t wanted, uint32_t *ret_group) {
	enum lockd_status status = LOCKD_OK;

	for (uint32_t i = 0; i < LIMIT_GROUPS_MAX && status == LOCKD_OK; i++)
		if ((wanted >> i & 1) && !probes->groups[i].request)
			status = send_probe(client, scan, probes, i + 1);
	while (status == LOCKD_OK) {
		for (uint32_t i = 0; i < LIMIT_GROUPS_MAX; i++)
			if ((wanted >> i & 1) && probes->groups[i].waiter.done) {
				*ret_group = i + 1;
				return probes->groups[i].waiter.status;
			}
		if (lockd__clock_us() >= probes->until_us)
			return LOCKD_UNREACHABLE;
		lockd__driver_wait(client, &probes->answered, probes->until_us);
	}
	return status;
}

/* `probes` is NULL for a complete scan. */
static enum lockd_status read_groups(struct lockd_client *client, const struct lockd__scan *scan,
				     struct probes *probes) {
	enum lockd_status status = LOCKD_OK;
	bool any = false;
	uint64_t wanted;

	while (status == LOCKD_OK && (wanted = scan->remaining(client, scan->user))) {
		uint32_t group = (uint32_t)__builtin_ctzll(wanted) + 1;

		if (probes)
			status = await_group(client, scan, probes, wanted, &group);
		if (status == LOCKD_OK)
			status = scan->fetch(client, group, scan->user);
		any = any || status == LOCKD_OK;
	}
	if (!probes || !any || (status != LOCKD_UNREACHABLE && status != LOCKD_DEADLINE && status != LOCKD_DISK_FULL))
		return status;
	scan->partial->missing = scan->remaining(client, scan->user);
	return LOCKD_OK;
}

enum lockd_status lockd__scan_run(struct lockd_client *client, const struct lockd__scan *scan, int64_t deadline_us) {
	struct probes *probes;
	enum lockd_status status;

	/* The first handshake reports the number of groups. An uninitialised node reports none, but can serve a stale
	 * read, so half of the time is kept for that. */
	if (scan->partial)
		lockd__groups_await(client,
				    deadline_us == LOCKD__NEVER ? deadline_us : (lockd__clock_us() + deadline_us) / 2);
	if (!scan->partial || client->n_groups == 1)
		return read_groups(client, scan, NULL);

	probes = calloc(1, sizeof *probes);
	if (!probes)
		return LOCKD_NO_MEMORY;
	probes->until_us = scan->partial->wait_until_us < deadline_us ? scan->partial->wait_until_us : deadline_us;
	status = read_groups(client, scan, probes);
	for (struct probe *probe = probes->groups; probe < probes->groups + LIMIT_GROUPS_MAX; probe++) {
		if (probe->request)
			(void)lockd__waiter_wait(client, &probe->waiter, probe->request, 0);
		free(probe->waiter.body);
	}
	free(probes);
	return status;
}
