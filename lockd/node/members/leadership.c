/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/leadership.h"

#include "lockd/node/base/configuration.h"
#include "lockd/node/members/members.h"
#include "lockd/node/members/membership.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/members/group_voters.h"
#include "lockd/node/replica.h"
#include "lockd/node/members/generation.h"

#include <assert.h>
#include <lockd/status.h>

static int leadership_transfer(struct replica *replica, uint32_t to, const char *reason) {
	struct raft_event event = {.kind = RAFT_TRANSFER, .peer = to};
	int r = replica_raft(replica, &event, NULL);

	if (r == 0)
		TURN_TRACE(&replica->node->turn, replica->group, "event=transfer to=%u reason=%s",
			   replica->status.transfer_to, reason);
	return r;
}

/* ---- On request ---------------------------------------------------------------------------------------------------
 */

void leadership_ask(struct replica *replica, const struct asker *asker, uint32_t target) {
	struct leadership *leadership = &replica->leadership;

	assert(!leadership_is_asked(replica));
	leadership->ask = LEADERSHIP_ASK_WAITING;
	leadership->asker = *asker;
	leadership->target = target;
}

bool leadership_is_asked(const struct replica *replica) {
	return replica->leadership.ask != LEADERSHIP_ASK_NONE;
}

static void leadership_answer(struct replica *replica, int status, const char *text) {
	struct leadership *leadership = &replica->leadership;

	leadership->ask = LEADERSHIP_ASK_NONE;
	asker_settle(replica->node, &leadership->asker);
	if (status == LOCKD_NOT_LEADER)
		client_redirect(replica, leadership->asker.connection, leadership->asker.id, NULL);
	else
		client_reply_status(replica->node, leadership->asker.connection, leadership->asker.id, status, text);
}

static void leadership_begin_asked(struct replica *replica) {
	struct leadership *leadership = &replica->leadership;

	if (leadership->ask != LEADERSHIP_ASK_WAITING)
		return;
	if (leadership->target == replica->node->id) {
		leadership_answer(replica, LOCKD_OK, NULL);
		return;
	}
	leadership->term = replica->status.term;
	switch (leadership_transfer(replica, leadership->target, "asked")) {
	case 0: leadership->ask = LEADERSHIP_ASK_RUNNING; break;
	case RAFT_E_UNSETTLED: leadership_answer(replica, LOCKD_UNSETTLED, NULL); break;
	case RAFT_E_MISFIT:
		leadership_answer(replica, LOCKD_NOT_READY,
				  leadership->target > 0 ? "the target node is not a voter, or is not eligible to lead"
							 : "no other voter is eligible to lead");
		break;
	default: assert(!"an outcome that a leader does not get");
	}
}

static void leadership_end_asked(struct replica *replica) {
	if (replica->leadership.ask == LEADERSHIP_ASK_RUNNING && replica->status.transfer_to == 0)
		leadership_answer(replica, LOCKD_NOT_READY, "the target node did not become the leader in time");
}

void leadership_resign(struct replica *replica) {
	struct leadership *leadership = &replica->leadership;

	leadership->gave_up = false;
	leadership->probe = (struct leadership_probe){0};
	leadership->yield_at = 0;
	memset(leadership->health, 0, sizeof leadership->health);
	if (leadership->ask == LEADERSHIP_ASK_WAITING)
		leadership_answer(replica, LOCKD_NOT_LEADER, NULL);
	if (leadership->ask != LEADERSHIP_ASK_RUNNING)
		return;
	leadership->ask = LEADERSHIP_ASK_ENDED;
	leadership->ended = replica->node->clocks.mono;
}

static raft_usec leadership_answer_due(const struct replica *replica) {
	return replica->leadership.ended + LEADERSHIP_ANSWER_ELECTIONS * replica->node->config.timing.election_max;
}

