/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/replica.h"

#include "api/bytes.h"
#include "api/checksum.h"
#include "lockd/node/boot/boot.h"
#include "lockd/node/base/configuration.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/members/spare.h"
#include "lockd/node/base/tally.h"
#include "lockd/node/request.h"
#include "lockd/node/shard/group_rebuild.h"
#include "lockd/state/shard/recovery.h"
#include "lockd/node/serve/keepalive.h"

#include <assert.h>
#include <lockd/status.h>

/* ---- Life ---------------------------------------------------------------------------------------------------------
 */

struct state *replica_new_state(const struct replica *replica) {
	struct state_config config = {.group = replica->group,
				      .epoch = replica->node->epoch,
				      .machine_version_max = replica->node->config.machine_version_max,
				      .work = &replica->node->reads.examined,
				      .clock_us = &replica->node->clocks.boot};

	return memory_have(state_new(&config));
}

struct replica *replica_new(struct node *node, uint32_t group) {
	struct replica *replica = memory_new(sizeof *replica);

	replica->node = node;
	replica->group = group;
	replica->boot = memory_new(sizeof *replica->boot);
	replica->state = replica_new_state(replica);
	outbox_init(&replica->outbox);
	pendings_init(&replica->pendings);
	queries_init(&replica->queries);
	group_sync_init(&replica->sync);
	return replica;
}

struct replica *replica_free(struct replica *replica) {
	outbox_deinit(&replica->outbox);
	membership_deinit(replica);
	members_deinit(&replica->members);
	pendings_deinit(replica);
	queries_deinit(replica);
	leases_clear(&replica->leases);
	seats_clear(&replica->seats);
	watches_clear(&replica->watches);
	attentions_clear(&replica->attentions);
	group_sync_deinit(&replica->sync);
	snapshot_deinit(&replica->snapshot);
	checkpoint_deinit(&replica->checkpoint);
	cache_deinit(&replica->cache);
	free(replica->boot);
	(void)state_free(replica->state);
	free((void *)replica->founding.bytes);
	free(replica->raft);
	free(replica);
	return NULL;
}

struct node_bytes replica_get_founding(const struct replica *replica) {
	const struct node_entry *first = cache_get(&replica->cache, 1);

	return first ? (struct node_bytes){.bytes = first->data, .n = first->n} : replica->founding;
}

void replica_keep_founding(struct replica *replica, struct node_bytes data) {
	if (!replica->founding.bytes)
		replica->founding = (struct node_bytes){.bytes = memory_copy(data.bytes, data.n), .n = data.n};
}

void replica_found_state(struct replica *replica) {
	(void)state_free(replica->state);
	replica->state = replica_new_state(replica);
}

bool replica_is_blank(const struct replica *replica) {
	return raft_members(replica->raft, NULL) == NULL;
}

state_revision replica_revision(const struct replica *replica) {
	return state_applied(replica->state) << 16 | 0xffff;
}

void replica_pack_hash(struct state_hash hash, uint8_t out[16]) {
	bytes_put_u64(out, hash.low);
	bytes_put_u64(out + 8, hash.high);
}

/* ---- One raft step and its effects --------------------------------------------------------------------------------
 */

static bool replica_brings_entries(const struct raft_event *event) {
	return event->kind == RAFT_PROPOSE || event->kind == RAFT_FOUND || event->kind == RAFT_JOIN ||
	       (event->kind == RAFT_RECV && event->message->type == RAFT_APPEND);
}

/* Puts the entries of the save into the cache. A save of a step that brought none is the no-op of a new leader. */
static void replica_append(struct replica *replica, const struct raft_event *event, const struct node_entry *incoming) {
	const struct raft_save *save = &replica->effects.save;
	bool brought = replica_brings_entries(event);

	for (uint32_t i = 0; i < save->n; i++) {
		struct node_entry entry = {.type = RAFT_ENTRY_NOOP};

		if (brought)
			entry = incoming[save->entries_at + i];
		entry.index = save->first + i;
		entry.term = raft_term_at(replica->raft, entry.index);
		/* Made by whoever proposes the entry; a received one was verified against its own. */
		if (event->kind != RAFT_RECV || !brought)
			entry.checksum = checksum_entry(replica->group, entry.index, entry.term, entry.type, entry.data,
							entry.n);
		cache_append(&replica->cache, &entry);
		if (entry.type == RAFT_ENTRY_COMMANDS)
			group_clock_received(replica);
		if (entry.type == RAFT_ENTRY_CONFIGURATION)
			members_append(&replica->members, entry.index,
				       (struct node_bytes){.bytes = entry.data, .n = entry.n});
	}
}

