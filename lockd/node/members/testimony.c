/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/testimony.h"

#include "lockd/node/replica.h"

#include <string.h>

static struct testimony *testimony_find(struct testimonies *testimonies, uint32_t node) {
	for (int i = 0; i < RAFT_MEMBERS_MAX; i++) {
		if (testimonies->all[i].node == node)
			return &testimonies->all[i];
	}
	return NULL;
}

static bool testimony_knows(const struct testimony *testimony, uint64_t boot) {
	for (int i = 0; i < TESTIMONY_CALLERS; i++) {
		if (testimony->callers[i] == boot)
			return true;
	}
	return testimony->boot == boot;
}

/* A free place, or that of a node which is no member any more. */
static struct testimony *testimony_place(struct node *node) {
	struct testimony *place = testimony_find(&node->testimonies, 0);

	for (int i = 0; !place && i < RAFT_MEMBERS_MAX; i++) {
		if (!members_include(node, node->testimonies.all[i].node))
			place = &node->testimonies.all[i];
	}
	return place;
}

/* A granted pre-vote echoes a term, and a pre-vote names one that its sender has not reached. */
static bool testimony_speaks_of_disk(const struct raft_message *message) {
	return message->type != RAFT_PREVOTE &&
	       (message->type != RAFT_PREVOTE_REPLY || (message->flags & RAFT_FLAG_REJECT));
}

static bool testimony_acknowledges(const struct raft_message *message) {
	return message->type == RAFT_HEARTBEAT_REPLY ||
	       (message->type == RAFT_APPEND_REPLY && !(message->flags & RAFT_FLAG_REJECT));
}

/* What the store before has sent may arrive behind the HELLO of the one in its place, whose disk never held it. */
void testimony_hear(struct replica *replica, const struct node_uuid *store, const struct raft_message *message) {
	struct testimonies *testimonies = &replica->node->testimonies;
	const struct testimony *testimony = testimony_find(testimonies, message->from);
	struct testimony_words *heard;

	if (!testimony || !node_uuid_equals(&testimony->store, store) || !testimony_speaks_of_disk(message))
		return;
	heard = &replica->heard[testimony - testimonies->all];
	if (message->term > heard->term)
		heard->term = message->term;
	if (message->type == RAFT_VOTE_REPLY && !(message->flags & RAFT_FLAG_REJECT))
		heard->vote_term = message->term;
	if (!testimony_acknowledges(message) || message->term < heard->match_term)
		return;
	if (message->term > heard->match_term)
		heard->match = 0;
	heard->match_term = message->term;
	if (message->index > heard->match)
		heard->match = message->index;
}

/* ---- HELLO --------------------------------------------------------------------------------------------------------
 */

void node_get_memory(const struct node *node, struct node_memory *ret) {
	struct raft_status status;

	raft_get_status(node->replicas[0]->raft, &status);
	*ret = (struct node_memory){.term = status.durable_term, .vote = status.durable_vote, .last = status.durable};
	for (size_t i = 1; i < node->n_replicas; i++) {
		raft_get_status(node->replicas[i]->raft, &status);
		ret->further[ret->n_further++] = (struct node_memory_group){
			.term = status.durable_term, .vote = status.durable_vote, .last = status.durable};
	}
}

/* A copy from before the groups were founded has nothing of them. */
struct node_memory_group testimony_memory(const struct node_memory *memory, size_t group) {
	if (group == 0)
		return (struct node_memory_group){.term = memory->term, .vote = memory->vote, .last = memory->last};
	return group <= memory->n_further ? memory->further[group - 1] : (struct node_memory_group){0};
}

/* NULL, or what the disk has lost. In the term of an acknowledgement a log only grows; in a later one it may have been
 * cut, and says nothing. */
static const char *testimony_find_loss(const struct node *node, const struct testimony_words *heard,
				       const struct node_memory_group *memory) {
	if (memory->term < heard->term)
		return "its Raft term is lower than it was before";
	if (heard->vote_term > 0 && memory->term == heard->vote_term && memory->vote != node->id)
		return "a vote that the node cast earlier is missing";
	if (memory->term == heard->match_term && memory->last < heard->match)
		return "log entries that the node acknowledged earlier are missing";
	return NULL;
}