/* That this term is over says nothing yet: another node may have been elected, or nobody. */
static void leadership_tell_successor(struct replica *replica) {
	const struct leadership *leadership = &replica->leadership;
	const struct raft_status *status = &replica->status;

	if (leadership->ask != LEADERSHIP_ASK_ENDED)
		return;
	if (status->leader > 0 && status->term > leadership->term) {
		if (status->leader == leadership->target ||
		    (leadership->target == 0 && status->leader != replica->node->id))
			leadership_answer(replica, LOCKD_OK, NULL);
		else
			leadership_answer(replica, LOCKD_NOT_READY,
					  leadership->target > 0
						  ? "a node other than the target was elected; retry the transfer"
						  : "the previous leader was elected again; retry the transfer");
	} else if (replica->node->stopping || replica->node->clocks.mono >= leadership_answer_due(replica)) {
		leadership_answer(replica, LOCKD_LEADER_CHANGED, NULL);
	}
}

/* ---- Fitness ------------------------------------------------------------------------------------------------------
 */

static bool leadership_disk_is_busy(const struct replica *replica) {
	return replica->last_seq > replica->saved_seq;
}

void leadership_note_save(struct replica *replica) {
	replica->leadership.trailing_probes = 0;
	if (!leadership_disk_is_busy(replica))
		replica->leadership.disk_quiet = replica->node->clocks.mono;
}

/* What else is outstanding was queued behind what has just become durable: a busy disk is not a stalled one. */
void leadership_note_saved(struct replica *replica) {
	replica->leadership.disk_quiet = replica->node->saved_at = replica->node->clocks.mono;
}

bool leadership_disk_is_late(const struct replica *replica) {
	const struct node *node = replica->node;

	return leadership_disk_is_busy(replica) &&
	       node->clocks.mono - replica->leadership.disk_quiet > 2 * node->config.timing.heartbeat;
}

/* All groups share one queue of saves, so the save of another group also shows that the disk works. */
static raft_usec leadership_waits_since(const struct replica *replica) {
	raft_usec quiet = replica->leadership.disk_quiet;

	return quiet > replica->node->saved_at ? quiet : replica->node->saved_at;
}

static bool leadership_is_stalled(const struct replica *replica) {
	return leadership_disk_is_busy(replica) &&
	       replica->node->clocks.mono - leadership_waits_since(replica) > replica->node->config.stall;
}

void leadership_watch_disk(struct node *node) {
	const struct replica *waiting = NULL;

	for (size_t i = 0; i < node->n_replicas && !waiting; i++)
		if (leadership_is_stalled(node->replicas[i]))
			waiting = node->replicas[i];
	if (waiting && !node->stalled)
		TURN_TRACE(&node->turn, waiting->group, "event=disk-stalled seq=%llu",
			   (unsigned long long)waiting->saved_seq + 1);
	node->stalled = waiting != NULL;
}

static bool leadership_is_allowed(const struct replica *replica) {
	return !node_is_refusing(replica->node) &&
	       (replica->group == NODE_GROUP_MEMBERS || !generation_forbids_leading(replica));
}

bool leadership_is_fit(const struct replica *replica) {
	return leadership_is_allowed(replica) && !replica->node->stalled;
}

/* A stall does not end a candidacy. Otherwise no node would ever be elected on disks that are all that slow. */
void leadership_tell_fitness(struct replica *replica) {
	bool fit = replica->status.role == RAFT_CANDIDATE ? leadership_is_allowed(replica) : leadership_is_fit(replica);
	struct raft_event event = {.kind = RAFT_FITNESS, .ok = fit};

	if (replica->leadership.unfit == !fit)
		return;
	replica->leadership.unfit = !fit;
	(void)replica_raft(replica, &event, NULL);
}

void leadership_get_deadline(const struct replica *replica, raft_usec *deadline) {
	raft_usec stalled = leadership_waits_since(replica) + replica->node->config.stall + 1;

	if (leadership_disk_is_busy(replica) && stalled > replica->node->clocks.mono && stalled < *deadline)
		*deadline = stalled;
	if (replica->leadership.ask == LEADERSHIP_ASK_ENDED && leadership_answer_due(replica) < *deadline)
		*deadline = leadership_answer_due(replica);
}

/* ---- Giving up ----------------------------------------------------------------------------------------------------
 */

static bool leadership_is_alone(const struct replica *replica) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);

	for (uint16_t i = 0; i < members->n; i++) {
		const struct raft_member *member = &members->members[i];

		if (member->node != replica->node->id && (member->roles & (RAFT_ROLE_VOTER | RAFT_ROLE_VOTER_OUTGOING)))
			return false;
	}
	return true;
}

