/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/transport/proxy.h"

#include "client-lib/src/client.h"

enum {
	/* How long an address that has worked before must fail until a proxy is used. When a leader fails, the other
	 * nodes name it until the election ends, and all its clients would ask them for a connection to it. */
	DIRECT_ONLY_US = 1000 * 1000,
	/* Consecutive proxied attempts after a direct one has timed out. A load balancer may choose a failed node or
	 * close an idle connection, and another direct attempt would delay the next keep-alive. */
	PROXIED_ATTEMPTS_MAX = 3,
};

enum rank { UNUSABLE, LAST_RESORT, USABLE };

static enum rank rank_proxy(const struct lockd_client *client, const struct lockd__endpoint *proxy,
			    const struct lockd__endpoint *target) {
	bool works = !proxy->error[0] && !proxy->through[0];

	if (proxy == target || !proxy->used || !proxy->passes)
		return UNUSABLE;
	if (proxy->greeted)
		return works && proxy->node != target->node ? USABLE : UNUSABLE;
	/* The address is not dialled while its last node is connected elsewhere, so an error may be outdated. */
	if (lockd__endpoint_is_covered(client, proxy))
		return works ? USABLE : LAST_RESORT;
	return works ? LAST_RESORT : UNUSABLE; /* for example, its last node has left the cluster */
}

const struct lockd__endpoint *lockd__proxy_find(const struct lockd_client *client,
						const struct lockd__endpoint *target) {
	const struct lockd__endpoint *best[LOCKD__ENDPOINTS_MAX];
	enum rank best_rank = LAST_RESORT;
	size_t n = 0;

	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++) {
		enum rank rank = rank_proxy(client, e, target);

		if (rank > best_rank) {
			best_rank = rank;
			n = 0;
		}
		if (rank == best_rank)
			best[n++] = e;
	}
	/* The process ID spreads clients over the proxies. */
	return n > 0 ? best[(client->pid + target->proxy_failures) % n] : NULL;
}

static bool is_requested(const struct lockd_client *client, const struct lockd__endpoint *target) {
	for (size_t i = 0; i < client->n_groups; i++)
		if (client->groups[i].leader.expected == target->node)
			return true;
	return target->pinned > 0;
}

/* The only connected node may be cut off from the majority, and then cannot name the leader. */
static bool may_know_leader(const struct lockd_client *client, const struct lockd__endpoint *target) {
	for (size_t i = 0; i < client->n_groups; i++)
		if (client->groups[i].leader.searching)
			return !target->reached;
	return false;
}

bool lockd__proxy_is_wanted(const struct lockd_client *client, const struct lockd__endpoint *target) {
	return target->node != 0 && (is_requested(client, target) || may_know_leader(client, target)) &&
	       lockd__proxy_find(client, target);
}

const struct lockd__endpoint *lockd__proxy_next(const struct lockd_client *client, const struct lockd__endpoint *target,
						int64_t now_us) {
	if (target->failures == 0 || target->refused || !lockd__proxy_is_wanted(client, target))
		return NULL;
	if (target->reached && now_us - target->failing_us < DIRECT_ONLY_US)
		return NULL;
	if (target->through[0] &&
	    !(target->timed_out && target->proxied_attempts < PROXIED_ATTEMPTS_MAX && is_requested(client, target)))
		return NULL;
	return lockd__proxy_find(client, target);
}
