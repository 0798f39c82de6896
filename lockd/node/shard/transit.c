/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/shard/transit.h"

#include "lockd/node/replica.h"

enum {
	/* A holder with the default TTL has at least 6.5 s left, but lockctl stops its command about 3 s earlier. */
	TRANSIT_US_MAX = 3000 * 1000,
	/* An entry waits for the write in progress, and then for its own. */
	TRANSIT_WRITES_PER_COMMIT = 2,
	/* A full batch also takes its share of the syncs with which the store empties its WAL. */
	TRANSIT_WRITES_PER_BATCH = 3,
	/* Assumed throughput of the network, disks and CPUs. */
	TRANSIT_BYTES_PER_US = 8,
};

/* Returns 0 if it is unknown. Idle nodes probe their disks, so the result is never more than a few seconds old. */
static raft_usec transit_write_time(const struct node *node, uint32_t member) {
	const struct health_peer *peer = health_find_peer(node, member);

	if (member == node->id || !peer)
		return disk_speed_write_time(&node->health.speed);
	return health_hears(node, peer) ? peer->write_time : 0;
}

/* Whether a majority of the voters is known to write in less than `time`. */
static bool transit_quorum_is_faster(const struct replica *group, raft_usec time) {
	const struct raft_configuration *members = raft_members(group->raft, NULL);
	uint32_t voters = 0, faster = 0;

	for (uint16_t i = 0; i < members->n; i++) {
		raft_usec own = transit_write_time(group->node, members->members[i].node);

		if (members->members[i].roles & RAFT_ROLE_VOTER) {
			voters++;
			faster += own > 0 && own < time;
		}
	}
	return faster > voters / 2;
}

/* Returns the write time of the slowest disk that a commit needs: the leader's, or one of the fastest majority. */
static raft_usec transit_group_write_time(const struct replica *group) {
	const struct raft_configuration *members = raft_members(group->raft, NULL);
	raft_usec slowest = transit_write_time(group->node, bystander_find_leader(group));

	for (uint16_t i = 0; i < members->n; i++) {
		raft_usec time = transit_write_time(group->node, members->members[i].node);

		if ((members->members[i].roles & RAFT_ROLE_VOTER) && time > slowest &&
		    !transit_quorum_is_faster(group, time))
			slowest = time;
	}
	return slowest;
}

bool transit_importer_lags(const struct replica *source, const struct replica *target) {
	uint32_t leader = bystander_find_leader(target);
	raft_usec now = source->node->clocks.mono;
	struct raft_peer peer;

	if (target->leading)
		return false;
	if (!raft_get_peer(source->raft, leader, &peer) || peer.snapshot)
		return true;
	if (peer.caught_up || peer.match >= state_applied(source->state))
		return false;
	/* In a busy group, a slow disk always lacks the latest entries. */
	return now - sightings_find(&source->sightings, peer.match + 1, now) >
	       TRANSIT_WRITES_PER_COMMIT * transit_write_time(source->node, leader);
}

bool transit_is_too_long(const struct replica *source, const struct replica *target, uint32_t slot, raft_usec waited) {
	raft_usec write = transit_group_write_time(target), rtt = raft_quorum_rtt(source->raft), time;
	uint64_t bytes = state_measure_export(source->state, slot);

	if (rtt == UINT64_MAX)
		rtt = 0;
	/* The reported times are medians, so only PREPARE shows a slowdown that has just begun. It may also have waited
	 * for an election, which is no reason to decline a small slot. */
	if (bytes / LIMIT_PARCEL_BYTES > TRANSIT_CHUNKS_PER_BATCH &&
	    waited > TRANSIT_WRITES_PER_COMMIT * write + source->node->config.timing.heartbeat)
		write = waited / TRANSIT_WRITES_PER_COMMIT;
	/* One commit completes the import, and another renews the lease. */
	time = 2 * (TRANSIT_WRITES_PER_COMMIT * write + rtt) + bytes / TRANSIT_BYTES_PER_US +
	       (TRANSIT_WRITES_PER_BATCH * write + rtt) * (bytes / LIMIT_PARCEL_BYTES) / TRANSIT_CHUNKS_PER_BATCH;
	if (bytes == 0 || time <= TRANSIT_US_MAX)
		return false;
	TURN_TRACE(&source->node->turn, source->group,
		   "event=slot-too-slow slot=%u bytes=%llu write_ms=%llu transit_ms=%llu", slot,
		   (unsigned long long)bytes, (unsigned long long)write / 1000, (unsigned long long)time / 1000);
	return true;
}