static bool leadership_may_succeed(const struct replica *replica, const struct raft_member *member);

/* Returns a voter that has its clients, if another one lacks them. Otherwise returns 0, and Raft chooses. */
static uint32_t leadership_find_connected(const struct replica *replica) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	const struct raft_member *best = NULL;
	bool any_lacks = false;

	for (const struct raft_member *member = members->members; member < members->members + members->n; member++) {
		if (client_load_find_missing(replica->node, member->node) > 0)
			any_lacks = true;
		else if (leadership_may_succeed(replica, member) && (!best || member->priority > best->priority))
			best = member;
	}
	return any_lacks && best ? best->node : 0;
}

/* Hands over, and steps down if nobody took it. */
static void leadership_leave_for_stop(struct replica *replica) {
	struct leadership *leadership = &replica->leadership;
	struct raft_event step_down = {.kind = RAFT_STEP_DOWN};

	if (!leadership_is_alone(replica) && !leadership->gave_up &&
	    leadership_transfer(replica, leadership_find_connected(replica), "stop") == 0)
		leadership->gave_up = true;
	else
		(void)replica_raft(replica, &step_down, NULL);
}

/* The other voters must store the probe in half the time for which this node has waited. */
static void leadership_send_probe(struct replica *replica) {
	uint32_t earlier = replica->leadership.trailing_probes;
	struct leadership_probe *probe = &replica->leadership.probe;
	struct raft_entry entry = {.type = RAFT_ENTRY_NOOP};
	struct raft_event event = {.kind = RAFT_PROPOSE, .entries = &entry, .n = 1};
	raft_usec now = replica->node->clocks.mono;

	if (replica_raft(replica, &event, &(struct node_entry){.type = RAFT_ENTRY_NOOP}) != 0)
		return;
	replica->leadership.trailing_probes = earlier + 1;
	probe->index = replica->effects.appended;
	probe->due = now + (now - leadership_waits_since(replica)) / 2;
}

/* Returns the voter with the highest priority that has stored the probe and is not avoided, or 0. */
static uint32_t leadership_find_unstalled(const struct replica *replica) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	const struct raft_member *best = NULL;

	for (const struct raft_member *member = members->members; member < members->members + members->n; member++) {
		struct raft_peer peer;

		if (member->node == replica->node->id || !(member->roles & RAFT_ROLE_VOTER) ||
		    !raft_get_peer(replica->raft, member->node, &peer) || peer.unfit ||
		    peer.match < replica->leadership.probe.index || avoidance_applies(replica->node, member->node))
			continue;
		if (!best || member->priority > best->priority)
			best = member;
	}
	return best ? best->node : 0;
}

/* An avoided voter would probably stall too, so it takes over only from a disk that no longer counts as working. */
static void leadership_hand_over_stalled(struct replica *replica) {
	struct node *node = replica->node;
	uint32_t to = leadership_find_unstalled(replica);

	if (to == 0 && node->clocks.mono - leadership_waits_since(replica) <= health_time_limit(node))
		return;
	if (leadership_transfer(replica, to, "stalled") == 0)
		avoidance_note_stall(node);
}

/* A leader with a stalled disk still answers reads and keep-alives, and an election needs working disks on a quorum.
 * The leader therefore hands over only when a quorum has stored a probe without it. Earlier entries prove nothing,
 * because shared storage may have stalled just after the other voters wrote them. */
static void leadership_leave_stalled_disk(struct replica *replica) {
	struct leadership_probe *probe = &replica->leadership.probe;
	raft_usec now = replica->node->clocks.mono;

	if (!leadership_is_stalled(replica) || leadership_is_alone(replica)) {
		*probe = (struct leadership_probe){0};
	} else if (probe->index == 0) {
		if (now >= probe->next)
			leadership_send_probe(replica);
	} else if (raft_quorum_match(replica->raft) >= probe->index) {
		if (now <= probe->due)
			leadership_hand_over_stalled(replica);
		/* The interval grows with the stall, so that probes cannot fill the queue of saves. */
		*probe = (struct leadership_probe){.next = now + (now - leadership_waits_since(replica)) / 8};
	}
}

