/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/base/slot_map.h"

#include "lockd/node/replica.h"

void map_learn(struct replica *replica) {
	struct map *map = &replica->node->map;
	uint32_t edition = map->edition + 1;

	for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++) {
		const struct state_place *place = state_get_place(replica->state, slot);

		if (place->stay <= map->slots[slot].stay)
			continue;
		map->slots[slot] =
			(struct slot_map_entry){.group = place->group, .stay = place->stay, .edition = edition};
		map->edition = edition;
	}
}

static uint32_t slot_map_or_initial(const struct map *map, uint32_t slot, uint32_t group) {
	return group > 0 ? group : 1 + slot % map->dealt;
}

uint32_t map_find(const struct node *node, uint32_t slot) {
	return slot_map_or_initial(&node->map, slot, node->map.slots[slot].group);
}

uint32_t slot_map_find_in(const struct replica *replica, uint32_t slot) {
	return slot_map_or_initial(&replica->node->map, slot, state_get_place(replica->state, slot)->group);
}

void map_fill(struct node *node, uint32_t edition, Client__HelloReply *reply) {
	const struct map *map = &node->map;
	size_t n = 0;

	for (uint32_t slot = 0; edition < map->edition && slot < LIMIT_SLOTS; slot++)
		n += map->slots[slot].edition > edition;
	reply->n_slots = reply->n_slot_groups = reply->n_slot_stays = n;
	if (n == 0)
		return;

	reply->slots = turn_alloc(&node->turn, 3 * n * sizeof *reply->slots);
	reply->slot_groups = reply->slots + n;
	reply->slot_stays = reply->slots + 2 * n;
	for (uint32_t slot = 0, i = 0; i < n; slot++) {
		if (map->slots[slot].edition <= edition)
			continue;
		reply->slots[i] = slot;
		reply->slot_groups[i] = map->slots[slot].group;
		reply->slot_stays[i++] = map->slots[slot].stay;
	}
}