static void replica_fill_entries(struct replica *replica, struct node_save *out) {
	const struct raft_save *save = &replica->effects.save;
	struct node_entry *entries = turn_alloc(&replica->node->turn, save->n * sizeof *entries);

	for (uint32_t i = 0; i < save->n; i++)
		entries[i] = *cache_get(&replica->cache, save->first + i);
	out->entries = entries;
	out->n_entries = save->n;
}

/* A restarted voter promises for the largest P it ever stored, so a larger one goes to the disk with the entry that
 * brings it. */
static void replica_fill_hard(struct replica *replica, struct node_save *out) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	const struct raft_save *save = &replica->effects.save;
	bool raised = members && members->promise_ms > replica->promise_ms;

	if (raised)
		replica->promise_ms = members->promise_ms;
	out->hard = save->hard || raised;
	out->term = replica->status.term;
	out->vote = replica->status.vote;
	out->promise_ms = replica->promise_ms;
}

static void replica_fill_trim(struct replica *replica, struct node_save *out) {
	out->trim_to = replica->trim_to;
	out->trim_term = replica->trim_term;
	replica->trim_to = 0;
}

/* The rest of the log can have an earlier change of the rules. */
static void replica_note_truncation(struct replica *replica) {
	if (replica->rules_index > cache_last(&replica->cache))
		replica->rules_index = cache_last(&replica->cache);
}

static void replica_save(struct replica *replica, const struct raft_event *event, const struct node_entry *incoming) {
	const struct raft_save *save = &replica->effects.save;
	struct node *node = replica->node;
	struct node_save *out;

	assert(save->seq == replica->last_seq + 1);
	leadership_note_save(replica);
	replica->last_seq = save->seq;

	if (save->truncate_from > 0) {
		cache_truncate(&replica->cache, &node->turn, save->truncate_from);
		members_truncate(&replica->members, save->truncate_from);
		replica_note_truncation(replica);
	}
	replica_append(replica, event, incoming);

	out = turn_save(&node->turn);
	out->group = replica->group;
	out->seq = save->seq;
	out->truncate_from = save->truncate_from;
	out->keep_suffix = save->keep_suffix;
	replica_fill_entries(replica, out);
	replica_fill_hard(replica, out);
	if (save->install)
		snapshot_save(replica, out);
	else if (save->n > 0) /* a vote must not pay for a write to the log */
		replica_fill_trim(replica, out);
	if (save->seq == replica->founding_seq && replica->group == NODE_GROUP_MEMBERS) {
		out->identity = true;
		out->incarnation = node->incarnation;
		out->epoch = node->epoch;
	}
}

static void replica_resign(struct replica *replica) {
	replica->leading = false;
	replica->ready = false;
	if (replica->group == NODE_GROUP_MEMBERS)
		replica->node->controller.growing = false;
	membership_resign(replica);
	leadership_resign(replica);
	pendings_resign(replica);
	queries_resign(replica);
	seats_resign(replica);
	watches_resign(replica);
	attentions_resign(replica);
	group_sync_resign(replica);
	leases_clear(&replica->leases);
	snapshots_resign(replica);
}

/* One line when a leader is known that was not known before. */
static void replica_trace_leader(struct replica *replica) {
	const struct raft_status *status = &replica->status;

	if (status->leader == 0 || (status->leader == replica->known_leader && status->term == replica->known_term))
		return;
	replica->known_leader = status->leader;
	replica->node->tally.leaders++;
	replica->known_term = status->term;
	TURN_TRACE(&replica->node->turn, replica->group, "event=role role=%s term=%llu leader=%u",
		   status->role == RAFT_LEADER ? "leader" : "follower", (unsigned long long)status->term,
		   status->leader);
}