static void leadership_give_up(struct replica *replica) {
	if (replica->status.transfer_to > 0)
		return;
	if (replica->node->stopping)
		leadership_leave_for_stop(replica);
	else
		leadership_leave_stalled_disk(replica);
}

/* ---- Preference ---------------------------------------------------------------------------------------------------
 */

static bool leadership_is_healthy(const struct replica *replica, const struct raft_member *member) {
	raft_usec now = replica->node->clocks.mono;
	struct raft_peer peer;

	return (member->roles & RAFT_ROLE_VOTER) && raft_get_peer(replica->raft, member->node, &peer) &&
	       peer.contact > 0 &&
	       now - peer.contact <= LEADERSHIP_CONTACT_HEARTBEATS * replica->node->config.timing.heartbeat &&
	       !peer.unfit && peer.caught_up && peer.match + LEADERSHIP_LAG_ENTRIES_MAX >= replica->status.last;
}

static bool leadership_may_succeed(const struct replica *replica, const struct raft_member *member) {
	return leadership_is_healthy(replica, member) && !avoidance_applies(replica->node, member->node);
}

static bool leadership_is_steady(const struct replica *replica, const struct leadership_health *health) {
	const struct node *node = replica->node;

	return health->since > 0 &&
	       node->clocks.mono - health->since >= LEADERSHIP_HEALTHY_ELECTIONS * node->config.timing.election_max;
}

static void leadership_watch_health(struct replica *replica) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);

	for (uint16_t i = 0; i < members->n; i++) {
		struct leadership_health *health = &replica->leadership.health[i];
		const struct raft_member *member = &members->members[i];
		bool may_succeed = leadership_may_succeed(replica, member);

		if (health->node != member->node)
			*health = (struct leadership_health){.node = member->node};
		if (health->since > 0 && !may_succeed) {
			health->interruptions = leadership_is_steady(replica, health) ? 0 : health->interruptions + 1;
			health->since = 0;
		}
		if (health->since == 0 && may_succeed)
			health->since = replica->node->clocks.mono;
	}
}

enum quorum_takeover leadership_get_takeover(const struct replica *replica, uint16_t position) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	const struct raft_member *own = configuration_find(members, replica->node->id);
	const struct raft_member *member = &members->members[position];
	const struct leadership_health *health = &replica->leadership.health[position];

	if (!own || !(member->roles & RAFT_ROLE_VOTER) || member->priority <= own->priority ||
	    health->node != member->node || leadership_is_steady(replica, health))
		return QUORUM_TAKEOVER_UNHINDERED;
	if (avoidance_applies(replica->node, member->node))
		return QUORUM_TAKEOVER_AVOIDED;
	return health->interruptions >= LEADERSHIP_INTERRUPTIONS_MAX ? QUORUM_TAKEOVER_UNSTEADY
								     : QUORUM_TAKEOVER_UNHINDERED;
}

/* The healthy voter with the highest priority above our own; 0: none. A voter behind a broken link could lose the
 * election, or would cut other voters off. */
static uint32_t leadership_find_preferred(const struct replica *replica) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	const struct raft_member *own = configuration_find(members, replica->node->id);
	uint8_t priority = own ? own->priority : 0;
	uint32_t preferred = 0;

	for (uint16_t i = 0; i < members->n; i++) {
		const struct leadership_health *health = &replica->leadership.health[i];

		if (members->members[i].priority <= priority || !leadership_is_steady(replica, health) ||
		    health_misses_a_voter(replica->node, health->node))
			continue;
		priority = members->members[i].priority;
		preferred = health->node;
	}
	return preferred;
}

/* How many groups it leads, as far as this node knows. One that is being handed over counts for its heir. */
static uint32_t leadership_count(const struct node *node, uint32_t id) {
	uint32_t n = 0;

	for (size_t i = 0; i < node->n_replicas; i++) {
		const struct raft_status *status = &node->replicas[i]->status;

		n += (status->transfer_to > 0 ? status->transfer_to : status->leader) == id;
	}
	return n;
}

/* One node at a time, so that not everybody gives to the same one: the lowest of those that lead most. */
static bool leadership_is_crowded(const struct replica *replica, uint32_t own) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);

	for (uint16_t i = 0; i < members->n; i++) {
		uint32_t n = leadership_count(replica->node, members->members[i].node);

		if (n > own || (n == own && members->members[i].node < replica->node->id))
			return false;
	}
	return own > 1;
}

