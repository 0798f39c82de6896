/* SPDX-License-Identifier: Apache-2.0 */
/* When this process saw an index applied, roughly: what "held since" shows to people, and how long locks were held.
 * It also estimates a follower's lag, but safety must not depend on it.
 * The longer ago, the rougher: levels of marks, each with twice the grain of the one before, so that a time is off by a
 * thirtieth of its age or by the smallest grain. */
#ifndef LOCKD_NODE_SIGHTING_H
#define LOCKD_NODE_SIGHTING_H

#include <raft/raft.h>

enum {
	SIGHTING_GRAIN_US = 250, /* of the first level */
	SIGHTING_LEVELS = 32,    /* the last one reaches back for a year and more */
	SIGHTING_MARKS = 64,     /* per level; a power of 2 */
};

struct sightings {
	struct sighting_level {
		struct sighting {
			raft_index index;
			raft_usec at; /* mono */
		} marks[SIGHTING_MARKS]; /* a ring */
		uint64_t n;              /* that there ever were */
	} levels[SIGHTING_LEVELS];
	struct sighting first;
	raft_index last; /* applied */
};

/* The entries since the previous call, up to `index`, are applied at that time. */
void sightings_add(struct sightings *sightings, raft_index index, raft_usec at);
/* When `index` was seen applied; of what was applied before the first sighting, when that was. `now` when it was not seen. */
raft_usec sightings_find(const struct sightings *sightings, raft_index index, raft_usec now);

#endif
