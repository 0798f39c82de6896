/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/write/pending.h"

#include "api/limits.h"
#include "api/wire.h"
#include "lockd/node/write/backlog.h"
#include "lockd/node/write/early_claim.h"
#include "lockd/node/write/grant_reply.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/replica.h"
#include "lockd/node/write/queue_only.h"
#include "lockd/node/write/seat.h"
#include "lockd/node/base/tally.h"

#include <assert.h>
#include <lockd/status.h>

void pendings_init(struct pendings *pendings) {
	STAILQ_INIT(&pendings->backlog.own);
	STAILQ_INIT(&pendings->backlog.flows);
	STAILQ_INIT(&pendings->chosen);
	STAILQ_INIT(&pendings->proposed);
	STAILQ_INIT(&pendings->resigned);
}

static void pending_free_first(struct pending_list *list) {
	struct pending *pending = STAILQ_FIRST(list);

	STAILQ_REMOVE_HEAD(list, link);
	free(pending);
}

/* Takes time for each connection, but not for each command. */
static void pendings_give_up_unproposed(struct pendings *pendings) {
	STAILQ_CONCAT(&pendings->resigned, &pendings->chosen);
	pendings->n_chosen = 0;
	pendings->chosen_bytes = 0;
	backlog_take_all(&pendings->backlog, &pendings->resigned);
}

void pendings_deinit(struct replica *replica) {
	pendings_give_up_unproposed(&replica->pendings);
	while (!STAILQ_EMPTY(&replica->pendings.resigned))
		pending_free_first(&replica->pendings.resigned);
	while (!STAILQ_EMPTY(&replica->pendings.proposed))
		pending_free_first(&replica->pendings.proposed);
}

/* ---- In -----------------------------------------------------------------------------------------------------------
 */

static Command__Batch pending_batch(Command__Command **command) {
	Command__Batch batch = COMMAND__BATCH__INIT;

	batch.n_commands = 1;
	batch.commands = command;
	return batch;
}

size_t pending_pack(const Command__Command *command, uint8_t out[PENDING_REQUEST_BYTES_MAX]) {
	Command__Command *list[] = {(Command__Command *)command};
	Command__Batch batch = pending_batch(list);
	size_t n;

	if (wire_pack_within(&batch.base, out, PENDING_REQUEST_BYTES_MAX, &n))
		return n;
	/* That call assumes the longest encoding for lists of numbers. */
	return wire_size(&batch.base) <= PENDING_REQUEST_BYTES_MAX ? wire_pack(&batch.base, out) : 0;
}

static struct pending *pending_new(const struct replica *replica, enum pending_kind kind, size_t n, size_t note_n) {
	struct pending *pending = memory_have(malloc(sizeof *pending + n + note_n));

	assert(n > 0);
	assert(n <= LIMIT_ENTRY_BYTES_MAX);

	*pending = (struct pending){.kind = kind, .arrived = leases_clock(replica), .n = n, .note_n = note_n};
	return pending;
}

void pending_push_request(struct replica *replica, enum pending_kind kind, const struct asker *asker,
			  struct node_bytes batch, struct node_bytes note) {
	struct pending *pending = pending_new(replica, kind, batch.n, note.n);

	pending->asker = *asker;
	memcpy(pending->batch, batch.bytes, batch.n);
	if (note.n > 0) {
		memcpy(pending->batch + batch.n, note.bytes, note.n);
		if (kind == PENDING_ACQUIRE || (kind == PENDING_LEASE && note.n > LIMIT_NONCE_BYTES))
			pending->patient_to = replica->node->clocks.mono + PENDING_PATIENCE_US;
		if (kind == PENDING_HANDOVER)
			pending->patient_to = replica->node->clocks.mono + PENDING_HANDOVER_US;
	}
	backlog_add(&replica->pendings.backlog, pending);
}

uint64_t pending_push_own(struct replica *replica, const Command__Command *command) {
	Command__Command *list[] = {(Command__Command *)command};
	Command__Batch batch = pending_batch(list);
	struct pending *pending = pending_new(replica, PENDING_OWN, command__batch__get_packed_size(&batch), 0);

	(void)command__batch__pack(&batch, pending->batch);
	pending->ticket = ++replica->pendings.issued;
	backlog_add(&replica->pendings.backlog, pending);
	return pending->ticket;
}

