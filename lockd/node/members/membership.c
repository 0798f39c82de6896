/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/membership.h"

#include "api/limits.h"
#include "api/wire.h"
#include "lockd/node/members/candidate.h"
#include "lockd/node/base/configuration.h"
#include "lockd/node/members/members.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/members/group_voters.h"
#include "lockd/node/replica.h"
#include "lockd/node/members/recovery_request.h"
#include "lockd/node/members/spare.h"
#include "lockd/node/members/swap.h"

#include <assert.h>
#include <lockd/status.h>

enum { MEMBERSHIP_TEXT_BYTES_MAX = 320 };

_Static_assert((int)LIMIT_NODES_MAX < (int)RAFT_MEMBERS_MAX, "the largest cluster can replace a member");

/* Why a change cannot be made. */
struct membership_fault {
	int status; /* 0: none */
	char text[MEMBERSHIP_TEXT_BYTES_MAX];
};

#define MEMBERSHIP_FAULT(fault, why, ...)                                                                              \
	((fault)->status = (why), (void)snprintf((fault)->text, sizeof(fault)->text, __VA_ARGS__), false)

void membership_deinit(struct replica *replica) {
	free(replica->membership.body);
	free((void *)replica->membership.deed.bytes);
	replica->membership = (struct membership){0};
}

void membership_begin(struct replica *replica, const struct asker *asker, struct node_bytes body,
		      struct node_bytes deed) {
	assert(!membership_is_busy(replica));
	replica->membership = (struct membership){.body = memory_copy(body.bytes, body.n),
						  .n = body.n,
						  .deed = {.bytes = memory_copy(deed.bytes, deed.n), .n = deed.n},
						  .asker = *asker,
						  .last = replica->status.last};
}

bool membership_is_busy(const struct replica *replica) {
	return replica->membership.body != NULL;
}

static void membership_end(struct replica *replica, int status, const char *text) {
	const struct asker *asker = &replica->membership.asker;
	Client__Reply reply = CLIENT__REPLY__INIT;
	raft_index index = 0;

	(void)raft_members(replica->raft, &index);
	deed_tell(replica, replica->membership.deed, index << 16 | 0xffff, status);
	asker_settle(replica->node, asker);
	reply.status = (uint32_t)status;
	if (status == LOCKD_OK)
		reply.revision = index << 16 | 0xffff;
	reply.text = wire_text(text);
	client_reply(replica->node, asker->connection, asker->id, &reply);
	membership_deinit(replica);
}

/* ---- What shall be ------------------------------------------------------------------------------------------------
 */

bool membership_hears(const struct replica *replica, uint32_t node) {
	struct raft_peer peer;

	if (node == replica->node->id)
		return true;
	return raft_get_peer(replica->raft, node, &peer) && peer.contact > 0 &&
	       replica->node->clocks.mono - peer.contact <= replica->node->config.timing.election_max;
}

bool membership_leader_is_new(const struct replica *replica) {
	return replica->leading &&
	       replica->node->clocks.mono - replica->upgrade.began < replica->node->config.timing.election_max;
}

/* A candidate that carries a member's id, has another data folder, and called after the member fell silent: the member
 * itself is gone. While the member is heard, somebody else goes by its number. */
static bool membership_is_replaced(const struct replica *replica, const struct raft_member *member) {
	const struct candidate *candidate = candidate_find(&replica->node->candidates, member->node);
	struct raft_peer peer;

	if (!candidate || membership_hears(replica, member->node) ||
	    candidate_is_learner(candidate, raft_members(replica->raft, NULL)))
		return false;
	return !raft_get_peer(replica->raft, member->node, &peer) || candidate->met > peer.contact;
}

/* A member that has answered since the refused call has been upgraded, or was not the caller. */
static bool membership_is_too_old(const struct replica *replica, uint32_t node) {
	const struct candidate *candidate = candidate_find(&replica->node->candidates, node);
	struct raft_peer peer;

	if (!candidate || !candidate->too_old || membership_hears(replica, node))
		return false;
	return !raft_get_peer(replica->raft, node, &peer) || candidate->met > peer.contact;
}