static void replica_change_role(struct replica *replica) {
	const struct raft_status *status = &replica->status;
	bool leader = status->role == RAFT_LEADER;

	if (replica->leading && (!leader || status->term != replica->leading_term)) {
		TURN_TRACE(&replica->node->turn, replica->group, "event=resigned term=%llu leader=%u",
			   (unsigned long long)replica->leading_term, status->leader);
		replica_resign(replica);
	}
	if (leader && !replica->leading) {
		replica->leading = true;
		replica->leading_term = status->term;
		upgrade_begin(replica);
		replacement_begin(replica);
		audit_begin(replica);
		assessment_begin(replica);
		bystanders_forget(replica);
	}
	queries_restart(replica);
	replica_trace_leader(replica);
}

/* What a leader asked before it led may arrive late and says nothing. */
static bool replica_heard_leader(const struct replica *replica, const struct raft_event *event) {
	const struct raft_message *message = event->message;

	return event->kind == RAFT_RECV && (message->type == RAFT_APPEND || message->type == RAFT_HEARTBEAT) &&
	       message->from == replica->status.leader && message->term == replica->status.term;
}

static void replica_mark_late(struct replica *replica, raft_index index) {
	if (replica->replayed_to < index)
		replica->replayed_to = index;
}

/* After a time without contact, a follower receives entries of unknown age. */
static void replica_note_catch_up(struct replica *replica, const struct raft_message *message) {
	const raft_usec now = replica->node->clocks.boot, election = replica->node->config.timing.election_max;

	if (replica->contact == 0 || now - replica->contact > 4 * election)
		replica->catch_up_until = now + election;
	if (now >= replica->catch_up_until || message->type != RAFT_APPEND)
		return;
	replica_mark_late(replica, message->index + message->n);
	if (message->commit > message->index) /* still behind */
		replica->catch_up_until = now + election;
}

static void replica_note_contact(struct replica *replica, const struct raft_event *event) {
	bool heard = replica_heard_leader(replica, event) && !replica->bystander.is;

	if (heard || replica->effects.proved_round > replica->contact_round)
		replica->contact = replica->node->clocks.boot;
	replica->contact_round = replica->effects.proved_round;
}

int replica_raft(struct replica *replica, const struct raft_event *event, const struct node_entry *incoming) {
	struct raft_effects *effects = &replica->effects;
	int r = raft_step(replica->raft, &replica->node->clocks, event, effects);

	raft_get_status(replica->raft, &replica->status);
	if (effects->apply_to > replica->apply_to)
		replica->apply_to = effects->apply_to;
	if (effects->save.seq > 0)
		replica_save(replica, event, incoming);
	for (uint32_t i = 0; i < effects->n_messages; i++)
		outbox_push(replica, &effects->messages[i]);
	if (effects->installed) {
		snapshot_install(replica);
		replica_note_truncation(replica);
		replica_mark_late(replica, state_applied(replica->state));
		group_clock_received(replica);
		group_clock_applied(replica, 0);
	}
	if (effects->members_changed || effects->installed)
		members_refresh(replica);
	if (effects->role_changed) {
		/* What is committed is applied first: some requests are done. */
		replica_apply(replica);
		replica_change_role(replica);
	}
	if (effects->members_changed && replica->group == NODE_GROUP_MEMBERS)
		replica->node->news.members = true;
	if (replica_heard_leader(replica, event))
		replica_note_catch_up(replica, event->message);
	replica_note_contact(replica, event);
	if (effects->read_round > 0) {
		queries_hear(replica);
		if (replica->group == NODE_GROUP_MEMBERS)
			cluster_lease_hear(replica);
	}
	return r;
}

void replica_make_room(struct replica *replica) {
	if (replica->status.term_runs_left > 0)
		return;
	replica->limits.term_runs *= 2;
	replica->raft = raft_grow(memory_have(realloc(replica->raft, raft_size(&replica->limits))), &replica->limits);
	raft_get_status(replica->raft, &replica->status);
}

void replica_saved(struct replica *replica, uint64_t seq) {
	struct raft_event event = {.kind = RAFT_SAVED, .seq = seq};

	assert(seq <= replica->last_seq);
	if (seq <= replica->saved_seq)
		return;
	replica->saved_seq = seq;
	health_note_saved(replica->node, replica->leadership.disk_quiet);
	leadership_note_saved(replica);
	(void)replica_raft(replica, &event, NULL);
	outbox_release(replica);
}

