/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/transport/proxy.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <string.h>

static_assert(LOCKD__ENDPOINTS_MAX <= 64, "race.tried has one bit for each endpoint");

enum rank { UNUSABLE, LAST_RESORT, USABLE, FOLLOWER };

static uint64_t bit_of(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	return UINT64_C(1) << (endpoint - client->endpoints);
}

bool lockd__proxy_is_balancer(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	bool hides = false;

	if (client->uses_tunnels)
		return true;
	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++) {
		if (!e->used || !e->learned)
			continue;
		if (e->reached && strcmp(e->address, endpoint->address) != 0)
			return false;
		hides = true;
	}
	return hides && endpoint->address[0] != '/';
}

static bool is_needed_leader(const struct lockd__group *group, uint32_t node) {
	return node != 0 && (group->leader.expected == node || group->leader.node == node);
}

bool lockd__proxy_is_needed(const struct lockd_client *client, const struct lockd__endpoint *target) {
	for (const struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++) {
		/* The only connected node may be cut off from the majority, and then cannot name the leader. */
		const bool may_know_leader = group->leader.searching && !target->reached;

		if (is_needed_leader(group, target->node) ||
		    (may_know_leader && lockd__endpoint_is_any_greeted(client)))
			return target->node != 0;
	}
	return target->node != 0 && target->pinned > 0;
}

static bool follows(const struct lockd_client *client, const struct lockd__endpoint *proxy, uint32_t leader) {
	for (size_t i = 0; i < client->n_groups; i++)
		if (proxy->leaders[i] == leader && is_needed_leader(&client->groups[i], leader))
			return true;
	return false;
}

static enum rank rank_proxy(const struct lockd_client *client, const struct lockd__endpoint *proxy,
			    const struct lockd__endpoint *target) {
	bool works = !proxy->error[0] && !proxy->through[0];

	/* Its tunnel may not be open yet, and the gateway would connect a URL to the same node again. */
	if (client->uses_tunnels && proxy->used && proxy->learned && proxy->node != target->node && !proxy->greeted &&
	    proxy->failures <= 1)
		return target->suspect || target->greeted ? FOLLOWER : USABLE;
	if (proxy == target || !proxy->used || !proxy->passes || (proxy->greeted && proxy->node == target->node))
		return UNUSABLE;
	if (proxy->greeted && lockd__connection_owes_answer(proxy->connection) &&
	    lockd__clock_us() - proxy->connection->asked_us > LOCKD__REACH_US)
		works = false;
	if (proxy->greeted && works)
		return follows(client, proxy, target->node) ? FOLLOWER : USABLE;
	/* A connection stays proxied until the next probe of its link, so the node's own address may work again. */
	if (proxy->greeted && proxy->through[0]) {
		const bool reaches_nodes = target->reached && !lockd__proxy_is_balancer(client, target);

		return reaches_nodes && follows(client, proxy, target->node) ? LAST_RESORT : UNUSABLE;
	}
	/* The address is not dialled while its last node is connected elsewhere, so an error may be outdated. */
	if (!proxy->greeted && lockd__endpoint_is_covered(client, proxy))
		return works ? USABLE : LAST_RESORT;
	/* A firewall may have forgotten only the idle connection, and a load balancer can pick another node next. */
	works = works || proxy->greeted || (proxy->reached && lockd__proxy_is_balancer(client, proxy));
	return works ? LAST_RESORT : UNUSABLE;
}

static bool is_only_address(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		if (e->used && e != endpoint)
			return false;
	return true;
}

/* Without a load balancer, a second attempt at the same address can only replace a lost SYN. A new client's only address
 * may be a load balancer too. It gets few racers, because the client does not know the spread yet. */
static enum rank rank_own_address(const struct lockd_client *client, const struct lockd__endpoint *target) {
	enum { FIRST_RACERS_MAX = 2 };

	if (!target->connection || target->address[0] == '/')
		return UNUSABLE;
	if (!target->reached && !(client->uses_tunnels && target->learned))
		return is_only_address(client, target) && target->connection->phase > LOCKD__CONNECTING &&
				       target->race.n_started < FIRST_RACERS_MAX
			       ? USABLE
			       : UNUSABLE;
	if (lockd__proxy_is_balancer(client, target))
		return USABLE;
	return target->connection->phase == LOCKD__CONNECTING ? LAST_RESORT : UNUSABLE;
}

/* Returns one of the best paths that have at least `rank_min` and are not in `excluded`, or NULL. */
static const struct lockd__endpoint *find_best(const struct lockd_client *client, const struct lockd__endpoint *target,
					       enum rank rank_min, uint64_t excluded) {
	const struct lockd__endpoint *best[LOCKD__ENDPOINTS_MAX];
	size_t n = 0;

	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++) {
		enum rank rank = e == target ? rank_own_address(client, target) : rank_proxy(client, e, target);

		if (excluded & bit_of(client, e) || rank < rank_min)
			continue;
		if (rank > rank_min)
			n = 0;
		rank_min = rank;
		best[n++] = e;
	}
	/* The process ID spreads clients over the proxies. */
	return n > 0 ? best[(client->handle.pid + target->race.n_started) % n] : NULL;
}

bool lockd__proxy_exists(const struct lockd_client *client, const struct lockd__endpoint *target) {
	return find_best(client, target, LAST_RESORT, bit_of(client, target));
}

const struct lockd__endpoint *lockd__proxy_next(const struct lockd_client *client,
						const struct lockd__endpoint *target) {
	const bool may_proxy = lockd__proxy_is_needed(client, target) || (client->uses_tunnels && target->node != 0);
	const uint64_t excluded = may_proxy ? 0 : ~bit_of(client, target);
	const struct lockd__endpoint *way =
		find_best(client, target, LAST_RESORT, excluded | target->race.tried_in_round);

	return way ? way : find_best(client, target, LAST_RESORT, excluded);
}

void lockd__proxy_note_tried(const struct lockd_client *client, struct lockd__endpoint *target,
			     const struct lockd__endpoint *way) {
	struct lockd__race *race = &target->race;
	const uint64_t bit = bit_of(client, way);

	race->tried_in_round = race->tried_in_round & bit ? bit : race->tried_in_round | bit;
	race->tried |= bit;
}

void lockd__proxy_note_untried(const struct lockd_client *client, struct lockd__endpoint *target,
			       const struct lockd__endpoint *way) {
	target->race.tried_in_round &= ~bit_of(client, way);
	target->race.tried &= ~bit_of(client, way);
}

bool lockd__proxy_has_untried_follower(const struct lockd_client *client, const struct lockd__endpoint *target) {
	return find_best(client, target, FOLLOWER, target->race.tried);
}