/* Makes a candidate a member without a role. */
static bool membership_admit(const struct replica *replica, uint32_t node, struct configuration *to,
			     struct membership_fault *fault) {
	const struct candidate *candidate = candidate_find(&replica->node->candidates, node);
	struct raft_member member = {.node = node};

	if (!candidate && membership_leader_is_new(replica))
		return false;
	if (!candidate)
		return MEMBERSHIP_FAULT(
			fault, LOCKD_NOT_READY,
			"node %u has not connected: start it first, with an empty data directory and peer lines for "
			"this cluster's nodes",
			node);
	memcpy(member.store.bytes, candidate->store.bytes, sizeof member.store.bytes);
	configuration_add(to, &member);
	to->addresses[to->core.n - 1] = candidate->address;
	return true;
}

/* A learner that the leader has never reached may have been added with a wrong address. Adding it again takes the
 * addresses from its latest handshake. */
static void membership_refresh_address(const struct replica *replica, struct node_address *address) {
	const struct candidate *candidate = candidate_find(&replica->node->candidates, address->node);
	struct raft_peer peer;

	if (candidate && candidate_is_learner(candidate, raft_members(replica->raft, NULL)) &&
	    raft_get_peer(replica->raft, address->node, &peer) && peer.contact == 0)
		*address = candidate->address;
}

static void membership_edit(struct replica *replica, const Client__MemberChange *change, struct configuration *to,
			    int position) {
	struct raft_member *member = &to->core.members[position];
	struct node_address *address = &to->addresses[position];

	if (change->kind == CLIENT__MEMBER_CHANGE__KIND__VOTER)
		member->roles = RAFT_ROLE_VOTER;
	if (change->kind == CLIENT__MEMBER_CHANGE__KIND__LEARNER || change->kind == CLIENT__MEMBER_CHANGE__KIND__SPARE)
		member->roles = RAFT_ROLE_LEARNER;
	if (change->kind != CLIENT__MEMBER_CHANGE__KIND__SAME) {
		member->tag =
			change->kind == CLIENT__MEMBER_CHANGE__KIND__SPARE ? CONFIGURATION_SPARE : CONFIGURATION_UNMARKED;
		member->counterpart = 0;
	}
	if (change->set_priority)
		member->priority = (uint8_t)change->priority;
	if (change->peer_address.len == 0 && change->kind != CLIENT__MEMBER_CHANGE__KIND__SAME)
		membership_refresh_address(replica, address);
	if (change->peer_address.len > 0)
		address->peer_address = configuration_text(replica->node, change->peer_address);
	if (change->client_address.len > 0)
		address->client_address = configuration_text(replica->node, change->client_address);
}

static void membership_remove(struct configuration *to, int position) {
	for (int i = position; i + 1 < to->core.n; i++) {
		to->core.members[i] = to->core.members[i + 1];
		to->addresses[i] = to->addresses[i + 1];
	}
	to->core.n--;
}

static bool membership_change(struct replica *replica, const Client__MemberChange *change, struct configuration *to,
			      struct membership_fault *fault) {
	int position = configuration_position(&to->core, change->node);

	if (change->kind == CLIENT__MEMBER_CHANGE__KIND__ABSENT) {
		if (position >= 0)
			membership_remove(to, position);
		return true;
	}
	if (position < 0 && change->kind == CLIENT__MEMBER_CHANGE__KIND__SAME)
		return MEMBERSHIP_FAULT(fault, LOCKD_INVALID, "node %u is not a member", change->node);
	if ((position < 0 || change->kind == CLIENT__MEMBER_CHANGE__KIND__VOTER ||
	     change->kind == CLIENT__MEMBER_CHANGE__KIND__SPARE) &&
	    membership_is_too_old(replica, change->node))
		return MEMBERSHIP_FAULT(fault, LOCKD_NOT_READY,
					"node %u runs a release that is too old for this cluster: upgrade lockd on it, "
					"restart it, and repeat the command",
					change->node);
	if (position >= 0 && membership_is_replaced(replica, &to->core.members[position]))
		return MEMBERSHIP_FAULT(
			fault, LOCKD_NOT_READY,
			"node %u has a different data directory than when it joined: remove the node first, then add "
			"it again",
			change->node);
	if (position < 0) {
		if (to->core.n == RAFT_MEMBERS_MAX)
			return MEMBERSHIP_FAULT(fault, LOCKD_LIMIT,
						"the cluster would have more than %d members: remove a node first",
						LIMIT_NODES_MAX);
		if (!membership_admit(replica, change->node, to, fault))
			return false;
		position = to->core.n - 1;
	}
	membership_edit(replica, change, to, position);
	if (!to->addresses[position].peer_address &&
	    !configuration_find(raft_members(replica->raft, NULL), change->node))
		return MEMBERSHIP_FAULT(
			fault, LOCKD_NOT_READY,
			"the peer address of node %u is not known: specify it with lockctl cluster add --peer-address",
			change->node);
	return true;
}