const char *node_judge_memory(const struct node *node, uint32_t peer, const struct node_uuid *store,
			      const struct node_memory *memory) {
	const struct testimony *testimony = testimony_find((struct testimonies *)&node->testimonies, peer);
	const char *loss = NULL;

	if (!testimony || !node_uuid_equals(&testimony->store, store) || testimony_knows(testimony, memory->boot))
		return NULL;
	if (memory->boot_count <= testimony->boot_count)
		return "the node restarted, but its boot counter did not increase";
	for (size_t i = 0; !loss && i < node->n_replicas; i++) {
		struct node_memory_group of_group = testimony_memory(memory, i);

		loss = testimony_find_loss(node, &node->replicas[i]->heard[testimony - node->testimonies.all],
					   &of_group);
	}
	return loss;
}

static void testimony_forget_words(struct node *node, const struct testimony *testimony) {
	for (size_t i = 0; i < node->n_replicas; i++)
		node->replicas[i]->heard[testimony - node->testimonies.all] = (struct testimony_words){0};
}

/* The least recently heard caller gives way. A member behind a relay is known only as a caller, and if copies of its
 * directory displaced it, it would be judged again, against its own later messages. */
static void testimony_note_caller(struct testimony *testimony, uint64_t boot) {
	size_t i = 0;

	while (i < TESTIMONY_CALLERS - 1 && testimony->callers[i] != boot)
		i++;
	memmove(testimony->callers + 1, testimony->callers, i * sizeof *testimony->callers);
	testimony->callers[0] = boot;
}

/* A caller may use a copy of the folder while the member is down for a moment. If its boot count counted, the member
 * would be taken for an old copy when it is back. */
static struct testimony *testimony_meet(struct node *node, uint32_t peer, const struct node_uuid *store,
					const struct node_memory *memory, enum node_meeting meeting) {
	struct testimony *testimony = testimony_find(&node->testimonies, peer);

	if (!testimony)
		testimony = testimony_place(node);
	if (!testimony)
		return NULL;
	if (testimony->node != peer || !node_uuid_equals(&testimony->store, store)) {
		testimony_forget_words(node, testimony);
		*testimony = (struct testimony){.node = peer, .store = *store};
	}
	if (meeting == NODE_HAS_ANSWERED) {
		testimony->boot = memory->boot;
		testimony->boot_count = memory->boot_count;
	} else if (memory->boot != testimony->boot) {
		testimony_note_caller(testimony, memory->boot);
	}
	testimony->latest_boot_count = memory->boot_count;
	testimony->latest_at = node->clocks.mono;
	return testimony;
}

void node_meet_process(struct node *node, uint32_t peer, const struct node_uuid *store,
		       const struct node_memory *memory, enum node_meeting meeting) {
	struct testimony *testimony = testimony_meet(node, peer, store, memory, meeting);

	if (testimony)
		testimony->greeted = *memory;
	health_note_handshake(node, peer);
}

/* ---- Relayed messages ---- */

const struct node_memory *testimony_find_process(const struct node *node, uint32_t peer,
						 const struct node_uuid *store) {
	const struct testimony *testimony = testimony_find((struct testimonies *)&node->testimonies, peer);

	return testimony && node_uuid_equals(&testimony->store, store) && testimony->greeted.boot != 0
		       ? &testimony->greeted
		       : NULL;
}

/* A copy of the data directory can reach the relay while the member itself is connected to this node, and a message of
 * an earlier process can be delayed in the relay. A later process that has fallen silent may have been a copy, so it
 * must not shut out the member for good. */
static bool testimony_is_superseded(const struct node *node, const struct testimony *testimony,
				    const struct node_memory *memory, bool connected) {
	if (connected && memory->boot != testimony->greeted.boot)
		return true;
	return memory->boot_count < testimony->latest_boot_count &&
	       node->clocks.mono - testimony->latest_at <= node->config.timing.election_max;
}

bool testimony_meet_relayed(struct node *node, uint32_t peer, const struct node_uuid *store,
			    const struct node_memory *memory, bool connected) {
	struct testimony *testimony = testimony_find(&node->testimonies, peer);
	const char *loss = node_judge_memory(node, peer, store, memory);

	if (loss && testimony->refused_boot != memory->boot) {
		testimony->refused_boot = memory->boot;
		TURN_TRACE(&node->turn, NODE_GROUP_MEMBERS,
			   "event=message-dropped peer=%u reason=\"the peer's data directory was rolled back: %s\"",
			   peer, loss);
	}
	if (loss || (testimony && node_uuid_equals(&testimony->store, store) &&
		     testimony_is_superseded(node, testimony, memory, connected)))
		return false;
	return testimony_meet(node, peer, store, memory, NODE_HAS_CALLED) != NULL;
}
