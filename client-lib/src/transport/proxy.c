/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/transport/proxy.h"

#include "client-lib/src/client.h"

#include <string.h>

enum {
	/* How long an address that has worked before must fail until a proxy is used. When a leader fails, the other
	 * nodes name it until the election ends, and all its clients would ask them for a connection to it. */
	DIRECT_ONLY_US = 1000 * 1000,
	/* Consecutive proxied attempts after a direct one has timed out. A load balancer may choose a failed node or
	 * close an idle connection, and another direct attempt would delay the next keep-alive. */
	PROXIED_ATTEMPTS_MAX = 3,
};

_Static_assert(LOCKD__ENDPOINTS_MAX <= 64, "proxies_tried has one bit for each endpoint");

enum rank { UNUSABLE, LAST_RESORT, USABLE };

typedef enum rank rank_function(const struct lockd_client *client, const struct lockd__endpoint *proxy,
				const struct lockd__endpoint *target);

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

static const struct lockd__endpoint *find_best(const struct lockd_client *client, const struct lockd__endpoint *target,
					       rank_function *rank_of) {
	const struct lockd__endpoint *best[LOCKD__ENDPOINTS_MAX];
	enum rank best_rank = LAST_RESORT;
	size_t n = 0;

	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++) {
		enum rank rank = rank_of(client, e, target);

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

const struct lockd__endpoint *lockd__proxy_find(const struct lockd_client *client,
						const struct lockd__endpoint *target) {
	return find_best(client, target, rank_proxy);
}

bool lockd__proxy_is_balancer(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	bool hides = false;

	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++) {
		if (!e->used || !e->learned)
			continue;
		if (e->reached && strcmp(e->address, endpoint->address) != 0)
			return false;
		hides = true;
	}
	return hides && endpoint->address[0] != '/';
}

uint64_t lockd__proxy_bit(const struct lockd_client *client, const struct lockd__endpoint *proxy) {
	return UINT64_C(1) << (proxy - client->endpoints);
}

static bool follows(const struct lockd_client *client, const struct lockd__endpoint *proxy, uint32_t leader) {
	for (size_t i = 0; leader != 0 && i < client->n_groups; i++)
		if (client->groups[i].leader.expected == leader && proxy->leaders[i] == leader)
			return true;
	return false;
}

static enum rank rank_follower(const struct lockd_client *client, const struct lockd__endpoint *proxy,
			       const struct lockd__endpoint *target) {
	if (!proxy->greeted || !proxy->passes || proxy->node == target->node || !follows(client, proxy, target->node) ||
	    target->proxies_tried & lockd__proxy_bit(client, proxy))
		return UNUSABLE;
	/* A connection stays proxied until the next probe of its link, so the node's own address may work again. */
	if (proxy->through[0])
		return target->reached ? LAST_RESORT : UNUSABLE;
	return USABLE;
}

const struct lockd__endpoint *lockd__proxy_find_follower(const struct lockd_client *client,
							 const struct lockd__endpoint *target) {
	return find_best(client, target, rank_follower);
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
	const struct lockd__endpoint *follower;

	if (target->failures == 0 || target->refused || !lockd__proxy_is_wanted(client, target))
		return NULL;
	/* Pacing can delay the first attempt beyond that time. A proxied connection costs three handshakes in the end. */
	if (target->reached && (now_us - target->failing_us < DIRECT_ONLY_US ||
				(target->failures == 1 && client->spread_us > 0 && !target->through[0])))
		return NULL;
	follower = lockd__proxy_find_follower(client, target);
	/* After a failed attempt, a direct one before the next follower would cost a second of the lease. */
	if (follower && target->failures > 1)
		return follower;
	if (target->through[0] &&
	    !(target->timed_out && target->proxied_attempts < PROXIED_ATTEMPTS_MAX && is_requested(client, target)))
		return NULL;
	return follower ? follower : lockd__proxy_find(client, target);
}
