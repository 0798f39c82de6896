/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/rpc/group.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include "api/slot.h"

#include <limits.h>
#include <string.h>

void lockd__groups_init(struct lockd_client *client) {
	client->n_groups = client->map.dealt = 1;
	for (uint32_t i = 0; i < LIMIT_GROUPS_MAX; i++) {
		struct lockd__group *group = &client->groups[i];

		group->client = client;
		group->number = i + 1;
		group->prompt_max = UINT_MAX;
		RB_INIT(&group->waiting);
	}
}

void lockd__groups_forget(struct lockd_client *client) {
	client->map = (struct lockd__map){.dealt = 1, .changes = client->map.changes};
	for (struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		group->leader.expected = group->leader.term_max = 0;
	client->n_groups = 1;
	lockd__requests_place(client);
	lockd__observe_place(client);
}

/* Returns true if any slot has moved. A node may report a slot's new group before it lists that group. */
static bool learn_slots(struct lockd_client *client, const Client__HelloReply *reply) {
	struct lockd__map *map = &client->map;
	bool moved = false;

	for (size_t i = 0; i < reply->n_slots && i < reply->n_slot_groups && i < reply->n_slot_stays; i++) {
		uint32_t slot = reply->slots[i], group = reply->slot_groups[i];

		if (slot >= LIMIT_SLOTS || group == 0 || group > LIMIT_GROUPS_MAX ||
		    reply->slot_stays[i] <= map->stays[slot])
			continue;
		map->stays[slot] = reply->slot_stays[i];
		map->groups[slot] = (uint8_t)group;
		if (group > client->n_groups)
			client->n_groups = group;
		moved = true;
	}
	return moved;
}

void lockd__groups_learn(struct lockd_client *client, const Client__HelloReply *reply) {
	size_t n = 1 + reply->n_groups, n_before = client->n_groups;
	struct lockd__map *map = &client->map;
	uint32_t stays_before[LIMIT_SLOTS];
	bool moved;

	/* An uninitialised node reports only one group, and a lagging node may report too few. */
	if (reply->incarnation.len == 0 || n > LIMIT_GROUPS_MAX)
		return;
	if (n > n_before)
		client->n_groups = n;
	if (n_before == 1 && reply->dealt > 1 && reply->dealt <= n)
		map->dealt = reply->dealt;
	memcpy(stays_before, map->stays, sizeof stays_before);
	moved = learn_slots(client, reply);
	if (!moved && client->n_groups == n_before)
		return;

	map->changes++;
	map->changing = true;
	if (moved)
		lockd__migrate_sessions(client, stays_before);
	lockd__requests_place(client);
	lockd__observe_place(client);
	lockd__watch_widen(client, n_before);
	map->changing = false;
	lockd__client_kick(client);
}

void lockd__groups_await(struct lockd_client *client, int64_t deadline_us) {
	if (!client->transport.incarnated) {
		client->wanted_us = lockd__clock_us();
		lockd__client_kick(client);
	}
	while (!client->transport.incarnated && !client->handle.closing && lockd__clock_us() < deadline_us)
		lockd__driver_wait(client, &client->handle.left, deadline_us);
}

struct lockd__group *lockd__group_find(struct lockd_client *client, uint32_t number) {
	return &client->groups[number > 0 && number <= client->n_groups ? number - 1 : 0];
}

uint32_t lockd_slot_of(const char *name) {
	return name ? slot_of_name(name, strlen(name)) : 0;
}

struct lockd__group *lockd__group_of_slot(struct lockd_client *client, uint32_t slot) {
	const struct lockd__map *map = &client->map;

	return &client->groups[map->stays[slot] > 0 ? map->groups[slot] - 1U : slot % map->dealt];
}

uint32_t lockd__slot_generation(const struct lockd__group *group) {
	const struct lockd__map *map = &group->client->map;
	uint32_t stay = 0;

	for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++)
		if (map->groups[slot] == group->number && map->stays[slot] > stay)
			stay = map->stays[slot];
	return stay;
}

uint32_t lockd__group_on_wire(const struct lockd__group *group) {
	return group->number == LOCKD__GROUP_MEMBERS ? 0 : group->number;
}
