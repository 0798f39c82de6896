/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/serve/sighting.h"


static const struct sighting *sighting_at(const struct sighting_level *level, uint64_t number) {
	return &level->marks[number % SIGHTING_MARKS];
}

void sightings_add(struct sightings *sightings, raft_index index, raft_usec at) {
	/* A mark has the first index of its batch. Otherwise the batch would get the time of the previous mark. */
	const struct sighting mark = {.index = sightings->last + 1, .at = at};
	raft_usec grain = SIGHTING_GRAIN_US;

	if (sightings->last == 0)
		sightings->first = (struct sighting){.index = index, .at = at};
	sightings->last = index;
	/* Whoever is within a grain of a level's last mark is so on all further levels. */
	for (int i = 0; i < SIGHTING_LEVELS; i++, grain *= 2) {
		struct sighting_level *level = &sightings->levels[i];

		if (level->n > 0 && at - sighting_at(level, level->n - 1)->at < grain)
			return;
		level->marks[level->n++ % SIGHTING_MARKS] = mark;
	}
}

/* The last mark that is not behind the index. The level has one. */
static raft_usec sighting_level_find(const struct sighting_level *level, raft_index index) {
	uint64_t low = level->n > SIGHTING_MARKS ? level->n - SIGHTING_MARKS : 0, high = level->n;

	while (high - low > 1) {
		uint64_t middle = low + (high - low) / 2;

		if (sighting_at(level, middle)->index <= index)
			low = middle;
		else
			high = middle;
	}
	return sighting_at(level, low)->at;
}

raft_usec sightings_find(const struct sightings *sightings, raft_index index, raft_usec now) {
	if (index > sightings->last)
		return now;
	for (int i = 0; i < SIGHTING_LEVELS && index > sightings->first.index; i++) {
		const struct sighting_level *level = &sightings->levels[i];
		uint64_t oldest = level->n > SIGHTING_MARKS ? level->n - SIGHTING_MARKS : 0;

		if (sighting_at(level, oldest)->index <= index)
			return sighting_level_find(level, index);
	}
	return sightings->first.at;
}