/* ---- Into the log -------------------------------------------------------------------------------------------------
 */

static void pending_note_release(struct replica *replica, const struct pending *pending, bool releasing) {
	struct lease *lease = pending->asker.releases ? lease_find(&replica->leases, pending->asker.changes) : NULL;

	if (lease)
		lease->releasing = releasing;
}

static void pending_settle_asker(struct replica *replica, struct pending *pending) {
	pending_note_release(replica, pending, false);
	asker_settle(replica->node, &pending->asker);
	if (pending->asker.changes)
		lease_settle_command(replica, pending->asker.changes);
	if (pending->asker.renews)
		lease_settle_renewal(replica, pending->asker.renews, pending->arrived);
}

/* A withdrawal from another connection can overtake its acquire in the backlog, and would then find nothing to remove. */
static bool pending_is_withdrawn(const struct replica *replica, const struct pending *pending) {
	return pending->kind == PENDING_LEASE && pending->note_n >= LIMIT_NONCE_BYTES &&
	       recent_leases_was_withdrawn(replica, pending->batch + pending->n);
}

/* An acquire that found its lease on arrival would create another after the release. If it is sent again, admission can
 * tell whether it is a late copy. */
static bool pending_follows_release(const struct replica *replica, const struct pending *pending) {
	if (pending->kind != PENDING_LEASE || pending->note_n < LIMIT_NONCE_BYTES || pending->asker.changes == 0)
		return false;
	const struct lease *lease = lease_find(&replica->leases, pending->asker.changes);

	return !lease || lease->releasing;
}

/* As many as fit into one entry; what was chosen before and not proposed stays. */
static void pendings_choose(struct replica *replica) {
	struct pendings *pendings = &replica->pendings;
	uint32_t n_max = PENDING_AHEAD_MAX - pendings->n_proposed;
	struct pending *pending;

	while (pendings->n_chosen < n_max && (pending = backlog_next(&pendings->backlog)) &&
	       (pendings->n_chosen == 0 || pendings->chosen_bytes + pending->n <= LIMIT_ENTRY_BYTES_MAX)) {
		pending = backlog_take(&pendings->backlog);
		if (pending_is_withdrawn(replica, pending) || pending_follows_release(replica, pending)) {
			pending_settle_asker(replica, pending);
			client_reply_status(replica->node, pending->asker.connection, pending->asker.id,
					    pending_is_withdrawn(replica, pending) ? LOCKD_CANCELLED : LOCKD_MOVED, NULL);
			free(pending);
			continue;
		}
		pending_note_release(replica, pending, true);
		STAILQ_INSERT_TAIL(&pendings->chosen, pending, link);
		pendings->n_chosen++;
		pendings->chosen_bytes += pending->n;
	}
}

static const uint8_t *pendings_join(struct replica *replica) {
	const struct pendings *pendings = &replica->pendings;
	uint8_t *batch = turn_alloc(&replica->node->turn, pendings->chosen_bytes), *end = batch;
	const struct pending *pending;

	STAILQ_FOREACH (pending, &pendings->chosen, link) {
		memcpy(end, pending->batch, pending->n);
		end += pending->n;
	}
	return batch;
}

/* What was chosen stands at `index`. */
static void pendings_place(struct replica *replica, raft_index index) {
	struct pendings *pendings = &replica->pendings;
	struct pending *pending;
	uint32_t position = 0;

	STAILQ_FOREACH (pending, &pendings->chosen, link) {
		pending->proposed = replica->node->clocks.mono;
		pending->index = index;
		pending->term = replica->status.term;
		pending->position = position++;
	}
	STAILQ_CONCAT(&pendings->proposed, &pendings->chosen);
	replica->node->tally.commands += pendings->n_chosen;
	pendings->n_proposed += pendings->n_chosen;
	pendings->n_chosen = 0;
	pendings->chosen_bytes = 0;
}