/* Of the healthy voters with our own priority the one that leads fewest groups, at least two fewer; 0: none. */
static uint32_t leadership_find_idle(const struct replica *replica) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	const struct raft_member *own = configuration_find(members, replica->node->id);
	uint32_t least = leadership_count(replica->node, replica->node->id), idle = 0;

	if (!own || !leadership_is_crowded(replica, least))
		return 0;
	least--;
	for (uint16_t i = 0; i < members->n; i++) {
		const struct leadership_health *health = &replica->leadership.health[i];
		uint32_t n = leadership_count(replica->node, members->members[i].node);

		if (members->members[i].priority != own->priority || !leadership_is_steady(replica, health) ||
		    n >= least)
			continue;
		least = n;
		idle = health->node;
	}
	return idle;
}

/* Among different voters the busiest node may share no group with the idlest, so each group has a home. The first one stays
 * where an operator has put it, unless that node is busier. 0: it stays. */
static uint32_t leadership_find_home(const struct replica *replica) {
	const struct node *node = replica->node;
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	const struct raft_member *own = configuration_find(members, node->id);
	uint32_t home = placement_find_home(raft_members(node->replicas[0]->raft, NULL), replica->group);
	int position = configuration_position(members, home);

	if (!own || position < 0 || members->members[position].priority != own->priority ||
	    !leadership_is_steady(replica, &replica->leadership.health[position]))
		return 0;
	if (replica->group == NODE_GROUP_MEMBERS && leadership_count(node, node->id) <= leadership_count(node, home) + 1)
		return 0;
	return home;
}

/* Any working disk is better than one with a fault. */
static bool leadership_has_better_disk(const struct replica *replica, uint32_t member) {
	const struct health_peer *peer = health_find_peer(replica->node, member);

	if (!replica->node->health.fault)
		return disk_speed_is_faster(replica->node, member);
	return health_hears(replica->node, peer) && peer->condition == QUORUM_OK;
}

/* Returns the faster voter with the highest priority, and among those the one that leads fewest groups, or 0. `avoided`
 * selects the voters that are avoided, or those that are not. */
static uint32_t leadership_find_faster(const struct replica *replica, bool avoided) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	const struct node *node = replica->node;
	const struct raft_member *best = NULL;

	for (const struct raft_member *member = members->members; member < members->members + members->n; member++) {
		if (!leadership_is_healthy(replica, member) || !leadership_has_better_disk(replica, member->node) ||
		    health_misses_a_voter(node, member->node) || avoidance_applies(node, member->node) != avoided)
			continue;
		if (!best || member->priority > best->priority ||
		    (member->priority == best->priority &&
		     leadership_count(node, member->node) < leadership_count(node, best->node)))
			best = member;
	}
	return best ? best->node : 0;
}

/* An avoided voter would probably turn slow too. It is tried at growing intervals, in case it has been repaired. */
static uint32_t leadership_choose_faster(const struct replica *replica) {
	uint32_t faster = leadership_find_faster(replica, false);

	return faster == 0 && avoidance_is_overridden(replica->node) ? leadership_find_faster(replica, true) : faster;
}

static bool leadership_serves_snapshot(const struct replica *replica) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);

	for (uint16_t i = 0; i < members->n; i++)
		if (replica->effects.need_snapshot >> i & 1 && !bystanders_spare(replica, i) &&
		    membership_hears(replica, members->members[i].node))
			return true;
	return false;
}

/* Such a successor would hand the leadership back, and the snapshot would begin again. */
static bool leadership_would_block_snapshot(const struct replica *replica, uint32_t successor) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);

	for (uint16_t i = 0; i < members->n; i++)
		if (replica->effects.need_snapshot >> i & 1 && !bystanders_spare(replica, i) &&
		    health_shows_broken_link(replica->node, successor, members->members[i].node))
			return true;
	return false;
}

