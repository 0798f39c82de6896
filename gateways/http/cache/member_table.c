/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/cache/member_table.h"
#include "common/system/clock.h"
#include "gateways/http/cache/node_poller.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

enum { MEMBERS_MAX = 2 * LIMIT_NODES_MAX /* during a change */, LOOKUP_MS = 10000, AVOID_MS = 10000 };

/* It is static because a lookup can outlast the gateway's other state. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static uint32_t leader;
static struct row {
	struct member member; /* node 0: the row is unused */
	char host[LOOKUP_HOST_BYTES_MAX];
	struct lookup lookup;
	atomic_bool is_resolving;
	int64_t lookup_ms; /* when the next lookup is due */
	int64_t avoided_until_ms, succeeded_ms;
} rows[MEMBERS_MAX];
_Atomic int64_t member_table_heard_ms;

/* The lookup module keeps the result for lookup_last_good(). */
static void on_resolved(void *row, const struct lookup_answer *) {
	((struct row *)row)->is_resolving = false;
}

static void resolve(struct row *row) {
	struct lookup_answer answer;
	int r;

	row->lookup_ms = clock_ms() + LOOKUP_MS;
	row->is_resolving = true;
	r = lookup_begin(&row->lookup, row->host, on_resolved, row, &answer);
	if (r != 0)
		row->is_resolving = false;
	if (r > 0 && answer.n > 0)
		row->member.resolved = answer;
}

static void update_row(struct row *row, const struct lockd_peer_info *peer) {
	const char *address = peer ? peer->client_address : "", *port = strrchr(address, ':');
	const int bracket = *address == '[';

	if (!peer || !port || *address == '/' || strlen(address) >= sizeof row->member.address) {
		row->member.node = 0;
		return;
	}
	if (row->member.node != peer->node || strcmp(row->member.address, address) != 0) {
		row->member = (struct member){.node = peer->node};
		(void)snprintf(row->member.address, sizeof row->member.address, "%s", address);
		(void)snprintf(row->host, sizeof row->host, "%.*s", (int)(port - address) - 2 * bracket,
			       address + bracket);
		row->lookup_ms = row->avoided_until_ms = 0;
	}
	if (!row->is_resolving && row->lookup_ms <= clock_ms())
		resolve(row);
}

void member_table_update(const struct lockd_node_info *from) {
	(void)node_poller_reaches_cluster(); /* selects the polling rate that MEMBER_CUT_OFF_MS assumes */
	member_table_heard_ms = clock_ms();
	(void)pthread_mutex_lock(&mutex);
	leader = from->leader;
	for (size_t i = 0; i < MEMBERS_MAX; i++)
		update_row(&rows[i], i < from->n_peers ? &from->peers[i] : NULL);
	(void)pthread_mutex_unlock(&mutex);
}

/* Lower is better. Among members that have all failed, the one whose failure is the oldest gets a turn. */
static int64_t rank(const struct row *row, int64_t now_ms) {
	return row->avoided_until_ms > now_ms ? row->avoided_until_ms : row->member.node != leader;
}

bool member_table_find(uint32_t node, struct member *ret) {
	const int64_t now_ms = clock_ms();
	const struct row *best = NULL;
	struct lookup_answer latest = {0};

	(void)pthread_mutex_lock(&mutex);
	for (const struct row *row = rows; row < rows + MEMBERS_MAX; row++)
		if (row->member.node &&
		    (node ? row->member.node == node : !best || rank(row, now_ms) < rank(best, now_ms)))
			best = row;
	if (best) {
		*ret = best->member;
		lookup_last_good(best->host, &latest);
	}
	(void)pthread_mutex_unlock(&mutex);
	if (latest.n > 0)
		ret->resolved = latest;
	return best != NULL;
}

void member_table_note(uint32_t node, bool has_succeeded) {
	const int64_t now_ms = clock_ms();

	(void)pthread_mutex_lock(&mutex);
	for (struct row *row = rows; row < rows + MEMBERS_MAX; row++)
		if (now_ms - member_table_heard_ms >= MEMBER_CUT_OFF_MS) {
			row->avoided_until_ms = 0; /* the failures say nothing about the members */
		} else if (row->member.node == node && has_succeeded) {
			row->succeeded_ms = now_ms;
			row->avoided_until_ms = 0;
		} else if (row->member.node == node && now_ms - row->succeeded_ms >= MEMBER_SLOW_MS) {
			row->avoided_until_ms = now_ms + AVOID_MS;
			row->lookup_ms = 0; /* the member may have moved */
		}
	(void)pthread_mutex_unlock(&mutex);
}