/* A full save ring or too many terms: what was chosen waits for the next report of the disk. */
static void pendings_propose_chosen(struct replica *replica) {
	struct raft_entry entry = {.type = RAFT_ENTRY_COMMANDS};
	struct raft_event event = {.kind = RAFT_PROPOSE, .entries = &entry, .n = 1};
	struct node_entry incoming = {.type = RAFT_ENTRY_COMMANDS, .n = replica->pendings.chosen_bytes};

	incoming.data = pendings_join(replica);
	if (replica_raft(replica, &event, &incoming) == 0)
		pendings_place(replica, replica->effects.appended);
}

static bool pending_is_patient(const struct replica *replica, const struct pending *pending) {
	const uint8_t *note = pending->batch + pending->n;
	size_t nonce_n = pending->kind == PENDING_LEASE ? LIMIT_NONCE_BYTES : 0;

	if (pending->kind == PENDING_HANDOVER)
		return pending->patient_to > replica->node->clocks.mono && early_claim_is_awaited(replica, note);
	return pending->patient_to > replica->node->clocks.mono &&
	       queue_only_still_applies(replica, (struct node_bytes){.bytes = note + nonce_n, .n = pending->note_n - nonce_n},
					nonce_n > 0 ? note : NULL);
}

/* Returns until when the chosen commands can wait, or 0. */
static raft_usec pendings_patient_to(const struct replica *replica) {
	const struct pending *pending;
	raft_usec earliest = UINT64_MAX;

	if (replica->pendings.n_chosen > PENDING_PATIENT_MAX)
		return 0;
	STAILQ_FOREACH (pending, &replica->pendings.chosen, link) {
		if (!pending_is_patient(replica, pending))
			return 0;
		if (pending->patient_to < earliest)
			earliest = pending->patient_to;
	}
	return earliest;
}

void pendings_get_deadline(const struct replica *replica, raft_usec *deadline) {
	if (replica->pendings.patient_to > 0 && replica->pendings.patient_to < *deadline)
		*deadline = replica->pendings.patient_to;
}

static bool pendings_burst_continues(const struct pendings *pendings) {
	const struct pending *next = STAILQ_FIRST(&pendings->backlog.own);

	return next && next->ticket <= pendings->burst_to && pendings->n_chosen == 0 &&
	       pendings->n_proposed < PENDING_AHEAD_MAX;
}

static bool pendings_must_wait(const struct replica *replica) {
	const struct pendings *pendings = &replica->pendings;

	if (!replica->leading || replica->last_seq > replica->saved_seq + replica->leadership.trailing_probes)
		return true;
	return pendings->n_proposed > 0 &&
	       (raft_quorum_rtt(replica->raft) <= PENDING_NEAR_US_MAX || pendings->n_proposed == PENDING_AHEAD_MAX);
}

void pendings_propose(struct replica *replica) {
	struct pendings *pendings = &replica->pendings;

	pendings->patient_to = 0;
	if (pendings_must_wait(replica))
		return;
	pendings_choose(replica);
	if (pendings->n_chosen == 0)
		return;
	pendings->patient_to = pendings_patient_to(replica);
	if (pendings->patient_to == 0)
		pendings_propose_chosen(replica);
	while (pendings_burst_continues(pendings)) {
		pendings_choose(replica);
		pendings_propose_chosen(replica);
	}
}

/* ---- Out of the log -----------------------------------------------------------------------------------------------
 */

/* From the cooldown, a client that has repeated its release learns whether an earlier transmission took effect. */
static void pending_reply_with_cooldown(struct replica *replica, const struct pending *pending) {
	Client__Reply reply = CLIENT__REPLY__INIT;
	struct state_lock lock;

	reply.status = LOCKD_NOT_HOLDER;
	reply.revision = replica_revision(replica);
	reply.cooldown_ms = 1;
	if (state_get_lock(replica->state, pending->batch + pending->n, pending->note_n, &lock))
		reply.cooldown_ms += lock.rest.rest_ms;
	client_reply(replica->node, pending->asker.connection, pending->asker.id, &reply);
}