static bool membership_check(const struct configuration *from, const struct configuration *to,
			     struct membership_fault *fault) {
	uint32_t together = to->core.n;

	for (uint16_t i = 0; i < from->core.n; i++)
		together += !configuration_find(&to->core, from->core.members[i].node);
	if (configuration_count(&to->core, RAFT_ROLE_VOTER) == 0)
		return MEMBERSHIP_FAULT(
			fault, LOCKD_NOT_READY,
			"the change would leave the cluster without a voter; add or promote another node first");
	if (to->core.n > LIMIT_NODES_MAX)
		return MEMBERSHIP_FAULT(fault, LOCKD_LIMIT, "the cluster would have %u members; the maximum is %d",
					to->core.n, LIMIT_NODES_MAX);
	if (together > RAFT_MEMBERS_MAX)
		return MEMBERSHIP_FAULT(
			fault, LOCKD_LIMIT,
			"the cluster would have %u members during the change, above the limit of %d: split the change "
			"in two",
			together, RAFT_MEMBERS_MAX);
	return true;
}

/* The configuration that the request asks for. */
static bool membership_aim(struct replica *replica, const struct configuration *from, struct configuration *to,
			   struct membership_fault *fault) {
	const struct membership *membership = &replica->membership;
	const Client__Request *request = node_unpack_request(replica->node, membership->body, membership->n);

	assert(request);
	*to = *from;
	if (request->body_case == CLIENT__REQUEST__BODY_ARRANGE) {
		to->copies = request->arrange->group;
		return true;
	}
	assert(request->body_case == CLIENT__REQUEST__BODY_CHANGE_MEMBERS);
	for (size_t i = 0; i < request->change_members->n_changes; i++) {
		if (!membership_change(replica, request->change_members->changes[i], to, fault))
			return false;
	}
	swap_adopt_layout(&from->core, &to->core);
	return membership_check(from, to, fault);
}

/* ---- Steps --------------------------------------------------------------------------------------------------------
 */

int membership_propose(struct replica *replica, const struct configuration *to) {
	struct node_bytes packed = configuration_pack(replica->node, to);
	struct raft_entry entry = {.type = RAFT_ENTRY_CONFIGURATION, .configuration = &to->core};
	struct raft_event event = {.kind = RAFT_PROPOSE, .entries = &entry, .n = 1};
	struct node_entry incoming = {.type = RAFT_ENTRY_CONFIGURATION, .data = packed.bytes, .n = packed.n};
	int r = replica_raft(replica, &event, &incoming);

	/* The core keeps no more configurations until older ones are trimmed. */
	if (r == RAFT_E_FULL)
		replica->checkpoint.wanted = true;
	return r;
}

static void membership_leave(struct replica *replica, const struct configuration *joint) {
	struct configuration *left = turn_alloc(&replica->node->turn, sizeof *left);
	int r;

	configuration_leave(joint, left);
	r = membership_propose(replica, left);
	assert(r != RAFT_E_MISFIT);
}

static bool membership_has_same_voters(const struct configuration *from, const struct configuration *to) {
	for (uint16_t i = 0; i < to->core.n; i++) {
		const struct raft_member *member = configuration_find(&from->core, to->core.members[i].node);

		if ((to->core.members[i].roles & RAFT_ROLE_VOTER) && (!member || !(member->roles & RAFT_ROLE_VOTER)))
			return false;
	}
	return configuration_count(&from->core, RAFT_ROLE_VOTER) == configuration_count(&to->core, RAFT_ROLE_VOTER);
}

