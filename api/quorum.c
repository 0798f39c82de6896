/* SPDX-License-Identifier: Apache-2.0 */
/* Sets of members are bit masks of positions. */
#include "api/quorum.h"

static bool is_voter(const struct quorum_member *member) {
	return member->roles & (QUORUM_VOTER | QUORUM_OUTGOING);
}

/* Returns by how many members `set` exceeds a majority. A joint configuration needs a majority of both halves. */
static int count_surplus(const struct quorum *quorum, uint32_t set) {
	int voters = 0, present = 0, outgoing = 0, outgoing_present = 0, surplus;

	for (uint16_t i = 0; i < quorum->n; i++) {
		uint8_t roles = quorum->members[i].roles;
		bool in_set = set >> i & 1;

		voters += (roles & QUORUM_VOTER) != 0;
		present += (roles & QUORUM_VOTER) && in_set;
		outgoing += (roles & QUORUM_OUTGOING) != 0;
		outgoing_present += (roles & QUORUM_OUTGOING) && !(roles & QUORUM_LOST) && in_set;
	}
	surplus = present - (voters / 2 + 1);
	if (outgoing > 0 && outgoing_present - (outgoing / 2 + 1) < surplus)
		surplus = outgoing_present - (outgoing / 2 + 1);
	return surplus;
}

/* Returns the members of `set` with which the member at `position` has no link in one direction or both. */
static uint32_t find_unlinked(const struct quorum *quorum, uint16_t position, uint32_t set) {
	uint32_t unlinked = quorum->members[position].unheard;

	for (uint16_t i = 0; i < quorum->n; i++)
		unlinked |= (uint32_t)(quorum->members[i].unheard >> position & 1) << i;
	return unlinked & set & ~(1u << position);
}

/* Removes the member with the most broken links until none is left. Only the member with the most recent log is sure to
 * win an election, and that can be any of them, so all must reach each other. */
static uint32_t keep_connected(const struct quorum *quorum, uint32_t set) {
	for (;;) {
		int most = 0, worst = 0;

		for (uint16_t i = 0; i < quorum->n; i++) {
			int broken = set >> i & 1 ? __builtin_popcount(find_unlinked(quorum, i, set)) : 0;

			if (broken > most || (broken == most && quorum->members[i].node != quorum->leader)) {
				most = broken;
				worst = i;
			}
		}
		if (most == 0)
			return set;
		set &= ~(1u << worst);
	}
}

static uint32_t find_healthy(const struct quorum *quorum, uint32_t without, uint32_t within_ms) {
	uint32_t set = 0;

	for (uint16_t i = 0; i < quorum->n; i++) {
		const struct quorum_member *member = &quorum->members[i];

		if (is_voter(member) && member->condition == QUORUM_OK && member->node != without &&
		    member->confirmed_ms <= within_ms)
			set |= 1u << i;
	}
	return set;
}

/* Some voters that do not count still acknowledge entries, such as one that writes to its reserved space. */
static uint32_t find_acknowledging(const struct quorum *quorum) {
	uint32_t set = 0;

	for (uint16_t i = 0; i < quorum->n; i++) {
		uint8_t condition = quorum->members[i].condition;

		if (condition != QUORUM_UNREACHABLE && condition != QUORUM_DISK_STALLED &&
		    condition != QUORUM_SNAPSHOT && condition != QUORUM_LAGGING)
			set |= 1u << i;
	}
	return set;
}

int quorum_tolerance(const struct quorum *quorum) {
	int surplus = count_surplus(quorum, keep_connected(quorum, find_healthy(quorum, 0, UINT32_MAX)));

	if (surplus >= 0)
		return surplus;
	return count_surplus(quorum, find_acknowledging(quorum)) >= 0 ? 0 : -1;
}

bool quorum_can_stop(const struct quorum *quorum, uint32_t node, uint32_t within_ms) {
	return count_surplus(quorum, keep_connected(quorum, find_healthy(quorum, node, within_ms))) >= 0;
}

enum quorum_condition quorum_get_condition(const struct quorum *quorum, uint16_t position, uint32_t *ret_peer) {
	uint32_t healthy = find_healthy(quorum, 0, UINT32_MAX);
	uint32_t unlinked = find_unlinked(quorum, position, healthy);

	*ret_peer = quorum->members[position].condition == QUORUM_DISCONNECTED ? quorum->leader : 0;
	if (!(healthy >> position & 1) || unlinked == 0 || keep_connected(quorum, healthy) >> position & 1)
		return (enum quorum_condition)quorum->members[position].condition;
	*ret_peer = quorum->members[__builtin_ctz(unlinked)].node;
	return QUORUM_DISCONNECTED;
}

const char *quorum_condition_name(enum quorum_condition condition) {
	switch (condition) {
	case QUORUM_UNKNOWN: break;
	case QUORUM_OK: return "ok";
	case QUORUM_UNREACHABLE: return "unreachable";
	case QUORUM_STOPPING: return "stopping";
	case QUORUM_DISK_STALLED: return "disk-stalled";
	case QUORUM_DISK_FULL: return "disk-full";
	case QUORUM_SNAPSHOT: return "snapshot";
	case QUORUM_CATCHING_UP: return "catching-up";
	case QUORUM_LAGGING: return "lagging";
	case QUORUM_DISCONNECTED: return "disconnected";
	case QUORUM_INELIGIBLE: return "ineligible";
	case QUORUM_DATA_MISSING: return "data-missing";
	}
	return "unknown";
}