/* ---- Applying -----------------------------------------------------------------------------------------------------
 */

/* The lock has room for more waiters than one command lets in. */
static void replica_settle(struct replica *replica, struct state_text name) {
	ProtobufCBinaryData names[] = {{.len = name.n, .data = (uint8_t *)name.bytes}};
	Command__Settle settle = COMMAND__SETTLE__INIT;

	if (!replica->ready)
		return;
	settle.term = replica->status.term;
	settle.n_names = 1;
	settle.names = names;
	(void)pending_push_own(replica, OWN_COMMAND(SETTLE, .settle = &settle));
}

/* The leaders of other groups wait for this entry, so all nodes must learn of its commit without delay. */
static void replica_publish(struct replica *replica, raft_index index) {
	bystanders_note_news(replica, index);
	replica->node->stirred = replica->node->n_replicas > 1;
	if (replica->leading) {
		replica->mover.announced = index;
		replica->mover.reached = 0;
	}
}

/* Timers and requesters exist on a leader only; elsewhere all of this finds nothing to do. MARKED tells the leader
 * nothing: its lease took note when the mark was proposed. */
static void replica_route(struct replica *replica, const struct node_entry *entry,
			  const struct state_outcome *outcome) {
	switch (outcome->kind) {
	case STATE_ANSWERED: pending_answer(replica, entry, outcome); break;
	case STATE_RESOLVED:
		/* The request of a lease by name is the first of its session. */
		if (replica->ready && outcome->sequence == 1)
			lease_granted(replica, outcome->session);
		seat_resolve(replica, outcome);
		break;
	case STATE_OPENED:
		if (replica->ready)
			lease_open(replica, outcome->session);
		group_sync_session_opened(replica, outcome->session);
		break;
	case STATE_ENDED:
		lease_end(replica, outcome->session);
		seats_end_session(replica, outcome->session);
		attend_end_session(replica, outcome->session);
		break;
	case STATE_CHANGED: watches_push(replica, outcome); break;
	case STATE_BOUNDED:
	case STATE_RESTS:
	case STATE_MARKED: break;
	case STATE_RAISED:
		bystanders_note_news(replica, entry->index);
		TURN_TRACE(&replica->node->turn, replica->group, "event=machine-version version=%u",
			   state_get_version(replica->state).current);
		break;
	case STATE_WITHDRAWN:
	case STATE_EXECUTED:
	case STATE_REFUSED:
	case STATE_RETIRED: recent_leases_note_outcome(replica, outcome); break;
	case STATE_JUDGED: audit_judge(replica, outcome); break;
	case STATE_WANTED:
	case STATE_TAKEN: attend_tell(replica, outcome); break;
	case STATE_CROWDED: replica_settle(replica, outcome->name); break;
	case STATE_DETACHED:
		lease_detach(replica, outcome->session);
		seats_end_session(replica, outcome->session);
		attend_end_session(replica, outcome->session);
		break;
	case STATE_BARRED: lease_bar(replica, outcome->session); break;
	case STATE_RULED:
		/* With the rules in its checkpoint, a restarted node can serve stale reads without a quorum. */
		replica->checkpoint.wanted = true;
		replica_publish(replica, entry->index);
		watches_judge(replica);
		attentions_review(replica);
		break;
	case STATE_TERMINATED: replica_publish(replica, entry->index); break;
	case STATE_SPLIT: attend_split(replica, outcome->session); break;
	case STATE_SEATED: seat_arrive(replica, outcome); break;
	case STATE_STEPPED: mover_stepped(replica, outcome); break;
	}
}

static void replica_count_holds(struct replica *replica) {
	raft_usec now = replica->node->clocks.mono;
	size_t n;
	const state_revision *granted = state_get_ended(replica->state, &n);

	for (size_t i = 0; i < n; i++)
		tally_latency(replica->node, NODE_HOLD, now - sightings_find(&replica->sightings, granted[i] >> 16, now));
}