/* `from`, and whoever is only in `to` as a learner. */
static void membership_fill_learners(const struct configuration *from, const struct configuration *to,
				     struct configuration *ret) {
	*ret = *from;
	for (uint16_t i = 0; i < to->core.n; i++) {
		struct raft_member member = to->core.members[i];

		if (configuration_find(&from->core, member.node))
			continue;
		member.roles = RAFT_ROLE_LEARNER;
		configuration_add(ret, &member);
		ret->addresses[ret->core.n - 1] = to->addresses[i];
	}
}

static bool membership_is_same_text(const char *a, const char *b) {
	return a && b ? strlen(a) == strlen(b) && memcmp(a, b, strlen(a)) == 0 : a == b;
}

/* Gives the learners in `next` their addresses from `to`, because a learner cannot catch up at a wrong address. Returns
 * whether an address has changed. */
static bool membership_readdress_learners(const struct configuration *to, struct configuration *next) {
	bool changed = false;

	for (uint16_t i = 0; i < next->core.n; i++) {
		int position = configuration_position(&to->core, next->core.members[i].node);
		struct node_address *address = &next->addresses[i];

		if (position < 0 || !(next->core.members[i].roles & RAFT_ROLE_LEARNER))
			continue;
		changed = changed || !membership_is_same_text(address->peer_address, to->addresses[position].peer_address);
		*address = to->addresses[position];
	}
	return changed;
}

/* Both halves. All members of `to` are in `from`; of those that leave, voters still have their say in the old one. */
static void membership_fill_joint(const struct configuration *from, const struct configuration *to,
				  struct configuration *ret) {
	*ret = *to;
	for (uint16_t i = 0; i < from->core.n; i++) {
		struct raft_member member = from->core.members[i];
		int position = configuration_position(&to->core, member.node);

		if (!(member.roles & RAFT_ROLE_VOTER))
			continue;
		if (position >= 0) {
			ret->core.members[position].roles |= RAFT_ROLE_VOTER_OUTGOING;
			continue;
		}
		member.roles = RAFT_ROLE_VOTER_OUTGOING;
		configuration_add(ret, &member);
		ret->addresses[ret->core.n - 1] = from->addresses[i];
	}
}

/* ---- Catching up --------------------------------------------------------------------------------------------------
 */

static struct membership_wait *membership_wait(struct replica *replica, uint32_t node, const struct raft_peer *peer) {
	struct membership *membership = &replica->membership;

	for (size_t i = 0; i < membership->n_waits; i++) {
		if (membership->waits[i].node == node)
			return &membership->waits[i];
	}
	assert(membership->n_waits < RAFT_MEMBERS_MAX);
	membership->waits[membership->n_waits] = (struct membership_wait){
		.node = node, .rounds = peer->catch_up_rounds, .since = replica->node->clocks.mono};
	return &membership->waits[membership->n_waits++];
}

/* Whether it has caught up; with a fault when there is no hope. */
static bool membership_follows(struct replica *replica, uint32_t node, struct membership_fault *fault) {
	raft_usec silence = MEMBERSHIP_SILENCE_ELECTIONS * replica->node->config.timing.election_max, heard;
	const struct node_address *address = members_find_address(replica->node, node);
	const struct membership_wait *wait;
	struct raft_peer peer;

	if (!raft_get_peer(replica->raft, node, &peer))
		return false;
	/* In a log that rests a learner has all of it for as long as it is silent. */
	if (peer.caught_up && membership_hears(replica, node))
		return true;
	wait = membership_wait(replica, node, &peer);
	heard = peer.contact > wait->since ? peer.contact : wait->since;
	/* A caller that has given up does not expect the change when it starts the node, and a swap may be waiting. */
	if (peer.contact < wait->since && !membership_hears(replica, node) && membership_is_busy(replica) &&
	    !client_find(replica->node, replica->membership.asker.connection))
		return MEMBERSHIP_FAULT(fault, LOCKD_NOT_READY, "node %u does not respond, and the caller has gone", node);
	if (replica->node->clocks.mono - heard >= silence)
		return MEMBERSHIP_FAULT(fault, LOCKD_NOT_READY,
					"node %u is not catching up: no response for %llu ms at %.127s. The node stays "
					"a learner. Start it, or repeat the command with the correct --peer-address",
					node, (unsigned long long)(silence / 1000),
					address && address->peer_address ? address->peer_address : "its peer address");
	if (peer.catch_up_rounds - wait->rounds >= MEMBERSHIP_ROUNDS_MAX)
		return MEMBERSHIP_FAULT(
			fault, LOCKD_NOT_READY,
			"node %u is not catching up: the log grows faster than the node can replicate it; the node "
			"stays a learner",
			node);
	return false;
}

