/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/spare.h"

#include "lockd/node/base/configuration.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/members/swap.h"
#include "lockd/node/members/swap_back.h"
#include "lockd/node/replica.h"

#include <assert.h>
#include <lockd/status.h>

enum { SPARE_CHECK_INTERVAL_US = 100 * 1000 };

/* Times are on the monotonic clock. */
struct spares {
	raft_usec checked_at;
	struct spare_timer {
		uint32_t voter;
		raft_usec since; /* no majority has reached the voter since then */
	} timers[RAFT_MEMBERS_MAX];
	size_t n_timers;
	bool due;          /* a timer had run out at the last check, and the leader has not acted on that check yet */
	raft_index logged; /* the last configuration entry that has been searched for a swap */
	struct swap_back swap_back;
};

struct spares *spares_new(void) {
	return memory_new(sizeof(struct spares));
}

/* ---- Links ------------------------------------------------------------------------------------------------------- */

enum link { LINK_UNKNOWN, LINK_UP, LINK_DOWN };

static enum link find_own_link(const struct node *node, uint32_t to) {
	bool heard = health_hears(node, health_find_peer(node, to)) || membership_hears(node->replicas[0], to);

	return heard ? LINK_UP : LINK_DOWN;
}

/* Whether `from` hears `to`. Only a recent report of `from` can tell. */
static enum link find_link(const struct node *node, uint32_t from, uint32_t to) {
	const struct health_peer *peer = health_find_peer(node, from);

	if (from == to)
		return LINK_UP;
	if (from == node->id)
		return find_own_link(node, to);
	if (!health_hears(node, peer))
		return LINK_UNKNOWN;
	return health_lists(peer, to) ? LINK_UP : LINK_DOWN;
}

/* Counts the voters, other than `except`, whose link to the member is in that state. */
static uint32_t count_links(const struct node *node, uint32_t member, uint32_t except, enum link state) {
	const struct raft_configuration *members = raft_members(node->replicas[0]->raft, NULL);
	uint32_t n = 0;

	for (const struct raft_member *voter = members->members; voter < members->members + members->n; voter++)
		n += (voter->roles & RAFT_ROLE_VOTER) && voter->node != except &&
		     find_link(node, voter->node, member) == state;
	return n;
}

static bool is_majority(const struct raft_configuration *members, uint32_t n) {
	return n > configuration_count(members, RAFT_ROLE_VOTER) / 2;
}

/* ---- Timers ------------------------------------------------------------------------------------------------------ */

/* The voter itself, and every voter whose links are unknown, is assumed to reach it. */
static bool is_out_of_reach(const struct node *node, const struct raft_configuration *members, uint32_t voter) {
	uint32_t unheard = count_links(node, voter, 0, LINK_DOWN);

	return voter != node->id && !is_majority(members, configuration_count(members, RAFT_ROLE_VOTER) - unheard);
}

static bool has_run_out(const struct node *node, const struct spare_timer *timer) {
	return node->clocks.mono - timer->since >= node->config.spare_after;
}

static void time_voters(struct node *node, const struct raft_configuration *members) {
	struct spares *spares = node->spares;
	struct spares before = *spares;

	/* A process that was paused does not know whether the voters were reachable meanwhile. */
	if (node->clocks.mono - before.checked_at > node->config.timing.election_max + HEALTH_REPORT_INTERVAL_US)
		before.n_timers = 0;
	spares->checked_at = node->clocks.mono;
	spares->n_timers = 0;
	spares->due = false;
	for (const struct raft_member *member = members->members; member < members->members + members->n; member++) {
		struct spare_timer timer = {.voter = member->node, .since = node->clocks.mono};

		if (!(member->roles & RAFT_ROLE_VOTER) || !is_out_of_reach(node, members, member->node))
			continue;
		for (size_t i = 0; i < before.n_timers; i++)
			if (before.timers[i].voter == member->node)
				timer = before.timers[i];
		spares->timers[spares->n_timers++] = timer;
		spares->due = spares->due || has_run_out(node, &timer);
	}
}

/* ---- Committed swaps --------------------------------------------------------------------------------------------- */

static void log_swap(struct node *node, struct node_bytes entry) {
	struct raft_configuration members;
	uint32_t replaced = 0, retired = 0, promoted = 0;
	int r = configuration_unpack(node, entry.bytes, entry.n, &members);

	assert(r == 0);
	for (const struct raft_member *member = members.members; member < members.members + members.n; member++) {
		if (member->tag == CONFIGURATION_REPLACED && (member->roles & RAFT_ROLE_VOTER_OUTGOING))
			replaced = member->node;
		if (member->tag == CONFIGURATION_SPARE && member->counterpart > 0)
			retired = member->node;
		if (member->roles == RAFT_ROLE_VOTER)
			promoted = member->node;
	}
	/* A new member also receives the entries from before it joined. */
	if (!members_name_us(node, &members))
		return;
	if (retired > 0)
		TURN_TRACE(&node->turn, NODE_GROUP_MEMBERS, "event=voter-restored voter=%u spare=%u", promoted,
			   retired);
	if (replaced == 0)
		return;
	node->tally.voters_replaced++;
	TURN_TRACE(&node->turn, NODE_GROUP_MEMBERS, "event=voter-replaced voter=%u spare=%u reason=\"%s\"", replaced,
		   promoted, "no majority could reach the voter, which is now a spare; start it, or remove it");
}