static int replica_apply_commands(struct replica *replica, const struct node_entry *entry) {
	const struct state_outcome *outcomes;
	size_t n;
	int r = state_apply(replica->state, entry->index, entry->term, entry->data, entry->n, &outcomes, &n);

	if (r < 0)
		return r;
	replica->node->turn.apply_work += entry->n + 10 * n;
	if (replica->leading)
		expiry_log_write(replica, entry);
	group_clock_applied(replica, entry->term);
	if (state_get_moves(replica->state)->steps != replica->mover.steps)
		mover_notice(replica);
	for (size_t i = 0; i < n; i++)
		replica_route(replica, entry, &outcomes[i]);
	if (replica->leading)
		replica_count_holds(replica);
	return 0;
}

/* The leader has applied an entry of its own, so it knows all that was ever committed, and the group has at least the
 * minimum version. */
static void replica_take_over(struct replica *replica) {
	struct state_text name;
	const void *at = NULL;

	leases_take_over(replica);
	seats_take_over(replica);
	grant_log_take_over(replica);
	replica->ready = true;
	while (state_next_crowded(replica->state, &at, &name))
		replica_settle(replica, name);
}

static int replica_apply_entry(struct replica *replica, const struct node_entry *entry) {
	int r = 0;

	if (entry->type == RAFT_ENTRY_COMMANDS)
		r = replica_apply_commands(replica, entry);
	else
		configuration_apply(replica->node, replica->state, entry);
	if (r < 0)
		return r;
	audit_note(replica);
	pendings_pass(replica, entry);
	checkpoint_count(&replica->checkpoint, entry->n);
	if (replica->leading && !replica->ready && entry->term == replica->leading_term &&
	    upgrade_reach_minimum(replica))
		replica_take_over(replica);
	return 0;
}

static void replica_fail_entry(struct replica *replica, raft_index index, int r) {
	char text[NODE_ERROR_BYTES_MAX];

	upgrade_explain(replica, index, r, text, sizeof text);
	node_fail(replica->node, text);
}

void replica_apply(struct replica *replica) {
	raft_index first = state_applied(replica->state) + 1, index = first;

	for (; index <= replica->apply_to && !replica->node->fatal; index++) {
		const struct node_entry *entry = cache_get(&replica->cache, index);

		int r;

		assert(entry);
		r = replica_apply_entry(replica, entry);
		if (r < 0)
			replica_fail_entry(replica, index, r);
	}
	if (index > first && replica->sightings.last == 0) {
		struct raft_status status;

		raft_get_status(replica->raft, &status);
		replica_mark_late(replica, status.last);
	}
	if (index > first)
		sightings_add(&replica->sightings, index - 1, replica->node->clocks.mono);
}

/* ---- The rest of a turn -------------------------------------------------------------------------------------------
 */

/* How many entries from `first` on go into one append. */
static uint32_t replica_measure_append(const struct replica *replica, raft_index first, uint32_t *ret_bytes) {
	const struct node_entry *entry;
	size_t bytes = 0;
	uint32_t n = 0;

	while (n < replica->node->config.append_entries_max && (entry = cache_get(&replica->cache, first + n))) {
		if (n > 0 && bytes + entry->n > LIMIT_APPEND_BYTES_MAX)
			break;
		bytes += entry->n;
		n++;
	}
	*ret_bytes = (uint32_t)bytes;
	return n;
}

/* Sends all that the peer has room for. */
static void replica_replicate_to(struct replica *replica, uint32_t peer) {
	struct raft_event event = {.kind = RAFT_REPLICATE, .peer = peer};
	raft_index first;

	while (replica->leading && (first = raft_next(replica->raft, peer)) > 0) {
		event.n = replica_measure_append(replica, first, &event.bytes);
		assert(event.n > 0);
		if (replica_raft(replica, &event, NULL) != 0)
			return;
	}
}

static void replica_replicate(struct replica *replica) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);

	for (uint16_t i = 0; replica->leading && i < members->n; i++) {
		if (members->members[i].node != replica->node->id && !bystanders_spare(replica, i))
			replica_replicate_to(replica, members->members[i].node);
	}
}

static void replica_time(struct replica *replica) {
	struct raft_event event = {.kind = RAFT_TIME};

	if (raft_deadline(replica->raft) <= replica->node->clocks.mono)
		(void)replica_raft(replica, &event, NULL);
}