static bool membership_all_follow(struct replica *replica, const struct configuration *from,
				  const struct configuration *to, struct membership_fault *fault) {
	for (uint16_t i = 0; i < to->core.n; i++) {
		const struct raft_member *member = &to->core.members[i];
		const struct raft_member *before = configuration_find(&from->core, member->node);

		if ((member->roles & RAFT_ROLE_VOTER) && !(before->roles & RAFT_ROLE_VOTER) &&
		    !membership_follows(replica, member->node, fault))
			return false;
	}
	return true;
}

/* ---- Contact ------------------------------------------------------------------------------------------------------
 */

/* A majority that does not answer could never commit the new configuration, and the old one alone could not undo it.
 * The others get the time of an election to be heard. */
static bool membership_has_majority_in(const struct replica *replica, uint32_t group, const struct raft_configuration *to,
				       const char *when, struct membership_fault *fault) {
	uint32_t voters = configuration_count(to, RAFT_ROLE_VOTER), heard = 0;
	char of[sizeof " of group 4294967295"] = "";

	for (uint16_t i = 0; i < to->n; i++) {
		const struct raft_member *member = &to->members[i];
		uint32_t relay = route_find_relay(replica->node, member->node);

		/* A node stops relaying when it is removed. */
		heard += (member->roles & RAFT_ROLE_VOTER) && membership_hears(replica, member->node) &&
			 (relay == 0 || configuration_find(to, relay));
	}
	if (heard > voters / 2)
		return true;
	if (replica->node->clocks.mono - replica->membership.began < replica->node->config.timing.election_max)
		return false;
	if (group != NODE_GROUP_MEMBERS)
		(void)snprintf(of, sizeof of, " of group %u", group);
	return MEMBERSHIP_FAULT(fault, LOCKD_NOT_READY,
				"the change needs a majority of the %s voters%s, but only %u of %u %s", when, of, heard,
				voters, heard == 1 ? "responds" : "respond");
}

/* The first group speaks for the others, too: it waits for them, and they have nobody to tell. */
static bool membership_has_majority(const struct replica *replica, const struct configuration *to,
				    struct membership_fault *fault) {
	if (replica->group != NODE_GROUP_MEMBERS)
		return membership_has_majority_in(replica, replica->group, &to->core, "future", fault);
	fault->status = recovery_request_check_groups(replica->node, fault->text, sizeof fault->text);
	if (fault->status != LOCKD_OK)
		return false;
	for (uint32_t group = 1; group <= replica->node->n_replicas; group++) {
		const struct replica *other = replica->node->replicas[group - 1];
		struct raft_configuration placed = to->core;

		placement_narrow(&placed, group, to->copies);
		if (!membership_has_majority_in(replica, group, &placed, "future", fault))
			return false;
		if (other != replica && other->following.copies > 0 &&
		    !membership_has_majority_in(replica, group, raft_members(other->raft, NULL), "present", fault))
			return false;
	}
	return true;
}

/* ---- The way there ------------------------------------------------------------------------------------------------
 */

static bool membership_is_there(struct replica *replica, const struct configuration *from,
				const struct configuration *to) {
	struct node_bytes a = configuration_pack(replica->node, from), b = configuration_pack(replica->node, to);

	return a.n == b.n && memcmp(a.bytes, b.bytes, a.n) == 0;
}

/* The configuration that comes next; false: not yet, or with a fault never. */
static bool membership_find_step(struct replica *replica, const struct configuration *from,
				 const struct configuration *to, struct configuration *ret,
				 struct membership_fault *fault) {
	if (membership_has_same_voters(from, to)) {
		*ret = *to;
		return to->copies == from->copies || membership_has_majority(replica, to, fault);
	}
	membership_fill_learners(from, to, ret);
	if (ret->core.n > from->core.n)
		return true;
	if (replica->group == NODE_GROUP_MEMBERS && membership_readdress_learners(to, ret))
		return true;
	if (!membership_all_follow(replica, from, to, fault) || !membership_has_majority(replica, to, fault))
		return false;
	membership_fill_joint(from, to, ret);
	return true;
}