static void pending_reply(struct replica *replica, const struct pending *pending, const struct state_outcome *outcome) {
	if (pending->kind == PENDING_LEASE && (outcome->status == LOCKD_OK || outcome->status == LOCKD_QUEUED)) {
		replica_lease_renewed(replica, pending, outcome);
		return;
	}
	if (pending->kind == PENDING_COOLDOWN && outcome->status == LOCKD_NOT_HOLDER) {
		pending_reply_with_cooldown(replica, pending);
		return;
	}
	if (outcome->status == LOCKD_DENIED)
		denial_log_command(replica, pending->asker.connection,
				   (struct node_bytes){.bytes = pending->batch, .n = pending->n});
	switch (outcome->status) {
	case LOCKD_QUEUED: seat_wait(replica, &pending->asker, outcome, LOCKD_LEADER_CHANGED); break;
	case LOCKD_OK:
		if (pending->kind == PENDING_OPEN) {
			replica_session_opened(replica, pending, outcome->session);
			break;
		}
		/* fall through */
	default: held_reply(replica, &pending->asker, outcome); break;
	}
}

/* Takes the first proposed command out, answered or not. */
static void pending_settle(struct replica *replica, const struct state_outcome *outcome, int status) {
	struct pendings *pendings = &replica->pendings;
	struct pending *pending = STAILQ_FIRST(&pendings->proposed);

	if (outcome && pending->position == 0)
		tally_latency(replica->node, NODE_COMMIT, replica->node->clocks.mono - pending->proposed);
	if (outcome && outcome->status == LOCKD_OK && pending->kind == PENDING_ACQUIRE)
		tally_latency(replica->node, NODE_ACQUIRE, leases_clock(replica) - pending->arrived);
	if (pending->kind == PENDING_OWN) {
		pendings->applied = pending->ticket;
	} else {
		pending_settle_asker(replica, pending);
		if (pending->kind == PENDING_DEED || pending->kind == PENDING_SYNC)
			deed_tell(replica, (struct node_bytes){.bytes = pending->batch + pending->n, .n = pending->note_n},
				  pending->index << 16 | pending->position, outcome ? group_sync_status(replica, outcome) : status);
		if (outcome && pending->kind == PENDING_SYNC)
			group_sync_reply(replica, &pending->asker, outcome);
		else if (outcome)
			pending_reply(replica, pending, outcome);
		else
			client_reply_status(replica->node, pending->asker.connection, pending->asker.id, status, NULL);
	}
	pending_free_first(&pendings->proposed);
	pendings->n_proposed--;
}

/* The first proposed command, if it stands in that entry. */
static const struct pending *pending_in(const struct replica *replica, const struct node_entry *entry) {
	const struct pending *pending = STAILQ_FIRST(&replica->pendings.proposed);

	if (!pending || pending->index != entry->index)
		return NULL;
	assert(pending->term == entry->term);
	return pending;
}

void pending_answer(struct replica *replica, const struct node_entry *entry, const struct state_outcome *outcome) {
	const struct pending *pending;

	while ((pending = pending_in(replica, entry)) && pending->position <= outcome->position) {
		if (pending->position == outcome->position) {
			pending_settle(replica, outcome, 0);
			return;
		}
		/* Only the leader's own commands have no answer. */
		assert(pending->kind == PENDING_OWN);
		pending_settle(replica, NULL, 0);
	}
}

void pendings_pass(struct replica *replica, const struct node_entry *entry) {
	const struct pending *pending;

	while ((pending = pending_in(replica, entry))) {
		assert(pending->kind == PENDING_OWN);
		pending_settle(replica, NULL, 0);
	}
}

void pendings_resign(struct replica *replica) {
	struct pendings *pendings = &replica->pendings;

	while (!STAILQ_EMPTY(&pendings->proposed))
		pending_settle(replica, NULL, LOCKD_LEADER_CHANGED);
	pendings_give_up_unproposed(pendings);
	pendings->applied = pendings->issued;
}

void pendings_redirect(struct replica *replica) {
	const struct pending *pending;

	while ((pending = STAILQ_FIRST(&replica->pendings.resigned)) && turn_take_command(&replica->node->turn)) {
		if (pending->kind != PENDING_OWN) {
			asker_settle(replica->node, &pending->asker);
			client_redirect(replica, pending->asker.connection, pending->asker.id, NULL);
		}
		pending_free_first(&replica->pendings.resigned);
	}
	replica->node->stirred |= pending != NULL;
}