static void leadership_leave_slow_disk(struct replica *replica) {
	const struct node *node = replica->node;
	uint32_t faster;

	if ((!node->health.speed.slow && !node->health.fault) || !replica->ready || replica->status.transfer_to > 0 ||
	    membership_is_busy(replica) || node->clocks.mono < replica->leadership.yield_at)
		return;
	/* This node may lead because only it can send a snapshot to some member. */
	if (!node->health.fault && leadership_serves_snapshot(replica))
		return;
	/* A stall may be shared by all nodes, so the probe of leadership_leave_stalled_disk() decides. */
	faster = node->stalled ? 0 : leadership_choose_faster(replica);
	if (faster > 0 && !leadership_would_block_snapshot(replica, faster) &&
	    leadership_transfer(replica, faster, node->health.fault ? "disk-fault" : "slow-disk") == 0)
		replica->leadership.yield_at =
			node->clocks.mono + LEADERSHIP_YIELD_ELECTIONS * node->config.timing.election_max;
}

static void leadership_prefer(struct replica *replica) {
	struct leadership *leadership = &replica->leadership;
	raft_usec now = replica->node->clocks.mono;
	const char *reason = "preferred";
	uint32_t preferred;

	leadership_watch_health(replica);
	/* The other nodes may share the stalled storage, and not have noticed yet. */
	if (replica->node->stalled || leadership_disk_is_late(replica))
		return;
	if (!members_are_settled(replica) || membership_is_busy(replica) || replica->status.transfer_to > 0 ||
	    raft_configuration_is_joint(raft_members(replica->raft, NULL)))
		return;
	/* The next leader would begin the wait for a learner again. */
	if (replica->membership.n_waits > 0)
		return;
	if (leadership->preferred > 0 &&
	    now - leadership->preferred < LEADERSHIP_RETRY_ELECTIONS * replica->node->config.timing.election_max)
		return;
	preferred = leadership_find_preferred(replica);
	if (preferred == 0 && replica->node->n_replicas > 1) {
		preferred = replica->following.copies > 0 ? leadership_find_home(replica) : leadership_find_idle(replica);
		reason = "spread";
	}
	if (preferred == 0 || leadership_would_block_snapshot(replica, preferred) ||
	    client_load_find_missing(replica->node, preferred) > 0)
		return;
	leadership->preferred = now;
	(void)leadership_transfer(replica, preferred, reason);
}

/* ---- Snapshots across a broken link ---- */

/* Returns a member that needs a snapshot but has been reachable only through a relay for some time, or 0. Members with
 * a direct link get their snapshots first, because the next leader may not reach them. */
static uint32_t leadership_find_unreachable(const struct replica *replica) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	const struct node *node = replica->node;
	uint32_t found = 0;

	for (uint16_t i = 0; i < members->n; i++) {
		uint32_t peer = members->members[i].node;

		if (!(replica->effects.need_snapshot >> i & 1) || bystanders_spare(replica, i) ||
		    !membership_hears(replica, peer))
			continue;
		if (route_find_relay(node, peer) == 0)
			return 0;
		if (node->clocks.mono - route_indirect_since(node, peer) >= node->config.timing.election_max)
			found = peer;
	}
	return found;
}

/* Snapshots are not relayed, so a voter with a direct link to the member must lead. */
static void leadership_yield_for_snapshot(struct replica *replica) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	uint32_t peer = replica->effects.need_snapshot ? leadership_find_unreachable(replica) : 0;
	const struct node *node = replica->node;

	if (peer == 0 || !replica->ready || replica->status.transfer_to > 0 ||
	    node->clocks.mono < replica->leadership.yield_at)
		return;
	for (uint16_t i = 0; i < members->n; i++) {
		const struct raft_member *member = &members->members[i];

		if (route_is_offered_by(node, peer, member->node) && leadership_is_healthy(replica, member)) {
			replica->leadership.yield_at =
				node->clocks.mono + LEADERSHIP_YIELD_ELECTIONS * node->config.timing.election_max;
			(void)leadership_transfer(replica, member->node, "broken-link");
			return;
		}
	}
}

void leadership_advance(struct replica *replica) {
	leadership_tell_successor(replica);
	if (replica->leading)
		leadership_end_asked(replica);
	if (replica->leading)
		leadership_give_up(replica);
	if (replica->leading)
		leadership_begin_asked(replica);
	if (replica->leading)
		leadership_yield_for_snapshot(replica);
	if (replica->leading)
		leadership_leave_slow_disk(replica);
	if (replica->leading)
		leadership_prefer(replica);
}