/* Whether this node has led since the request came. One that asks for what is the case commits nothing, and a deposed leader would
 * answer it by members that are long gone. */
static bool membership_is_proved(const struct replica *replica) {
	const struct membership *membership = &replica->membership;

	return replica->status.commit > membership->last || queries_lease_left(replica) > 0 ||
	       (membership->round > 0 && replica->effects.proved_round >= membership->round);
}

static void membership_confirm(struct replica *replica) {
	struct raft_event event = {.kind = RAFT_PROVE};

	if (!membership_is_proved(replica) && replica->membership.round == 0 && replica_raft(replica, &event, NULL) == 0)
		replica->membership.round = replica->effects.round;
	if (membership_is_busy(replica) && membership_is_proved(replica))
		membership_end(replica, LOCKD_OK, NULL);
}

static bool membership_allows_spares(const struct configuration *from, const struct configuration *to,
				     struct membership_fault *fault) {
	fault->status = spares_check_change(from, to, fault->text, sizeof fault->text);
	return fault->status == LOCKD_OK;
}

static void membership_step(struct replica *replica, const struct configuration *from) {
	struct configuration *to = turn_alloc(&replica->node->turn, 2 * sizeof *to), *next = to + 1;
	struct membership_fault fault = {0};

	if (replica->membership.began == 0)
		replica->membership.began = replica->node->clocks.mono;
	if (membership_aim(replica, from, to, &fault) && membership_allows_spares(from, to, &fault)) {
		if (membership_is_there(replica, from, to)) {
			membership_confirm(replica);
			return;
		}
		if (membership_find_step(replica, from, to, next, &fault) &&
		    membership_propose(replica, next) == RAFT_E_MISFIT)
			(void)MEMBERSHIP_FAULT(&fault, LOCKD_NOT_READY,
					       "two members would have the same data directory UUID: the new node's "
					       "directory is a copy, so run lockd reset on that node");
	}
	if (fault.status != 0)
		membership_end(replica, fault.status, fault.text);
}

/* Nobody can be told why it does not go on, and the first group has decided: who does not catch up is waited for as long
 * as there would be hope, and then let in as it is. */
void membership_follow(struct replica *replica, const struct configuration *to) {
	const struct configuration *from = configuration_from_log(replica->node, members_latest(&replica->members));
	struct configuration *next = turn_alloc(&replica->node->turn, sizeof *next);
	struct membership_fault fault = {0};

	if (replica->membership.began == 0)
		replica->membership.began = replica->node->clocks.mono;
	if (!membership_find_step(replica, from, to, next, &fault)) {
		if (fault.status == 0 || !membership_has_majority(replica, to, &fault))
			return;
		membership_fill_joint(from, to, next);
	}
	if (membership_propose(replica, next) == 0)
		membership_deinit(replica);
}

void membership_advance(struct replica *replica) {
	const struct configuration *latest;

	if (!replica->leading || !members_are_settled(replica))
		return;
	if (raft_configuration_is_joint(raft_members(replica->raft, NULL))) {
		if (!following_is_done(replica))
			return;
	} else if (!membership_is_busy(replica)) {
		if (replica->group != NODE_GROUP_MEMBERS)
			following_advance(replica);
		return;
	}
	latest = configuration_from_log(replica->node, members_latest(&replica->members));
	if (raft_configuration_is_joint(&latest->core))
		membership_leave(replica, latest);
	else
		membership_step(replica, latest);
}

/* The leader that a change has removed resigns when the configuration without it is committed: that change is done. */
static bool membership_is_done(struct replica *replica) {
	struct configuration *latest, *to;
	struct membership_fault fault;
	raft_index index;

	if (raft_configuration_is_joint(raft_members(replica->raft, &index)) || index > replica->status.commit ||
	    index <= replica->membership.last)
		return false;
	latest = configuration_from_log(replica->node, members_latest(&replica->members));
	to = turn_alloc(&replica->node->turn, sizeof *to);
	return membership_aim(replica, latest, to, &fault) && membership_is_there(replica, latest, to);
}

void membership_resign(struct replica *replica) {
	if (membership_is_busy(replica))
		membership_end(replica, membership_is_done(replica) ? LOCKD_OK : LOCKD_LEADER_CHANGED, NULL);
	else
		membership_deinit(replica);
}