static void log_swaps(struct replica *first) {
	const struct members *log = &first->members;
	struct spares *spares = first->node->spares;

	for (size_t i = 0; i < log->n && log->items[i].index <= first->status.commit; i++) {
		if (log->items[i].index <= spares->logged)
			continue;
		spares->logged = log->items[i].index;
		log_swap(first->node, log->items[i].bytes);
	}
}

void spares_watch(struct node *node) {
	const struct raft_configuration *members;

	if (node->clocks.mono - node->spares->checked_at < SPARE_CHECK_INTERVAL_US || !node->config.health_reports)
		return;
	members = raft_members(node->replicas[0]->raft, NULL);
	if (!members)
		return;
	/* The entries from before a restart are not counted again. */
	if (node->spares->checked_at == 0)
		node->spares->logged = node->replicas[0]->status.last;
	time_voters(node, members);
	node->spares->due |= swap_back_watch(&node->spares->swap_back, node);
	log_swaps(node->replicas[0]);
}

/* ---- On the leader ----------------------------------------------------------------------------------------------- */

/* A joint configuration cannot be withdrawn, so the present voters must be able to commit it without the dead one. */
static bool can_commit_without(const struct replica *replica, const struct raft_configuration *members, uint32_t dead) {
	uint32_t n = 0;

	for (const struct raft_member *member = members->members; member < members->members + members->n; member++)
		n += (member->roles & RAFT_ROLE_VOTER) && member->node != dead &&
		     swap_is_healthy(replica, member->node);
	return is_majority(members, n);
}

/* A spare that no majority reaches would be the next voter to be replaced. */
static bool is_ready(const struct replica *replica, const struct raft_configuration *members, uint32_t spare,
		     uint32_t dead) {
	struct raft_peer progress;

	return swap_is_healthy(replica, spare) && raft_get_peer(replica->raft, spare, &progress) &&
	       progress.caught_up && is_majority(members, 1 + count_links(replica->node, spare, dead, LINK_UP));
}

/* Returns the ready spare with the highest priority and then the lowest ID, or NULL. */
static const struct raft_member *choose_spare(const struct replica *replica, const struct raft_configuration *members,
					      uint32_t dead) {
	const struct raft_member *best = NULL;

	for (const struct raft_member *member = members->members; member < members->members + members->n; member++) {
		if (member->tag == CONFIGURATION_UNMARKED || !is_ready(replica, members, member->node, dead))
			continue;
		if (!best || member->priority > best->priority ||
		    (member->priority == best->priority && member->node < best->node))
			best = member;
	}
	return best;
}

static void propose_swap(struct replica *replica, struct spare_timer timer, uint32_t spare) {
	struct node *node = replica->node;

	if (swap_propose(replica, timer.voter, spare, SWAP_DEAD_VOTER))
		TURN_TRACE(&node->turn, replica->group, "event=replacing-voter voter=%u spare=%u unreachable_ms=%llu",
			   timer.voter, spare, (unsigned long long)(node->clocks.mono - timer.since) / 1000);
}

void spares_advance(struct replica *replica) {
	struct spares *spares = replica->node->spares;
	const struct raft_configuration *members;

	if (!spares->due || replica->group != NODE_GROUP_MEMBERS || !replica->leading)
		return;
	spares->due = false;
	if (!swap_can_begin(replica))
		return;
	members = raft_members(replica->raft, NULL);
	for (const struct spare_timer *timer = spares->timers; timer < spares->timers + spares->n_timers; timer++) {
		const struct raft_member *voter = configuration_find(members, timer->voter), *spare;

		if (!voter || !(voter->roles & RAFT_ROLE_VOTER) || !has_run_out(replica->node, timer) ||
		    !is_out_of_reach(replica->node, members, voter->node) ||
		    !can_commit_without(replica, members, voter->node))
			continue;
		spare = choose_spare(replica, members, voter->node);
		if (spare) {
			propose_swap(replica, *timer, spare->node);
			return;
		}
	}
	swap_back_advance(&spares->swap_back, replica);
}

/* ---- Marking ----------------------------------------------------------------------------------------------------- */

#define SPARE_REFUSE(text, n, status, ...) ((void)snprintf(text, n, __VA_ARGS__), (status))

int spares_check_change(const struct configuration *from, const struct configuration *to, char *text, size_t n) {
	for (const struct raft_member *member = to->core.members; member < to->core.members + to->core.n; member++) {
		const struct raft_member *before = configuration_find(&from->core, member->node);

		if (member->tag == CONFIGURATION_UNMARKED)
			continue;
		/* A swap would change the order of the voters, and so move groups between zones (group_voters.h). */
		if (to->copies > 0 && from->copies > 0)
			return SPARE_REFUSE(text, n, LOCKD_INVALID,
					    "spares cannot be used with a reduced replication factor: run 'lockctl "
					    "cluster copies all' first");
		if (to->copies > 0)
			return SPARE_REFUSE(text, n, LOCKD_INVALID,
					    "the replication factor cannot be reduced while node %u is a spare: run "
					    "'lockctl cluster demote %u' first",
					    member->node, member->node);
		/* Otherwise a request that is repeated after a swap would take a voter away. */
		if (before && (before->roles & RAFT_ROLE_VOTER))
			return SPARE_REFUSE(
				text, n, LOCKD_INVALID,
				"node %u is a voter, and only a learner can become a spare: demote it first",
				member->node);
	}
	return LOCKD_OK;
}