/* Each call needs what those before it have done. */
void replica_flush(struct replica *replica) {
	/* A node that must not lead knows it before its election time-out may run out. */
	leadership_tell_fitness(replica);
	/* A leader that hears no majority steps down before it answers or proposes anything more. */
	replica_time(replica);
	/* Answers come from the applied state, and a leader gives none before its first own entry is applied. */
	replica_apply(replica);
	if (replica->group != NODE_GROUP_MEMBERS) {
		bystander_advance(replica);
		group_rebuild_advance(replica);
	} else if (replica->node->n_replicas > 1) {
		cluster_lease_advance(replica);
	}
	request_resume(replica);
	/* What the lease proves is answered in the same turn. */
	queries_prove(replica);
	/* But for those that a pause has outlived: what they sent meanwhile came too late. */
	if (replica->ready && replica->leases.outlived) {
		/* A leader without peers has proved itself by beginning. */
		queries_prove(replica);
		leases_mark(replica);
	}
	/* Sessions that have just been heard are not given up as silent. */
	queries_serve(replica);
	if (replica->ready) {
		/* The waits of an expired session end with it, not by time-outs of their own. */
		leases_mark(replica);
		seats_expire(replica);
	}
	if (replica->ready && state_count_timers(replica->state) > 0) {
		lock_timers_advance(replica);
		group_clock_advance(replica);
	}
	/* It notes which member is being replaced in a joint configuration that the next call may leave. */
	replacement_advance(replica);
	/* While leadership is handed over the core takes no proposals: a change of members makes its step before. */
	membership_advance(replica);
	spares_advance(replica);
	/* Whoever leads no more after this proposes nothing below. */
	leadership_advance(replica);
	/* These three add commands, in any order. */
	upgrade_advance(replica);
	audit_advance(replica);
	if (replica->ready && (replica->node->n_replicas > 1 || state_waiting_period_ms(replica->state) > 0))
		group_recovery_advance(replica);
	if (replica->ready && replica->node->n_replicas > 1) {
		/* An added group gets the current access rules before the move that lets it serve. */
		group_sync_advance(replica);
		mover_advance(replica);
	}
	/* All commands of the turn go into one entry, … */
	pendings_propose(replica);
	/* … which the followers get with what else they lack. */
	replica_replicate(replica);
	pendings_redirect(replica);
	/* A backup may want a checkpoint, and it begins in this turn. */
	backups_advance(replica);
	checkpoint_advance(replica);
	/* The core has said by now which followers need entries that are trimmed. */
	snapshots_send(replica);
	if (!LIST_EMPTY(&replica->watches.prefixes))
		streams_wake(replica);
}

void replica_get_deadline(const struct replica *replica, raft_usec *deadline) {
	raft_usec due = raft_deadline(replica->raft);

	if (due < *deadline)
		*deadline = due;
	if (leases_due(replica, &due) && due < *deadline)
		*deadline = due;
	if (replica->ready && seats_due(replica, &due) && due < *deadline)
		*deadline = due;
	if (replica->ready && state_count_timers(replica->state) > 0) {
		lock_timers_get_deadline(replica, deadline);
		group_clock_get_deadline(replica, deadline);
	}
	if (queries_due(replica, &due) && due < *deadline)
		*deadline = due;
	pendings_get_deadline(replica, deadline);
	checkpoint_get_deadline(replica, deadline);
	leadership_get_deadline(replica, deadline);
}

/* What is committed names the present store once the node has got everything up to its return: the configuration that
 * names it is made when it has called. */
bool read_is_restoring(const struct replica *replica) {
	raft_index index;
	const struct raft_configuration *committed =
		raft_configuration_at(replica->raft, replica->status.commit, &index);

	return replica->node->config.repairs > 0 && (!committed || !members_name_us(replica->node, committed));
}

void replica_lease_renewed(struct replica *replica, const struct pending *pending, const struct state_outcome *outcome) {
	keepalive_lease(replica, pending, outcome);
}

void replica_session_opened(struct replica *replica, const struct pending *pending, state_session_id session) {
	/* The answer precedes STATE_OPENED, but the timer must exist to record the request as the first renewal. */
	if (replica->ready)
		lease_open(replica, session);
	keepalive_opened(replica, pending, session);
}
